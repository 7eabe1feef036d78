package promises

import "time"

// domains checks that work disrupts one domain of the topologyKey at a time, which is part of promise 1.
type domains struct{ overlaps []overlap }

// overlap is an admission beside the work on a node of another domain.
type overlap struct {
	admitted
	other string
	at    time.Time
}

// confirm reports the overlaps whose other work has not failed. The controller can act on a failure before it has published it.
func (d *domains) confirm(h *history, fail failFunc) {
	var undecided []overlap
	for _, o := range d.overlaps {
		failed := func(s *state) bool { return s.hasWork(o.other, func(w work) bool { return w.parked }) }
		switch {
		case h.ever(o.at, failed):
		case time.Since(o.at) > lag:
			fail(o.node, "%s was admitted although work runs on %s in another domain", o.Source, o.other)
		default:
			undecided = append(undecided, o)
		}
	}
	d.overlaps = undecided
}

func (d *domains) observe(h *history, e event, fail failFunc) {
	d.confirm(h, fail)
	if w, is := e.(admitted); is && w.disruptive && !h.restores(w.work) {
		for _, node := range workInOtherDomains(h, w.work) {
			d.overlaps = append(d.overlaps, overlap{w, node, time.Now()})
		}
	}
}

func leavesDomain(h *history, w work) bool { return len(workInOtherDomains(h, w)) > 0 }

// workInOtherDomains returns the nodes whose work must end before work starts in a new domain.
func workInOtherDomains(h *history, w work) (nodes []string) {
	policy := h.now().fleetPolicy.Spec.Disruption
	if policy == nil || policy.TopologyKey == "" || policy.WholeRacks || w.urgentRepair() {
		return nil
	}
	domainOf := func(s *state, node string) string { return s.node(node).Labels[policy.TopologyKey] }
	joins := func(s *state) bool {
		return s.unavailable(w.node) || anyOf(s.work, func(other work) bool {
			runs := other.open || other.ending
			return runs && other.workKey != w.workKey && domainOf(s, other.node) == domainOf(s, w.node)
		})
	}
	passesAsRepair := w.urgent && h.possibly(func(s *state) bool { return s.awaitsUrgentRepair(w.node) })
	if passesAsRepair || h.possibly(joins) {
		return nil
	}
	for node := range h.now().nodes {
		wasHeld := h.now().hasWork(node, func(other work) bool { return other.wasHold || other.asked }) // its release does not take the domain
		if node != w.node && !wasHeld && spendsBudget(h, node, w.passesParked()) && surelyReturns(h, node) {
			nodes = append(nodes, node)
		}
	}
	return nodes
}
