package year

import (
	"maps"
	"slices"
	"time"
)

// span is a period in which a seat cannot work, or with the cause toSlowness works slowly.
type span struct {
	from, to time.Duration
	cause    cause
}

// share returns the part of its seat's time that the span loses.
func (s span) share() float64 {
	if s.cause == toSlowness {
		return slowdown
	}
	return 1
}

// place is a seat of any fleet.
type place struct{ node, seat int }

// plan has the spans of the best possible run. They may overlap.
type plan map[place][]span

func (p plan) addToSeat(f *fault, s span) {
	own := place{f.node, f.seat()}
	p[own] = append(p[own], s)
}

func (p plan) addToNode(node int, s span) {
	for seat := range seatsOf(node) {
		p[place{node, seat}] = append(p[place{node, seat}], s)
	}
}

// visits returns the time at which each visit for a fault ends, if every part is ordered at once.
func (f *fault) visits() (ends []time.Duration) {
	if !f.needsPart() || f.isFalseAlarm() {
		return nil
	}
	ends = append(ends, f.end+swapTime)
	if f.needsTwoParts {
		ends = append(ends, ends[0]+deliveryTime+swapTime)
	}
	return ends
}

// earliestCure returns the end of a fault that is known and treated at once.
func (f *fault) earliestCure() time.Duration {
	switch visits := f.visits(); {
	case len(visits) > 0:
		return visits[len(visits)-1]
	case f.endsWithBoot():
		return f.start + rebootTime
	}
	return f.end
}

// addFault adds what a fault costs if its node runs jobs for as long as that is cheaper than closing it.
func (s scenario) addFault(p plan, f *fault) {
	cure := f.earliestCure()
	switch {
	case f.isFalseAlarm():
	case f.isOutage():
		p.addToNode(f.node, span{f.start, cure, toOutages})
	case f.endsWithBoot() && f.halts:
		p.addToNode(f.node, span{f.start, cure, toWaiting})
	case f.endsWithBoot():
		p.addToNode(f.node, span{f.start, cure, toClosing})
	case f.halts && f.isSeen():
		p.addToSeat(f, span{f.start, cure, toParts})
	case f.halts:
		p.addToSeat(f, span{f.start, cure, toOutages})
	case f.slows:
		s.addSlowJobs(p, f)
	case f.part.isRedundant():
		s.addLackOfSpare(p, f)
	}
	if f.part.needsBoot() {
		for _, end := range f.visits() {
			p.addToNode(f.node, span{end - swapTime, end, toClosing})
		}
	}
}

// isCheaperToClose reports whether a job on that many nodes loses more to one slow node than that node can do.
func isCheaperToClose(nodes int) bool { return slowdown*float64(nodes) > 1 }

// addSlowJobs slows the seat of the fault. During a large job, it slows the whole group or closes the node.
func (s scenario) addSlowJobs(p plan, f *fault) {
	cure := min(f.earliestCure(), s.length)
	p.addToSeat(f, span{f.start, cure, toSlowness})
	if seatsOf(f.node) > 1 {
		return
	}
	first := f.node - f.node%groupSize
	nodes := min(groupSize, s.nodes-first)
	jobs := largeJobs(s.seed, f.node/groupSize)
	for job := jobs.next(f.start); job.from < cure; job = jobs.next(job.to) {
		from, to := max(job.from, f.start), min(job.to, cure)
		if isCheaperToClose(nodes) {
			p.addToNode(f.node, span{from, to, toClosing})
			continue
		}
		for n := range nodes {
			p.addToNode(first+n, span{from, to, toSlowness})
		}
	}
}

// addLackOfSpare stops the node if a fan or power supply fails when the spares are in use, until the first of them is replaced.
func (s scenario) addLackOfSpare(p plan, f *fault) {
	var cures []time.Duration
	for _, other := range s.faults {
		if other.node == f.node && other.usesSpare(f.part) && other.start <= f.start && f.start < other.earliestCure() {
			cures = append(cures, other.earliestCure())
		}
	}
	if len(cures) > spareParts {
		slices.Sort(cures)
		p.addToNode(f.node, span{f.start, cures[len(cures)-spareParts-1], toOutages})
	}
}

// lossesOf returns the hours that one seat loses. At each time, the worst span counts, and of equal ones the oldest.
func lossesOf(spans []span, length time.Duration) (lost losses) {
	edges := map[time.Duration]bool{}
	for _, s := range spans {
		edges[min(s.from, length)] = true
		edges[min(s.to, length)] = true
	}
	times := slices.Sorted(maps.Keys(edges))
	for i := 1; i < len(times); i++ {
		from, to := times[i-1], times[i]
		var worst *span
		for _, s := range spans {
			if s.from <= from && to <= s.to && (worst == nil || s.share() > worst.share()) {
				worst = &s
			}
		}
		if worst != nil {
			lost[worst.cause] += worst.share() * (to - from).Hours()
		}
	}
	return lost
}

// bestPossible computes the result of a fleet that nobody has to wait for, and that loses no work.
func (s scenario) bestPossible() result {
	best := result{Name: s.qualify("Best possible"), nodeHours: s.nodeHours()}
	p := plan{}
	for _, f := range s.faults {
		s.addFault(p, &f)
		if f.end < s.length {
			best.Visits += len(f.visits())
		}
	}
	for place, spans := range p {
		for c, hours := range lossesOf(spans, s.length) {
			best.lost[c] += hours / float64(seatsOf(place.node))
		}
	}
	best.Parts = best.Visits
	return best
}
