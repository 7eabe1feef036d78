package view

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Snapshot is the desired state at one point in time. It is immutable.
type Snapshot struct {
	// Version increases with every change that affects nodes.
	Version int
	// Rollouts is false if the NodeWright CRDs are missing or another controller manages the NodeWrights. NodeWrights is then
	// outdated.
	Rollouts bool
	// OffSince is when Rollouts became false.
	OffSince time.Time
	// NodeWrights is sorted by priority, then by name.
	NodeWrights []*NodeWright
	ByName      map[string]*NodeWright
	// Disruption limits disruption, or is nil for no limit. Gate is the health gate, or nil for the default.
	Disruption *fettlev1alpha1.DisruptionPolicy
	Gate       *fettlev1alpha1.HealthGate
	// Calendar has the windows and freezes, and OptOut the labels for disrupted nodes.
	Calendar calendar.Calendar
	OptOut   map[string]string
	// Protected is the default selector of protected pods, or nil.
	Protected *eviction.JobSelector
	// Pause is the result of DescribePause.
	Pause string
	// nodeSettings identifies the parts of the FleetPolicy that the reconcile of a node reads.
	nodeSettings string
}

// NewSnapshot returns a snapshot in which rollouts run.
func NewSnapshot(policy *fettlev1alpha1.FleetPolicySpec, nodeWrights []*NodeWright) *Snapshot {
	s := &Snapshot{
		Rollouts:     true,
		NodeWrights:  slices.SortedFunc(slices.Values(nodeWrights), func(a, b *NodeWright) int { return CompareNodeWrights(a.Object, b.Object) }),
		ByName:       map[string]*NodeWright{},
		Disruption:   policy.Disruption,
		Gate:         policy.HealthGate,
		Calendar:     calendar.New(policy.Windows, policy.Freezes),
		OptOut:       map[string]string{},
		nodeSettings: string(MustMarshal([]any{policy.HealthGate, policy.Windows, policy.Freezes, policy.OptOutLabels, eviction.FleetJobs(policy), policy.Pause})),
		Pause:        DescribePause(policy.Pause),
		Protected:    eviction.FleetJobs(policy),
	}
	for _, w := range nodeWrights {
		s.ByName[w.Object.Name] = w
	}
	for key, value := range policy.OptOutLabels {
		s.OptOut[key] = string(value)
	}
	return s
}

// SameForNodes reports whether two snapshots are equivalent for every node.
func (s *Snapshot) SameForNodes(other *Snapshot) bool {
	return s.Rollouts == other.Rollouts && s.nodeSettings == other.nodeSettings && slices.Equal(s.NodeWrights, other.NodeWrights)
}

// Selecting returns a NodeWright if it exists and selects the node, or else nil.
func (s *Snapshot) Selecting(name string, node *corev1.Node) *NodeWright {
	if w := s.ByName[name]; w != nil && w.Selects(node) {
		return w
	}
	return nil
}

// PlanIndex returns the position at which a NodeWright's plan belongs in a HostWork.
func (s *Snapshot) PlanIndex(work *fettlev1alpha1.HostWork, w *NodeWright) int {
	if work == nil {
		return 0
	}
	for i := range work.Spec.Work {
		if other := s.ByName[work.Spec.Work[i].NodeWright]; other != nil && w.before(other) {
			return i
		}
	}
	return len(work.Spec.Work)
}

// StopReason returns why the user's settings forbid starting new work of a NodeWright on a node, or "". A paused
// NodeWright also pauses those after it in priority order on the same node.
func (s *Snapshot) StopReason(w *NodeWright, node *corev1.Node) planner.Reason {
	switch {
	case w.Disabled:
		return planner.Disabled
	case w.Paused:
		return planner.Paused
	case nodewrightv1alpha1.IsIgnored(node.Labels):
		return planner.Ignored
	case slices.ContainsFunc(s.NodeWrights, func(o *NodeWright) bool { return o.Paused && !o.Disabled && o.before(w) && o.Selects(node) }):
		return planner.Paused
	}
	return ""
}
