package status

import (
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestShortWaitForADisruptionBudgetNeedsNoPerson(t *testing.T) {
	type texts = []string
	rollout := func(reason, since string) texts {
		return texts{fleettest.Admitted, fleettest.Cordoned, `nodeWrights: [{status: {conditions: [{}, {type: DrainBlocked, status: "True", reason: ` + reason + `, lastTransitionTime: "` + since + `"}]}}]`}
	}
	request := func(reason, since string) texts {
		return texts{fleettest.Requested, fleettest.Started, fleettest.WaitsWith("Draining", reason, ""), `maintenances: [{status: {attempts: [{startTime: "` + since + `"}]}}]`}
	}
	const recent, old = "2026-01-01T11:56:00Z", "2026-01-01T11:55:00Z"
	for name, test := range map[string]struct {
		changes            texts
		expected, problems string
	}{
		"a rollout, for four minutes":      {rollout("PodDisruptionBudget", recent), "nodewright/w", ""},
		"a rollout, for five minutes":      {rollout("PodDisruptionBudget", old), "", "nodewright/w"},
		"a rollout, with no eviction ever": {rollout("PodDisruptionBudgetDeadlock", recent), "", "nodewright/w"},
		"a request, for four minutes":      {request("PodDisruptionBudget", recent), "maintenance/m", ""},
		"a request, for five minutes":      {request("PodDisruptionBudget", old), "", "maintenance/m"},
		"a request, with no eviction ever": {request("PodDisruptionBudgetDeadlock", recent), "", "maintenance/m"},
	} {
		t.Run(name, func(t *testing.T) {
			subjects := func(entries []Problem) string {
				var all []string
				for _, p := range entries {
					all = append(all, p.Subject)
				}
				return strings.Join(all, ", ")
			}
			s := Of(fleettest.Cluster(t, test.changes...), fleettest.Hints)
			if subjects(s.Expected) != test.expected || subjects(s.Problems) != test.problems {
				t.Errorf("expected %+v and problems %+v, want %q and %q", s.Expected, s.Problems, test.expected, test.problems)
			}
		})
	}
}

func TestWaitWhoseCauseHasEndedNeedsNoPerson(t *testing.T) {
	type texts = []string
	holds := func(reason string) string {
		return `nodeWrights: [{status: {conditions: [{type: PolicyHolds, status: "True", reason: ` + reason + `}]}}]`
	}
	const normal = `policy: {status: {verdict: Normal}}`
	for name, test := range map[string]struct {
		changes  texts
		reported bool
	}{
		"the budget is free again":        {texts{fleettest.Idle, normal, holds("BudgetSpent")}, false},
		"a cordon spends the budget":      {texts{fleettest.Idle, normal, holds("BudgetSpent"), `nodes: [{spec: {unschedulable: true}}]`}, true},
		"the fleet state is Normal again": {texts{fleettest.Idle, normal, holds("FleetStopped")}, false},
		"the fleet state is Blind":        {texts{fleettest.Idle, `policy: {status: {verdict: Blind, reason: WatchStalled}}`, holds("FleetStopped")}, true},
	} {
		problems := Of(fleettest.Cluster(t, test.changes...), fleettest.Hints).Problems
		if slices.ContainsFunc(problems, func(p Problem) bool { return p.Subject == "nodewright/w" }) != test.reported {
			t.Errorf("%s: got the problems %+v, want the rollout among them: %t", name, problems, test.reported)
		}
	}
}
