package planner_test

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestBusyNodesTakeTurns(t *testing.T) {
	const never = -1
	for name, c := range map[string]struct {
		// tried has the hour at which each of three waiting nodes was admitted. The fourth has had the only slot since hour 12.
		tried     [3]time.Duration
		waited    time.Duration
		handsOver bool
	}{
		"before the first turn ends": {[3]time.Duration{never, never, never}, 3, false},
		"after the first turn":       {[3]time.Duration{never, never, never}, 4, true},
		"one node was not tried":     {[3]time.Duration{0, 4, never}, 4, true},
		"in the second round":        {[3]time.Duration{0, 4, 8}, 7, false},
		"after twice the first turn": {[3]time.Duration{0, 4, 8}, 8, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(4, newRollout("r", 1, 4, 1))
			members := f.Rollouts[0].Members
			tryAt := func(began, ended time.Duration) planner.Try {
				return planner.Try{Began: epoch.Add(began * time.Hour), Expires: epoch.Add(ended*time.Hour + planner.AdmissionTime/3)}
			}
			for i, began := range c.tried {
				members[i].Busy = true
				if began != never {
					members[i].LastTry = tryAt(began, began+4)
				}
			}
			last := tryAt(12, 12+c.waited)
			members[3] = planner.Member{Node: 3, State: planner.Working, Busy: true, Handover: planner.HandoverDue, Picked: last.Began, LastTry: last}
			f.Nodes[3].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.DisruptiveRollout, Yields: true}
			f.Now = last.Began.Add(c.waited * time.Hour)

			d := planner.Admit(f)
			if got := d.Parked[3].Reason == planner.PlaceTaken; got != c.handsOver {
				t.Errorf("hands over: %t, want %t", got, c.handsOver)
			}
			if want := f.Now.Add(time.Hour); !c.handsOver && !d.Due.Equal(want) {
				t.Errorf("due at %s, want %s", d.Due, want)
			}
		})
	}
}

func TestFaultyNodeInARollout(t *testing.T) {
	for name, c := range map[string]struct {
		node   planner.Node
		mayFix bool
		spent  bool
		want   planner.Reason
	}{
		"no rule matches":             {},
		"the budget is spent":         {spent: true, want: planner.BudgetSpent},
		"a rule matches":              {node: planner.Node{NeedsRepair: "p/r"}, want: planner.NeedsRepair},
		"a new version":               {node: planner.Node{NeedsRepair: "p/r"}, mayFix: true},
		"a new version has no budget": {node: planner.Node{NeedsRepair: "p/r"}, mayFix: true, spent: true, want: planner.BudgetSpent},
		"a new node":                  {node: planner.Node{NeedsRepair: "p/r", New: true, NeverServed: true}, spent: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFleet(2, newRollout("r", 1, 1, 1))
			f.Budget = &planner.Budget{Max: 1}
			f.Nodes[0] = c.node
			f.Nodes[0].Faulty = true
			f.Nodes[1].Unavailable = c.spent
			f.Rollouts[0].Members[0].MayFix = c.mayFix
			if got := planner.Admit(f).Outcomes[0].Waits[0].Reason; got != c.want {
				t.Errorf("waits for %q, want %q", got, c.want)
			}
		})
	}
}
