// Package observed measures timeouts in the time during which the controller could observe the fleet, so that an outage blames no
// node. The liveness monitor records the gaps, and passes them from leader to leader. The package reads no clock.
package observed

import (
	"slices"
	"time"
)

const (
	// maxGaps limits the stored gaps. retention exceeds the longest timeout of a step.
	maxGaps   = 32
	retention = 8 * 24 * time.Hour
)

// Gap is a time during which the controller could not observe the fleet. Later releases must be able to read it.
type Gap struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

func (g Gap) length() time.Duration { return g.To.Sub(g.From) }

// Gaps lists disjoint gaps from oldest to newest. It is read-only. With the zero value, all time counts.
type Gaps []Gap

// Everything returns one gap that restarts all timeouts at a time.
func Everything(until time.Time) Gaps { return Gaps{}.With(until.Add(-retention), until) }

// Deadline returns when a timeout that starts at since expires. It is never within a gap, and a later gap does not move a deadline
// that has passed.
func (g Gaps) Deadline(since time.Time, timeout time.Duration) time.Time {
	deadline := since.Add(timeout)
	for _, gap := range g {
		if gap.To.After(since) && !gap.From.After(deadline) {
			deadline = deadline.Add(gap.To.Sub(later(gap.From, since)))
		}
	}
	return deadline
}

// Ago returns the latest time since which a duration has been observed until now.
func (g Gaps) Ago(now time.Time, d time.Duration) time.Time {
	since := now.Add(-d)
	for _, gap := range slices.Backward(g) {
		if gap.From.Before(now) && gap.To.After(since) {
			since = since.Add(-earlier(gap.To, now).Sub(gap.From))
		}
	}
	return since
}

// Between returns the observed time from since to until. It is zero if since is later.
func (g Gaps) Between(since, until time.Time) time.Duration {
	sum := max(until.Sub(since), 0)
	for _, gap := range g {
		sum -= max(earlier(gap.To, until).Sub(later(gap.From, since)), 0)
	}
	return sum
}

// With returns the gaps with a new latest one, in whole seconds. It absorbs those that it reaches.
func (g Gaps) With(from, to time.Time) Gaps {
	added := Gap{From: from.Truncate(time.Second), To: to.Truncate(time.Second)}
	var all Gaps
	for _, gap := range g {
		switch {
		case !gap.To.Before(added.From):
			added.From = earlier(added.From, gap.From)
			added.To = later(added.To, gap.To)
		case to.Sub(gap.To) < retention:
			all = append(all, gap)
		}
	}
	return append(all, added).bounded()
}

// bounded joins the shortest gap to its successor while there are too many. That keeps their sum, and never shortens a timeout
// that is still running.
func (g Gaps) bounded() Gaps {
	for len(g) > maxGaps {
		shortest := 0
		for i := range len(g) - 1 {
			if g[i].length() < g[shortest].length() {
				shortest = i
			}
		}
		g[shortest+1].From = g[shortest+1].From.Add(-g[shortest].length())
		g = slices.Delete(g, shortest, shortest+1)
	}
	return g
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
