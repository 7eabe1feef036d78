package executor

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// An edit can replace a node's first plan before the agent has read it.
func TestEditKeepsAdoptedStateUntilTheAgentReports(t *testing.T) {
	const state = `{"tuning|1.0.0":{"name":"tuning","version":"1.0.0","stage":"apply","state":"erroring"}}`
	nw := worktest.NodeWright("calm")
	w := &view.NodeWright{Object: nw, Base: worktest.BasePlan(nw)}
	node := &corev1.Node{Annotations: map[string]string{nodewrightv1alpha1.LegacyNodeStatePrefix + "calm": state}}
	for want, reports := range map[string][]fettlev1alpha1.WorkProgress{state: nil, "": {{NodeWright: "calm"}}} {
		r := newReconciler(t, env.API{}, &worktest.Env{Node: node})
		r.work = &fettlev1alpha1.HostWork{Status: fettlev1alpha1.HostWorkStatus{Work: reports}}
		r.updatePlan(w, &fettlev1alpha1.PlannedWork{NodeWright: "calm", Revision: "earlier", Admission: &fettlev1alpha1.Admission{}}, &ledger.Entry{})
		if got := r.edits[0].put.Adopted; got != want {
			t.Errorf("after %d reports the plan adopts %q, want %q", len(reports), got, want)
		}
	}
}
