package planner

import (
	"slices"
	"sort"
	"time"
)

// HandoverTime is how long work that waits for jobs keeps its slot from idle nodes.
const HandoverTime = time.Hour

// Handover is the state of work in passing its slot and its cordon to another node.
type Handover uint8

const (
	// NoHandover means that the work keeps what it has.
	NoHandover Handover = iota
	// HandoverDue means that the work has waited for HandoverTime.
	HandoverDue
	// HandingOver means that the work has lost its admission, and not yet its cordon.
	HandingOver
)

// nextHandover returns a node, or those of a rack, that must be released so that an idle one can start, or else a busy one whose turn
// has come. It sets d.Due.
func nextHandover(f Fleet, d *Decision) (nodes []int) {
	due := dueForHandover(&f, *d)
	if len(due) == 0 || d.admitsTaker(&f, anyTaker) {
		return nil
	}
	if d.hasIdleWaiter(&f) {
		nodes = releaseUntil(f, due, func(t taker) bool { return !t.busy })
	}
	if len(nodes) > 0 {
		return nodes
	}
	return releaseUntil(f, queueOf(&f, *d).turnsOver(&f, due, d), func(t taker) bool { return t.handover != HandoverDue })
}

// releaseUntil plans again without some of the work that is due, so that every limit and guard applies. It returns the nodes to
// release first for a plan that admits a successor. If several must go, as for a new batch, later passes return the others.
func releaseUntil(f Fleet, work []taker, isSuccessor func(taker) bool) (nodes []int) {
	due := withRacks(&f, work)
	isEnough := func(last int) bool {
		trial := withoutAdmissions(f, slices.Concat(due[:last+1]...))
		return admitInTurn(trial).admitsTaker(&trial, isSuccessor)
	}
	if len(due) == 0 || !isEnough(len(due)-1) {
		return nil
	}
	for _, needed := range due[sort.Search(len(due)-1, isEnough)] {
		nodes = append(nodes, needed.node)
	}
	return nodes
}

// withRacks returns what is released together with each piece of work. It leaves out a rack in which a node has started.
func withRacks(f *Fleet, work []taker) (units [][]taker) {
	seen := map[place]bool{}
	hasStarted := func(t taker) bool { return !f.Nodes[t.node].Parking.Yields }
	for _, t := range work {
		if seen[t.place] {
			continue
		}
		unit := admittedWith(f, t)
		for _, other := range unit {
			seen[other.place] = true
		}
		if !slices.ContainsFunc(unit, hasStarted) {
			units = append(units, unit)
		}
	}
	return units
}

// admittedWith returns the work that has taken a rack together with some work, or that work alone.
func admittedWith(f *Fleet, t taker) (unit []taker) {
	node := &f.Nodes[t.node]
	add := func(other taker, index int) {
		n := &f.Nodes[other.node]
		inRack := n.Rack == node.Rack && n.movesWithRack()
		if other.working && inRack {
			other.place = place{t.rollout, index}
			unit = append(unit, other)
		}
	}
	switch {
	case !node.movesWithRack():
		return []taker{t}
	case t.rollout != ofRequests:
		for i := range f.Rollouts[t.rollout].Members {
			add(f.Rollouts[t.rollout].Members[i].taker(), i)
		}
	case f.Requests[t.index].RackCause == "":
		return []taker{t}
	default:
		for i := range f.Requests {
			if r := &f.Requests[i]; r.RackCause == f.Requests[t.index].RackCause {
				add(r.taker(), i)
			}
		}
	}
	return unit
}

// hasIdleWaiter spares most passes the second plan.
func (d Decision) hasIdleWaiter(f *Fleet) bool {
	for t := range d.takers(f) {
		if !t.working && !t.busy {
			return true
		}
	}
	return false
}

// dueForHandover returns the work that may be released. There is none during a handover, because its successor still waits.
func dueForHandover(f *Fleet, d Decision) (due []taker) {
	if !f.hasHandover() {
		return nil
	}
	for t := range d.takers(f) {
		switch t.handover {
		case NoHandover:
		case HandingOver:
			return nil
		case HandoverDue:
			if _, decided := d.Parked[t.node]; !decided && !f.Nodes[t.node].OutOfService() {
				due = append(due, t)
			}
		}
	}
	return due
}

// hasHandover spares most passes the takers.
func (f *Fleet) hasHandover() bool {
	for i := range f.Rollouts {
		for j := range f.Rollouts[i].Members {
			if f.Rollouts[i].Members[j].Handover != NoHandover {
				return true
			}
		}
	}
	return slices.ContainsFunc(f.Requests, func(r Request) bool { return r.Handover != NoHandover })
}

// withoutAdmissions returns a copy of the fleet in which the nodes of some work are back in service, and the work is in the queue.
func withoutAdmissions(f Fleet, work []taker) Fleet {
	f.Nodes = slices.Clone(f.Nodes)
	f.Requests = slices.Clone(f.Requests)
	f.Quotas = slices.Clone(f.Quotas)
	f.Rollouts = slices.Clone(f.Rollouts)
	for i := range f.Rollouts {
		f.Rollouts[i].Members = slices.Clone(f.Rollouts[i].Members)
	}
	for _, t := range work {
		if t.rollout == ofRequests {
			f.requeueRequest(&f.Requests[t.index])
		} else {
			m := &f.Rollouts[t.rollout].Members[t.index]
			*m = Member{Node: m.Node, Compartment: m.Compartment, Busy: true, Handover: HandoverDue, LastTry: m.LastTry, MayFix: m.MayFix}
		}
		n := &f.Nodes[t.node]
		n.Unavailable = false
		n.OnlyCordoned = false
		n.Parking = Parking{}
	}
	return f
}

func (f *Fleet) requeueRequest(r *Request) {
	r.Active = false
	r.Busy = true
	r.Handover = HandoverDue
	for _, i := range r.Quotas {
		if quota := &f.Quotas[i]; quota.Concurrent {
			quota.Free++
		}
	}
}
