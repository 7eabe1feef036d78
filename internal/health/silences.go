package health

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// SetSilences replaces the silences that come from the cluster, and reports whether they have changed. A new one applies at once.
// After its end, the fault counts again from the next run.
func (e *Engine) SetSilences(silences []fettlev1alpha1.SilencedFault, at time.Time) (changed bool) {
	if !e.record.SetSilences(silences) {
		return false
	}
	e.followClock(at)
	e.applySilences(at)
	e.settle(at)
	return true
}

// SilencesShortage calls Record.SilencesShortage.
func (e *Engine) SilencesShortage(s Shortage) bool { return e.record.SilencesShortage(s) }

// applySilences removes the silenced faults from what earlier runs have left: verdicts, latches, holds and the record.
func (e *Engine) applySilences(at time.Time) {
	for i := range e.checks {
		c := &e.checks[i]
		s := &e.trackers[i]
		if !e.record.EndSilenced(c, at) {
			continue
		}
		if _, silenced := e.record.split(c, s.runs.Settled(), at); len(silenced) > 0 {
			s.runs = settledAs(e.record.Filter(c, s.runs.Settled(), at), at)
			s.lastSettled = s.runs.Settled().Verdict
			s.reasonHistory = reasonHistory{}
		}
		if !s.hasRun { // a restored result lacks those that it hid
			s.runs = State{}
		}
		latch, _ := e.record.split(c, Result{Verdict: Fatal, Reason: s.latch.Reason, Subjects: s.latch.Subjects, Codes: s.latch.Codes}, at)
		s.latched = s.latched && latch.Verdict == Fatal
		s.latch.Subjects = latch.Subjects
		s.latch.Codes = latch.Codes
		s.reported, _ = e.record.split(c, s.reported, at)
		if !slices.ContainsFunc(e.record.faults, func(f Fault) bool { return f.countsFor(c.Name) && f.Class.StopsJobs() }) {
			s.clearFlapping()
			s.worsened = time.Time{}
		}
		if s.reported.Verdict == OK { // only runs may pass a check
			s.reported = Result{}
			s.decided = false
		}
		s.settled = false
	}
}
