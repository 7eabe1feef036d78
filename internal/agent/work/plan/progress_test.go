package plan_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// statusFor returns the status of a spec with one work item and the given progress.
func statusFor(o plan.CachedSpec, p runner.Progress, prev fettlev1alpha1.HostWorkStatus, at time.Duration) fettlev1alpha1.HostWorkStatus {
	name := o.Work[0].Planned.NodeWright
	result := o.Compile(plan.Facts{Node: "rack1-a"}, plan.DefaultOptions(), map[string]plan.Progress{name: {Host: p.Host, Reboot: p.Reboot}}, start.Add(at))
	p.Waits = stages.Next(result.NodeWrights[0].Work.Plan, p.Host, start.Add(at)).Waits
	return o.Status(plan.HostStatus{BootID: "boot"}, result, map[string]runner.Progress{name: p}, prev, start.Add(at))
}

func TestHostWorkStatus(t *testing.T) {
	record := func(stage stages.Stage, state stages.State, failures int) stages.Host {
		return stages.Host{Records: []stages.Record{{Name: "tuning", Version: "1.0.0", Stage: stage, State: state, Failures: failures, LastFailure: start, Configured: true}}}
	}
	interrupted := func(failures int, failed bool, of stages.DisruptionType) stages.Host {
		h := record(stages.Interrupt, stages.InProgress, failures)
		if failed {
			h.Records[0].State = stages.Erroring
		}
		h.Interruption = &stages.Interruption{Disruption: stages.Disruption{Type: of, Services: []string{"x"}}, Carrier: "tuning", Members: []string{"tuning"},
			Failures: failures, LastFailure: start, Failed: failed, Running: !failed, Epochs: map[string]int{"tuning": 0}}
		return h
	}
	note := func(reason, message string) map[string]execute.Note {
		return map[string]execute.Note{"tuning": {Reason: reason, Message: message}}
	}
	running := []stages.Task{{Name: "tuning", Version: "1.0.0"}}
	type change = func(*fettlev1alpha1.PlannedWork)
	for _, tc := range []struct {
		name     string
		plan     []change
		at       time.Duration
		progress runner.Progress
		// want is the status, reason and message, followed by the requests to the controller.
		want      string
		pkg       string // stage, state, restarts, reason
		interrupt *fettlev1alpha1.InterruptProgress
	}{
		{name: "admitted", want: "in_progress"},
		{name: "waiting for the drain", plan: []change{interrupting}, want: "in_progress needsDrain"},
		{name: "drained", plan: []change{interrupting, drained}, want: "in_progress"},
		{name: "drained, admission expired", plan: []change{interrupting, drained}, at: 2 * time.Hour, want: "in_progress AdmissionExpired the admission has expired according to this host's clock, so no interrupt can start"},
		{name: "done", progress: runner.Progress{Host: record(stages.Config, stages.Complete, 0)}, want: "complete", pkg: "config complete 0"},
		{name: "paused", plan: []change{held("Paused")}, want: "paused Paused"},
		{name: "paused, and a step runs", plan: []change{held("Paused")}, progress: runner.Progress{Running: running, Host: record(stages.Apply, stages.InProgress, 0)}, want: "in_progress Paused", pkg: "apply in_progress 0"},
		{name: "halted", plan: []change{held("Halted")}, want: "blocked Halted"},
		{name: "not admitted", plan: []change{func(p *fettlev1alpha1.PlannedWork) { p.Admission = nil }}, want: "waiting NotAdmitted"},
		{name: "ConfigMap is missing", plan: []change{configuredBy("c", "x")}, want: "blocked ConfigMapMissing ConfigMap c not found"},
		{name: "stage failed permanently", progress: runner.Progress{Notes: note(execute.StepFailed, "exit status 3"), Host: record(stages.Apply, stages.Erroring, 4)},
			want: "erroring PackageFailed tuning 1.0.0 failed at apply: exit status 3", pkg: "apply erroring 4 StepFailed"},
		{name: "image pull failed, will be retried", progress: runner.Progress{Notes: note(image.Unreachable, "no route"), Host: record(stages.Apply, stages.InProgress, 2)},
			want: "in_progress ImagePullFailed tuning 1.0.0: no route", pkg: "apply in_progress 2 RegistryUnreachable"},
		{name: "systemd does not support all resource limits", progress: runner.Progress{Notes: note(execute.PropertiesUnknown, "without MemoryMax"), Host: record(stages.Config, stages.Complete, 0)},
			want: "complete", pkg: "config complete 0 PropertiesUnknown"},
		{name: "config.json has another version", progress: runner.Progress{Notes: note(execute.VersionMismatch, "has 2.0.0"), Host: record(stages.Config, stages.Complete, 0)},
			want: "complete", pkg: "config complete 0 VersionMismatch"},
		{name: "image pull is being retried", progress: runner.Progress{Running: running, Notes: note(image.Unreachable, "no route"), Host: record(stages.Apply, stages.InProgress, 0)},
			want: "in_progress ImagePullFailed tuning 1.0.0: no route", pkg: "apply in_progress 0 RegistryUnreachable"},
		{name: "image pull failed permanently", progress: runner.Progress{Notes: note(image.NotFound, "no such image"), Host: record(stages.Apply, stages.Erroring, 4)},
			want: "erroring ImagePullFailed tuning 1.0.0 failed at apply: no such image", pkg: "apply erroring 4 ImageNotFound"},
		{name: "an interrupt runs", plan: []change{interrupting, drained}, progress: runner.Progress{Running: running, Host: interrupted(0, false, stages.Service)}, want: "in_progress", pkg: "interrupt in_progress 0",
			interrupt: &fettlev1alpha1.InterruptProgress{AdmissionID: "one", Type: "service", Services: []string{"x"}, State: "in_progress"}},
		{name: "failing interrupt marks the package as erroring before the node", plan: []change{interrupting, drained}, progress: runner.Progress{Running: running, Notes: note(execute.CommandFailed, "no such unit"), Host: interrupted(2, false, stages.Service)},
			want: "in_progress", pkg: "interrupt erroring 2 InterruptFailed",
			interrupt: &fettlev1alpha1.InterruptProgress{AdmissionID: "one", Type: "service", Services: []string{"x"}, State: "in_progress", Restarts: 2, Message: "no such unit"}},
		{name: "interrupt failed permanently", plan: []change{interrupting, drained}, progress: runner.Progress{Notes: note(execute.CommandFailed, "no such unit"), Host: interrupted(4, true, stages.Service)},
			want: "erroring RestartLimitExceeded tuning: no such unit", pkg: "interrupt erroring 4 InterruptFailed",
			interrupt: &fettlev1alpha1.InterruptProgress{AdmissionID: "one", Type: "service", Services: []string{"x"}, State: "erroring", Restarts: 4, Message: "no such unit"}},
		{name: "reboot did not happen", plan: []change{rebooting, drained}, progress: runner.Progress{Notes: note(execute.RebootDidNotHappen, "requested 3 times"), Host: interrupted(1, true, stages.Reboot), Reboot: interrupts.Reboot{ID: "one/x", Admission: "one", BootID: "boot", Phase: interrupts.Failed}},
			want: "erroring RebootDidNotHappen tuning: requested 3 times", pkg: "interrupt erroring 1 RebootDidNotHappen",
			interrupt: &fettlev1alpha1.InterruptProgress{AdmissionID: "one", Type: "reboot", Services: []string{"x"}, State: "erroring", Restarts: 1, Message: "requested 3 times", Phase: "Failed", BootIDBefore: "boot"}},
		{name: "rebooted, and done", plan: []change{rebooting, drained}, progress: runner.Progress{Host: record(stages.PostInterrupt, stages.Complete, 0), Reboot: interrupts.Reboot{ID: "one/x", Admission: "one", BootID: "before", Phase: interrupts.Done}},
			want: "complete", pkg: "post-interrupt complete 0",
			interrupt: &fettlev1alpha1.InterruptProgress{AdmissionID: "one", Type: "reboot", State: "complete", Phase: "Done", BootIDBefore: "before"}},
		{name: "reboot under another admission", plan: []change{rebooting, drained}, progress: runner.Progress{Host: record(stages.PostInterrupt, stages.Complete, 0), Reboot: interrupts.Reboot{ID: "zero/x", Admission: "zero", Phase: interrupts.Done}},
			want: "complete", pkg: "post-interrupt complete 0"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", tc.plan...))).Advance(nil)
			status := statusFor(o, tc.progress, fettlev1alpha1.HostWorkStatus{}, tc.at)
			w := status.Work[0]
			got := []string{string(w.Status), w.Reason, w.Message}
			if w.NeedsDrain {
				got = append(got, "needsDrain")
			}
			if w.NeedsAdmission {
				got = append(got, "needsAdmission")
			}
			if text := strings.Join(strings.Fields(strings.Join(got, " ")), " "); text != tc.want {
				t.Errorf("got  %s\nwant %s", text, tc.want)
			}
			pkg := ""
			for _, p := range w.Packages {
				pkg = strings.TrimSpace(strings.Join([]string{string(p.Stage), string(p.State), string('0' + p.Restarts), p.Reason}, " "))
			}
			if pkg != tc.pkg {
				t.Errorf("package %s\nwant %s", pkg, tc.pkg)
			}
			if diff := cmp.Diff(tc.interrupt, w.Interrupt); diff != "" {
				t.Error(diff)
			}
			if w.NodeWright != "a" || w.UID != "uid-of-a" || w.Revision != "r1" || status.BootID != "boot" || status.ObservedFormatVersion != 1 {
				t.Errorf("got %+v", status)
			}
			again := statusFor(o, tc.progress, status, tc.at+time.Minute)
			if !plan.SameStatus(status, again) && tc.at == 0 {
				t.Errorf("status changed without new progress: %s", cmp.Diff(status, again))
			}
			if plan.IsUrgent(status, again) || !plan.IsUrgent(fettlev1alpha1.HostWorkStatus{}, status) {
				t.Error("IsUrgent is true for an unchanged status, or false for a new one")
			}
		})
	}
}

// The agent requests a new admission instead of rebooting twice under one.
func TestAnotherRebootNeedsAnotherAdmission(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", rebooting, drained))).Advance(nil)
	host := stages.Host{Records: []stages.Record{{Name: "tuning", Version: "1.0.0", Stage: stages.Config, State: stages.Complete, Configured: true, InterruptPending: true}}}
	result := o.Compile(plan.Facts{}, plan.DefaultOptions(), map[string]plan.Progress{"a": {Host: host}}, start)
	p := runner.Progress{Host: host, Waits: []stages.Wait{{Name: "tuning", Reason: stages.AdmissionUsed}}}
	if w := o.Status(plan.HostStatus{}, result, map[string]runner.Progress{"a": p}, fettlev1alpha1.HostWorkStatus{}, start).Work[0]; !w.NeedsAdmission || w.Status != v1alpha1.StatusInProgress {
		t.Errorf("got %+v", w)
	}
}

func TestIsUrgent(t *testing.T) {
	base := fettlev1alpha1.WorkProgress{NodeWright: "a", Revision: "r1", AdmissionID: "one", Status: v1alpha1.StatusInProgress}
	of := func(change func(*fettlev1alpha1.WorkProgress)) fettlev1alpha1.HostWorkStatus {
		w := base
		change(&w)
		return fettlev1alpha1.HostWorkStatus{Work: []fettlev1alpha1.WorkProgress{w}}
	}
	prev := of(func(*fettlev1alpha1.WorkProgress) {})
	interrupts := of(func(w *fettlev1alpha1.WorkProgress) {
		w.Interrupt = &fettlev1alpha1.InterruptProgress{State: "in_progress"}
	})
	needs := of(func(w *fettlev1alpha1.WorkProgress) { w.NeedsDrain = true })
	for _, tc := range []struct {
		name    string
		was, is fettlev1alpha1.HostWorkStatus
		want    bool
	}{
		{name: "package progress", was: prev, is: of(func(w *fettlev1alpha1.WorkProgress) { w.Packages = []fettlev1alpha1.PackageProgress{{}} })},
		{name: "reason and message", was: prev, is: of(func(w *fettlev1alpha1.WorkProgress) { w.Reason, w.Message = "x", "y" })},
		{name: "drain no longer needed", was: needs, is: prev},
		{name: "interrupt finished", was: interrupts, is: prev},
		{name: "drain needed", was: prev, is: needs, want: true},
		{name: "interrupt started", was: needs, is: interrupts, want: true},
		{name: "new admission", was: prev, is: of(func(w *fettlev1alpha1.WorkProgress) { w.AdmissionID = "two" }), want: true},
		{name: "complete", was: interrupts, is: of(func(w *fettlev1alpha1.WorkProgress) { w.Status = v1alpha1.StatusComplete }), want: true},
		{name: "host work stopped", was: prev, is: fettlev1alpha1.HostWorkStatus{Reason: "x"}, want: true},
		{name: "gone", was: prev, is: fettlev1alpha1.HostWorkStatus{}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := plan.IsUrgent(tc.was, tc.is); got != tc.want {
				t.Error(got)
			}
		})
	}
}

func TestStatusRespectsSizeLimits(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a")))
	p := runner.Progress{Notes: map[string]execute.Note{"tuning": {Reason: execute.StepFailed, Message: strings.Repeat("ä \n", 4000)}}, Host: stages.Host{Records: []stages.Record{
		{Name: "tuning", Version: "1.0.0", Stage: stages.Apply, State: stages.Erroring, Failures: 4, LastFailure: start},
	}}}
	for range 200 {
		p.Host.Records = append(p.Host.Records, p.Host.Records[0])
	}
	status := statusFor(o, p, fettlev1alpha1.HostWorkStatus{}, 0)
	w := status.Work[0]
	if len(w.Message) > 1024 || len(w.Packages) != 128 || len(w.Packages[0].Message) > 512 || strings.Contains(w.Message, "\n") || !strings.HasSuffix(w.Packages[0].Message, "…") {
		t.Errorf("got %d %d %d", len(w.Message), len(w.Packages), len(w.Packages[0].Message))
	}
}

// The controller waits for Ended before it uncordons the node.
func TestWithdrawnWorkReportsEnded(t *testing.T) {
	outcome := func(cur string) func(*fettlev1alpha1.PlannedWork) {
		return func(p *fettlev1alpha1.PlannedWork) { p.Admission.Outcome = cur }
	}
	for _, tc := range []struct {
		name     string
		outcome  string
		progress runner.Progress
		want     bool
	}{
		{"admission is open", "", runner.Progress{}, false},
		{"nothing runs", fettlev1alpha1.AdmissionWithdrawn, runner.Progress{}, true},
		{"a step runs", fettlev1alpha1.AdmissionWithdrawn, runner.Progress{Running: []stages.Task{{Name: "tuning"}}}, false},
		{"an interrupt runs", fettlev1alpha1.AdmissionWithdrawn, runner.Progress{Host: stages.Host{Interruption: &stages.Interruption{Running: true}}}, false},
		{"interrupt waits for a retry", fettlev1alpha1.AdmissionWithdrawn, runner.Progress{Host: stages.Host{Interruption: &stages.Interruption{Failures: 1}}}, true},
		{"reboot was requested", fettlev1alpha1.AdmissionWithdrawn, runner.Progress{Reboot: interrupts.Reboot{ID: "r1", Admission: "one"}}, false},
	} {
		cur := statusFor(plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", outcome(tc.outcome)))).Advance(nil), tc.progress, fettlev1alpha1.HostWorkStatus{}, 0)
		prev := *cur.DeepCopy()
		prev.Work[0].Ended = false
		if cur.Work[0].Ended != tc.want || plan.IsUrgent(prev, cur) != tc.want {
			t.Errorf("%s: got ended %v, urgent %v", tc.name, cur.Work[0].Ended, plan.IsUrgent(prev, cur))
		}
	}
}

func TestNoDrainIsRequestedBeforeImagesArePulled(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a", rebooting))).Advance(nil)
	for name, pulls := range map[string][]runner.Pull{"pulled": nil, "pulling": {{}}, "failed": {{Failed: true}}} {
		w := statusFor(o, runner.Progress{Pulls: pulls}, fettlev1alpha1.HostWorkStatus{}, 0).Work[0]
		if w.NeedsDrain != (pulls == nil) {
			t.Errorf("%s: needsDrain is %t", name, w.NeedsDrain)
		}
	}
}

func TestStartingRebootIsNotReportedUnderAnEarlierAdmission(t *testing.T) {
	o := plan.CachedSpec{}.Update(snapshotOf(plannedWork("a")))
	o.Work[0].ActiveAdmission = "present"
	p := runner.Progress{
		Host:   stages.Host{Interruption: &stages.Interruption{Disruption: stages.Disruption{Type: stages.Reboot}, Running: true}},
		Reboot: interrupts.Reboot{ID: "earlier/tuning/0/1", Admission: "earlier", Phase: interrupts.Done},
	}
	if got := statusFor(o, p, fettlev1alpha1.HostWorkStatus{}, 0).Work[0].Interrupt; got.AdmissionID != "present" {
		t.Errorf("got %+v, want the present admission", got)
	}
}
