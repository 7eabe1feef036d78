package planner

import (
	"cmp"
	"slices"
	"time"
)

// Rank orders work. A lower one is admitted first, and may claim a node from a higher one that only waits.
type Rank uint8

const (
	// RankNow is that of urgent work.
	RankNow Rank = iota
	// RankAfterJobs is that of urgent work that lets jobs finish.
	RankAfterJobs
	// rankDue is that of a planned request whose date has come.
	rankDue
	// RankPlanned is that of rollouts, and of other work that obeys windows.
	RankPlanned
)

// RankOf returns the rank of any work that is not due.
func RankOf(urgent, finishesJobs bool) Rank {
	switch {
	case !urgent:
		return RankPlanned
	case finishesJobs:
		return RankAfterJobs
	}
	return RankNow
}

func (r *Request) rank() Rank {
	if r.Due && !r.Kind.Urgent() {
		return rankDue
	}
	return RankOf(r.Kind.Urgent(), r.FinishesJobs)
}

// precedence orders the planned work that has not been admitted before.
type precedence struct {
	// available is false for a node on which the work costs no capacity, and which it may repair.
	available bool
	// busy is true if the work would wait for protected pods.
	busy bool
	// queuedAt is the result of taker.queuedAt.
	queuedAt time.Time
	// domainStarted is when the same work last started in the node's domain, or zero.
	domainStarted time.Time
}

func (p precedence) compare(other precedence) int {
	return cmp.Or(falseFirst(p.available, other.available), falseFirst(p.busy, other.busy), p.queuedAt.Compare(other.queuedAt), other.domainStarted.Compare(p.domainStarted))
}

func falseFirst(a, b bool) int { return cmp.Compare(rank(a), rank(b)) }

func rank(later bool) int {
	if later {
		return 1
	}
	return 0
}

func (a *admitter) oneDomain() bool { return a.fleet.Budget != nil && a.fleet.Budget.OneDomain }

func (a *admitter) precedenceOf(t taker, domainStarted time.Time) precedence {
	n := &a.fleet.Nodes[t.node]
	p := precedence{available: !a.all.unavailable[t.node] && !n.New, busy: t.busy, queuedAt: t.queuedAt()}
	if n.movesWithRack() { // one unavailable node must not put a busy rack first
		p.available = n.RackCordon == ""
	}
	if a.oneDomain() {
		p.domainStarted = domainStarted
	}
	return p
}

// sortMembers sorts members into admission order.
func (a *admitter) sortMembers(r *Rollout, members []int) {
	if len(members) < 2 {
		return
	}
	started := map[string]time.Time{}
	if a.oneDomain() && r.Disrupts {
		for i := range r.Members {
			m := &r.Members[i]
			if domain := a.fleet.Nodes[m.Node].Domain; m.Picked.After(started[domain]) {
				started[domain] = m.Picked
			}
		}
	}
	precedenceOf := func(m *Member) precedence {
		return a.precedenceOf(m.taker(), started[a.fleet.Nodes[m.Node].Domain])
	}
	slices.SortFunc(members, func(x, y int) int {
		one := &r.Members[x]
		other := &r.Members[y]
		if c := cmp.Or(falseFirst(!one.Unverified, !other.Unverified), falseFirst(one.Picked.IsZero(), other.Picked.IsZero()), one.Picked.Compare(other.Picked)); c != 0 {
			return c
		}
		n := &a.fleet.Nodes[one.Node]
		m := &a.fleet.Nodes[other.Node]
		return cmp.Or(
			precedenceOf(one).compare(precedenceOf(other)),
			cmp.Compare(one.Compartment, other.Compartment), n.Created.Compare(m.Created), cmp.Compare(n.Name, m.Name),
		)
	})
}

// sortRequests sorts requests into admission order.
func (a *admitter) sortRequests(requests []int) {
	precedenceOf := func(r *Request) precedence {
		if r.Kind.Urgent() {
			return precedence{busy: r.Busy}
		}
		return a.precedenceOf(r.taker(), r.DomainStarted)
	}
	slices.SortFunc(requests, func(x, y int) int {
		one := &a.fleet.Requests[x]
		other := &a.fleet.Requests[y]
		return cmp.Or(cmp.Compare(one.rank(), other.rank()), precedenceOf(one).compare(precedenceOf(other)), one.Created.Compare(other.Created), cmp.Compare(one.Name, other.Name))
	})
}

// idleFirst keeps busy nodes back while an idle one waits for the present domain to finish. A busy node would keep that
// domain in progress until its job ends.
type idleFirst struct{ idleWaits bool }

// apply takes the result of the guards for the next candidate in admission order, and returns why it waits.
func (f *idleFirst) apply(c candidate, busy bool, guards Wait) Wait {
	switch {
	case c.kind.Urgent(), c.Unavailable:
	case !busy:
		f.idleWaits = f.idleWaits || guards.Reason == OtherDomain
	case f.idleWaits:
		return cmp.Or(guards, Wait{NonInterruptPodsRunning, "nodes without such pods go first"})
	}
	return guards
}

// admitsIdleMember reports whether a disruptive rollout starts on a node without protected pods.
func (d Decision) admitsIdleMember(f *Fleet) bool {
	return d.admits(f, func(m *Member) bool { return !m.Busy })
}

// admits reports whether a disruptive rollout starts on a member that matches.
func (d Decision) admits(f *Fleet, matches func(*Member) bool) bool {
	for i := range d.Outcomes {
		r := &f.Rollouts[i]
		if r.Disrupts && slices.ContainsFunc(d.Outcomes[i].Admitted, func(a Admitted) bool { return matches(&r.Members[a.Member]) }) {
			return true
		}
	}
	return false
}
