package plan_test

import (
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

const maintenance = fettlev1alpha1.MaintenanceWork

// step returns a drained step of a Maintenance with the package "tuning".
func step(attempt string, change ...func(*fettlev1alpha1.PlannedWork)) fettlev1alpha1.PlannedWork {
	p := plannedWork(maintenance, drained)
	p.UID, p.Revision, p.Admission.ID = types.UID(attempt), attempt, attempt
	p.Maintenance = &fettlev1alpha1.PlannedMaintenance{Name: "m", Config: map[string]string{"key": "value"}}
	for _, c := range change {
		c(&p)
	}
	return p
}

func noPackage(p *fettlev1alpha1.PlannedWork) { p.Packages = nil }

func undrained(p *fettlev1alpha1.PlannedWork) { p.Admission.Drained = false }

func only(kind v1alpha1.InterruptType, units ...string) func(*fettlev1alpha1.PlannedWork) {
	return func(p *fettlev1alpha1.PlannedWork) {
		p.Packages, p.Maintenance.Interrupt = nil, &v1alpha1.Interrupt{Type: kind, Services: units}
	}
}

func specWith(prev plan.CachedSpec, progress map[string]plan.Progress, work ...fettlev1alpha1.PlannedWork) plan.CachedSpec {
	d := snapshotOf(work...)
	d.Spec.FormatVersion = fettlev1alpha1.MaintenanceFormat
	return prev.Update(d).Advance(progress)
}

func statusWith(o plan.CachedSpec, progress map[string]plan.Progress) fettlev1alpha1.HostWorkStatus {
	compiled := o.Compile(plan.Facts{}, plan.DefaultOptions(), progress, start)
	return o.Status(plan.HostStatus{BootID: "boot"}, compiled, map[string]runner.Progress{}, fettlev1alpha1.HostWorkStatus{}, start)
}

func TestMaintenanceDeterminesWhatRuns(t *testing.T) {
	reboot := only(v1alpha1.InterruptReboot)
	type work = []fettlev1alpha1.PlannedWork
	for _, tc := range []struct {
		name     string
		work     work
		progress map[string]plan.Progress
		at       time.Duration
		want     string
	}{
		{name: "reboot", work: work{step("1", reboot)}, want: "M Active runs interrupt"},
		{name: "restart", work: work{step("1", only(v1alpha1.InterruptService, "containerd"))}, want: "M Active runs interrupt"},
		{name: "package", work: work{step("1")}, want: "M Active runs apply"},
		{name: "checks only", work: work{step("1", noPackage)}, want: "M Complete"},
		{name: "checks wait for the previous attempt to stop", work: work{step("2", noPackage)}, progress: map[string]plan.Progress{maintenance: {Running: "1"}}, want: "M Active"},
		{name: "reboot on a node that was uncordoned", work: work{step("1", reboot, undrained)}, want: "M Active waits NotDrained"},
		{name: "package on a node that was uncordoned", work: work{step("1", undrained)}, want: "M Active waits NotDrained"},
		{name: "reboot after the deadline", work: work{step("1", reboot)}, at: 2 * time.Hour, want: "M Active AdmissionExpired waits NotDrained"},
		{name: "package that started before the deadline", work: work{step("1")}, progress: progressAt(maintenance, stages.Apply, stages.Complete), at: 2 * time.Hour, want: "M Active runs config"},
		{name: "failed package is never retried", work: work{step("1")}, progress: progressAt(maintenance, stages.Apply, stages.Erroring), at: 1000 * time.Hour, want: "M Active waits GivenUp"},
		{name: "withdrawn", work: work{step("1", reboot, func(p *fettlev1alpha1.PlannedWork) { p.Admission.Outcome = fettlev1alpha1.AdmissionWithdrawn })}, want: "M NotAdmitted NotAdmitted waits Held"},
		{name: "NodeWrights wait for it", work: work{step("1", reboot), plannedWork("a")}, want: "M Active runs interrupt, a Waiting waits NotAdmitted"},
		{name: "it waits for no NodeWright", work: work{plannedWork("a"), plannedWork("b", held("Paused")), step("1", reboot)}, want: "a Active runs apply, b Paused Paused waits Held, M Active runs interrupt"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := describeStates(specWith(plan.CachedSpec{}, tc.progress, tc.work...), tc.progress, tc.at)
			if got = strings.ReplaceAll(got, maintenance, "M"); got != tc.want {
				t.Errorf("got %q, want %q", got, tc.want)
			}
		})
	}
}

func TestInvalidMaintenanceFailsAndReplacesThePreviousAttempt(t *testing.T) {
	for name, change := range map[string]func(*fettlev1alpha1.PlannedWork){
		"no maintenance":          func(p *fettlev1alpha1.PlannedWork) { p.Maintenance = nil },
		"restart without units":   only(v1alpha1.InterruptService),
		"other type of interrupt": only(v1alpha1.InterruptNoop),
		"package and interrupt": func(p *fettlev1alpha1.PlannedWork) {
			p.Maintenance.Interrupt = &v1alpha1.Interrupt{Type: v1alpha1.InterruptReboot}
		},
	} {
		t.Run(name, func(t *testing.T) {
			o := specWith(plan.CachedSpec{}, nil, step("2", change))
			if w := statusWith(o, nil).Work[0]; w.Status != v1alpha1.StatusErroring || w.Reason != plan.NotCarriedOut || w.Message == "" {
				t.Errorf("got %+v", w)
			}
			if works := o.Compile(plan.Facts{}, plan.DefaultOptions(), nil, start).Works(); len(works) != 1 || works[0].UID != "2" || len(works[0].Plan.Packages) > 0 {
				t.Errorf("the runner gets %+v", works)
			}
		})
	}
}

func TestRemovedMaintenanceStaysOnlyWhileItRuns(t *testing.T) {
	progress := progressAt(maintenance, stages.Apply, stages.InProgress)
	running := map[string]plan.Progress{maintenance: {Host: progress[maintenance].Host, Running: "1"}}
	stopping := specWith(specWith(plan.CachedSpec{}, nil, step("1")), running, plannedWork("a"))
	if got, want := describeStates(stopping, running, 0), "a Active runs apply, "+maintenance+" Gone"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	before, after := statusWith(stopping, running), statusWith(stopping.Advance(progress), progress)
	if w, _ := plan.MaintenanceOf(before); w.Status != v1alpha1.StatusInProgress {
		t.Errorf("while it stops: %+v", w)
	}
	if _, listed := plan.MaintenanceOf(after); listed || !plan.IsUrgent(before, after) {
		t.Errorf("after it has stopped: %+v, urgent: %t", after, plan.IsUrgent(before, after))
	}
}

func TestFirstStatusOfRebootHasTheInterrupt(t *testing.T) {
	w := statusWith(specWith(plan.CachedSpec{}, nil, step("1", only(v1alpha1.InterruptReboot))), nil).Work[0]
	if i := w.Interrupt; w.Status != v1alpha1.StatusInProgress || i == nil || i.AdmissionID != "1" || i.BootIDBefore != "boot" || i.State != "in_progress" {
		t.Errorf("got %+v with interrupt %+v", w, w.Interrupt)
	}
}

func TestUrgencyOfMaintenanceEvidence(t *testing.T) {
	status := func(s v1alpha1.Status, condition string, failing ...fettlev1alpha1.FailingCheck) fettlev1alpha1.HostWorkStatus {
		w := fettlev1alpha1.WorkProgress{NodeWright: maintenance, UID: "1", Status: s, Failing: failing}
		if condition != "" {
			w.Unverified = []fettlev1alpha1.UnverifiedCondition{{Type: fettlev1alpha1.ConditionHealthy, Status: condition}}
		}
		return fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{w}}
	}
	working, pending := status(v1alpha1.StatusInProgress, ""), status(v1alpha1.StatusComplete, fettlev1alpha1.VerificationPending)
	passed, degraded := status(v1alpha1.StatusComplete, ""), status(v1alpha1.StatusComplete, "", fettlev1alpha1.FailingCheck{Check: "clock"})
	for name, tc := range map[string]struct {
		prev, cur fettlev1alpha1.HostWorkStatus
		want      bool
	}{
		"complete, checks still running": {working, pending, false},
		"complete with results":          {working, passed, true},
		"results arrive":                 {pending, passed, true},
		"a check starts to fail":         {passed, degraded, true},
		"a check recovers":               {degraded, passed, true},
		"a result becomes doubtful":      {passed, pending, true},
		"no change":                      {degraded, degraded, false},
	} {
		if got := plan.IsUrgent(tc.prev, tc.cur); got != tc.want {
			t.Errorf("%s: urgent is %t", name, got)
		}
	}
}
