package taints

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// ID identifies a taint as Kubernetes does: by key and effect, without the value.
type ID struct {
	Key    string
	Effect corev1.TaintEffect
}

func (id ID) String() string { return id.Key + ":" + string(id.Effect) }

func idOf(t corev1.Taint) ID { return ID{Key: t.Key, Effect: t.Effect} }

func compareIDs(a, b ID) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Effect, b.Effect))
}

// Taint is a rule's taint as it is set on nodes. NoSchedule replaces NoExecute unless the rule has allowEviction.
type Taint struct {
	ID
	Value string
}

// Rule is a NodeReadinessRule compiled for evaluating many nodes. It is immutable.
type Rule struct {
	UID           types.UID
	Name          string
	Requirements  []readinessv1alpha1.ConditionRequirement
	AnyOf         bool
	Objects       []readinessv1alpha1.ObjectRequirement
	BootstrapOnly bool
	// Regate makes nodes pass the rule again after a reboot, using only conditions reported since the reboot.
	Regate bool
	// Taints are set and removed together: spec.taint first, then spec.taints. Each ID appears once.
	Taints []Taint
	// MaxTainted limits the number of held nodes. Nil means no limit.
	MaxTainted *intstr.IntOrString
	// PerFault limits the number of nodes that are held for one fault.
	PerFault bool
	// TaintNewNodes sets the taints when a node is created. See ForNewNode.
	TaintNewNodes bool
	// Frozen is true for a rule that neither adds nor removes taints. The taints that it owns stay. A rule is frozen if
	// it is in dry run, suspended or invalid, for example because its selector cannot be parsed.
	Frozen bool
	// Off is true for a frozen rule that releases the taints that it owns.
	Off bool
	// Predecessors are the UIDs that the rule had before it was recreated. It inherits their taints and bootstrap markers.
	Predecessors []types.UID

	selector labels.Selector
	// withheld lists the NoExecute taints that are set as NoSchedule. The rule never adds them. It removes them if the
	// kubelet or the upstream node readiness controller added them, because nothing else would.
	withheld []ID
	// markerKey is the Node annotation for the bootstrap marker. Early versions of the upstream node readiness
	// controller used oldMarkerKey, with any value.
	markerKey, oldMarkerKey string
	// debounced is true if any requirement has `for`.
	debounced bool
	// modifiedAt is the time of the rule's last modification, by the API server's clock. It is nil in a dry-run
	// simulation, which treats the rule as modified now.
	modifiedAt *metav1.Time
	// tracksEvaluated is true if the rule treats new nodes differently from those that it has evaluated before.
	tracksEvaluated bool
}

// Compile prepares a rule for evaluation. If the selector cannot be parsed, it returns an error and a frozen rule that
// selects nothing. If a taint is invalid, it returns an error and a frozen rule.
func Compile(rule *readinessv1alpha1.NodeReadinessRule) (*Rule, error) {
	spec := rule.Spec
	compiled := &Rule{
		UID:           rule.UID,
		Name:          rule.Name,
		Requirements:  slices.Clone(spec.Conditions),
		AnyOf:         spec.ConditionPolicy == readinessv1alpha1.ConditionPolicyAnyOf,
		Objects:       slices.Clone(spec.Objects),
		BootstrapOnly: spec.EnforcementMode == readinessv1alpha1.EnforcementModeBootstrapOnly,
		Regate:        spec.RegateOnReboot,
		MaxTainted:    spec.MaxTainted,
		PerFault:      spec.LimitPerFault,
		TaintNewNodes: spec.TaintNewNodes,
		Frozen:        spec.DryRun || spec.Suspend,
		modifiedAt:    lastModified(rule),
		markerKey:     readinessv1alpha1.BootstrapMarkerPrefix + string(rule.UID),
		oldMarkerKey:  readinessv1alpha1.BootstrapMarkerPrefix + rule.Name,
	}
	compiled.tracksEvaluated = compiled.HasLimit()
	compiled.Taints, compiled.withheld = compileTaints(spec)
	for _, required := range spec.Conditions {
		if required.For != nil {
			compiled.debounced = true
			compiled.tracksEvaluated = compiled.tracksEvaluated || required.For.Adding != nil && required.For.Adding.Duration > 0
		}
	}
	selector, err := compileSelector(spec.NodeSelector)
	if err != nil {
		compiled.Frozen, compiled.selector = true, labels.Nothing()
		return compiled, fmt.Errorf("nodeSelector of rule %s: %w", rule.Name, err)
	}
	compiled.selector = selector
	if err := validateTaints(compiled.Taints); err != nil {
		compiled.Frozen = true
		return compiled, fmt.Errorf("rule %s: %w", rule.Name, err)
	}
	return compiled, nil
}

// ErrInvalidTaint is returned by Compile for a taint that the API server would reject on a Node.
var ErrInvalidTaint = errors.New("invalid taint")

// validateTaints does not rely on the CRD, which may be another project's. All rules share one write per node, so one invalid taint
// would block the others.
func validateTaints(taints []Taint) error {
	for _, t := range taints {
		problems := append(validation.IsQualifiedName(t.Key), validation.IsValidLabelValue(t.Value)...)
		if t.Effect != corev1.TaintEffectNoSchedule && t.Effect != corev1.TaintEffectPreferNoSchedule && t.Effect != corev1.TaintEffectNoExecute {
			problems = append(problems, "the effect must be NoSchedule, PreferNoSchedule or NoExecute")
		}
		if len(problems) > 0 {
			return fmt.Errorf("%w %q: %s", ErrInvalidTaint, t.Key+"="+t.Value+":"+string(t.Effect), problems[0])
		}
	}
	return nil
}

// lastModified returns the time of the last write to the rule, excluding its status. Metadata writes count too, which
// errs on the side of applying a limit.
func lastModified(rule *readinessv1alpha1.NodeReadinessRule) *metav1.Time {
	last := rule.CreationTimestamp
	for _, writtenAt := range rule.ManagedFields {
		if writtenAt.Subresource == "" && last.Before(writtenAt.Time) {
			last = *writtenAt.Time
		}
	}
	return &last
}

func compileTaints(spec readinessv1alpha1.NodeReadinessRuleSpec) (held []Taint, withheld []ID) {
	for _, t := range append([]readinessv1alpha1.TaintSpec{spec.Taint}, spec.Taints...) {
		taint := Taint{Key: t.Key, Effect: t.Effect, Value: t.Value}
		if taint.Effect == corev1.TaintEffectNoExecute && !spec.AllowEviction {
			if !slices.Contains(withheld, taint.ID) {
				withheld = append(withheld, taint.ID)
			}
			taint.Effect = corev1.TaintEffectNoSchedule
		}
		if !slices.ContainsFunc(held, func(o Taint) bool { return o.ID == taint.ID }) {
			held = append(held, taint)
		}
	}
	return held, withheld
}

func compileSelector(from readinessv1alpha1.NodeSelector) (labels.Selector, error) {
	selector := metav1.LabelSelector{MatchLabels: make(map[string]string, len(from.MatchLabels))}
	for key, value := range from.MatchLabels {
		selector.MatchLabels[key] = string(value)
	}
	for _, e := range from.MatchExpressions {
		selector.MatchExpressions = append(selector.MatchExpressions, metav1.LabelSelectorRequirement(e))
	}
	return metav1.LabelSelectorAsSelector(&selector)
}

// HasLimit reports whether the rule can spare nodes.
func (r *Rule) HasLimit() bool { return r.MaxTainted != nil || r.PerFault }

// Selects reports whether the rule's selector matches the node.
func (r *Rule) Selects(node *corev1.Node) bool {
	return r.selector.Matches(nodelabels.Set(node.Labels))
}

// Tainted reports whether the node has all taints of the rule, regardless of who set them.
func (r *Rule) Tainted(node *corev1.Node) bool {
	for _, t := range r.Taints {
		if !slices.ContainsFunc(node.Spec.Taints, func(on corev1.Taint) bool { return idOf(on) == t.ID }) {
			return false
		}
	}
	return true
}

// value returns the value of one of the rule's taints, or of the NoExecute taint that it replaces.
func (r *Rule) value(id ID) string {
	at := slices.IndexFunc(r.Taints, func(t Taint) bool { return t.ID == id })
	if at < 0 {
		at = slices.IndexFunc(r.Taints, func(t Taint) bool { return t.Key == id.Key && t.Effect == corev1.TaintEffectNoExecute })
	}
	return r.Taints[at].Value
}

// holds reports whether the rule owns a taint on the node, or can adopt all its taints there. Taints that other rules
// own do not count.
func (r *Rule) holds(node *corev1.Node) bool {
	record := ReadRecord(node)
	if r.ownsAny(record) {
		return true
	}
	return !slices.ContainsFunc(r.Taints, func(t Taint) bool { return !r.hasUnowned(node, record, t) })
}

// hasUnowned reports whether the node has the taint without an owner, with either its applied or its declared effect.
func (r *Rule) hasUnowned(node *corev1.Node, record Record, t Taint) bool {
	return slices.ContainsFunc(node.Spec.Taints, func(on corev1.Taint) bool {
		id := idOf(on)
		declared := id.Key == t.Key && t.Effect == corev1.TaintEffectNoSchedule && slices.Contains(r.withheld, id)
		return (id == t.ID || declared) && len(record[id]) == 0
	})
}

// Leftovers returns the rule's taints that are on a selected node but have no owner in the record. A frozen rule has
// none.
func (r *Rule) Leftovers(node *corev1.Node) []ID {
	if r.Frozen || !r.Selects(node) {
		return nil
	}
	var left []ID
	record := ReadRecord(node)
	for _, on := range node.Spec.Taints {
		id := idOf(on)
		names := slices.Contains(r.withheld, id) || slices.ContainsFunc(r.Taints, func(t Taint) bool { return t.ID == id })
		if names && len(record[id]) == 0 {
			left = append(left, id)
		}
	}
	return left
}

// hasEvaluated reports whether the rule has evaluated the node before. A node that must pass again after a reboot
// counts as new. The result is always true for rules that do not treat new nodes differently.
func (r *Rule) hasEvaluated(node *corev1.Node) bool {
	if !r.tracksEvaluated {
		return true
	}
	return !r.needsRegate(node) && slices.ContainsFunc(readEvaluatedBy(node), r.hasUID)
}

// needsRegate reports whether the node passed the rule and must pass it again because it has rebooted.
func (r *Rule) needsRegate(node *corev1.Node) bool {
	if !r.BootstrapOnly {
		return r.Regate && unverifiedBoot(node)
	}
	m, there := r.markerOn(node)
	return there && r.rebooted(node, m)
}

// isNewerThan reports whether the node already existed when the rule was last modified. It is false for a node that
// must pass again after a reboot.
func (r *Rule) isNewerThan(node *corev1.Node) bool {
	return !r.needsRegate(node) && (r.modifiedAt == nil || !node.CreationTimestamp.After(r.modifiedAt.Time))
}
