package forecast

import (
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Rule is the forecast for one NodeReadinessRule.
type Rule struct {
	Name string `json:"name"`
	// Action is Create, Update or Unchanged.
	Action  string       `json:"action"`
	Changes []Difference `json:"changes,omitempty"`
	// Taints are the rule's taints as they are set, as KEY:EFFECT.
	Taints   []string `json:"taints"`
	Selected int      `json:"selected"`
	// Nodes has the nodes that do not meet the rule or that it releases, by name.
	Nodes []RuleNode `json:"nodes"`
	// Notes describe effects that a user may not expect.
	Notes []string `json:"notes,omitempty"`
}

// RuleNode is the effect of a rule on a node.
type RuleNode struct {
	Name string `json:"name"`
	// Effect is one of Effects.
	Effect string `json:"effect"`
	Why    string `json:"why"`
}

// The effects of a rule on a node.
const (
	// Taint means that the node gets a taint, and Untaint that it loses one.
	Taint   = "taint"
	Untaint = "untaint"
	// Keep means that the node already has the taints.
	Keep = "keep"
	// Spare means that the node is not tainted because of maxTainted or limitPerFault.
	Spare = "spare"
	// Unknown means that a required object could not be read.
	Unknown = "unknown"
)

// Effects lists the effects, most important first.
var Effects = []string{Taint, Untaint, Keep, Spare, Unknown}

// ObjectVerdict is the type of taints.Observed.Object.
type ObjectVerdict = func(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string)

// Rules returns the forecast for each rule of the change. A rule in dry run is treated as enforced.
func Rules(c *Cluster, change Change, objects ObjectVerdict, now time.Time) []Rule {
	before, after := byName(c.Rules), byName(c.Rules)
	for _, file := range change.Rules {
		rule := &readinessv1alpha1.NodeReadinessRule{Spec: file.Spec}
		// All nodes are older than the change, so the limits apply to them whatever this machine's clock shows.
		rule.Name, rule.UID, rule.CreationTimestamp = file.Name, newUID(file.Name), metav1.NewTime(now.AddDate(1, 0, 0))
		if existing := before[file.Name]; existing != nil {
			rule.UID = existing.UID
		}
		rule.Spec.DryRun, after[file.Name] = false, rule
	}
	var compiled []*taints.Rule
	for _, rule := range sorted(after) {
		if rule.DeletionTimestamp == nil {
			r, _ := taints.Compile(rule) // an invalid rule is frozen, as in the controller
			compiled = append(compiled, r)
		}
	}
	set, nodes := taints.NewRules(compiled...), sorted(byName(c.Nodes))
	results := make([]Rule, len(change.Rules))
	for i, file := range change.Rules {
		results[i] = describeRule(before[file.Name], file, set.Get(after[file.Name].UID), set)
	}
	hosts := byName(c.Hosts)
	observe := func(node *corev1.Node) taints.Observed {
		return taints.Observed{Now: now, Object: objects, Health: view.HealthForRules(node, hosts[node.Name], now)}
	}
	var limiter taints.Limiter
	limiter.Rebuild(set, nodes, observe)
	for _, node := range nodes { // first free the slots of the nodes that are released
		observed := observe(node)
		if d := taints.Decide(node, set, observed.AtLimits()); !d.Empty() {
			next := written(node, d)
			limiter.ObserveFaults(next, set, observed)
			limiter.Update(next, set, nil)
		}
	}
	for _, node := range nodes {
		observed := observe(node)
		observed.MayHold = func(r *taints.Rule) bool { return limiter.MayHold(r.UID, node.Name) }
		observed.MayHoldFor = func(r *taints.Rule, f taints.Fault) bool { return limiter.MayHoldFor(r.UID, node.Name, f) }
		decision := taints.Decide(node, set, observed)
		for i := range results {
			results[i].add(set.Get(after[results[i].Name].UID), node, decision, observed)
		}
	}
	return results
}

// written returns the node with a decision applied.
func written(node *corev1.Node, d taints.Decision) *corev1.Node {
	next := node.DeepCopy()
	next.Spec.Taints = d.Taints
	for key, value := range d.Annotations {
		if delete(next.Annotations, key); value != nil {
			metav1.SetMetaDataAnnotation(&next.ObjectMeta, key, *value)
		}
	}
	return next
}

func describeRule(before, file *readinessv1alpha1.NodeReadinessRule, rule *taints.Rule, set *taints.Rules) Rule {
	r := Rule{Name: file.Name, Nodes: []RuleNode{}}
	if before != nil {
		r.Changes = diff(before.Spec, file.Spec)
	}
	r.Action = actionOf(before != nil, r.Changes)
	note := func(applies bool, text string) {
		if applies {
			r.Notes = append(r.Notes, text)
		}
	}
	for _, t := range rule.Taints {
		r.Taints = append(r.Taints, t.String())
		note(t.Effect == corev1.TaintEffectNoExecute, t.String()+" evicts running pods at once, regardless of PodDisruptionBudgets")
	}
	note(file.Spec.Suspend, "the rule is suspended, so it changes no node")
	note(file.Spec.DryRun && !file.Spec.Suspend, "the rule has dryRun: true and changes no node; this is what it would do without")
	note(slices.ContainsFunc(rule.Requirements, func(c readinessv1alpha1.ConditionRequirement) bool { return c.For != nil || c.MaxAge != nil }),
		"conditions count as they are now; the plan does not apply for and maxAge")
	for _, c := range set.Conflicts() {
		note(c.First == rule || c.Second == rule, fmt.Sprintf("rules %s and %s share the taint %s: a node is tainted while it fails either", c.First.Name, c.Second.Name, c.Taint))
	}
	return r
}

// add records what a decision means for the rule.
func (r *Rule) add(rule *taints.Rule, node *corev1.Node, d taints.Decision, observed taints.Observed) {
	did := func(action taints.Action) bool {
		return slices.ContainsFunc(d.Changes, func(c taints.Change) bool { return c.Action == action && slices.Contains(c.Rules, rule.UID) })
	}
	selected := rule.Selects(node)
	if selected {
		r.Selected++
	}
	n := RuleNode{Name: node.Name}
	switch {
	case did(taints.Added):
		n.Effect, n.Why = Taint, unmet(rule, node, observed)
	case did(taints.Removed) && !selected:
		n.Effect, n.Why = Untaint, "no longer selected"
	case did(taints.Removed) && !taints.ReadRecord(written(node, d)).HasOwner(rule.UID):
		n.Effect, n.Why = Untaint, "meets the rule"
	case !selected || rule.Frozen:
		return
	case slices.Contains(d.Spared, rule.UID):
		n.Effect, n.Why = Spare, unmet(rule, node, observed)
	case rule.Awaits(node, observed):
		n.Effect, n.Why = Unknown, unmet(rule, node, observed)
	case !rule.Completed(node) && !rule.Fulfilled(node, observed):
		n.Effect, n.Why = Keep, unmet(rule, node, observed)
	default:
		return
	}
	r.Nodes = append(r.Nodes, n)
}

// unmet describes the requirements that a node does not meet.
func unmet(rule *taints.Rule, node *corev1.Node, observed taints.Observed) string {
	var why []string
	for _, c := range rule.Results(node, observed) {
		switch {
		case c.Missing && c.DefaultStatus != c.RequiredStatus:
			why = append(why, c.Type+" is missing")
		case !c.Missing && c.CurrentStatus != c.RequiredStatus:
			why = append(why, fmt.Sprintf("%s is %s", c.Type, c.CurrentStatus))
		}
	}
	for _, o := range rule.ObjectResults(node, observed) {
		if o.Ready != corev1.ConditionTrue {
			why = append(why, o.Message)
		}
	}
	if len(why) == 0 {
		return "the node may be rebooting"
	}
	return strings.Join(why, "; ")
}
