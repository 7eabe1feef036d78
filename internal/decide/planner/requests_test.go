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

func TestUrgentRequestLeavesARebootOnHoldAlone(t *testing.T) {
	for name, tc := range map[string]struct {
		duringHold string
		overtakes  bool
	}{
		"the hold would keep it from the node": {},
		"it may run during the hold too":       {duringHold: "hold", overtakes: true},
	} {
		f := newFleet(1)
		f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.PlannedRequest, Yields: true}
		f.Requests = []planner.Request{
			{Name: "hold", Kind: planner.PlannedRequest, Active: true, Holds: true},
			{Name: "reboot", Kind: planner.PlannedRequest, Active: true, DuringHold: "hold"},
			{Name: "urgent", Kind: planner.UrgentRequest, DuringHold: tc.duringHold},
		}
		if got := planner.Admit(f).Parked[0]; (got.Reason == planner.MaintenanceOpen) != tc.overtakes {
			t.Errorf("%s: the reboot waits for %+v", name, got)
		}
	}
}

func TestRepairOvertakesARolloutOnlyIfItCanStart(t *testing.T) {
	for name, tc := range map[string]struct {
		other               planner.State
		approved, overtakes bool
	}{
		"the other rollout is complete":    {other: planner.Complete, overtakes: true},
		"the other rollout has failed":     {other: planner.Failed},
		"a person has approved the repair": {other: planner.Failed, approved: true, overtakes: true},
	} {
		f := newFleet(1, newRollout("a", 100, 1, 1), newRollout("b", 200, 1, 1))
		f.Rollouts[0].Members[0].State = planner.Working
		f.Rollouts[1].Members[0].State = tc.other
		f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.DisruptiveRollout, Yields: true}
		f.Requests = []planner.Request{{Name: "repair", Kind: planner.UrgentRepair, Approved: tc.approved}}
		if got := planner.Admit(f).Parked[0]; (got.Reason == planner.MaintenanceOpen) != tc.overtakes {
			t.Errorf("%s: the rollout waits for %+v", name, got)
		}
	}
}

func TestUrgentRequestOvertakesOnlyIfTheGateStaysOpen(t *testing.T) {
	for name, tc := range map[string]struct {
		gate         string
		onlyCordoned bool
		overtakes    bool
	}{
		"the gate is open": {onlyCordoned: true, overtakes: true},
		"only the parked work's cordon would open it": {gate: "the router is broken", onlyCordoned: true},
		"the node is unavailable anyway":              {gate: "the router is broken", overtakes: true},
	} {
		f := newFleet(1)
		f.Nodes[0].Unavailable = true
		f.Nodes[0].OnlyCordoned = tc.onlyCordoned
		f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.PlannedRequest, Yields: true}
		f.Requests = []planner.Request{
			{Name: "reboot", Kind: planner.PlannedRequest, Active: true},
			{Name: "urgent", Kind: planner.UrgentRequest, Gate: tc.gate},
		}
		if got := planner.Admit(f).Parked[0]; (got.Reason == planner.MaintenanceOpen) != tc.overtakes {
			t.Errorf("%s: the reboot waits for %+v", name, got)
		}
	}
}
