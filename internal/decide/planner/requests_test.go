package planner_test

import (
	"slices"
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

func TestClaimKeepsHigherRanksFromTheNode(t *testing.T) {
	const broken = "the router is broken"
	urgent := planner.Request{Name: "urgent", Kind: planner.UrgentRequest, Gate: broken}
	withoutAgent := planner.Request{Name: "urgent", Kind: planner.UrgentRequest, Gate: broken, Wait: planner.Wait{Reason: planner.NoAgent}}
	planned := planner.Request{Name: "planned", Kind: planner.PlannedRequest}
	repair := planner.Request{Name: "repair", Kind: planner.UrgentRepair, FinishesJobs: true}
	unapproved := planner.Request{Name: "repair", Kind: planner.UrgentRepair, FinishesJobs: true, Wait: planner.Wait{Reason: planner.Approval}}
	quarantine := planner.Request{Name: "quarantine", Kind: planner.UrgentRepair, FinishesJobs: true, OnlyQuarantines: true}
	for name, tc := range map[string]struct {
		requests []planner.Request
		want     []planner.Reason
	}{
		"planned work waits behind a claim":           {[]planner.Request{urgent, planned}, []planner.Reason{planner.GateClosed, planner.MaintenanceOpen}},
		"a request with its own wait claims nothing":  {[]planner.Request{withoutAgent, repair}, []planner.Reason{planner.NoAgent, ""}},
		"a claim does not starve a repair":            {[]planner.Request{urgent, repair}, []planner.Reason{"", planner.MaintenanceOpen}},
		"a repair that is not ready opens no gate":    {[]planner.Request{urgent, unapproved}, []planner.Reason{planner.GateClosed, planner.Approval}},
		"a repair that is not ready delays no others": {[]planner.Request{unapproved, planned}, []planner.Reason{planner.Approval, ""}},
		"a quarantine needs no claim":                 {[]planner.Request{urgent, quarantine}, []planner.Reason{planner.GateClosed, ""}},
	} {
		f := newFleet(1)
		f.Requests = tc.requests
		for i, wait := range planner.Admit(f).Requests {
			if wait.Reason != tc.want[i] {
				t.Errorf("%s: %s waits for %+v, want %q", name, tc.requests[i].Name, wait, tc.want[i])
			}
		}
	}
}

func TestUrgentRequestPassesTheBudgetOnlyBesideARepair(t *testing.T) {
	for hasRepair, want := range map[bool]planner.Reason{false: planner.BudgetSpent, true: ""} {
		f := newFleet(2)
		f.Budget = &planner.Budget{Max: 1}
		f.Nodes[1].Unavailable = true
		f.Requests = []planner.Request{{Name: "urgent", Kind: planner.UrgentRequest}}
		if hasRepair {
			f.Requests = append(f.Requests, planner.Request{Name: "repair", Kind: planner.UrgentRepair, FinishesJobs: true})
		}
		if got := planner.Admit(f).Requests[0]; got.Reason != want {
			t.Errorf("with a repair %t: the request waits for %+v, want %q", hasRepair, got, want)
		}
	}
}

func TestRequestThatWaitsForItsRackLeavesItsNodeToTheRepair(t *testing.T) {
	d := planner.Admit(planner.Fleet{
		Budget: &planner.Budget{Max: 1, MaxRacks: 1, RackSizes: map[string]int{"a": 2, "b": 2}},
		Nodes: []planner.Node{
			{Name: "a0", Rack: "a", Faulty: true, Tainted: true}, {Name: "a1", Rack: "a"},
			{Name: "b0", Rack: "b", Unavailable: true}, {Name: "b1", Rack: "b", Unavailable: true},
		},
		Requests: []planner.Request{
			{Name: "repair", Kind: planner.UrgentRepair, FinishesJobs: true},
			{Name: "reboot-a0", Kind: planner.UrgentRequest, Bulk: true, RackCause: "update"},
			{Name: "reboot-a1", Node: 1, Kind: planner.UrgentRequest, Bulk: true, RackCause: "update"},
		},
	})
	if d.Requests[0] != (planner.Wait{}) || d.Requests[1].Reason != planner.BudgetSpent {
		t.Errorf("the repair and the reboots wait for %+v", d.Requests)
	}
}

func TestDueRequestRanksBetweenUrgentAndPlannedWork(t *testing.T) {
	for name, tc := range map[string]struct {
		holder    planner.Request
		due       bool
		overtakes bool
	}{
		"planned work":                    {planner.Request{Kind: planner.PlannedRepair}, true, true},
		"planned work, before the date":   {planner.Request{Kind: planner.PlannedRepair}, false, false},
		"another due request":             {planner.Request{Kind: planner.PlannedRequest, Due: true}, true, false},
		"urgent work that waits for jobs": {planner.Request{Kind: planner.UrgentRequest, FinishesJobs: true}, true, false},
	} {
		f := newFleet(1)
		f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: tc.holder.Kind, Yields: true}
		tc.holder.Name, tc.holder.Active = "holder", true
		f.Requests = []planner.Request{tc.holder, {Name: "dated", Kind: planner.PlannedRequest, Due: tc.due}}
		if got := planner.Admit(f).Parked[0]; (got.Reason == planner.MaintenanceOpen) != tc.overtakes {
			t.Errorf("%s: the holder waits for %+v", name, got)
		}
	}
}

func TestDueRequestGetsTheBudgetOfParkedNodesAfterUrgentWork(t *testing.T) {
	f := newFleet(5, newRollout("a", 100, 5, 5))
	f.Budget = &planner.Budget{Max: 2}
	for i := range 2 {
		f.Rollouts[0].Members[i].State = planner.Working
		f.Nodes[i].Unavailable, f.Nodes[i].OnlyCordoned = true, true
		f.Nodes[i].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.DisruptiveRollout, Yields: true}
	}
	f.Requests = []planner.Request{
		{Name: "a", Node: 2, Kind: planner.PlannedRequest, Due: true},
		{Name: "b", Node: 3, Kind: planner.PlannedRequest, Due: true},
		{Name: "c", Node: 4, Kind: planner.UrgentRequest, FinishesJobs: true},
	}
	if got := planner.Admit(f).Requests; got[0].Reason != "" || got[1].Reason != planner.BudgetSpent || got[2].Reason != "" {
		t.Errorf("the requests wait for %+v", got)
	}
}

func TestRequestClosesEarlyOnlyForTheBudget(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes  int
		change func(*planner.Fleet)
		want   []bool
	}{
		"a small pool":        {4, func(*planner.Fleet) {}, []bool{true, false, false}},
		"a fifth of the pool": {14, func(*planner.Fleet) {}, []bool{true, true, false}},
		"one is closed":       {14, func(f *planner.Fleet) { f.Requests[2].Closed = true }, []bool{true, false, false}},
		"two pools":           {5, func(f *planner.Fleet) { f.Nodes[3].GPUPool = true }, []bool{true, false, true}},
		"a pause":             {14, func(f *planner.Fleet) { f.Pause = "paused" }, []bool{false, false, false}},
		"another controller":  {4, func(f *planner.Fleet) { f.Nodes[1].Foreign = "kured" }, []bool{false, true, false}},
	} {
		f := newFleet(tc.nodes)
		f.Budget = &planner.Budget{Max: 1}
		f.Nodes[0].Unavailable = true
		for i, name := range []string{"a", "b", "c"} {
			f.Requests = append(f.Requests, planner.Request{Name: name, Node: i + 1, Kind: planner.UrgentRequest, Holds: true, ClosesEarly: true})
		}
		tc.change(&f)
		if got := planner.Admit(f).MayClose; !slices.Equal(got, tc.want) {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestDueRequestLeavesThePlaceOfAnotherThatIsCordoned(t *testing.T) {
	f := newFleet(2)
	f.Budget = &planner.Budget{Max: 1}
	f.Nodes[0].Unavailable, f.Nodes[0].OnlyCordoned = true, true
	f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Yields: true}
	f.Requests = []planner.Request{{Name: "a", Active: true, Holds: true, Due: true}, {Name: "b", Node: 1, Holds: true, Due: true}}
	if got := planner.Admit(f).Requests[1]; got.Reason != planner.BudgetSpent {
		t.Errorf("the second hold waits for %+v", got)
	}
}
