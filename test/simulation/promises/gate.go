package promises

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// openGates has the last admission of each source at which the objects of the health gate were ready.
type openGates map[Source]time.Time

func (g openGates) record(h *history, e event) {
	switch e := e.(type) {
	case admitted:
		if e.disruptive && !h.continues(e.work) && h.surely(func(s *state) bool { return !s.gateBroken() }) {
			g[e.Source] = time.Now()
		}
	case requested:
		delete(g, Source{NodeWright: e.Spec.NodeWright})
	}
}

func (s *state) gateHasObjects() bool {
	gate := s.fleetPolicy.Spec.HealthGate
	return gate != nil && len(gate.Objects) > 0
}

// gateBroken treats every Deployment as an object of the health gate.
func (s *state) gateBroken() bool {
	return s.gateHasObjects() && anyOf(s.deployments, func(d *appsv1.Deployment) bool { return d.Status.AvailableReplicas == 0 })
}

func gateIsClosed(h *history, w work) bool {
	if w.urgentRepair() || h.possibly(func(s *state) bool { return !s.gateHasObjects() || s.unavailable(w.node) }) {
		return false
	}
	if w.urgent && h.possibly(func(s *state) bool { return s.awaitsUrgentRepair(w.node) }) {
		return false
	}
	return h.surely(func(s *state) bool { return s.GateUnreadable }) || h.surely((*state).gateBroken) && brokeDuring(h, w)
}

// brokeDuring reports whether the gate was open for an earlier node of the same version, or while the Maintenance waited.
func brokeDuring(h *history, w work) bool {
	if nw := h.now().nodeWrights[w.NodeWright]; nw != nil {
		isOther := func(other work) bool {
			sawOpenGate := !other.started.After(h.openGates[w.Source].Add(time.Second))
			deletedWhileOpen := h.ever(other.started, func(s *state) bool { return s.node(other.node).UID == "" && !s.gateBroken() })
			return other.Source == w.Source && other.node != w.node && sawOpenGate && !deletedWhileOpen
		}
		stillWorks := anyOf(h.now().work, func(other work) bool { return isOther(other) && other.open })
		changedNode := h.ever(time.Time{}, func(s *state) bool {
			return anyOf(s.work, func(other work) bool { return isOther(other) && isCommitted(other) && !h.wasRemovedOnNotice(other) })
		})
		if !stillWorks && !changedNode { // work that was withdrawn before its drain ended has broken nothing
			return false
		}
		return h.always(h.openGates[w.Source], func(s *state) bool {
			earlier := s.nodeWrights[nw.Name]
			return earlier != nil && earlier.Generation == nw.Generation
		})
	}
	m := h.now().maintenances[w.Maintenance]
	for source, at := range h.openGates {
		if source == w.Source {
			continue
		}
		other := h.now().maintenances[source.Maintenance]
		if m != nil && startedBy(other, at) && at.After(m.CreationTimestamp.Add(time.Second)) {
			return true
		}
	}
	return false
}

// startedBy is false for a Maintenance that has given its node back without a step since then. m may be nil.
func startedBy(m *fettlev1alpha1.Maintenance, at time.Time) bool {
	return m != nil && m.Status.StartTime != nil && !m.Status.StartTime.After(at)
}

// wasRemovedOnNotice reports whether the node of work is gone after another tool has announced that.
func (h *history) wasRemovedOnNotice(w work) bool {
	return !h.now().work[w.workKey].started.Equal(w.started) && h.ever(w.started, func(s *state) bool { return mayBeRemoved(s.node(w.node)) })
}

// awaitsUrgentRepair reports whether a node has an unfinished urgent repair that has steps to run.
func (s *state) awaitsUrgentRepair(node string) bool {
	return anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		isUrgentRepair := m.Spec.Repair != nil && m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent
		return isUrgentRepair && m.Spec.NodeName == node && !m.Finished() && m.Spec.Steps[0].Quarantine == nil
	})
}
