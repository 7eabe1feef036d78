package view

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/drains"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/nodewright"
)

// NodeWright is a NodeWright combined with its active configs and its policy. It is immutable.
type NodeWright struct {
	Object *nodewrightv1alpha1.NodeWright
	// fingerprint identifies the Source.
	fingerprint string
	// Forbidden is why the change to this spec is rejected, or empty.
	Forbidden string

	drains.Rules
	NodeSelector labels.Selector
	Layout       planner.Layout
	// Base is the part of the plan that is the same on every node.
	Base fettlev1alpha1.PlannedWork
	// revision is that of Base.
	revision string
	// DeferredConfigs lists the packages whose desired config is not active yet.
	DeferredConfigs []string
	// Problems holds the reasons why no node may be admitted.
	Problems []status.Note
	// Warnings repeat those of the webhook, which is optional.
	Warnings []status.Note
	// PackagesHash identifies the desired packages and versions. See planner.Batches.
	PackagesHash string
	// Content has the active configuration, and desired that of the spec.
	Content, desired harm.Content
	// WantsHalted is true if the spec has what has halted before. HaltedBefore is also true until a configuration that has halted is
	// no longer the active one. Like an invalid spec, it reaches no node.
	WantsHalted, HaltedBefore bool
	// ResetsBatches is true if the batches restart when all nodes are complete or a package version changes.
	ResetsBatches bool
	// Invalid is true if the spec must not reach any node. BadSelector is true if its nodeSelectors cannot be parsed.
	Invalid, BadSelector bool
	// Uninstallable has the version of each package with uninstall.enabled, as of the last accepted spec.
	Uninstallable                          map[string]string
	Paused, Disabled, Deleting, Disruptive bool
}

// Configs is the config state of a NodeWright's packages.
type Configs struct {
	// Active holds the active configs by package name.
	Active map[string]map[string]string
	// Deferred lists the packages whose desired config differs from the active one.
	Deferred []string
	// Problems describes the configs that could not be stored in a ConfigMap. They are still planned, because a package
	// must not run without its config. An agent that cannot find one finishes what is running and starts nothing new.
	Problems []status.Note
}

// DesiredConfigs returns the Configs of a NodeWright once every package's configMap is active.
func DesiredConfigs(nw *nodewrightv1alpha1.NodeWright) Configs {
	configs := Configs{Active: map[string]map[string]string{}}
	for name, p := range nw.Spec.Packages {
		if len(p.ConfigMap) > 0 {
			configs.Active[name] = p.ConfigMap
		}
	}
	return configs
}

// Source is the input of Compile.
type Source struct {
	Object *nodewrightv1alpha1.NodeWright
	// Policy is nil if the NodeWright names none or the policy does not exist.
	Policy  *nodewrightv1alpha1.DeploymentPolicy
	Configs Configs
	// Protected selects the protected pods of the FleetPolicy, or nil.
	Protected *eviction.JobSelector
	// Batches is the recorded batch state by compartment.
	Batches map[string]planner.Batches
	// Halted is the result of HaltedIn.
	Halted []harm.Content
	// Uninstallable and Forbidden are copied to the NodeWright.
	Uninstallable map[string]string
	Forbidden     string
}

// fingerprint changes whenever the result of Compile does.
func (s Source) fingerprint() string {
	nw := s.Object
	parts := []any{nw.UID, nw.Generation, nw.DeletionTimestamp != nil, nw.Annotations, s.Configs, s.Forbidden, s.Protected, s.Halted}
	if s.Policy != nil {
		parts = append(parts, s.Policy.UID, s.Policy.Generation)
	}
	return string(MustMarshal(parts))
}

// Compile returns the NodeWright of a source. It returns previous, which may be nil, if the source has not changed.
func Compile(s Source, previous *NodeWright) *NodeWright {
	fingerprint := s.fingerprint()
	if previous != nil && previous.fingerprint == fingerprint {
		return previous
	}
	nw := s.Object
	w := &NodeWright{
		Object:          nw,
		fingerprint:     fingerprint,
		Forbidden:       s.Forbidden,
		Uninstallable:   s.Uninstallable,
		DeferredConfigs: s.Configs.Deferred,
		Paused:          nodewrightv1alpha1.IsPaused(nw.Annotations),
		Disabled:        nodewrightv1alpha1.IsDisabled(nw.Annotations),
		Deleting:        nw.DeletionTimestamp != nil,
		Disruptive:      hasInterrupts(nw),
		Rules:           drains.OfNodeWright(nw, s.Protected),
		PackagesHash:    hashPackages(nw),
		ResetsBatches:   shouldResetBatches(nw, s.Policy),
	}
	w.Base = buildBasePlan(nw, s.Configs.Active, w.Deleting)
	w.validate(s.Policy)
	w.Problems = append(w.Problems, s.Configs.Problems...)
	w.revision = withRevision(w.Base).Revision
	w.Content = contentOf(w.Base)
	w.desired = contentOf(buildBasePlan(nw, DesiredConfigs(nw).Active, w.Deleting))
	w.WantsHalted = !w.Deleting && slices.ContainsFunc(s.Halted, w.desired.Includes)
	if w.HaltedBefore = w.WantsHalted || !w.Deleting && slices.ContainsFunc(s.Halted, w.Content.Includes); w.HaltedBefore {
		message := "NodeWright " + nw.Name + " has halted before with these versions and this configuration" + harm.ResumeHint(nw.Name)
		w.Problems = append(w.Problems, status.Note{Type: status.Halted, Reason: status.NodesHarmed, Message: message})
	}
	if w.Deleting { // install results do not apply to the uninstall, and a halt would block deletion forever
		w.PackagesHash += "-leaving"
	}
	if w.policyMissing(s.Policy) { // keep the recorded batch state
		w.Layout = planner.RecordedLayout(slices.Collect(maps.Keys(s.Batches)))
		w.ResetsBatches = false
	}
	return w
}

func (w *NodeWright) before(other *NodeWright) bool {
	return CompareNodeWrights(w.Object, other.Object) < 0
}

// CompareNodeWrights orders NodeWrights by priority, then by name.
func CompareNodeWrights(a, b *nodewrightv1alpha1.NodeWright) int {
	return cmp.Or(cmp.Compare(priorityOf(a), priorityOf(b)), cmp.Compare(a.Name, b.Name))
}

func priorityOf(nw *nodewrightv1alpha1.NodeWright) int32 {
	return cmp.Or(nw.Spec.Priority, nodewrightv1alpha1.DefaultPriority)
}

// Selects reports whether the NodeWright selects the node. While its selector is invalid it keeps the nodes that it
// has cordoned.
func (w *NodeWright) Selects(node *corev1.Node) bool {
	if w.BadSelector {
		return nodemeta.Cordoned(node, w.Object.Name)
	}
	return w.NodeSelector.Matches(nodelabels.Set(node.Labels))
}

// policyMissing reports whether the NodeWright names a DeploymentPolicy that does not exist.
func (w *NodeWright) policyMissing(policy *nodewrightv1alpha1.DeploymentPolicy) bool {
	return policy == nil && w.Object.Spec.DeploymentPolicy != ""
}

// validate parses the selectors and the policy, and records any problems and warnings.
func (w *NodeWright) validate(policy *nodewrightv1alpha1.DeploymentPolicy) {
	spec := &w.Object.Spec
	invalid := func(err error) {
		if err != nil {
			w.Problems = append(w.Problems, status.Note{Type: status.NotPossible, Reason: status.Invalid, Message: err.Error()})
		}
	}
	invalid(nodewright.ValidateInCluster(w.Object).ToAggregate())
	if w.Forbidden != "" {
		invalid(errors.New(w.Forbidden))
	}
	w.Invalid = len(w.Problems) > 0 && (!w.Deleting || w.Forbidden != "")
	if problem := w.Problem(); problem != "" && w.Disruptive && !w.Invalid { // that of the FleetPolicy
		invalid(errors.New(problem))
	}
	for _, text := range append(legacyWarnings(w.Object), nodewright.PackageWarnings(w.Object)...) {
		w.Warnings = append(w.Warnings, status.Note{Type: status.SpecWarning, Reason: status.SpecWarning, Message: text})
	}
	var err error
	w.NodeSelector, err = metav1.LabelSelectorAsSelector(&spec.NodeSelectors)
	if err != nil {
		w.NodeSelector = labels.Nothing()
		w.BadSelector = true
	}
	var policySpec *nodewrightv1alpha1.DeploymentPolicySpec
	switch {
	case policy != nil:
		policySpec = &policy.Spec
		if err := nodewright.ValidatePolicy(policy).ToAggregate(); err != nil {
			invalid(fmt.Errorf("DeploymentPolicy %s: %w", policy.Name, err))
		}
	case w.policyMissing(policy):
		w.Problems = append(w.Problems, status.Note{Type: status.DeploymentPolicyNotFound, Reason: status.DeploymentPolicyNotFound,
			Message: fmt.Sprintf("DeploymentPolicy %s not found", spec.DeploymentPolicy)})
	}
	w.Layout, err = planner.NewLayout(spec, policySpec)
	if err != nil { // the policy is invalid
		w.Layout, _ = planner.NewLayout(spec, nil) // cannot fail
	}
	if message := checkPlanSize(w.Base); message != "" {
		w.Problems = append(w.Problems, status.Note{Type: status.NotPossible, Reason: status.TooLarge, Message: message})
	}
}

// KeepsPlans reports whether admitted nodes finish the plan that they have, because this spec must not reach them.
func (w *NodeWright) KeepsPlans() bool { return w.Invalid || w.HaltedBefore }

// HasPackagesOf reports whether another version of the NodeWright has the same packages and versions.
func (w *NodeWright) HasPackagesOf(other *nodewrightv1alpha1.NodeWright) bool {
	return hashPackages(w.Object) == hashPackages(other)
}

// BeforeDeletion returns a copy whose PackagesHash is that of the install.
func (w *NodeWright) BeforeDeletion() *NodeWright {
	installed := *w
	installed.PackagesHash = hashPackages(w.Object)
	return &installed
}

// StopMessage returns why no node may be admitted, or "".
func (w *NodeWright) StopMessage() string {
	if w.Deleting && !w.Invalid { // other problems do not block the uninstall
		return ""
	}
	for _, f := range w.Problems {
		return f.Message
	}
	return ""
}

// hasInterrupts reports whether the NodeWright may interrupt nodes.
func hasInterrupts(nw *nodewrightv1alpha1.NodeWright) bool {
	for _, p := range nw.Spec.Packages {
		if p.Interrupt != nil || len(p.ConfigInterrupts) > 0 {
			return true
		}
	}
	return false
}

// shouldResetBatches reports whether the batch state is reset after a rollout.
func shouldResetBatches(nw *nodewrightv1alpha1.NodeWright, policy *nodewrightv1alpha1.DeploymentPolicy) bool {
	if o := nw.Spec.DeploymentPolicyOptions; o != nil && o.ResetBatchStateOnCompletion != nil {
		return *o.ResetBatchStateOnCompletion
	}
	return policy == nil || policy.Spec.ResetBatchStateOnCompletion == nil || *policy.Spec.ResetBatchStateOnCompletion
}

// BatchesIn returns the batch state in a NodeWright's status, by compartment.
func BatchesIn(nw *nodewrightv1alpha1.NodeWright) map[string]planner.Batches {
	all := map[string]planner.Batches{}
	for name, c := range nw.Status.CompartmentStatuses {
		if c.BatchState != nil {
			all[name] = status.BatchesOf(nw, name)
		}
	}
	return all
}
