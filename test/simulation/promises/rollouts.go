package promises

import (
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// rolloutFailures has the harm that must stop each NodeWright. It relies on every DeploymentPolicy having batches of one node and
// halting at the first failure.
type rolloutFailures map[string]rolloutFailure

type rolloutFailure struct {
	Harmed
	victim types.UID
}

func (r rolloutFailures) record(h *history, e event) {
	now := h.now()
	maps.DeleteFunc(r, func(_ string, f rolloutFailure) bool {
		machine := now.machines[f.Node]
		announcedEarly := f.Fault == Dead && mayBeRemoved(now.node(f.Node)) && time.Since(machine.Faults[Dead]) < patience // it may still be booting
		excused := !machine.Has(f.Fault) || now.ignored(f.Node) || announcedEarly
		return now.node(f.Node).UID == f.victim && excused || h.leftNoRecord(f)
	})
	switch e := e.(type) {
	case Harmed:
		announced := mayBeRemoved(now.node(e.Node)) || !h.foreignCordons[e.Node].IsZero() // a surge upgrade may show only as a cordon
		excused := announced || h.hasOldDamage(e)
		if nw := now.nodeWrights[e.NodeWright]; nw != nil && nw.Spec.DeploymentPolicy != "" && !excused {
			r[nw.Name] = rolloutFailure{e, now.node(e.Node).UID}
		}
	case requested:
		if e.Spec.Action == fettlev1alpha1.ActionResetBatches {
			delete(r, e.Spec.NodeWright)
		}
	}
}

// leftNoRecord reports whether the harmed Node and the NodeWright were both deleted, and the controller may not have seen either go.
func (h *history) leftNoRecord(f rolloutFailure) bool {
	hasVictim := func(s *state) bool { return s.node(f.Node).UID == f.victim }
	return !hasVictim(h.now()) && h.possibly(hasVictim) && h.possibly(func(s *state) bool { return s.nodeWrights[f.NodeWright] == nil })
}

// lostAdmission reports whether a restore has lost an admission of a rollout that matches. Fettle then does not know what has run on
// the node, and verifies it again.
func (h *history) lostAdmission(node string, matches func(work) bool) bool {
	for i := 1; i < len(h.states); i++ {
		before, after := h.states[i-1], h.states[i]
		isLost := func(w work) bool {
			_, kept := after.work[w.workKey]
			return w.node == node && isRollout(w) && !kept && matches(w)
		}
		if after.Outage && anyOf(before.work, isLost) {
			return true
		}
	}
	return false
}

// hasOldDamage reports whether an earlier version may have left the harmed node with another fault.
func (h *history) hasOldDamage(e Harmed) bool {
	w := h.now().work[workKey{e.Source, e.Node}]
	for fault, began := range h.now().machines[e.Node].Faults {
		if fault != e.Fault && began.After(w.started) {
			return h.ranOtherVersion(w)
		}
	}
	return false
}

func brokeAnotherNode(h *history, w work) bool {
	f, failed := h.rolloutFailures[w.NodeWright]
	isVictim := h.now().node(w.node).UID == f.victim || h.now().machines[w.node].Has(f.Fault) && h.ranVersionBefore(w)
	sharesRack := h.now().rackOf(w.node) != "" && len(h.now().rackPeers(w)) > 0
	mayHaveRun := func(earlier work) bool { return earlier.open && earlier.version == w.version }
	return failed && f.Version == w.version && !isVictim && !sharesRack && !h.lostAdmission(w.node, mayHaveRun)
}

// faultyNodes checks that a rollout leaves a faulty node to its repair, which is part of promise 1.
type faultyNodes struct{}

func (faultyNodes) observe(h *history, e event, fail failFunc) {
	a, is := e.(admitted)
	if !is || !isRollout(a.work) || h.continues(a.work) || h.now().machines[a.node].Versions[a.NodeWright] != "" {
		return
	}
	if h.lostAdmission(a.node, func(w work) bool { return w.NodeWright == a.NodeWright }) {
		return
	}
	for _, p := range h.episodes {
		if p.node == a.node && h.belongsToRepair(p) {
			fail(a.node, "%s was admitted although a rule matches the fault %s", a.Source, p.fault)
		}
	}
}

// belongsToRepair reports whether an active rule matches a known fault that has never been a storm.
func (h *history) belongsToRepair(p *episode) bool {
	matched := p.fault != NoNetwork && h.surely(func(s *state) bool { return s.policyActsOn(p.node) })
	return matched && h.isKnown(p) && h.countOnsets(p.fault) <= h.perFault()
}

// ranVersionBefore reports whether an earlier admission has run the same version on the node.
func (h *history) ranVersionBefore(w work) bool {
	return h.ever(time.Time{}, func(s *state) bool {
		earlier := s.work[w.workKey]
		return earlier.committed && earlier.version == w.version && earlier.started.Before(w.started)
	})
}
