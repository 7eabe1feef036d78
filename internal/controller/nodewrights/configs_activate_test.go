package nodewrights

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

func TestConfigDeferralReason(t *testing.T) {
	w := &view.NodeWright{Object: worktest.NodeWright("calm")}
	at := func(stage nodewrightv1alpha1.Stage, state nodewrightv1alpha1.State, reason string) ledger.Row {
		return ledger.Row{Node: &corev1.Node{}, Entry: ledger.Entry{Observation: ledger.Observation{Compiled: w, Acknowledged: true, Observed: planner.NodeSummary{Reason: reason,
			Packages: nodewrightv1alpha1.NodeState{"tuning|1.0.0": {Stage: stage, State: state}}}}}}
	}
	waits := ledger.Row{Node: &corev1.Node{}, Entry: ledger.Entry{Observation: ledger.Observation{Compiled: w}}}
	for _, tc := range []struct {
		name string
		rows []ledger.Row
		want string
	}{
		{"no node has started", []ledger.Row{waits}, ""},
		{"node state unknown after a leader change", []ledger.Row{{Node: &corev1.Node{}, Unknown: true}}, status.NodesNotFinished},
		{"all nodes finished", []ledger.Row{at("config", "complete", "")}, ""},
		{"one of two nodes finished", []ledger.Row{at("config", "complete", ""), waits}, status.NodesNotFinished},
		{"one node failed at apply", []ledger.Row{at("apply", "erroring", ""), waits}, status.NodesNotFinished},
		{"one node failed at config", []ledger.Row{at("config", "erroring", ""), waits}, ""},
		{"one node waits for the health gate", []ledger.Row{at("config", "complete", planner.AwaitsHealth), waits}, status.NodesNotFinished},
		{"one node failed the health gate", []ledger.Row{at("config", "complete", planner.HealthNotRestored), waits}, ""},
	} {
		if got := deferralReason(w, "tuning", tc.rows, false).Reason; got != tc.want {
			t.Errorf("%s: got reason %q, want %q", tc.name, got, tc.want)
		}
	}
}
