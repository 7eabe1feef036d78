package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestWhichWaitsAreForProtectedPods(t *testing.T) {
	waitsFor := func(reason planner.Reason) change {
		return func(in *Input) { in.Maintenance.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: string(reason)} }
	}
	jobs := waitsFor(planner.NonInterruptPodsRunning)
	unadmitted := func(in *Input) { in.Maintenance.Status.StartTime = nil }
	draining := func(in *Input) { RecordDrainStart(in.Maintenance, nil, in.Now) }
	for name, tc := range map[string]struct {
		changes []change
		want    bool
	}{
		"no wait":                      {nil, false},
		"jobs":                         {[]change{jobs}, true},
		"jobs before the admission":    {[]change{jobs, unadmitted}, true},
		"jobs during the drain":        {[]change{jobs, draining}, false},
		"a storm keeps the jobs":       {[]change{waitsFor(planner.Storm)}, true},
		"a storm delays the admission": {[]change{waitsFor(planner.Storm), unadmitted}, false},
		"a pause":                      {[]change{waitsFor(planner.FleetPaused)}, false},
	} {
		if got := AwaitsProtectedPods(with(repairing(rebootStep), tc.changes...).Maintenance); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
