package executor

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

func TestNewRevisionOrAdmissionRestartsDrainTimeout(t *testing.T) {
	nw := worktest.NodeWright("loud", worktest.WithInterrupt)
	w := &view.NodeWright{Object: nw, Base: worktest.BasePlan(nw)}
	planned := view.NodePlan(w.Base, nil, nil, nil)
	planned.Revision = "another"
	planned.Admission = &fettlev1alpha1.Admission{ID: "a1", DrainBegan: new(metav1.Now()), DrainTook: &metav1.Duration{Duration: time.Minute}}
	r := newReconciler(t, env.API{}, &worktest.Env{})
	r.updatePlan(w, &planned, &ledger.Entry{})
	r.amendAdmission(&planned, replaceAdmission(r.now))
	for i, admission := range []*fettlev1alpha1.Admission{r.edits[0].put.Admission, r.edits[1].admission} {
		if admission.DrainBegan != nil || admission.DrainTook != nil {
			t.Errorf("admission %d kept the previous drain time", i)
		}
	}
	if planned.Admission.DrainBegan == nil {
		t.Error("the cached admission was modified")
	}
}

// mayEvict uses the current state, not the state at the start of the drain step.
func TestMayEvict(t *testing.T) {
	type state struct {
		*worktest.Env
		r *nodeReconciler
	}
	for _, tc := range []struct {
		name   string
		change func(*state)
		want   bool
	}{
		{"nothing changed", func(*state) {}, true},
		{"leadership lost", func(c *state) { c.NotLeader.Store(true) }, false},
		{"disruption forbidden", func(c *state) { c.Stop = "Suspended" }, false},
		{"NodeWright paused", func(c *state) { c.r.o.Ledger.Snapshot().ByName["loud"].Paused = true }, false},
		{"earlier NodeWright paused", func(c *state) {
			c.r.o.Ledger.Snapshot().NodeWrights = []*view.NodeWright{pausedNodeWright("early")}
		}, false},
		{"NodeWright deleted", func(c *state) { delete(c.r.o.Ledger.Snapshot().ByName, "loud") }, false},
		{"rollout halted", func(c *state) {
			c.r.o.Ledger.SetWait("n0", "loud", planner.Wait{Reason: planner.Halted})
		}, false},
		{"admission replaced", func(c *state) {
			c.r.executor.admissions.syncWithPlan("n0", "loud", &fettlev1alpha1.PlannedWork{Admission: &fettlev1alpha1.Admission{ID: "a2"}})
		}, false},
		{"node deselected", func(c *state) { c.Node.Labels = nil }, false},
		{"node ignored", func(c *state) { c.Node.Labels[nodewrightv1alpha1.IgnoreLabel] = "true" }, false},
		{"node recreated", func(c *state) { c.Node.UID = "uid-2" }, false},
		{"node uncordoned", func(c *state) { c.Node.Spec.Unschedulable = false }, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := &state{Env: &worktest.Env{Node: &corev1.Node{Name: "n0", UID: "uid-1", Labels: map[string]string{"pool": "a"},
				Annotations: map[string]string{nodewrightv1alpha1.CordonAnnotation("loud"): "true"}, Spec: corev1.NodeSpec{Unschedulable: true}}}}
			c.r = newReconciler(t, env.API{}, c.Env)
			w := &view.NodeWright{Object: worktest.NodeWright("loud", worktest.WithInterrupt), NodeSelector: labels.SelectorFromSet(labels.Set{"pool": "a"})}
			c.r.o.Ledger.SetSnapshot(&view.Snapshot{ByName: map[string]*view.NodeWright{"loud": w}})
			c.r.executor.admissions.syncWithPlan("n0", "loud", &fettlev1alpha1.PlannedWork{Admission: &fettlev1alpha1.Admission{ID: "a1"}})
			tc.change(c)
			if got := c.r.mayEvict(t.Context(), rolloutWork{name: "loud", compiled: w}, "a1"); got != tc.want {
				t.Errorf("mayEvict() = %v, want the opposite", got)
			}
		})
	}
}

// pausedNodeWright returns a paused NodeWright that selects every node.
func pausedNodeWright(name string) *view.NodeWright {
	return &view.NodeWright{Object: worktest.NodeWright(name), NodeSelector: labels.Everything(), Paused: true}
}
