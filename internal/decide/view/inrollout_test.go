package view

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestUnreconciledNodeIsInARolloutOnlyWithEvidence(t *testing.T) {
	c := &Cluster{Snapshot: &Snapshot{}, Nodes: []*corev1.Node{{}}}
	w := &NodeWright{Object: &nodewrightv1alpha1.NodeWright{}}
	w.Layout.Compartments = []planner.Compartment{{}}
	idle := &planner.NodeSummary{State: planner.Idle}
	for name, test := range map[string]struct {
		row  planner.Row
		want bool
	}{
		"no evidence":            {planner.Row{Summary: idle}, false},
		"an open admission":      {planner.Row{Summary: idle, Admitted: true}, true},
		"a grant":                {planner.Row{Summary: idle, Granted: &planner.Slot{}}, true},
		"work before the change": {planner.Row{Summary: &planner.NodeSummary{State: planner.Working}}, true},
	} {
		test.row.Unknown = true
		f := &planner.Fleet{Nodes: make([]planner.Node, 1), Rollouts: []planner.Rollout{{Members: []planner.Member{c.Member(w, test.row, 0)}}}}
		if got := planner.InRollout(f)[0]; got != test.want {
			t.Errorf("%s: in a rollout is %t, want %t", name, got, test.want)
		}
	}
}

// Otherwise a faulty node is admitted and released in a loop.
func TestUnverifiedWorkMayFixBeforeAndAfterItsAdmission(t *testing.T) {
	c := &Cluster{Snapshot: &Snapshot{}, Nodes: []*corev1.Node{{}}}
	w := &NodeWright{Object: &nodewrightv1alpha1.NodeWright{}}
	w.Layout.Compartments = []planner.Compartment{{}}
	for _, state := range []planner.State{planner.Idle, planner.Working} {
		summary := &planner.NodeSummary{State: state, Baseline: make([]fettlev1alpha1.ConditionBefore, 1)}
		if !c.Member(w, planner.Row{Summary: summary}, 0).MayFix {
			t.Errorf("in the state %v, the node is left to its repair", state)
		}
	}
}
