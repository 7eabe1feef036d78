package planner_test

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestRepairOvertakesARequestOnlyIfItCanStart(t *testing.T) {
	for name, tc := range map[string]struct {
		rollout             planner.State
		approved, overtakes bool
	}{
		"the rollout is complete":            {rollout: planner.Complete, overtakes: true},
		"the rollout has failed on the node": {rollout: planner.Failed},
		"a person has approved the repair":   {rollout: planner.Failed, approved: true, overtakes: true},
	} {
		f := newFleet(1, newRollout("a", 100, 1, 1))
		f.Rollouts[0].Members[0].State = tc.rollout
		f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.PlannedRequest, Yields: true}
		f.Requests = []planner.Request{
			{Name: "reboot", Kind: planner.PlannedRequest, Active: true, Approved: true},
			{Name: "repair", Kind: planner.UrgentRepair, Approved: tc.approved},
		}
		if got := planner.Admit(f).Parked[0]; (got.Reason == planner.MaintenanceOpen) != tc.overtakes {
			t.Errorf("%s: the request waits for %+v", name, got)
		}
	}
}
