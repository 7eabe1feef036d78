package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestWhatHappensBeforeTheAction(t *testing.T) {
	unclearFault := func(in *Input) { in.Health.Checks[0].Status = faults.CheckUnknown }
	unreported := func(in *Input) {
		in.Unreported = true
		Current(in.Maintenance).StartTime = testTime
	}
	for name, tc := range map[string]struct {
		changes []change
		want    attemptState
		reason  string
	}{
		"the node is drained":              {want: acting},
		"the agent's report is old":        {changes: []change{unreported}, want: preparing},
		"the window closes":                {changes: []change{stopFor(planner.WindowClosed)}, want: noAttempt},
		"the fault becomes unclear":        {changes: []change{unclearFault}, want: noAttempt},
		"the fault ends":                   {changes: []change{withoutFault}, want: noAttempt, reason: FaultGone},
		"a user cancels":                   {changes: []change{cancelled}, want: noAttempt, reason: Requested},
		"a requested reboot has happened":  {changes: []change{asRequest, afterReboot}, want: verifying},
		"a reboot has not cured the fault": {changes: []change{afterReboot}, want: acting},
	} {
		m := &fettlev1alpha1.Maintenance{Status: Next(with(repairing(rebootStep), tc.changes...)).Status}
		if got := attemptStateOf(Current(m)); got != tc.want || m.Status.Reason != tc.reason {
			t.Errorf("%s: got state %d and reason %q, want %d and %q", name, got, m.Status.Reason, tc.want, tc.reason)
		}
	}
}
