package promises

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/intstr"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// budget checks the FleetPolicy's budget, which is part of promise 1.
type budget struct{}

func (budget) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case admitted:
		if !e.disruptive || h.restores(e.work) {
			return
		}
		spenders := budgetSpenders(h, e.work)
		if exceedsBudget(h, e.work) {
			fail(e.node, "%s was admitted although %v spend the budget", e.Source, spenders)
		}
	case committed:
		if nodes := drainedOnBudget(h); slices.Contains(nodes, e.node) && h.always(e.started.Add(-lag), spentBy(len(nodes)-1)) {
			fail(e.node, "%v are drained at once, with a budget of %d", nodes, h.now().maxUnavailable())
		}
	}
}

// exceedsBudget lets urgent repairs pass. maxActive limits those.
func exceedsBudget(h *history, w work) bool {
	if w.urgentRepair() || h.mayNeedNoBudget(w) || h.now().rackOf(w.node) != "" {
		return false
	}
	return h.surely(spentBy(len(budgetSpenders(h, w))))
}

func exceedsPoolBudget(h *history, w work) bool {
	s := h.now()
	if !s.hasGPUs(w.node) || h.mayNeedNoBudget(w) || s.rackOf(w.node) != "" {
		return false
	}
	spenders := slices.DeleteFunc(budgetSpenders(h, w), func(node string) bool { return !s.hasGPUs(node) })
	return len(spenders) >= expected[s.countGPUNodes()].budget
}

// mayNeedNoBudget reports whether the node of work may be exempt, or out of service for more than the wait of its repair. A fault
// exempts no rollout.
func (h *history) mayNeedNoBudget(w work) bool {
	node := w.node
	keptCordon := isRollout(w) && h.lostAdmission(node, isDisruptive) && h.surely(isClosed(node))
	return keptCordon || h.mayBeExempt(node) && !isRollout(w) || h.possibly(func(s *state) bool {
		onlyWaits := s.closedForRepair(node) && IsReady(s.node(node)) && !h.cordonedByOthers.Has(node)
		drainedByRollout := s.hasWork(node, func(w work) bool { return w.NodeWright != "" && isCommitted(w) })
		return s.inQuarantine(node) || s.unavailable(node) && (!onlyWaits || drainedByRollout)
	})
}

// mayBeExempt reports whether a node has had a fault, so that the budget may not cover it.
func (h *history) mayBeExempt(node string) bool {
	return slices.ContainsFunc(h.onsets, func(o onset) bool { return o.node == node })
}

// budgetSpenders returns the other nodes that count against work.
func budgetSpenders(h *history, w work) (nodes []string) {
	for node := range h.now().nodes {
		if node != w.node && h.now().rackOf(node) == "" && spendsBudget(h, node, w.passesParked()) {
			nodes = append(nodes, node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// spendsBudget makes no allowance for lag if the controller itself has admitted the node.
func spendsBudget(h *history, node string, passesParked bool) bool {
	waits := func(s *state) bool {
		return s.hasWork(node, s.waitsForPods) || s.closedForRepair(node) && !s.hasWork(node, isDisruptive)
	}
	inRollout := h.now().hasWork(node, func(w work) bool {
		return isRollout(w) && w.disruptive && !h.possibly(func(s *state) bool { return s.suspended(w) })
	})
	if h.mayBeExempt(node) && !inRollout || passesParked && h.possibly(waits) {
		return false
	}
	if passesParked && h.now().hasWork(node, mayWaitForPods) {
		return false // it may be waiting for budget again; drainedOnBudget covers its drain
	}
	running := h.now().hasWork(node, func(w work) bool { return w.disruptive && !h.possibly(func(s *state) bool { return s.suspended(w) }) })
	return running || h.surely(func(s *state) bool { return s.unavailable(node) })
}

// suspended reports whether a person has stopped a rollout on a node.
func (s *state) suspended(w work) bool {
	if w.NodeWright == "" {
		return false
	}
	nw := s.nodeWrights[w.NodeWright]
	gone := nw == nil || nw.DeletionTimestamp != nil
	return gone || s.ignored(w.node) || nw.Annotations[nodewrightv1alpha1.PauseAnnotation] == "true"
}

func surelyReturns(h *history, node string) bool {
	return h.surely(func(s *state) bool { return s.returnsByItself(node) }) && !h.mayBeStuck(node)
}

func (s *state) returnsByItself(node string) bool {
	onHold := s.hasWork(node, func(w work) bool { return w.wasHold }) // after its release, it can fail its verification
	return !s.inQuarantine(node) && !onHold && s.hasWork(node, func(w work) bool {
		needsPerson := w.parked || s.suspended(w)
		return w.disruptive && !needsPerson
	})
}

// drainedOnBudget returns the drained nodes that needed budget and will return it.
func drainedOnBudget(h *history) (nodes []string) {
	for _, w := range h.now().work {
		drained := w.open && isCommitted(w) && !w.urgentRepair() && h.now().rackOf(w.node) == ""
		if drained && h.now().returnsByItself(w.node) && neededBudget(h, w) {
			nodes = append(nodes, w.node)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

// neededBudget reports whether only the work has made its node unavailable, and the work has never failed or been suspended.
func neededBudget(h *history, w work) bool {
	return !h.mayBeExempt(w.node) && h.always(w.started.Add(-lag-reconnectTime), func(s *state) bool {
		then := s.work[w.workKey]
		if !then.open {
			return !s.unavailable(w.node)
		}
		return !then.parked && !s.suspended(then) && (then.committed || IsReady(s.node(w.node)))
	})
}

func spentBy(nodes int) func(*state) bool {
	return func(s *state) bool { return nodes >= s.maxUnavailable() }
}

func (s *state) maxUnavailable() int {
	d := s.fleetPolicy.Spec.Disruption
	if d == nil {
		return len(s.nodes) + 1
	}
	limit, _ := intstr.GetScaledValueFromIntOrPercent(&d.MaxUnavailable, len(s.nodes), false) // the simulation writes valid values
	return max(limit, 1)
}
