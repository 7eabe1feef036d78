package promises

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// silencing checks that a silenced fault counts against no node, which is part of promise 7.
type silencing struct{}

func (silencing) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case admitted:
		silenced := func(s *state) bool {
			machine := s.machines[e.node]
			mayHaveOldReport := machine.Has(Dead) && s.at.Sub(machine.Faults[Dead]) < patience
			return machine.Silences.Has(e.fault) && !mayHaveOldReport
		}
		if h.lasted(reconnectTime+lag, silenced) && !h.continues(e.work) {
			fail(e.node, "%s was admitted although its fault is silenced", e.Source)
		}
	case Tick:
		for node, machine := range h.now().machines {
			if len(machine.Silences) > 0 {
				checkSilenced(h, node, fail)
			}
		}
	}
}

func checkSilenced(h *history, node string, fail failFunc) {
	isFree := func(s *state) bool {
		return IsReady(s.node(node)) && s.foreignWork(node) == "" && !s.hasWork(node, hasSteps) && !s.mayBeStopped()
	}
	if h.lasted(patience, func(s *state) bool { return isFree(s) && s.isSound(node) && hasReadinessTaint(s.node(node)) }) {
		fail(node, "the node keeps a taint although its faults are silenced")
	}
	for name, m := range h.now().maintenances {
		stays := func(s *state) bool {
			return isFree(s) && s.isSilencedQuarantine(s.maintenances[name]) && (s.isSound(node) || s.isTaintedSince(s.maintenances[name]))
		}
		if m.Spec.NodeName == node && h.lasted(patience+maxSoak+h.now().machines[node].CheckTime, stays) {
			fail(node, "Maintenance %s keeps the node in quarantine although its fault is silenced", name)
		}
	}
}

func hasReadinessTaint(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return strings.HasPrefix(t.Key, "readiness.k8s.io/") })
}

// isSilencedQuarantine reports whether a repair keeps its node for a fault that is silenced. m may be nil.
func (s *state) isSilencedQuarantine(m *fettlev1alpha1.Maintenance) bool {
	return m != nil && m.Quarantines() && s.hasSilenceFor(m)
}

// isTaintedSince reports whether a quarantined node has only faults that began later, and a taint for them.
func (s *state) isTaintedSince(m *fettlev1alpha1.Maintenance) bool {
	machine := s.machines[m.Spec.NodeName]
	hasOwn := anyOf(machine.Faults, func(began time.Time) bool { return began.Before(m.Status.EndTime.Add(lag)) })
	return !hasOwn && hasReadinessTaint(s.node(m.Spec.NodeName))
}

func (s *state) hasSilenceFor(m *fettlev1alpha1.Maintenance) bool {
	return s.machines[m.Spec.NodeName].Silences.Has(repairedFault(m))
}

// mayHaveSilence reports whether Fettle may take any fault of a node for silenced.
func (h *history) mayHaveSilence(node string) bool {
	return h.possibly(func(s *state) bool { return len(s.machines[node].Silences) > 0 })
}

// opensSilencedNode matches each tick at which a node has just returned from a fault that is silenced.
func opensSilencedNode(h *history, e event) bool {
	_, is := e.(Tick)
	return is && slices.ContainsFunc(h.episodes, func(p *episode) bool {
		return !p.ended.IsZero() && h.now().machines[p.node].Silences.Has(p.fault)
	})
}
