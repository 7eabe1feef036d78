package planner

import (
	"cmp"
	"time"
)

// Parking describes admitted work that has not started its drain because of protected pods. Such a node still runs them,
// so it does not count against urgent or due work. In return it needs budget again before its drain.
type Parking struct {
	State ParkingState
	Kind  Kind
	// Yields is true if the work can release the node for a lower Rank.
	Yields bool
	// Stuck is true for work that is not parked, but has waited for StuckTime for its drain, its agent or another controller.
	// Its node keeps its budget, and counts as one that will not return by itself.
	Stuck bool
}

// StuckTime is how long a wait on one node can delay an urgent repair.
const StuckTime = 30 * time.Minute

// Waits reports whether the work is parked or stuck.
func (p Parking) Waits() bool { return p.State != NotParked || p.Stuck }

// ParkingState is what parked work waits for.
type ParkingState uint8

const (
	// NotParked means that the node has no such work, or that its drain may run.
	NotParked ParkingState = iota
	// ParkedForPods means that the work does not ask for its drain, usually because protected pods run.
	ParkedForPods
	// ParkedForTurn means that the pods have finished, and the drain waits for Decision.Parked.
	ParkedForTurn
)

// resumeParked decides on the drains of parked work that is urgent, or of that which is not.
func (q *requestQueue) resumeParked(urgent bool) {
	for i := range q.fleet.Nodes {
		n := &q.fleet.Nodes[i]
		_, decided := q.decision.Parked[i]
		if decided || n.Parking.State != ParkedForTurn || n.Parking.Kind.Urgent() != urgent {
			continue
		}
		c := candidate{Node: n, index: i, kind: n.Parking.Kind}
		r := q.activeOn(i) // a rollout has no quotas
		wait := cmp.Or(q.racks.onNode[i].drainWait(), quotaWait(q.concurrencyQuotas(r), q.drainedQuotas), q.checkGuards(withSlot, c))
		q.decision.Parked[i] = wait
		if wait != (Wait{}) {
			continue
		}
		q.countDrain(i, r)
		q.racks.onNode[i].start()
	}
}

// reserveForDue counts the due requests that have yet to notice their date, and so still wait for jobs. Those in the queue have the same
// date, and would otherwise take the places of the nodes that were cordoned for it.
func (q *requestQueue) reserveForDue() {
	for i := range q.fleet.Requests {
		if r := &q.fleet.Requests[i]; r.Active && r.Due && q.fleet.Nodes[r.Node].Parking.State == ParkedForPods {
			q.countDrain(r.Node, r)
		}
	}
}

// countDrain counts parked work as running.
func (q *requestQueue) countDrain(node int, r *Request) {
	q.take(node, q.impactOf(r))
	for _, quota := range q.concurrencyQuotas(r) {
		q.drainedQuotas[quota].Free--
	}
}

// concurrencyQuotas returns the quotas in which a parked request frees its slot for urgent ones.
func (q *requestQueue) concurrencyQuotas(r *Request) (quotas []int) {
	for _, quota := range r.Quotas {
		if q.quotas[quota].Concurrent {
			quotas = append(quotas, quota)
		}
	}
	return quotas
}

// releaseParked returns the parked nodes of the rollouts that wait for a storm, and those that have come to need a repair.
func (a *admitter) releaseParked(d *Decision) {
	for i := range a.fleet.Rollouts {
		r := &a.fleet.Rollouts[i]
		for j := range r.Members {
			m := &r.Members[j]
			if m.State != Working {
				continue
			}
			n := &a.fleet.Nodes[m.Node]
			canRelease := n.Parking.Yields && n.Parking.Kind == DisruptiveRollout
			mustWait := r.Storm != Wait{} || n.NeedsRepair != "" && !m.MayFix
			if canRelease && mustWait && !n.New {
				d.Parked[m.Node] = Wait{Reason: PlaceTaken}
			}
		}
	}
}
