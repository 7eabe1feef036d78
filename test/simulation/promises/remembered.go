package promises

import (
	"maps"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// remembered checks promise 5: a quarantine survives the recreation of the object that recorded it.
type remembered struct {
	// quarantines has the nodes whose quarantine no person has ended. It is true for those that were away when it began,
	// which may return by themselves.
	quarantines map[string]bool
}

func newRemembered() *remembered {
	return &remembered{quarantines: map[string]bool{}}
}

func (r *remembered) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case quarantined:
		acted := slices.ContainsFunc(e.Status.Attempts, func(a fettlev1alpha1.Attempt) bool {
			return a.ActionTime != nil && a.Action != fettlev1alpha1.StepRestartUnits
		})
		onlyDrainTimedOut := e.Spec.Repair != nil && len(e.Status.Attempts) > 0 && !acted
		if !e.Spec.Released && !onlyDrainTimedOut {
			r.quarantines[e.Spec.NodeName] = r.quarantines[e.Spec.NodeName] || wasAway(h, e.Spec.NodeName)
		}
	case released:
		delete(r.quarantines, e.Spec.NodeName)
	case nodeDeleted:
		delete(r.quarantines, e.Name)
	case Tick: // other work may keep the cordon until the silence has ended
		maps.DeleteFunc(r.quarantines, func(node string, _ bool) bool {
			return h.mayHaveSilence(node) && !h.now().Outage && !h.now().inQuarantine(node)
		})
	case cordonChanged:
		away, isQuarantined := r.quarantines[e.node]
		if !e.Controller || e.cordoned || !isQuarantined || h.now().quarantineAwaitsCordon(e.node) {
			return
		}
		mayReturn := away && h.possibly(func(s *state) bool { return !s.machines[e.node].Has(Dead) })
		ended := anyOf(h.repairs.byName, func(r repair) bool {
			mayEnd := h.mayBeShared(r.fault) || finishesJobs(r.fault)
			return r.node == e.node && mayEnd && h.possibly(func(s *state) bool { return !s.machines[e.node].Has(r.fault) })
		})
		if !mayReturn && !ended && !h.mayHaveSilence(e.node) {
			fail(e.node, "the quarantine ended without a release")
		}
		delete(r.quarantines, e.node)
	}
}

// quarantineAwaitsCordon reports whether a quarantine has just begun, and has not had the node before. Earlier work may still be
// lifting its own cordon.
func (s *state) quarantineAwaitsCordon(node string) bool {
	return anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		hadNode := len(m.Status.Attempts) > 0 || m.Status.CloseTime != nil
		return m.Spec.NodeName == node && m.Quarantines() && !hadNode && time.Since(m.Status.EndTime.Time) < lag
	})
}

// wasAway reports whether a node has had no time to report since it was down or silent.
func wasAway(h *history, node string) bool {
	return h.ever(h.horizon().Add(-2*LeaseInterval), func(s *state) bool {
		return !IsReady(s.node(node)) || s.machines[node].Silent || s.machines[node].SlowBoot
	})
}
