package promises

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// guards checks the steps that come after the first one, which is part of promise 1.
type guards struct{}

func (guards) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case Rebooted:
		if e.NodeWright != "" && h.surely(func(s *state) bool { return s.foreignWork(e.Node) != "" || s.quorumAtRisk(e.Node) }) {
			fail(e.Node, "%s rebooted the node although %s", e.Source, cmp.Or(h.now().foreignWork(e.Node), "another control plane member is busy"))
		}
	case replaced:
		if hasForeignWork(h, e.work) {
			fail(e.node, "%s deleted the Node while another controller worked on it", e.Source)
		}
	}
}

func (s *state) fleetPaused() bool { return s.fleetPolicy.Spec.Pause != nil }

func fleetIsPaused(h *history, _ work) bool { return h.surely((*state).fleetPaused) }

// ownerIsPaused reports whether the NodeWright or the RepairPolicy of work is paused.
func ownerIsPaused(h *history, w work) bool {
	return h.surely(func(s *state) bool {
		if nw := s.nodeWrights[w.NodeWright]; nw != nil {
			return nw.Annotations[nodewrightv1alpha1.PauseAnnotation] == "true"
		}
		policy := s.repairPolicies[w.policy]
		return policy != nil && policy.Spec.Paused
	})
}

func hasForeignWork(h *history, w work) bool {
	return h.surely(func(s *state) bool { return s.foreignWork(w.node) != "" })
}

func missesWindow(h *history, w work) bool {
	horizon := h.horizon()
	return !w.urgent && h.surely(func(s *state) bool { return s.windowClosed(horizon) && s.windowClosed(time.Now()) })
}

// windowClosed supports daily windows in UTC for all nodes.
func (s *state) windowClosed(at time.Time) bool {
	spec := s.fleetPolicy.Spec
	open := slices.ContainsFunc(spec.Windows, func(w fettlev1alpha1.Window) bool {
		start, err := time.Parse("2006 15:04", "1999 "+w.Start)
		return err == nil && at.Sub(start)%(24*time.Hour) <= w.Duration.Duration
	})
	return s.frozen(at) || len(spec.Windows) > 0 && !open
}

func (s *state) frozen(at time.Time) bool {
	return slices.ContainsFunc(s.fleetPolicy.Spec.Freezes, func(f fettlev1alpha1.Freeze) bool { return at.After(f.From.Time) && at.Before(f.Until.Time) })
}

func isFrozenService(h *history, w work) bool {
	return w.fault == RowRemapPending && h.surely(func(s *state) bool { return s.frozen(time.Now()) })
}

// risksQuorum reports whether work takes a Ready member of the control plane while another one is down or being disrupted.
func risksQuorum(h *history, w work) bool {
	if !h.surely(func(s *state) bool { return s.inControlPlane(w.node) && IsReady(s.node(w.node)) }) {
		return false
	}
	for other := range h.now().nodes {
		if other == w.node || !h.now().inControlPlane(other) {
			continue
		}
		down := h.surely(func(s *state) bool { return s.nodes[other] != nil && !IsReady(s.nodes[other]) })
		if down || h.now().hasWork(other, isCommitted) && !h.possibly(func(s *state) bool { return s.ignored(other) }) {
			return true
		}
	}
	return false
}
