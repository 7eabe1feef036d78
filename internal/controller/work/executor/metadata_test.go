package executor

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// A replica that may have lost leadership must leave the node unchanged, because another may have cordoned or
// uncordoned it.
func TestDesiredMetadata(t *testing.T) {
	node := func(uid types.UID) *corev1.Node {
		return &corev1.Node{Name: "n0", UID: uid}
	}
	for _, tc := range []struct {
		name   string
		change func(c *Executor)
		want   bool
	}{
		{"state is up to date", func(*Executor) {}, true},
		{"leadership uncertain", func(c *Executor) { c.o.Leadership.(*worktest.Env).NotLeader.Store(true) }, false},
		{"another controller runs", func(c *Executor) { c.o.Leadership = &worktest.Env{Conflict: "a Lease is held"} }, false},
		{"snapshot changed", func(c *Executor) { c.o.Ledger.SetSnapshot(&view.Snapshot{Version: 2, Rollouts: true}) }, false},
		{"state belongs to a replaced node", func(c *Executor) { c.o.Ledger.MarkReconciled(node("uid-0"), 1) }, false},
		{"schedulable node is still marked as drained", func(c *Executor) {
			c.o.Ledger.SetDrained("n0", "loud", true)
		}, false},
		{"no snapshot yet", func(c *Executor) { c.o.Ledger.SetSnapshot(nil) }, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newReconciler(t, env.API{}, &worktest.Env{}).executor
			c.o.Ledger.SetSnapshot(&view.Snapshot{Version: 1, Rollouts: true})
			c.o.Ledger.Observe("n0", "loud", ledger.Observation{Observed: planner.NodeSummary{Cordoned: true}}, nil)
			c.o.Ledger.MarkReconciled(node("uid-1"), 1)
			tc.change(c)
			want := c.DesiredMetadata(node("uid-1"))
			if cordoned := len(want.NodeWrights) == 1 && want.NodeWrights[0].Cordoned; cordoned != tc.want || !tc.want && (len(want.NodeWrights) > 0 || len(want.Gone) > 0) {
				t.Errorf("unexpected desired metadata %+v", want)
			}
		})
	}
}
