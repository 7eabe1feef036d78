package health

import (
	"fmt"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

// dampenVerdict holds a flapping check at its worst verdict since the first counted change, until there is no change
// for a full flapping window. While the runs are at least that bad, it returns their result, so that repair rules can
// match its reason.
//
// Within one window, a condition therefore switches between a problem and none at most 3 + 2*sum(ceil(changes/2) - 1) times. The sum
// is over its checks and those that they depend on. Changes that do not count as flapping are outside this limit.
func (s *checkTracker) dampenVerdict(c *Check, found Result, at time.Time) Result {
	before := s.found
	s.found = Finding{Verdict: found.Verdict, Reason: found.Reason}
	wasExempt := s.exempt
	s.exempt = c.exemptsFromFlapping(found) || wasExempt && before.Verdict == found.Verdict
	if c.Flapping.Changes <= 0 || c.Flapping.Within <= 0 {
		s.changes = nil
		s.worst = Result{}
		return found
	}
	changed := before.Verdict != "" && before.Verdict != found.Verdict
	if changed && !wasExempt && !s.exempt {
		s.changes = append(s.changes, Change{At: at, From: before})
	}
	s.updateWorst(c.Flapping, at)
	if !s.flaps() {
		return found
	}
	s.wakeAt(s.flappingEnd(c))
	if found.Subjects != "" {
		s.worst.Subjects = found.Subjects
	}
	held := c.Severity.cap(s.worst)
	if badness(found.Verdict) >= badness(held.Verdict) {
		return found
	}
	return held
}

// exemptsFromFlapping reports whether changes to and from a result are left out of flap detection. A few load spikes or
// outages elsewhere must not keep a healthy node tainted for the whole window.
func (c *Check) exemptsFromFlapping(r Result) bool {
	switch {
	case r.Verdict == OK:
		return false
	case r.Verdict == NotApplicable, r.timedOut(), r.Inconclusive:
		return true
	case c.reason(r.Reason, r.Verdict).OutlivesReboot: // the record keeps it, and a hold would outlast its release
		return true
	default:
		return r.Reason == ReasonStale || slices.Contains(c.ExternalReasons, r.Reason)
	}
}

// updateWorst drops the changes that no longer count, and starts, raises or ends the hold.
func (s *checkTracker) updateWorst(rule Flapping, at time.Time) {
	old := max(len(s.changes)-rule.Changes, 0)
	for old < len(s.changes) && at.Sub(s.changes[old].At) >= rule.Within {
		old++
	}
	s.changes = slices.Delete(s.changes, 0, old)
	if len(s.changes) == 0 {
		s.worst = Result{}
	}
	if !s.flaps() && len(s.changes) < rule.Changes {
		return
	}
	for _, change := range s.changes {
		s.worst = rule.worse(s.worst, change.From)
	}
	if !s.exempt {
		s.worst = rule.worse(s.worst, s.found)
	}
}

func (s *checkTracker) flaps() bool { return s.worst.Verdict != "" }

// flappingEnd returns when the hold of a flapping check ends, unless its verdict changes again.
func (s *checkTracker) flappingEnd(c *Check) time.Time {
	return s.changes[len(s.changes)-1].At.Add(c.Flapping.Within)
}

// worse returns the result at which to hold a flapping check, given the result held so far and a new finding. worst has
// an empty verdict if the check was not held.
func (f Flapping) worse(worst Result, found Finding) Result {
	if badness(found.Verdict) <= badness(worst.Verdict) {
		return worst
	}
	message := fmt.Sprintf("verdict changed at least %d times within %s; worst was %s (%s)", f.Changes, f.Within, found.Verdict, found.Reason)
	return Result{Verdict: found.Verdict, Reason: ReasonFlapping, Message: Normalise(message)}
}

// withFlappingHint adds to a message when the hold of a flapping check ends, and the command that ends it.
func (s *checkTracker) withFlappingHint(c *Check, message string) string {
	if !s.flaps() {
		return message
	}
	end := s.flappingEnd(c).UTC().Format(time.RFC3339)
	hint := fmt.Sprintf("; flapping clears at %s unless the verdict changes again", end) + reasons.Agent.Run("to clear it now", "clear-flapping "+c.Name).Clause()
	return text.Truncate(message, MaxMessage-len(hint)) + hint
}

// clearFlapping discards the counted changes and ends the hold. The recovery from a current failure will not count.
func (s *checkTracker) clearFlapping() {
	if s.flaps() && !s.runs.Decided() && !s.latched { // the hold was its only verdict
		s.decided = false
		s.reported = Result{}
	}
	s.changes = nil
	s.worst = Result{}
	s.reasonHistory = reasonHistory{}
	s.exempt = s.exempt || badness(s.found.Verdict) > 0
	s.settled = false
}

// ClearFlapping discards the flapping history of the named checks, or of all checks if there are no names. It returns
// the names of those that were flapping. If a name is unknown, it changes nothing and returns an error.
func (e *Engine) ClearFlapping(names []string, at time.Time) (cleared []string, err error) {
	for _, name := range names {
		if _, known := e.index[name]; !known {
			return nil, fmt.Errorf("unknown check %q", name)
		}
	}
	return e.clearFlapping(func(c *Check) bool { return len(names) == 0 || slices.Contains(names, c.Name) }, at), nil
}

// ExpectRecovery records that Fettle restarts services, runs a repair step or reboots the host. A recovery that this
// brings is not flapping, so it discards the flapping history in every condition that has a failing check. A reboot
// can repair anything, and discards all of it.
func (e *Engine) ExpectRecovery(reboot bool, at time.Time) {
	failing := map[string]bool{}
	for i := range e.trackers {
		if s := &e.trackers[i]; badness(s.found.Verdict) > 0 {
			failing[e.checks[i].Condition] = true
		}
	}
	e.clearFlapping(func(c *Check) bool { return reboot || failing[c.Condition] }, at)
}

func (e *Engine) clearFlapping(selected func(*Check) bool, at time.Time) (cleared []string) {
	e.followClock(at)
	for i := range e.checks {
		if !selected(&e.checks[i]) {
			continue
		}
		if e.trackers[i].flaps() {
			cleared = append(cleared, e.checks[i].Name)
		}
		e.trackers[i].clearFlapping()
	}
	e.settle(at)
	e.revision++
	return cleared
}
