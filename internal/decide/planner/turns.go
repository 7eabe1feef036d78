package planner

import (
	"iter"
	"slices"
	"time"
)

// FirstTurn is how long work that waits for jobs keeps its slot from busy nodes that were not tried yet. Each handover wastes the
// capacity that the cordon has freed, so it is longer than HandoverTime.
const FirstTurn = 4 * time.Hour

// Try is an admission that has not completed its work.
type Try struct {
	// Expires moves on while the admission is open, so it shows which of two was withdrawn first.
	Began, Expires time.Time
}

// length is never too short, because an admission is renewed when a third of its time is left. It is negative for the zero Try.
func (t Try) length() time.Duration { return t.Expires.Sub(t.Began) - AdmissionTime/3 }

// place is a position in Fleet.Rollouts and in its Members, or one in Fleet.Requests.
type place struct{ rollout, index int }

// ofRequests is place.rollout for a request.
const ofRequests = -1

// taker is work that takes turns with a slot: a member of a disruptive rollout, or a request with TakesTurns.
type taker struct {
	place
	node     int
	working  bool
	busy     bool
	handover Handover
	lastTry  Try
	// wait is why it is not admitted in a Decision.
	wait Reason
}

func (m *Member) taker() taker {
	return taker{node: m.Node, working: m.State == Working, busy: m.Busy, handover: m.Handover, lastTry: m.LastTry}
}

func (r *Request) taker() taker {
	return taker{node: r.Node, working: r.Active, busy: r.Busy, handover: r.Handover, lastTry: r.LastTry}
}

// queuedAt orders the work on busy nodes. It is zero for work that was not tried, and on an idle node.
func (t taker) queuedAt() time.Time {
	if !t.busy {
		return time.Time{}
	}
	return t.lastTry.Expires
}

// takers yields the work that has a slot or waits for one.
func (d Decision) takers(f *Fleet) iter.Seq[taker] {
	return func(yield func(taker) bool) {
		for i := range f.Requests {
			t := f.Requests[i].taker()
			t.place = place{ofRequests, i}
			t.wait = d.Requests[i].Reason
			if f.Requests[i].TakesTurns && !yield(t) {
				return
			}
		}
		for i := range f.Rollouts {
			r := &f.Rollouts[i]
			for j := 0; r.Disrupts && j < len(r.Members); j++ {
				if state := r.Members[j].State; state != Idle && state != Working {
					continue
				}
				t := r.Members[j].taker()
				t.place = place{i, j}
				t.wait = d.Outcomes[i].Waits[j].Reason
				if !yield(t) {
					return
				}
			}
		}
	}
}

// admitsTaker reports whether planned work that matches is admitted.
func (d Decision) admitsTaker(f *Fleet, matches func(taker) bool) bool {
	for i, wait := range d.Requests {
		r := &f.Requests[i]
		isAdmitted := !r.Active && wait == Wait{}
		if isAdmitted && !r.Kind.Urgent() && matches(r.taker()) {
			return true
		}
	}
	return d.admits(f, func(m *Member) bool { return matches(m.taker()) })
}

func anyTaker(taker) bool { return true }

// slotWaits are the reasons of work that waits only for a slot.
var slotWaits = []Reason{Turn, BudgetSpent, OtherDomain, MaxActive}

// queue describes the work that waits only for a slot.
type queue struct {
	// next is the work whose turn comes first. It is nil if none waits.
	next *taker
	// shortestTry is the shortest of the last tries. A pause can prolong the others.
	shortestTry time.Duration
}

func queueOf(f *Fleet, d Decision) (q queue) {
	for t := range d.takers(f) {
		if t.working || !slices.Contains(slotWaits, t.wait) {
			continue
		}
		if q.next == nil || t.lastTry.length() < q.shortestTry {
			q.shortestTry = t.lastTry.length()
		}
		if q.next == nil || t.queuedAt().Before(q.next.queuedAt()) {
			q.next = new(t)
		}
	}
	return q
}

// turnsOver returns the work whose turn has ended, and sets d.Due for the rest. Once all were tried, a turn lasts twice as long as
// those of the last round, so that jobs of any length can end. Nothing stores the number of the round.
func (q queue) turnsOver(f *Fleet, work []taker, d *Decision) (over []taker) {
	if q.next == nil {
		return nil
	}
	for _, t := range work {
		switch ends := t.lastTry.Began.Add(max(FirstTurn, 2*q.shortestTry)); {
		case !f.Now.Before(ends):
			over = append(over, t)
		case d.Due.IsZero() || ends.Before(d.Due):
			d.Due = ends
		}
	}
	return over
}

// admitInTurn keeps work on a busy node from taking a slot again before that of another rollout, request or domain has had its turn.
func admitInTurn(f Fleet) Decision {
	d := admitIdleFirst(f, nil)
	if !d.admitsTaker(&f, func(t taker) bool { return !t.queuedAt().IsZero() }) {
		return d
	}
	next := queueOf(&f, d).next
	if next == nil || !d.admitsTaker(&f, func(t taker) bool { return t.queuedAt().After(next.queuedAt()) }) {
		return d
	}
	if fair := admitIdleFirst(f, new(next.queuedAt())); next.wait == OtherDomain || fair.admitsTaker(&f, anyTaker) {
		return fair
	}
	return d
}

// hasHadTurn reports whether work was tried later than admitInTurn allows.
func (a *admitter) hasHadTurn(busy bool, last *Try) bool {
	return a.triedBy != nil && taker{busy: busy, lastTry: *last}.queuedAt().After(*a.triedBy)
}
