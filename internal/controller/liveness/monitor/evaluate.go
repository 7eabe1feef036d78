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

// evaluateFleet visits the due agents, computes the fleet verdict, and starts live reads for the agents that may be
// marked.
func (m *Monitor) evaluateFleet(ctx context.Context, policy breaker.Policy, now time.Time) {
	var waiting, exempt []*agent
	confirming := 0
	for a := range m.agenda.dueAt(now) {
		m.visit(a, policy.Limits.Window, now)
		switch {
		case !a.verdict.State.TimedOut(), a.marked, a.bucket.group == inDowntime:
		case !a.expected(): // its Node has no conditions that could be out of date, or a previous leader has marked it
			exempt = append(exempt, a)
		default:
			waiting = append(waiting, a)
			if a.confirming {
				confirming++
			}
		}
	}
	report := breaker.Report{
		WatchdogAge:     m.watchdog.age(now),
		PlannedDowntime: m.census.all(inDowntime),
		NeverReported:   m.census.all(neverReported),
		Silent:          m.census.all(newlySilent) + m.census.all(longSilent),
	}
	all := countExpected(m.census.all)
	seen := breaker.Observation{
		Visibility: m.watchdog.visibility(now),
		Agents:     all.Agents,
		Stale:      all.Stale,
		Unobserved: all.Unobserved,
		Waiting:    len(waiting),
		SetAside:   countExpected(m.census.setAside),
		Recovered:  max(m.state.UsedWithin(now, policy.Limits.Window)-m.census.inService(newlySilent), 0),
	}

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
		case a.bucket.setAside && !b.bucket.setAside:
			return 1
		case b.bucket.setAside && !a.bucket.setAside:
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
