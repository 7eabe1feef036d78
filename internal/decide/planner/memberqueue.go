package planner

import "slices"

// openSlots is what a compartment can still admit in one call to Admit.
type openSlots struct {
	// batch is the number of places in a new batch, and closed the reason to wait without one.
	batch, slots int
	closed       Wait
	// inUse is true if any member works.
	inUse bool
}

// memberQueue holds the state of a rollout's ready members during one call to Admit.
type memberQueue struct {
	*admitter
	rollout      *Rollout
	compartments []compartmentState
	left         []openSlots
	order        idleFirst
}

// admitMembers admits as many members as the limits of their compartments and the guards allow.
func (a *admitter) admitMembers(r *Rollout, compartments []compartmentState, o *Outcome) {
	q := memberQueue{admitter: a, rollout: r, compartments: compartments, left: make([]openSlots, len(compartments))}
	var ready []int
	for i := range compartments {
		q.left[i].batch, q.left[i].closed = compartments[i].batchSlots()
		q.left[i].slots = compartments[i].freeSlots()
		q.left[i].inUse = compartments[i].working > 0
		ready = append(ready, compartments[i].ready...)
	}
	if len(ready) == 0 {
		return
	}
	a.sortMembers(r, ready)
	for i := range r.Members {
		q.order.idleWaits = q.order.idleWaits || r.Members[i].Unknown && !r.Members[i].Busy
	}
	for _, unit := range byRack(ready, q.rackOf) {
		wait := q.waitOf(unit)
		for _, i := range unit {
			o.Waits[i] = wait
			switch m := &r.Members[i]; {
			case wait == Wait{}:
				o.Admitted = append(o.Admitted, q.admit(i))
			case m.Unverified:
				q.left[m.Compartment].slots--
			}
		}
	}
}

func (q *memberQueue) rackOf(member int) *rackWork {
	return q.rackOfMember(q.rollout, &q.rollout.Members[member])
}

// waitOf returns why a single member, or the ready members of a rack, must wait.
func (q *memberQueue) waitOf(unit []int) Wait {
	r := q.rollout
	rack := q.rackOf(unit[0])
	joinsRack := rack != nil && rack.admitted
	// No new batch starts before the rack has finished the last one.
	continues := slices.ContainsFunc(unit, func(i int) bool { return q.compartments[r.Members[i].Compartment].continuesBatch(&r.Members[i]) })
	for _, i := range unit {
		m := &r.Members[i]
		if wait := q.slotWait(m, len(unit), continues); wait != (Wait{}) && !joinsRack {
			return wait
		}
		if r.PodsUnknown || r.HaltUnknown || r.OrderUnknown {
			return Wait{Reason: Turn}
		}
		c := q.candidateOf(r, &q.compartments[m.Compartment], m)
		if wait := q.order.apply(c, m.Busy, q.checkGuards(withSlot, c)); wait != (Wait{}) {
			return wait
		}
	}
	return q.memberRackWait(r, rack, unit)
}

// slotWait returns why the compartment of a member has no room for some nodes. One slot is enough for a rack that would be alone.
func (q *memberQueue) slotWait(m *Member, nodes int, continuesBatch bool) Wait {
	p := &q.compartments[m.Compartment]
	free := &q.left[m.Compartment]
	if !free.inUse {
		nodes = 1
	}
	switch {
	case m.NeedsNoSlot:
	case !continuesBatch && free.batch < nodes:
		return free.closed
	case free.slots < nodes:
		return p.slotWait()
	}
	return Wait{}
}

func (q *memberQueue) admit(member int) Admitted {
	m := &q.rollout.Members[member]
	p := &q.compartments[m.Compartment]
	if q.rollout.Disrupts {
		q.take(m.Node, rollingOut)
		q.budgeted[m.Node] = true
	}
	q.rackOf(member).start()
	free := &q.left[m.Compartment]
	if !m.NeedsNoSlot {
		free.inUse = true
		free.slots--
		if !p.continuesBatch(m) {
			free.batch--
		}
	}
	return Admitted{Member: member, Batch: p.batches.Number + 1}
}
