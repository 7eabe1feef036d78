package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestWhatFollowsAFailedStep(t *testing.T) {
	endsWithReboot := func(in *Input) { in.Permit.EndsWithReboot = true }
	paused := func(in *Input) { in.Pause = planner.RecheckPause("incident") }
	for name, tc := range map[string]struct {
		changes  []change
		attempts int
		// reason is empty if the Maintenance continues.
		reason string
	}{
		"the next step":                      {changes: []change{afterReboot}, attempts: 2},
		"the permit ends with the reboot":    {changes: []change{afterReboot, endsWithReboot}, attempts: 1, reason: StepsFailed},
		"that permit, but no reboot":         {changes: []change{endsWithReboot}, attempts: 2},
		"a pause defers the next step":       {changes: []change{paused}, attempts: 1},
		"the fault is gone":                  {changes: []change{withoutFault}, attempts: 1, reason: FaultGone},
		"a cancellation":                     {changes: []change{cancelled}, attempts: 1, reason: Requested},
		"a changed policy":                   {changes: []change{stopFor(planner.PolicyChanged)}, attempts: 1, reason: string(planner.PolicyChanged)},
		"a storm":                            {changes: []change{stopFor(planner.Storm)}, attempts: 1, reason: string(planner.Storm)},
		"a closed window does not stop work": {changes: []change{stopFor(planner.WindowClosed)}, attempts: 2},
	} {
		in := with(repairing(rebootStep, holdStep), tc.changes...)
		afterAction(&in)
		v := viewOf(in)
		v.fail(fettlev1alpha1.AttemptFailed, "")
		if s := v.m.Status; len(s.Attempts) != tc.attempts || s.Reason != tc.reason {
			t.Errorf("%s: got %d attempts and reason %q", name, len(s.Attempts), s.Reason)
		}
	}
}

func TestStepThatTheHostCannotRunIsSkippedBeforeItsDrain(t *testing.T) {
	v := viewOf(repairing(rebootStep, holdStep))
	v.m.Status.Attempts = nil
	v.Health.Host = &fettlev1alpha1.Host{Status: fettlev1alpha1.HostStatus{WorkOff: "NoSystemd"}}
	v.beginStep(0)
	if got := v.m.Status.Attempts; len(got) != 2 || got[0].Result != fettlev1alpha1.AttemptFailed || got[1].Action != fettlev1alpha1.StepHold {
		t.Errorf("got the attempts %+v", got)
	}
}
