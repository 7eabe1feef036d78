package monitor

import (
	"time"

	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

// markedRest is the time between two visits of an agent that has been marked for long. Only its planned downtime can change
// without an event, and that only moves it between two counts of the report.
const markedRest = time.Minute

// group is how an agent counts toward the fleet verdict.
type group uint8

const (
	uncounted group = iota
	inDowntime
	neverReported
	longSilent
	// newlySilent agents were marked within the window.
	newlySilent
	// The agents of these groups are expected to send heartbeats.
	renewing
	unobserved
	stale
)

// bucket is where the last visit has counted an agent.
type bucket struct {
	group    group
	setAside bool
}

// census counts the agents by their bucket.
type census map[bucket]int

func (c census) move(a *agent, to bucket) {
	c[a.bucket]--
	c[to]++
	a.bucket = to
}

func (c census) inService(g group) int { return c[bucket{group: g}] }

func (c census) setAside(g group) int { return c[bucket{group: g, setAside: true}] }

func (c census) all(g group) int { return c.inService(g) + c.setAside(g) }

func countExpected(count func(group) int) breaker.Counts {
	return breaker.Counts{Agents: count(renewing) + count(unobserved) + count(stale), Stale: count(stale), Unobserved: count(unobserved)}
}

// visit evaluates and counts a due agent, and lets it rest while time alone cannot change the result.
func (m *Monitor) visit(a *agent, window time.Duration, now time.Time) {
	m.evaluateAgent(a, now)
	if a.noLeaseOrReport() && !a.marked && m.HasAgentConditions != nil {
		a.hasConditions = m.HasAgentConditions(a.node)
	}
	g := m.groupOf(a, window, now)
	m.census.move(a, bucket{group: g, setAside: m.IsSetAside != nil && m.IsSetAside(a.node)})
	switch late := a.lateAt(m.Limits); {
	case (g == renewing || g == unobserved) && now.Before(late):
		m.agenda.rest(a, late)
	case (g == longSilent || g == neverReported) && a.marked && !a.unrecorded:
		m.agenda.rest(a, now.Add(markedRest))
	}
}

func (m *Monitor) groupOf(a *agent, window time.Duration, now time.Time) group {
	// The previous leader may have marked an alreadyUnknown agent within the window.
	markedRecently := now.Sub(a.markedAt) < window || a.alreadyUnknown && now.Sub(a.firstSeen) < window
	switch {
	case m.inPlannedDowntime(a, now):
		return inDowntime
	case a.neverAppeared():
		return neverReported
	case markedRecently:
		return newlySilent
	case a.marked || a.alreadyUnknown:
		return longSilent
	case a.unchangedFor(now) > a.leaseDuration(m.Limits):
		return stale
	case a.unobserved():
		return unobserved
	}
	return renewing
}
