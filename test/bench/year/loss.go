package year

import (
	"cmp"
	"slices"
	"time"
)

// cause is why GPUs do no work that lasts. The time between two jobs and the cost of rollouts have none.
type cause int

const (
	toOutages cause = iota
	toParts
	toWaiting
	toClosing
	toJobs
	toReturns
	causes
)

var causeNames = [causes]string{
	toOutages: "Outages and unseen faults",
	toParts:   "Broken, part on order",
	toWaiting: "Broken, no part on order",
	toClosing: "Closed, but able to work",
	toJobs:    "Lost work and hung jobs",
	toReturns: "Cured, but not back yet",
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
	case slices.ContainsFunc(m.faults, (*fault).stopsHost), halting >= 0 && !m.faults[halting].isSeen():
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

// span is a period in which a seat cannot work.
type span struct {
	from, to time.Duration
	cause    cause
}

// unavoidable returns what a fault costs its own seat and the others of its node, if it is known and treated at once, and its node
// runs jobs for as long as it can.
func (f *fault) unavoidable() (own, others []span) {
	switch {
	case f.isFalseAlarm():
		return nil, nil
	case f.isOutage():
		down := []span{{f.start, f.end, toOutages}}
		return down, down
	case !f.stopsJobs() && f.halts:
		return []span{{f.start, f.end, toOutages}}, nil
	case !f.stopsJobs():
		return nil, nil
	case f.endsWithBoot() && f.halts:
		reboot := []span{{f.start, f.start + rebootTime, toWaiting}}
		return reboot, reboot
	case f.endsWithBoot():
		reboot := []span{{f.start, f.start + rebootTime, toClosing}}
		return reboot, reboot
	}
	end := f.start
	for _, delivery := range []time.Duration{f.end - f.start, deliveryTime}[:f.partsNeeded()] {
		end += delivery + swapTime
		if f.part.needsBoot() {
			others = append(others, span{end - swapTime, end, toClosing})
		}
	}
	if f.halts {
		return []span{{f.start, end, toParts}}, others
	}
	return others, others
}

// bestPossible computes the result of a fleet that nobody has to wait for, and that loses no work.
func (s scenario) bestPossible() result {
	best := result{Name: "Best possible", nodeHours: s.nodeHours()}
	type place struct{ node, seat int }
	spans := map[place][]span{}
	for _, f := range s.faults {
		own, others := f.unavoidable()
		for seat := range seatsOf(f.node) {
			p := place{f.node, seat}
			if seat == f.seat() {
				spans[p] = append(spans[p], own...)
			} else {
				spans[p] = append(spans[p], others...)
			}
		}
		if f.needsPart() && !f.isFalseAlarm() && f.end < s.length {
			best.Visits += f.partsNeeded()
		}
	}
	for p, all := range spans {
		slices.SortStableFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
		var counted time.Duration
		for _, one := range all {
			if from, to := max(one.from, counted), min(one.to, s.length); from < to {
				best.lost[one.cause] += (to - from).Hours() / float64(seatsOf(p.node))
				counted = to
			}
		}
	}
	best.Parts = best.Visits
	return best
}
