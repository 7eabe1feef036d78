package promises

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// cordons checks how Fettle shares a node with other controllers and with people, which is part of promise 1.
type cordons struct{}

func (cordons) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case cordonChanged:
		forRequest := anyOf(h.now().maintenances, func(m *fettlev1alpha1.Maintenance) bool {
			return m.Spec.NodeName == e.node && m.Spec.Repair == nil && (m.Active() || m.Quarantines() || m.Status.CloseTime != nil && !m.Finished())
		})
		switch {
		case !e.Controller:
		case !e.cordoned && h.surely(func(s *state) bool { return s.foreignWork(e.node) != "" }):
			fail(e.node, "the node was uncordoned while %s", h.now().foreignWork(e.node))
		case e.cordoned && !forRequest && h.surely(func(s *state) bool { return s.ignored(e.node) }) && wasCordoned(h, e.node):
			fail(e.node, "the ignored node was cordoned again")
		}
	case admitted:
		canEnd := func(p *corev1.Pod) bool {
			isStuck := p.DeletionTimestamp != nil && time.Since(p.DeletionTimestamp.Time) >= stuckPodTime
			return p.Spec.NodeName == e.node && isJob(p) && !isStuck
		}
		isBusy := func(s *state) bool {
			passesStuckPods := !anyOf(s.pods, canEnd)
			return !s.machines[e.node].Has(Dead) && s.waitsForPods(e.work) && !passesStuckPods
		}
		if e.whenIdle && h.surely(isBusy) && !h.continues(e.work) {
			fail(e.node, "%s was admitted although the node is not idle", e.Source)
		}
	case Tick:
		for node := range h.now().nodes {
			checkOptOut(h, node, fail)
			checkIdle(h, node, fail)
		}
	}
}

// checkIdle allows for a job that arrives just before the cordon.
func checkIdle(h *history, node string, fail failFunc) {
	keepsBusyNode := func(s *state) bool {
		return IsReady(s.node(node)) && s.hasWork(node, func(w work) bool { return w.whenIdle && w.disruptive && s.waitsForPods(w) })
	}
	if h.lasted(patience, keepsBusyNode) {
		fail(node, "work with whenIdle keeps the busy node cordoned")
	}
}

// wasCordoned reports whether a node was cordoned shortly before the present state.
func wasCordoned(h *history, node string) bool {
	return h.possibly(func(s *state) bool { return s != h.now() && s.node(node).Spec.Unschedulable })
}

func checkOptOut(h *history, node string, fail failFunc) {
	for _, key := range OptOutAnnotations {
		exposed := func(s *state) bool {
			drained := s.hasWork(node, func(w work) bool { return isCommitted(w) && !s.suspended(w) && (w.NodeWright == "" || !w.parked) })
			replaceable := s.inQuarantine(node) || s.hasWork(node, func(w work) bool { return w.replaces })
			return drained && !replaceable && s.node(node).Annotations[key] != "true"
		}
		if h.lasted(lag+reconnectTime, exposed) {
			fail(node, "the drained node lacks the annotation %s", key)
		}
		kept := func(s *state) bool {
			inUse := anyOf(s.work, func(w work) bool {
				return w.node == node && (w.open && (w.disruptive || isRepair(w)) || w.ending && !w.parked)
			})
			return s.inQuarantine(node) && !inUse && s.node(node).Annotations[key] != ""
		}
		if h.lasted(lag+reconnectTime, kept) {
			fail(node, "the quarantined node keeps the annotation %s", key)
		}
	}
}
