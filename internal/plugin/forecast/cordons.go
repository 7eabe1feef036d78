package forecast

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// ageCordons lets the fresh foreign cordons grow old, and reports whether there were any. Each rollout gets notes on the work that
// has waited for them.
func (s *simulation) ageCordons() bool {
	if !slices.ContainsFunc(s.fleet.Nodes, func(n planner.Node) bool { return n.ForeignCordon.Fresh }) {
		return false
	}
	for i := range s.fleet.Nodes {
		s.fleet.Nodes[i].ForeignCordon = planner.Cordon{}
	}
	after := planner.Admit(s.fleet)
	for i, before := range s.last.Outcomes {
		counts := map[string]int{}
		for j, wait := range before.Waits {
			guarded := wait.Reason == planner.OtherController || wait.Reason == planner.ControlPlaneBusy
			if guarded && wait != after.Outcomes[i].Waits[j] {
				counts[wait.Message()]++
			}
		}
		result := &s.runs[i].result
		for _, message := range slices.Sorted(maps.Keys(counts)) {
			result.Notes = append(result.Notes, fmt.Sprintf("the work on %s does not start now: %s", fleet.Count(counts[message], "node"), message))
		}
	}
	return true
}
