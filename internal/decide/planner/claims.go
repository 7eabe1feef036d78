package planner

import (
	"cmp"
	"slices"
)

// holder is work that has a node: an active Maintenance, a hold around it, a working rollout or a failed one.
type holder struct {
	// wait is that of a request which it keeps from the node.
	wait Wait
	// request is nil for a rollout.
	request *Request
	// givesWay is true if the work only waits, and can release the node for a lower Rank.
	givesWay bool
}

func requestHolder(r *Request) holder {
	return holder{wait: Wait{MaintenanceOpen, r.Name}, request: r}
}

func (h holder) rank() Rank {
	if h.request == nil {
		return RankPlanned
	}
	return h.request.rank()
}

// waitOf returns the zero Wait for a request that may share the node with the holder.
func (h holder) waitOf(r *Request) Wait {
	wait := h.wait
	if wait.Reason == RolloutInProgress && r.Stalled {
		wait.Reason = RolloutFailed
	}
	duringOwnHold := h.request != nil && r.DuringHold == h.request.Name
	if duringOwnHold || wait.Reason == RolloutFailed && r.Approved {
		return Wait{}
	}
	return wait
}

// holdersOf returns the holders of each node, in the order in which a request names them.
func holdersOf(f *Fleet) [][]holder {
	all := make([][]holder, len(f.Nodes))
	for _, holds := range []bool{false, true} {
		for i := range f.Requests {
			if r := &f.Requests[i]; r.Active && r.Holds == holds {
				all[r.Node] = append(all[r.Node], requestHolder(r))
			}
		}
	}
	working, failed := rolloutsOn(f)
	for i := range all {
		for _, wait := range []Wait{working[i], failed[i]} {
			if wait != (Wait{}) {
				all[i] = append(all[i], holder{wait: wait})
			}
		}
		if p := f.Nodes[i].Parking; p.Waits() && p.Yields && len(all[i]) > 0 {
			all[i][0].givesWay = all[i][0].wait.Reason != RolloutFailed
		}
	}
	return all
}

// rolloutsOn returns, by node, the wait for a rollout that works on it and for one that has failed on it.
func rolloutsOn(f *Fleet) (working, failed map[int]Wait) {
	working, failed = map[int]Wait{}, map[int]Wait{}
	for i := range f.Nodes {
		if f.Nodes[i].StillAdmitted {
			working[i] = Wait{RolloutInProgress, "an earlier rollout"}
		}
	}
	for i := range f.Rollouts {
		r := &f.Rollouts[i]
		for j := range r.Members {
			switch m := &r.Members[j]; {
			case m.State == Working:
				working[m.Node] = Wait{RolloutInProgress, r.Name}
			case m.State == Failed && !m.Released:
				failed[m.Node] = cmp.Or(failed[m.Node], Wait{RolloutFailed, r.Name})
			}
		}
	}
	return working, failed
}

// activeOn returns the request that runs on a node, or an empty one. During a hold, that is its reboot if there is one.
func (q *requestQueue) activeOn(node int) *Request {
	if len(q.holders) == 0 || len(q.holders[node]) == 0 {
		return &Request{}
	}
	return cmp.Or(q.holders[node][0].request, &Request{})
}

// mustGiveWay reports whether a holder releases its node once a request passes its guards.
func (q *requestQueue) mustGiveWay(h holder, r *Request) bool {
	_, decided := q.decision.Parked[r.Node]
	return h.givesWay && !decided && r.rank() < h.rank()
}

// takenBy returns the first holder that keeps a request from its node, or the zero Wait. isFirm is true if any of them stays.
func (q *requestQueue) takenBy(r *Request) (taken Wait, isFirm bool) {
	for _, h := range q.holders[r.Node] {
		if wait := h.waitOf(r); wait != (Wait{}) {
			taken = cmp.Or(taken, wait)
			isFirm = isFirm || !q.mustGiveWay(h, r)
		}
	}
	return taken, isFirm
}

// canClaim reports whether only the guards keep a waiting request from its node. The result must not depend on the admission of
// work with a higher Rank, or a handover would repeat itself.
func (q *requestQueue) canClaim(r *Request) bool {
	_, isFirm := q.takenBy(r)
	return r.rank() < RankPlanned && !r.OnlyQuarantines && !isFirm && r.Wait == Wait{} && quotaWait(r.Quotas, q.drainedQuotas) == Wait{}
}

// claimWait returns the wait of disruptive work whose node a request with a lower Rank has claimed, or the zero Wait.
func (a *admitter) claimWait(node int, rank Rank) Wait {
	if claimant := a.claims[node]; claimant != nil && claimant.rank() < rank {
		return Wait{MaintenanceOpen, claimant.Name}
	}
	return Wait{}
}

// isRepairReady reports whether an urgent repair has a node, or could claim it.
func (q *requestQueue) isRepairReady(node int) bool {
	return slices.ContainsFunc(q.urgentRepairs[node], func(r *Request) bool { return r.Active || q.canClaim(r) })
}
