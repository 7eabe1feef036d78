package health

import "time"

// checkTracker holds the state of one check: the outcome of its runs, and the result to report given its history, the
// time and the boot.
type checkTracker struct {
	runs State
	// hasRun is true if the check ran since the process started or resumed from a freeze.
	hasRun bool
	// lastCompleted is when a run last finished without timing out.
	lastCompleted time.Time
	// lastSettled is the last verdict of the runs in this boot. It outlasts a reset.
	lastSettled Verdict
	// slowSince is the first of the consecutive runs that timed out without a result, or zero.
	slowSince time.Time
	// stabilizer keeps the message of the settled result stable. stabilized is the finding that the message belongs to.
	stabilizer    MessageStabilizer
	stabilized    Finding
	reasonHistory reasonHistory

	// found is the latest outcome of the runs or the latch. changes lists the changes of its verdict, oldest first.
	found   Finding
	changes []Change
	// exempt is true if the changes to and from the verdict of found do not count as flapping.
	exempt bool
	// worst is the result at which a flapping check is held. Its verdict is empty if the check is not flapping.
	worst Result
	// latched is true if latch holds a fatal verdict that passing runs do not clear.
	latched bool
	latch   Latch

	// reported is the current or last reported result. decided is false if it must not be reported at present.
	reported Result
	decided  bool
	// since is when reported reached its verdict and reason. worsened is when its verdict last got worse.
	since, worsened time.Time

	gate gate
	// blocker is the check that keeps the gate from being open. blockedSince is when the gate last became blocked.
	blocker      string
	blockedSince time.Time

	// settled is true if reported is up to date. wake is when it may change without a new run, or zero for never.
	settled bool
	wake    time.Time
}

// advance updates the reported result from the runs and the current time.
func (s *checkTracker) advance(c *Check, bootID string, at time.Time) {
	s.expire(c, at)
	s.updateLatch(c, bootID)
	if found, ok := s.currentResult(c, bootID); ok {
		s.setReported(c, s.dampenVerdict(c, found, at), at)
	}
}

// observe records one run.
func (s *checkTracker) observe(c *Check, r Result, at time.Time) {
	s.expire(c, at)
	r = s.interpret(c, r, at)
	s.runs = Step(s.runs, r, c.Thresholds, at)
	if s.runs.Decided() {
		s.lastSettled = s.runs.Settled().Verdict
	}
	s.hasRun, s.settled = true, false
	if r.Reason != ReasonTimeout { // a run that timed out did not complete
		s.lastCompleted = at
	}
	s.dampenReason(c.Flapping, at)
	s.stabilizeMessage(c, at)
}

// stabilizeMessage keeps the message of a failing check stable. Messages of other checks are not published.
func (s *checkTracker) stabilizeMessage(c *Check, at time.Time) {
	now := s.runs.Settled()
	if !s.runs.Decided() || badness(now.Verdict) == 0 {
		return
	}
	finding := Finding{Verdict: c.Severity.cap(now).Verdict, Reason: now.Reason}
	switch {
	case finding != s.stabilized:
		s.stabilizer, s.stabilized = MessageStabilizer{}, finding
	case now != s.runs.last: // the last run differs from the settled result and may be an outlier
		return
	}
	s.runs.settled.Message = s.stabilizer.Stabilize(now.Message, at)
}

// expire sets the verdict to Unknown if no run completed within StaleAfter. It discards earlier runs, so the next
// verdict needs a full streak.
func (s *checkTracker) expire(c *Check, at time.Time) {
	if c.StaleAfter <= 0 || !s.runs.Decided() || s.runs.Settled().Verdict == Unknown {
		return
	}
	end := s.lastCompleted.Add(c.StaleAfter)
	if at.Before(end) {
		s.wakeAt(end)
		return
	}
	s.runs = settledAs(Result{Verdict: Unknown, Reason: ReasonStale, Message: "no check run completed within staleAfter"}, at)
}

// updateLatch latches a fatal verdict from this boot. It clears a latch from another boot once the runs settle on a
// verdict other than Fatal or Unknown.
func (s *checkTracker) updateLatch(c *Check, bootID string) {
	now := s.runs.Settled()
	switch {
	case c.Clearing != ClearByReboot:
		s.latched, s.latch = false, Latch{}
	case now.Verdict == Fatal:
		s.latched, s.latch = true, Latch{Reason: now.Reason, Message: now.Message, Subjects: now.Subjects, Codes: now.Codes, KernelLog: now.KernelLog, BootID: bootID}
	case s.latched && s.latch.BootID != bootID && now.Verdict != Fatal && now.Verdict != Unknown:
		s.latched, s.latch = false, Latch{}
	}
}

// currentResult returns the result of the latch or the runs, capped by the check's severity. It returns false while the
// runs are undecided.
func (s *checkTracker) currentResult(c *Check, bootID string) (Result, bool) {
	if s.latched {
		r := Result{Verdict: Fatal, Reason: s.latch.Reason, Message: s.latch.Message, Subjects: s.latch.Subjects, Codes: s.latch.Codes, KernelLog: s.latch.KernelLog}
		if s.latch.BootID == bootID && s.runs.Decided() && s.runs.Settled().Verdict != Fatal {
			r.Message = Normalise("persists until reboot: " + r.Message)
		}
		return c.Severity.cap(r), true
	}
	return c.Severity.cap(s.runs.Settled()), s.runs.Decided()
}

// setReported sets the reported result, unless it is an improvement within MinHold.
func (s *checkTracker) setReported(c *Check, r Result, at time.Time) {
	s.decided = true
	switch {
	case badness(r.Verdict) > badness(s.reported.Verdict):
		s.worsened = at
	case badness(r.Verdict) < badness(s.reported.Verdict) && s.withinMinHold(c, at):
		s.wakeAt(s.worsened.Add(c.MinHold))
		return
	}
	if r.Verdict != s.reported.Verdict || r.Reason != s.reported.Reason {
		s.since = at
	}
	s.reported = Result{Verdict: r.Verdict, Reason: r.Reason, Message: r.Message, Subjects: r.Subjects, Codes: r.Codes, KernelLog: r.KernelLog}
}

// withinMinHold reports whether the reported verdict must not improve yet.
func (s *checkTracker) withinMinHold(c *Check, at time.Time) bool {
	return badness(s.reported.Verdict) > 0 && at.Before(s.worsened.Add(c.MinHold))
}

// reset discards the runs. The check keeps its verdict only if it is latched, within MinHold or flapping.
func (s *checkTracker) reset(c *Check, at time.Time) {
	s.runs, s.hasRun, s.lastCompleted, s.settled = State{}, false, at, false
	s.slowSince = time.Time{}
	if s.pinned(c, at) {
		return
	}
	s.decided = false
	if badness(s.reported.Verdict) > 0 { // if the failure recurs, it counts as a new one
		s.reported, s.since, s.worsened = Result{}, time.Time{}, time.Time{}
	}
}

func (s *checkTracker) pinned(c *Check, at time.Time) bool {
	return s.latched || s.flaps() || s.withinMinHold(c, at)
}

// reportable reports whether the result may be published. Only Fatal and Unknown may be published before the check has
// run.
func (s *checkTracker) reportable() bool {
	return s.decided && (s.hasRun || s.reported.Verdict == Fatal || s.reported.Verdict == Unknown)
}

func (s *checkTracker) wakeAt(at time.Time) {
	if s.wake.IsZero() || at.Before(s.wake) {
		s.wake = at
	}
}

// cap limits a result to the worst verdict that the severity allows.
func (s Severity) cap(r Result) Result {
	switch {
	case s == SeverityInfo && badness(r.Verdict) > badness(OK):
		r.Verdict = OK
	case s == SeverityDegraded && badness(r.Verdict) > badness(Degraded):
		r.Verdict = Degraded
	}
	return r
}

// badness orders verdicts by their effect on a condition. NotApplicable ranks the same as OK.
func badness(v Verdict) int {
	switch v {
	case Fatal:
		return 3
	case Unknown:
		return 2
	case Degraded:
		return 1
	default:
		return 0
	}
}
