package breaker

import (
	"fmt"
	"slices"
	"time"
)

// State is the fleet verdict with the history that it is computed from. The zero value is the state before the first
// assessment.
type State struct {
	// Verdict is the effective verdict. Computed is the verdict without an override.
	Verdict, Computed Verdict
	// Since is when Verdict took effect.
	Since time.Time
	// Reason is one of Reasons. Message explains it with the current counts.
	Reason, Message string
	// Allowance is how many more silent agents may be marked at present.
	Allowance int

	// marked lists the agents marked within the window, oldest first. reserved counts those about to be marked.
	marked   []markBatch
	reserved int
	// closedAt is when the record of marked agents was lost, or zero. No agent is marked for one window after it.
	closedAt time.Time
	// cooldownStart is when the observations started to justify a less severe verdict than Computed. It is zero while
	// they do not.
	cooldownStart time.Time
}

// markBatch is the number of silent agents marked at one time.
type markBatch struct {
	at       time.Time
	silences int
}

// Spent is a part of the window's allowance that was used Age ago.
type Spent struct {
	Age      time.Duration
	Silences int
}

// Resume returns the state for a new leader from the previous leader's computed verdict and reason, its elapsed
// cooldown (calm), and the allowance that it used. Durations measured by the two processes are added; their clocks are
// never compared.
func Resume(computed Verdict, reason string, calm time.Duration, spent []Spent, now time.Time) State {
	s := State{Verdict: computed, Computed: computed, Since: now, Reason: reason, Message: "fleet state inherited from the previous leader"}
	if calm > 0 {
		s.cooldownStart = now.Add(-calm)
	}
	for _, of := range spent {
		s.marked = append(s.marked, markBatch{now.Add(-of.Age), of.Silences})
	}
	return s
}

// Close blocks marking for one window from at. Use it when the controller cannot know how many agents were marked
// before then.
func (s State) Close(at time.Time) State {
	s.closedAt = at
	return s
}

// Closed returns the time since Close, and whether marking is still blocked by it.
func (s State) Closed(now time.Time, window time.Duration) (age time.Duration, closed bool) {
	age = now.Sub(s.closedAt)
	return age, !s.closedAt.IsZero() && age < window
}

// CooldownElapsed returns how long the observations have justified a less severe verdict than Computed.
func (s State) CooldownElapsed(now time.Time) time.Duration {
	if s.cooldownStart.IsZero() {
		return 0
	}
	return now.Sub(s.cooldownStart)
}

// Used returns how many agents were marked within the window or are reserved to be.
func (s State) Used() int {
	n := s.reserved
	for _, a := range s.marked {
		n += a.silences
	}
	return n
}

// UsedWithin is like Used, but excludes the entries that Assess would expire at now.
func (s State) UsedWithin(now time.Time, window time.Duration) int {
	s.marked = s.recent(now, window)
	return s.Used()
}

func (s State) recent(now time.Time, window time.Duration) []markBatch {
	return slices.DeleteFunc(slices.Clone(s.marked), func(a markBatch) bool { return now.Sub(a.at) >= window })
}

// spentBuckets limits the number of entries that Spent returns for a window.
const spentBuckets = 32

// Spent returns the used allowance for the next leader, oldest first. Marks of a similar age share an entry with the
// age of the youngest, so that they expire late rather than early. Rounding ages to a bucket would lose time with every leader.
func (s State) Spent(now time.Time, window time.Duration) []Spent {
	var spent []Spent
	bucket := window / spentBuckets
	for _, a := range append(slices.Clone(s.marked), markBatch{now, s.reserved}) {
		age := now.Sub(a.at).Truncate(time.Millisecond)
		switch last := len(spent) - 1; {
		case a.silences == 0:
		case last >= 0 && spent[last].Age.Truncate(bucket) == age.Truncate(bucket):
			spent[last] = Spent{min(spent[last].Age, age), spent[last].Silences + a.silences}
		default:
			spent = append(spent, Spent{age, a.silences})
		}
	}
	return spent
}

// Reserve takes a slot for marking one silent agent. The caller must stay within Allowance, and must call Commit or
// Release afterwards.
func (s State) Reserve() State {
	s.reserved++
	s.Allowance--
	return s
}

// Commit records that the agent in a reserved slot was marked.
func (s State) Commit(now time.Time) State {
	s.reserved--
	s.marked = append(s.marked, markBatch{now, 1}) // safe because Assess clones the slice
	return s
}

// Release frees an unused reservation.
func (s State) Release() State {
	s.reserved--
	return s
}

// Assess computes the fleet verdict. A more severe verdict applies immediately, and a less severe one after the
// cooldown. resetTimers is true when marking resumes after it was stopped. The caller must then restart the grace
// period of every unmarked agent, because their state in the meantime is unknown. now must come from a monotonic clock.
func Assess(prev State, seen Observation, now time.Time, policy Policy) (next State, resetTimers bool) {
	limits := policy.Limits
	next = prev
	next.marked = prev.recent(now, limits.Window)
	gone := max(next.Used()-seen.Recovered, 0)
	total := seen.Agents + gone // marked agents are not included in seen.Agents
	left := max(0, limits.Allowed(total)-next.Used())

	// A new leader inherits the timers of some agents and starts new timers for the rest. Until the rest can show whether the
	// whole fleet has stopped, it must neither mark the first group nor end a suspension.
	evidence := seen.evidence()
	unsure := limits.suspends(evidence.Stale+evidence.Unobserved+gone, evidence.Agents+gone)
	staysSuspended := unsure && prev.Computed == Suspended

	needed, reason, message := requiredVerdict(seen, gone, total, left, limits)
	switch {
	case needed.severity() >= prev.Computed.severity():
		next.Computed, next.cooldownStart = needed, time.Time{}
		next.Reason, next.Message = reason, message
	case prev.cooldownStart.IsZero():
		next.cooldownStart = now
	case now.Sub(prev.cooldownStart) >= limits.Cooldown && !staysSuspended:
		next.Computed, next.cooldownStart = needed, time.Time{}
		next.Reason, next.Message = reason, message
	}

	next.Verdict = next.Computed
	next.Allowance = left
	overridden := policy.Override.Active(now)
	if overridden {
		next.Verdict = policy.Override.Verdict
		if next.Verdict == Normal { // the operator has lifted the limit
			next.Allowance = max(left, seen.Waiting)
		}
	}
	if _, closed := next.Closed(now, limits.Window); closed || unsure && !overridden || !next.Verdict.AllowsMarking() || !seen.Visibility.Verified {
		next.Allowance = 0
	}
	if next.Verdict != prev.Verdict {
		next.Since = now
	}
	resetTimers = prev.Verdict != "" && !prev.Verdict.AllowsMarking() && next.Verdict.AllowsMarking() && !overridden ||
		prev.Computed == Blind && next.Computed.AllowsMarking() && !overridden
	return next, resetTimers
}

// requiredVerdict returns the verdict for one observation, ignoring the cooldown and any override.
func requiredVerdict(seen Observation, gone, total, left int, limits Limits) (verdict Verdict, reason, message string) {
	evidence := seen.evidence()
	lost := evidence.Stale + gone
	switch {
	case seen.Visibility.LostReason != "":
		return Blind, seen.Visibility.LostReason, seen.Visibility.Message
	case limits.suspends(lost, evidence.Agents+gone):
		return Suspended, ReasonManyStale, fmt.Sprintf("%d of %d agents are silent or have an expired Lease, more than %d%%", lost, evidence.Agents+gone, limits.SuspendAbovePercent)
	case seen.Waiting > left:
		return Partial, ReasonLimitReached, fmt.Sprintf("%d silent agents are waiting; at most %d are marked Unknown per %s", seen.Waiting-left, limits.Allowed(total), limits.Window)
	}
	return Normal, ReasonAgentsHeard, "agents are reporting"
}
