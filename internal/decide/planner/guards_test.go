package planner

import (
	"slices"
	"testing"
)

var allKinds = map[string]Kind{
	"disruptive rollout": DisruptiveRollout, "live rollout": LiveRollout, "planned request": PlannedRequest,
	"urgent request": UrgentRequest, "planned repair": PlannedRepair, "urgent repair": UrgentRepair,
}

// guardCase is a fleet of two nodes. The work is for the first.
type guardCase struct {
	guard, name string
	node, other Node
	stop, gate  string
	pause       string
	bulk        bool
	budget      *Budget
	// want is the reason of every kind that is not in passes. rechecked is true if Recheck has it too.
	want      Reason
	passes    []Kind
	rechecked bool
}

func (c guardCase) admit(kind Kind) (wait Wait, admitted bool) {
	f := Fleet{Nodes: []Node{c.node, c.other}, Stop: c.stop, Pause: c.pause, Budget: c.budget}
	if kind != DisruptiveRollout && kind != LiveRollout {
		f.Requests = []Request{{Name: "work", Kind: kind, Bulk: c.bulk, Gate: c.gate}}
		wait = Admit(f).Requests[0]
		return wait, wait == Wait{}
	}
	f.Rollouts = []Rollout{{Name: "work", Disrupts: kind == DisruptiveRollout, Compartments: []Compartment{{Gate: c.gate}}, Members: []Member{{}}}}
	outcome := Admit(f).Outcomes[0]
	return outcome.Waits[0], len(outcome.Admitted) == 1
}

func TestEveryGuardAgainstEveryKindOfWork(t *testing.T) {
	live := []Kind{LiveRollout}
	member := Node{ControlPlane: true}
	cordonedMember := Node{ControlPlane: true, Unavailable: true}
	deadMember := Node{ControlPlane: true, Unavailable: true, NotReady: true}
	busyMember := Node{ControlPlane: true, StillAdmitted: true}
	prompt := []Kind{LiveRollout, UrgentRequest, UrgentRepair}
	fresh := Cordon{Fresh: true}
	freshMember := Node{ControlPlane: true, Unavailable: true, ForeignCordon: fresh}
	cases := []guardCase{
		{guard: "fleetPaused", name: "paused", pause: "incident", want: FleetPaused},
		{guard: "fleetPaused", name: "new and broken node", pause: "incident", node: Node{New: true, Unavailable: true}, want: FleetPaused},
		{guard: "fleetStopped", name: "stopped", stop: "Blind", want: FleetStopped, passes: live},
		{guard: "otherController", name: "on this node", node: Node{Foreign: "upgrade"}, want: OtherController, passes: live, rechecked: true},
		{guard: "otherController", name: "on another node", other: Node{Foreign: "upgrade"}},
		{guard: "foreignNotice", name: "on this node", node: Node{Notice: "rebalance"}, want: OtherController, passes: prompt, rechecked: true},
		{guard: "foreignCordon", name: "bulk", bulk: true, node: Node{ForeignCordon: fresh}, want: OtherController, passes: prompt, rechecked: true},
		{guard: "foreignCordon", name: "one node", node: Node{ForeignCordon: fresh}, want: OtherController, passes: append(prompt, PlannedRequest), rechecked: true},
		{guard: "foreignCordon", name: "new node", bulk: true, node: Node{ForeignCordon: fresh, New: true}, want: OtherController,
			passes: append(prompt, DisruptiveRollout), rechecked: true},
		{guard: "controlPlane", name: "another member has a fresh cordon", node: member, other: freshMember, want: ControlPlaneBusy, passes: live, rechecked: true},
		{guard: "controlPlane", name: "this member has a fresh cordon", node: freshMember, other: member, want: OtherController,
			passes: append(prompt, PlannedRequest), rechecked: true},
		{guard: "windowClosed", name: "closed", node: Node{Closed: "freeze"}, want: WindowClosed, passes: []Kind{UrgentRequest, UrgentRepair}, rechecked: true},
		{guard: "windowClosed", name: "new node", node: Node{Closed: "freeze", New: true}, want: WindowClosed,
			passes: []Kind{UrgentRequest, UrgentRepair, DisruptiveRollout, LiveRollout}, rechecked: true},
		{guard: "healthGate", name: "closed", gate: "router", want: GateClosed, passes: []Kind{UrgentRepair}},
		{guard: "healthGate", name: "unavailable node", gate: "router", node: Node{Unavailable: true}},
		{guard: "healthGate", name: "tainted node", gate: "router", node: Node{Tainted: true}},
		{guard: "controlPlane", name: "another member is dead", node: member, other: deadMember, want: ControlPlaneBusy, passes: live, rechecked: true},
		{guard: "controlPlane", name: "another member is disrupted", node: member, other: busyMember, want: ControlPlaneBusy, passes: live},
		{guard: "controlPlane", name: "cordoned beside a dead member", node: cordonedMember, other: deadMember, want: ControlPlaneBusy, passes: live, rechecked: true},
		{guard: "controlPlane", name: "another member has an old cordon", node: member, other: cordonedMember},
		{guard: "controlPlane", name: "dead beside a dead member", node: deadMember, other: deadMember},
		{guard: "controlPlane", name: "dead beside a disrupted member", node: deadMember, other: busyMember},
		{guard: "controlPlane", name: "another controller has another member", node: member, other: Node{ControlPlane: true, Foreign: "remediator"},
			want: ControlPlaneBusy, passes: live, rechecked: true},
		{guard: "controlPlane", name: "worker", other: deadMember},
		{guard: "budget", name: "spent", budget: &Budget{Max: 1}, other: Node{Unavailable: true}, want: BudgetSpent, passes: append(live, UrgentRepair)},
		{guard: "budget", name: "left", budget: &Budget{Max: 2}, other: Node{Unavailable: true}},
		{guard: "budget", name: "unavailable node", budget: &Budget{Max: 1}, node: Node{Unavailable: true}, other: Node{Unavailable: true}},
		{guard: "budget", name: "work in another domain", budget: &Budget{Max: 2, OneDomain: true}, other: Node{Domain: "b", StillAdmitted: true}, want: OtherDomain,
			passes: append(live, UrgentRepair)},
	}
	for _, g := range guards {
		if !slices.ContainsFunc(cases, func(c guardCase) bool { return c.guard == g.name && c.want != "" }) {
			t.Errorf("guard %s has no case in which work waits", g.name)
		}
	}
	for _, c := range cases {
		for name, kind := range allKinds {
			t.Run(c.guard+"/"+c.name+"/"+name, func(t *testing.T) {
				want := c.want
				if slices.Contains(c.passes, kind) {
					want = ""
				}
				if wait, admitted := c.admit(kind); wait.Reason != want || admitted != (want == "") {
					t.Errorf("got wait %q and admitted %t, want wait %q", wait.Reason, admitted, want)
				}
				if !c.rechecked {
					want = ""
				}
				if wait := Recheck(c.node, Work{Kind: kind, Bulk: c.bulk}, c.other); wait.Reason != want {
					t.Errorf("after the admission: got wait %q, want %q", wait.Reason, want)
				}
			})
		}
	}
}

func TestOnlyTheGPUTestOfANewNodeIgnoresWindows(t *testing.T) {
	for name, tc := range map[string]struct {
		neverServed, testsGPUs bool
		want                   Reason
	}{
		"the test of a new node":             {neverServed: true, testsGPUs: true},
		"the test of a node that has served": {testsGPUs: true, want: WindowClosed},
		"other work on a new node":           {neverServed: true, want: WindowClosed},
	} {
		node := Node{Closed: "night", NeverServed: tc.neverServed}
		admission := Admit(Fleet{Nodes: []Node{node}, Requests: []Request{{Name: "work", Kind: PlannedRepair, TestsGPUs: tc.testsGPUs}}}).Requests[0]
		recheck := Recheck(node, Work{Kind: PlannedRepair, TestsGPUs: tc.testsGPUs})
		if admission.Reason != tc.want || recheck.Reason != tc.want {
			t.Errorf("%s: it waits for %q, and for %q once admitted; want %q", name, admission.Reason, recheck.Reason, tc.want)
		}
	}
}
