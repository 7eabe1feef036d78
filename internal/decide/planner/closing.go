package planner

// earlyClosePercent is the share of a pool that requests may cordon before they have budget. It is at least one node.
const earlyClosePercent = 20

// closeEarly lets the requests with ClosesEarly cordon their nodes if only the budget is in the way. waiting is in admission order.
func (q *requestQueue) closeEarly(waiting []int) {
	var candidates []int
	closed := map[bool]int{}
	for _, i := range waiting {
		switch r, wait := &q.fleet.Requests[i], q.decision.Requests[i].Reason; {
		case !r.ClosesEarly || wait == "":
		case r.Closed:
			closed[q.fleet.Nodes[r.Node].GPUPool]++
		case wait == BudgetSpent || wait == OtherDomain:
			candidates = append(candidates, i)
		}
	}
	if len(candidates) == 0 {
		return
	}
	size := map[bool]int{}
	for i := range q.fleet.Nodes {
		if n := &q.fleet.Nodes[i]; !n.NeverServed {
			size[n.GPUPool]++
		}
	}
	for _, i := range candidates {
		pool := q.fleet.Nodes[q.fleet.Requests[i].Node].GPUPool
		if closed[pool] < max(size[pool]*earlyClosePercent/100, 1) {
			closed[pool]++
			q.decision.MayClose[i] = true
		}
	}
}
