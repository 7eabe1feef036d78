package year

import "slices"

// cause is why GPUs do no work that lasts. The time between two jobs and the cost of rollouts have none.
type cause int

const (
	toOutages cause = iota
	toParts
	toWaiting
	toClosing
	toSlowness
	toJobs
	toReturns
	causes
)

var causeNames = [causes]string{
	toOutages:  "Outages and unseen faults",
	toParts:    "Broken, part on order",
	toWaiting:  "Broken, no part on order",
	toClosing:  "Closed, but able to work",
	toSlowness: "Slow jobs",
	toJobs:     "Lost work and hung jobs",
	toReturns:  "Cured, but not back yet",
}

// losses are node-hours by cause.
type losses [causes]float64

func (l losses) sum() (hours float64) {
	for _, h := range l {
		hours += h
	}
	return hours
}

// loss returns why the seat is losing time, if it is.
func (s *seat) loss() (_ cause, loses bool) {
	m := s.m
	halting := slices.IndexFunc(m.faults, func(f *fault) bool { return f.present && f.halts && s.has(f) })
	switch {
	case s.runsSoundJob():
		return 0, false
	case m.isStopped(), halting >= 0 && !m.faults[halting].isSeen():
		return toOutages, true
	case halting >= 0 && m.faults[halting].ordered:
		return toParts, true
	case halting >= 0:
		return toWaiting, true
	case s.job != nil:
		return toJobs, true
	case m.state.isOpen() && !m.off:
		return 0, false
	case m.isFaulty():
		return toClosing, true
	}
	onlyForRollout := m.state.cordoned && !m.state.inRepair && !m.state.tainted
	return toReturns, !onlyForRollout
}
