package planner

import (
	"slices"
	"time"
)

// FirstTurn is how long a member that waits for jobs keeps its slot from busy nodes that were not tried yet. Each handover wastes the
// capacity that the cordon has freed, so it is longer than HandoverTime.
const FirstTurn = 4 * time.Hour

// Try is an admission that has not completed its work.
type Try struct {
	// Expires moves on while the admission is open, so it shows which of two was withdrawn first.
	Began, Expires time.Time
}

// queuedAt orders the busy members. It is zero for one that was not tried, and for an idle one.
func (m *Member) queuedAt() time.Time {
	if !m.Busy {
		return time.Time{}
	}
	return m.LastTry.Expires
}

// queue describes the members of disruptive rollouts that have a slot, and those that wait only for one.
type queue struct {
	working, waiting int
	// next is the waiting member whose turn comes first, and wait its reason. It is nil if none waits.
	next *Member
	wait Reason
}

func queueOf(f *Fleet, d Decision) (q queue) {
	for i := range f.Rollouts {
		r := &f.Rollouts[i]
		for j := 0; r.Disrupts && j < len(r.Members); j++ {
			switch m, wait := &r.Members[j], d.Outcomes[i].Waits[j].Reason; {
			case m.State == Working:
				q.working++
			case m.State == Idle && slices.Contains([]Reason{Turn, BudgetSpent, OtherDomain}, wait):
				q.waiting++
				if q.next == nil || m.queuedAt().Before(q.next.queuedAt()) {
					q.next, q.wait = m, wait
				}
			}
		}
	}
	return q
}

// turnEnds returns when a member that waits for jobs leaves its slot to the next. Once all were tried, a turn lasts twice as long as
// the average one of the last round, so that jobs of any length can end. Nothing stores the number of the round.
func (q queue) turnEnds(m *Member) time.Time {
	turn := FirstTurn
	if !q.next.queuedAt().IsZero() {
		round := m.Picked.Sub(q.next.LastTry.Began)
		turn = max(turn, 2*round/time.Duration(q.waiting)*time.Duration(q.working))
	}
	return m.Picked.Add(turn)
}

// turnsOver returns those of the members whose turn has ended, and sets d.Due for the others.
func (q queue) turnsOver(f *Fleet, members []memberIndex, d *Decision) (over []memberIndex) {
	if q.next == nil {
		return nil
	}
	for _, at := range members {
		switch ends := q.turnEnds(&f.Rollouts[at.rollout].Members[at.member]); {
		case !f.Now.Before(ends):
			over = append(over, at)
		case d.Due.IsZero() || ends.Before(d.Due):
			d.Due = ends
		}
	}
	return over
}

// admitInTurn keeps a busy member from taking a slot again before the members of another rollout or domain have had their turn.
func admitInTurn(f Fleet) Decision {
	d := admitIdleFirst(f, nil)
	if !d.admits(&f, func(m *Member) bool { return !m.queuedAt().IsZero() }) {
		return d
	}
	q := queueOf(&f, d)
	if q.next == nil || !d.admits(&f, func(m *Member) bool { return m.queuedAt().After(q.next.queuedAt()) }) {
		return d
	}
	if fair := admitIdleFirst(f, new(q.next.queuedAt())); q.wait == OtherDomain || fair.admits(&f, anyMember) {
		return fair
	}
	return d
}
