package planner_test

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Nodes 0 and 1 are one rack, and nodes 2 and 3 another. A batch has one node or rack.
func TestRacksInBatches(t *testing.T) {
	for name, tc := range map[string]struct {
		change func(members []planner.Member)
		want   []int
	}{
		"the first rack starts":                       {func([]planner.Member) {}, []int{0, 1}},
		"an unverified node takes its rack along":     {func(m []planner.Member) { m[2].Unverified = true }, []int{2, 3}},
		"a node joins a rack that is admitted":        {func(m []planner.Member) { m[2].State = planner.Working }, []int{3}},
		"a node that is not read yet admits no other": {func(m []planner.Member) { m[2].State, m[2].Presumed = planner.Working, true }, nil},
	} {
		f := newFleet(4, newRollout("a", 100, 4, 2))
		f.Budget = &planner.Budget{Max: 4, MaxRacks: 2, RackSizes: map[string]int{"first": 2, "second": 2}}
		for i, rack := range []string{"first", "first", "second", "second"} {
			f.Nodes[i].Rack = rack
		}
		f.Rollouts[0].Compartments[0].Strategy = &planner.Strategy{Growth: planner.Fixed, Initial: 1, Threshold: 100}
		tc.change(f.Rollouts[0].Members)
		if got := admitted(planner.Admit(f).Outcomes[0]); !slices.Equal(got, tc.want) {
			t.Errorf("%s: admitted %v, want %v", name, got, tc.want)
		}
	}
}

// The two nodes would otherwise take each other's place without end.
func TestNoNodeJoinsARackThatIsBeingReleased(t *testing.T) {
	f := newFleet(3, newRollout("a", 100, 3, 3))
	f.Budget = &planner.Budget{Max: 3, MaxRacks: 1, RackSizes: map[string]int{"rack": 3}}
	for i := range f.Nodes {
		f.Nodes[i].Rack = "rack"
	}
	f.Rollouts[0].Members[0].State = planner.Working
	f.Nodes[0].Parking = planner.Parking{State: planner.ParkedForPods, Kind: planner.DisruptiveRollout, Yields: true}
	f.Rollouts[0].Members[2].Unable = planner.Wait{Reason: planner.NoAgent}
	d := planner.Admit(f)
	if got := admitted(d.Outcomes[0]); d.Parked[0].Reason != planner.PlaceTaken || len(got) > 0 {
		t.Errorf("node 0 waits for %+v, and %v are admitted", d.Parked[0], got)
	}
	f.Rollouts[0].Members[0].State = f.Rollouts[0].Members[1].State
	f.Nodes[0].Parking = planner.Parking{}
	if got := admitted(planner.Admit(f).Outcomes[0]); !slices.Equal(got, []int{0, 1}) {
		t.Errorf("after the release, %v are admitted", got)
	}
}
