package health

import (
	"slices"
	"time"
)

// AggregateType is the type of the condition that summarizes all checks of a host.
const AggregateType = "fettle.dev/Healthy"

// Engine tracks the state of every check and derives the host's conditions. It is not safe for concurrent use: one
// goroutine must observe and report.
//
// All times must come from one clock and must not go backwards. Use times with a monotonic reading. The engine then notices a
// step of the wall clock, and moves its earlier times along.
type Engine struct {
	boot boot
	// clockStep is the latest step of the wall clock, or nil.
	clockStep *ClockStep

	checks []Check
	index  map[string]int // check name to index
	groups []conditionGroup
	needs  [][]int
	order  []int

	trackers []checkTracker // indexed like checks, as are view and decided
	view     []CheckState
	decided  []bool
	summary  Summary
	revision uint64

	record Record
	// recorded is the revision of record that view reflects.
	recorded uint64
}

// NewEngine returns an Engine in which every check is pending. Check names must be unique. A threshold below 1 counts
// as 1.
func NewEngine(checks []Check) *Engine {
	e := &Engine{}
	e.configure(checks)
	e.settle(time.Time{})
	return e
}

// configure replaces the checks and discards all their state.
func (e *Engine) configure(checks []Check) {
	e.checks = slices.Clone(checks)
	e.index = make(map[string]int, len(checks))
	for i, c := range e.checks {
		e.index[c.Name] = i
	}
	e.groups = groupByCondition(e.checks)
	e.needs, e.order = resolveDependencies(e.checks, e.index)
	e.trackers = make([]checkTracker, len(checks))
	e.view = make([]CheckState, len(checks))
	e.decided = make([]bool, len(checks))
}

// Reconfigure replaces the checks. A check with an unchanged name, condition and definition keeps its state and uses
// its new thresholds and rules. Any other check starts as pending, and removed checks are dropped. It returns the
// latched faults that the change discards.
func (e *Engine) Reconfigure(checks []Check, at time.Time) (lost []LostLatch) {
	e.followClock(at)
	was, index, states := e.checks, e.index, e.trackers
	e.configure(checks)
	for j, s := range states {
		if s.latched && !e.keepsLatch(was[j].Name, was[j].Condition, was[j].Definition) {
			lost = append(lost, LostLatch{Check: was[j].Name, Condition: was[j].Condition, Latch: s.latch})
		}
	}
	for i, c := range e.checks {
		j, ok := index[c.Name]
		if !ok || was[j].Condition != c.Condition || was[j].Definition != c.Definition {
			continue
		}
		e.trackers[i] = states[j]
		e.trackers[i].settled = false
		if c.Clearing != ClearByReboot { // clear it even if the check is blocked, because the latch is returned as lost
			e.trackers[i].latched, e.trackers[i].latch = false, Latch{}
		}
		// A new severity applies immediately, even during MinHold.
		e.trackers[i].reported = c.Severity.cap(e.trackers[i].reported)
	}
	e.record.Configure(e.checks, at)
	e.applySilences(at)
	e.settle(at)
	e.revision++
	return lost
}

// keepsLatch reports whether a check with this name, condition and definition is configured and is cleared only by a
// reboot.
func (e *Engine) keepsLatch(name, condition, definition string) bool {
	i, ok := e.index[name]
	return ok && e.checks[i].Condition == condition && e.checks[i].Definition == definition && e.checks[i].Clearing == ClearByReboot
}

// Reset discards all runs. Every check is pending until it is decided again, except that a latched or held fatal or
// unknown verdict is still reported.
func (e *Engine) Reset(at time.Time) {
	e.followClock(at)
	for i := range e.trackers {
		e.trackers[i].reset(&e.checks[i], at)
	}
	e.settle(at)
	e.revision++
}

// Observe records the result of one check run and reports whether Report changed. It ignores an unknown name, which
// means that the check was removed from the configuration while it ran.
func (e *Engine) Observe(name string, r Result, at time.Time) (changed bool) {
	i, ok := e.index[name]
	if !ok {
		return false
	}
	e.followClock(at)
	var counted Result
	if s := &e.trackers[i]; s.gate != gateBlocked {
		counted = e.record.Filter(&e.checks[i], r, at)
		s.observe(&e.checks[i], counted, at)
	}
	e.record.suspect(&e.checks[i], counted)
	return e.settle(at)
}

// Tick applies time-based changes, such as expired holds and stale verdicts. Call it at NextTick.
func (e *Engine) Tick(at time.Time) (changed bool) {
	e.followClock(at)
	return e.settle(at)
}

// NextTick returns the next time at which Tick may change something without a new result. It returns false if there is
// none.
func (e *Engine) NextTick() (time.Time, bool) {
	var next time.Time
	for i := range e.trackers {
		if wake := e.trackers[i].wake; !wake.IsZero() && (next.IsZero() || wake.Before(next)) {
			next = wake
		}
	}
	return next, !next.IsZero()
}

// settle brings all checks up to date in dependency order. It skips a check that has no new result, no expired timer
// and an unchanged gate, which is the common case.
func (e *Engine) settle(at time.Time) (changed bool) {
	sameRecord := e.recorded == e.record.revision
	for _, i := range e.order {
		c, s := &e.checks[i], &e.trackers[i]
		gate, blocker := e.gateOf(i)
		sameGate := gate == s.gate && blocker == s.blocker && (gate != gateBlocked || !changed) // a blocker can change its reason
		if s.settled && sameRecord && sameGate && (s.wake.IsZero() || at.Before(s.wake)) {
			continue
		}
		before := s.fingerprint()
		s.setGate(c, gate, blocker, at)
		s.settled, s.wake = true, time.Time{}
		if s.gate == gateOpen {
			s.advance(c, e.boot.id, at)
		}
		if s.fingerprint() != before {
			e.revision++
		}
		view, decided := s.view(c)
		e.record.Observe(c, e.observation(i, view), at)
		view = e.record.Apply(c, view)
		decided = decided || view.Verdict == Fatal
		changed = changed || view != e.view[i] || decided != e.decided[i]
		e.view[i], e.decided[i] = view, decided
	}
	if e.recorded != e.record.revision {
		e.recorded = e.record.revision
		e.revision++
		changed = true
	}
	if changed {
		e.summarise(at)
	}
	return changed
}

// Unsettled reports whether the check should run again soon: it is not decided yet, or its last run disagrees with its
// verdict.
func (e *Engine) Unsettled(name string) bool {
	i, ok := e.index[name]
	return ok && e.trackers[i].gate != gateBlocked && e.trackers[i].runs.Unsettled()
}

// Report returns the current health of the host. The result shares no memory with the engine.
func (e *Engine) Report() Report {
	report := Report{Decided: true, Checks: slices.Clone(e.view), Summary: e.summary, Faults: e.record.List(), ClockStep: e.clockStep}
	report.FaultsSince = e.record.Since(len(report.Faults))
	report.Conditions, report.Pending = e.conditions()
	for i, s := range e.view {
		if s.DryRun {
			continue
		}
		report.Decided = report.Decided && e.decided[i]
		report.Counts.add(s.Verdict)
	}
	return report
}

func (c *Counts) add(v Verdict) {
	switch v {
	case OK:
		c.OK++
	case Degraded:
		c.Degraded++
	case Fatal:
		c.Fatal++
	case NotApplicable:
		c.NotApplicable++
	default:
		c.Unknown++
	}
}

// summarise recomputes the summary of all checks.
func (e *Engine) summarise(at time.Time) {
	now := Summary{Verdict: NotApplicable}
	var worst *CheckState
	seen := false
	for i := range e.view {
		s := &e.view[i]
		seen = seen || !s.DryRun && !s.Since.IsZero()
		switch {
		case s.DryRun:
		case s.fails():
			if s.Reason != ReasonPrerequisite && (worst == nil || worstFirst(*s, *worst) < 0) {
				worst = s
			}
		case s.Verdict == OK:
			now.Verdict = OK
		}
	}
	if worst != nil {
		now = Summary{Verdict: worst.Verdict, Reason: worst.Reason}
	}
	switch {
	case now.Reason != ReasonPending:
		now.Since = e.summarySince(now)
	case now.Verdict == e.summary.Verdict && now.Reason == e.summary.Reason && !e.summary.Since.IsZero():
		now.Since = e.summary.Since
	case seen: // a pending check has no verdict time to use
		now.Since = at
	}
	e.summary = now
}

// summarySince returns when the host reached the given summary. For a failing host, that is the earliest time among the
// checks with the same verdict and reason. For a healthy host, it is when the last check became OK or NotApplicable.
func (e *Engine) summarySince(now Summary) (since time.Time) {
	for i := range e.view {
		s := &e.view[i]
		bad := now.Reason != ""
		switch {
		case s.DryRun || bad && (s.Verdict != now.Verdict || s.Reason != now.Reason):
		case since.IsZero(), bad && s.Since.Before(since), !bad && s.Since.After(since):
			since = s.Since
		}
	}
	return since
}
