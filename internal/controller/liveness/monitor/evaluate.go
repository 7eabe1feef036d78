package monitor

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

// evaluateFleet evaluates all agents, computes the fleet verdict, and starts live reads for the agents that may be
// marked.
func (m *Monitor) evaluateFleet(ctx context.Context, policy breaker.Policy, now time.Time) {
	report := breaker.Report{WatchdogAge: m.watchdog.age(now)}
	seen := breaker.Observation{Visibility: m.watchdog.visibility(now)}
	var expected, waiting, exempt []*agent
	var all breaker.Counts
	confirming, recent := 0, 0
	for _, a := range m.agents {
		if a.hostUID == "" {
			continue
		}
		m.evaluateAgent(a, now)
		if a.noLeaseOrReport() && !a.marked && m.HasAgentConditions != nil {
			a.hasConditions = m.HasAgentConditions(a.node)
		}
		due := a.verdict.State.TimedOut() && !a.marked
		switch {
		case m.inPlannedDowntime(a, now):
			report.PlannedDowntime++
		case a.neverAppeared():
			report.NeverReported++
			if due {
				exempt = append(exempt, a) // its Node has no conditions that could be out of date
			}
		case a.marked || a.alreadyUnknown:
			report.Silent++
			// The previous leader may have marked an alreadyUnknown agent within the window.
			window := policy.Limits.Window
			markedRecently := now.Sub(a.markedAt) < window || a.alreadyUnknown && now.Sub(a.firstSeen) < window
			if markedRecently && !m.isSetAside(a) {
				recent++
			}
			if due {
				exempt = append(exempt, a) // already published by a previous leader
			}
		default:
			expected = append(expected, a)
			m.count(&all, a, now)
			if due {
				waiting = append(waiting, a)
				if a.confirming {
					confirming++
				}
			}
		}
	}
	seen.Agents = all.Agents
	seen.Stale = all.Stale
	seen.Unobserved = all.Unobserved
	seen.Waiting = len(waiting)
	if all.Stale+all.Unobserved+recent > 0 { // reading every Node each second is needless while all agents report
		seen.SetAside = m.countSetAside(expected, now)
	}
	seen.Recovered = max(m.state.UsedWithin(now, policy.Limits.Window)-recent, 0)

	before := m.state
	var resetTimers bool
	m.state, resetTimers = breaker.Assess(before, seen, now, policy)
	if resetTimers {
		m.resetTimers(now)
		waiting = nil
	}
	m.confirmOldest(ctx, waiting, m.state.Allowance-confirming)
	if m.mayMark() {
		m.confirmOldest(ctx, exempt, len(exempt))
	}
	m.publishFleet(before, report, seen, policy, now)
	m.withhold(waiting, now)
}

// count adds an expected agent to counts.
func (m *Monitor) count(counts *breaker.Counts, a *agent, now time.Time) {
	counts.Agents++
	if a.stale(now, m.Limits) {
		counts.Stale++
	} else if a.unobserved() {
		counts.Unobserved++
	}
}

// countSetAside flags and counts the agents whose nodes were taken out of service on purpose.
func (m *Monitor) countSetAside(agents []*agent, now time.Time) (counts breaker.Counts) {
	for _, a := range agents {
		if a.setAside = m.isSetAside(a); a.setAside {
			m.count(&counts, a, now)
		}
	}
	return counts
}

func (m *Monitor) isSetAside(a *agent) bool { return m.IsSetAside != nil && m.IsSetAside(a.node) }

// withhold flags the agents that the fleet verdict keeps from being marked, so that they are still visible.
func (m *Monitor) withhold(waiting []*agent, now time.Time) {
	if m.state.Computed == breaker.Blind || m.state.Verdict == breaker.Normal || !m.watchdog.verified() || m.watchdog.lagging() {
		return
	}
	for _, a := range waiting {
		if !a.confirming && !a.withheld {
			a.withheld = true
			m.evaluateAgent(a, now)
		}
	}
}

// mayMark reports whether any silent agent may be marked.
func (m *Monitor) mayMark() bool {
	return m.state.Verdict.AllowsMarking() && m.watchdog.verified() && !m.watchdog.lagging()
}

func (m *Monitor) inPlannedDowntime(a *agent, now time.Time) bool {
	return m.PlannedDowntime != nil && now.Before(m.PlannedDowntime(a.node))
}

// resetTimers restarts the grace period of all unmarked agents, because their state while marking was stopped is
// unknown.
func (m *Monitor) resetTimers(now time.Time) {
	for _, a := range m.agents {
		if a.hostUID != "" && !a.marked {
			a.history = liveness.ResetTimer(a.history, now)
			m.evaluateAgent(a, now)
		}
	}
}

// confirmOldest starts live reads for at most n agents, longest silence first. Nodes in service go before those set aside.
func (m *Monitor) confirmOldest(ctx context.Context, silent []*agent, n int) {
	if n <= 0 {
		return
	}
	slices.SortFunc(silent, func(a, b *agent) int {
		switch {
		case a.setAside && !b.setAside:
			return 1
		case b.setAside && !a.setAside:
			return -1
		}
		return cmp.Or(a.history.LastChange.Compare(b.history.LastChange), cmp.Compare(a.node, b.node))
	})
	for _, a := range silent {
		if a.confirming {
			continue
		}
		if n <= 0 {
			return
		}
		n--
		m.confirm(ctx, a)
	}
}

// mark publishes a confirmed silence if that is still allowed. A mark that counts against the limit is published only
// after it is stored in the watchdog Lease, so that successive leaders together stay within the limit.
func (m *Monitor) mark(a *agent, now time.Time) {
	switch {
	case !m.mayMark() || m.inPlannedDowntime(a, now):
	case a.neverAppeared() || a.alreadyUnknown:
		a.marked = true
		m.publishAgent(a, a.verdict, now)
	case m.state.Allowance > 0:
		m.state = m.state.Reserve()
		a.marked, a.unrecorded, a.markedAt = true, true, now
		m.reserved = append(m.reserved, a)
		m.watchdog.next = now
	}
}

// commitMarks publishes the marks that a renewal of the watchdog Lease has stored. The other agents go back to waiting.
func (m *Monitor) commitMarks(stored bool, now time.Time) {
	for _, a := range m.recording {
		switch {
		case !a.unrecorded: // the agent recovered or was deleted
			m.state = m.state.Release()
		case stored && m.mayMark() && !m.inPlannedDowntime(a, now):
			m.state = m.state.Commit(now)
			a.unrecorded, a.markedAt = false, now
			m.publishAgent(a, a.verdict, now)
		default:
			m.state = m.state.Release()
			a.unmark()
		}
	}
	m.recording = nil
}

// publishFleet publishes the fleet verdict.
func (m *Monitor) publishFleet(before breaker.State, report breaker.Report, seen breaker.Observation, policy breaker.Policy, now time.Time) {
	s := m.state
	report.Verdict, report.Computed, report.Since, report.Reason, report.Message = s.Verdict, s.Computed, s.Since, s.Reason, s.Message
	report.Agents, report.Stale, report.Waiting, report.RecentlyMarked = seen.Agents, seen.Stale, seen.Waiting, s.Used()
	report.Policy = policy
	if policy.Override.Active(now) {
		report.Override = policy.Override
	}
	m.mu.Lock()
	m.report = report
	if m.watchdog.unreliable(now) || s.Computed == breaker.Blind && (s.Reason == breaker.ReasonAPIUnreachable || s.Reason == breaker.ReasonWatchStalled) {
		m.lastBlind = now
	}
	observes := s.Verdict.AllowsMarking() && m.watchdog.verified() && !m.watchdog.unreliable(now)
	if observes {
		m.coverage.observe(now)
	}
	m.coverage.continues = m.skipper != nil && observes
	m.mu.Unlock()
	if s.Verdict == before.Verdict || before.Verdict == "" && s.Verdict == breaker.Normal {
		return
	}
	m.Log.Info("fleet state changed", "verdict", s.Verdict, "before", before.Verdict, "computed", s.Computed, "reason", s.Reason, "message", s.Message,
		"agents", seen.Agents, "stale", seen.Stale, "waiting", seen.Waiting, "silent", report.Silent, "away", report.PlannedDowntime)
	if s.Verdict.AllowsMarking() && !before.Verdict.AllowsMarking() { // retry the writes that were blocked in the meantime
		for _, a := range m.agents {
			if a.marked {
				m.Changed(a.node)
			}
		}
	}
}

// Stats counts what a Monitor has done since the process started.
type Stats struct {
	// Silences counts the agents marked Silent, except those that were already Unknown. Recoveries counts the silent
	// agents that came back.
	Silences, Recoveries uint64
	// Confirmed, Refuted and Failed count live Lease reads that found the agent silent, found it alive, or failed.
	Confirmed, Refuted, Failed uint64
	// WatchdogRenewals and WatchdogFailures count successful and failed renewals of the watchdog Lease.
	WatchdogRenewals, WatchdogFailures uint64
}

type counters struct {
	silences, recoveries, confirmed, refuted, failed, renewals, failures atomic.Uint64
}

func (t *counters) countRenewal(b renewal) {
	if b.err == nil {
		t.renewals.Add(1)
	} else {
		t.failures.Add(1)
	}
}

// Stats returns the current counters.
func (m *Monitor) Stats() Stats {
	t := &m.counters
	return Stats{
		Silences: t.silences.Load(), Recoveries: t.recoveries.Load(),
		Confirmed: t.confirmed.Load(), Refuted: t.refuted.Load(), Failed: t.failed.Load(),
		WatchdogRenewals: t.renewals.Load(), WatchdogFailures: t.failures.Load(),
	}
}
