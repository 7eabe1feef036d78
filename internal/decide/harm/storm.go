package harm

import (
	"maps"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/storms"
)

// StormAfter returns the wait of a rollout if most of a storm's first nodes got the fault after their update, or the zero Wait. Updates
// before the last resume do not count.
func StormAfter(storms func() []storms.Storm, rows []planner.Row, resumed time.Time) planner.Wait {
	if !slices.ContainsFunc(rows, func(r planner.Row) bool { return r.Summary.State != planner.Complete }) {
		return planner.Wait{}
	}
	for _, s := range storms() {
		first := maps.Clone(s.Began)
		maps.DeleteFunc(first, func(_ int, began time.Time) bool { return began.Sub(s.Since) > spread.SameTime })
		updated := 0
		for _, row := range rows {
			u := row.Summary
			wasKnown := slices.ContainsFunc(u.KnownFaults, s.Matches)
			if u.State == planner.Complete && u.Picked.After(resumed) && u.Picked.Before(first[row.Node]) && !wasKnown {
				updated++
			}
		}
		if 2*updated > len(first) {
			return planner.Wait{Reason: planner.Storm, Detail: s.Reason + " began on nodes that this NodeWright has updated; end the fault, or roll out another version"}
		}
	}
	return planner.Wait{}
}
