package nodewrights

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

func TestPassRemovesDeselectedNodeFromCounter(t *testing.T) {
	w := &view.NodeWright{Object: worktest.NodeWright("calm"), NodeSelector: labels.SelectorFromSet(labels.Set{"pool": "a"})}
	node := &corev1.Node{Name: "n0"}
	p := NewStatus(StatusOptions{})
	// A pass that listed the node before it lost its label counts it after its own reconcile has removed it.
	p.CountRow(w, &ledger.Row{Node: node, Entry: ledger.Entry{Observation: ledger.Observation{Observed: planner.NodeSummary{Node: "n0", State: planner.Complete}}}}, &planner.Member{}, planner.Wait{})
	if !p.Prune(w, nil, []*corev1.Node{node}) || p.counterFor(w).nodes.Len() != 0 {
		t.Error("the node is still counted")
	}
}
