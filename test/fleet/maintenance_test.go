package fleet

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

func repairFor(attempt string) *fettlev1alpha1.HostWork {
	work := planFor("this")
	step := &work.Spec.Work[0]
	work.Spec.FormatVersion = fettlev1alpha1.MaintenanceFormat
	step.NodeWright, step.UID, step.Revision = fettlev1alpha1.MaintenanceWork, types.UID(attempt), attempt
	step.Maintenance = &fettlev1alpha1.PlannedMaintenance{Name: "m"}
	step.Admission.ID, step.Admission.Drained = attempt, true
	return work
}

func TestEachAttemptRunsItsPackageAndCuresChecks(t *testing.T) {
	var ran []stages.Stage
	w := newSilentWorker(Work{Cures: func(_ int, task stages.Task) []string {
		ran = append(ran, task.Stage)
		return []string{"xid"}
	}})
	w.agent.found = []fettlev1alpha1.HostCheck{{Check: "clock", Status: "degraded"}, {Check: "xid", Status: "fatal"}}
	for _, attempt := range []string{"m-1", "m-2"} {
		w.observe(repairFor(attempt))
		w.reconcile(t.Context())
	}
	if want := []stages.Stage{stages.Apply, stages.Config, stages.Apply, stages.Config}; !slices.Equal(ran, want) {
		t.Errorf("ran %v, want %v", ran, want)
	}
	if _, failing := w.agent.evidence(); len(failing) != 1 || failing[0].Check != "clock" {
		t.Errorf("failing checks are %v, want only clock", failing)
	}
	w.observe(nil)
	if w.reconcile(t.Context()); len(w.states)+len(w.spec.Work) > 0 {
		t.Errorf("the removed step left %v and %v", w.states, w.spec.Work)
	}
}

func TestFailedRebootLeavesNodeUp(t *testing.T) {
	w := newSilentWorker(Work{Fails: func(int, stages.Task) bool { return true }})
	work := repairFor("m-1")
	work.Spec.Work[0].Packages = nil
	work.Spec.Work[0].Maintenance.Interrupt = &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}
	w.observe(work)
	w.reconcile(t.Context())
	d := w.states[fettlev1alpha1.MaintenanceWork]
	d.jobs[0].due = time.Now()
	w.reconcile(t.Context())
	if i := d.host.Interruption; i == nil || !i.Failed || w.agent.boots != 0 {
		t.Errorf("got interrupt %+v after %d boots, want a failed one and no boot", i, w.agent.boots)
	}
}
