package view

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestOnlyNewNodesPassTheDefaultLimit(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, tc := range map[string]struct {
		nodeAge, rolloutAge      time.Duration
		neverServed, hasPackages bool
		want                     bool
	}{
		"an old node":                           {nodeAge: time.Hour, rolloutAge: 2 * time.Hour},
		"it has just joined":                    {nodeAge: time.Minute, rolloutAge: time.Hour, want: true},
		"it has an earlier version":             {nodeAge: time.Minute, rolloutAge: time.Hour, hasPackages: true},
		"a young cluster gets a new NodeWright": {nodeAge: 5 * time.Minute, rolloutAge: time.Minute},
		"a taint has kept it empty":             {nodeAge: time.Hour, rolloutAge: time.Minute, neverServed: true, want: true},
	} {
		node := &corev1.Node{Name: "n", CreationTimestamp: metav1.NewTime(now.Add(-tc.nodeAge))}
		if tc.neverServed {
			node.Annotations = map[string]string{nodemeta.FirstServedAnnotation: nodemeta.NeverServedValue(node)}
		}
		summary := &planner.NodeSummary{State: planner.Idle}
		if tc.hasPackages {
			summary.Packages = nodewrightv1alpha1.NodeState{"tuning|1.0.0": {}}
		}
		w := Compile(Source{Object: &nodewrightv1alpha1.NodeWright{CreationTimestamp: metav1.NewTime(now.Add(-tc.rolloutAge))}}, nil)
		policy := &fettlev1alpha1.FleetPolicySpec{Disruption: &fettlev1alpha1.DisruptionPolicy{}}
		c := &Cluster{Now: now, Snapshot: NewSnapshot(policy, nil), Nodes: []*corev1.Node{node}}
		r, _ := c.Rollout(w, []planner.Row{{Summary: summary}}, nil, harm.Failures{})
		if got := r.Members[0].NeedsNoSlot; got != tc.want {
			t.Errorf("%s: NeedsNoSlot is %t", name, got)
		}
	}
}
