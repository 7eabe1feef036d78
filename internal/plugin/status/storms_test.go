package status

import (
	"slices"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestSpentBudgetNamesSoundNodesAndTheirPool(t *testing.T) {
	const other = `{nodes: [{}, {metadata: {name: b}, spec: {unschedulable: true}, status: {capacity: {nvidia.com/gpu: 8}, conditions: [{type: Ready, status: "True"}]}}],
  nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: BudgetSpent}]}}]}`
	s := Of(fleettest.Cluster(t, fleettest.InQuarantine(fleettest.Idle, fleettest.TenPercent, other)...), fleettest.Hints)
	want := []string{"GPU nodes: 1 of at most 1 (b)"}
	if s.Budget.Unavailable != 1 || !slices.Equal(s.Budget.DescribePools(), want) {
		t.Errorf("got %+v", s.Budget)
	}
	fleettest.InOrder(t, fleettest.AsJSON(t, s.Problems), want...)
}

func TestBudgetCountsAtLeastTheNodesThatItNames(t *testing.T) {
	for reported, want := range map[string]int{"0": 1, "1": 1, "2": 2} {
		o := fleettest.Cluster(t, fleettest.TenPercent, fleettest.Cordoned, `policy: {status: {disruption: {max: 1, away: `+reported+`}}}`)
		if b := budget(o); b.Unavailable != want {
			t.Errorf("the controller reports %s: got %d unavailable beside %q, want %d", reported, b.Unavailable, b.DescribePools(), want)
		}
	}
}
