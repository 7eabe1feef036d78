package promises

import (
	"maps"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// remembered checks promise 5: a reported halt and a quarantine survive the recreation of the object that recorded them.
type remembered struct {
	// quarantines has the nodes whose quarantine no person has ended. It is true for those that were away when it began,
	// which may return by themselves.
	quarantines map[string]bool
	// halts has the time at which each RepairPolicy halted, and resumed the time of the last request to resume one.
	halts   map[string]time.Time
	resumed time.Time
}

func newRemembered() *remembered {
	return &remembered{quarantines: map[string]bool{}, halts: map[string]time.Time{}}
}

func (r *remembered) observe(h *history, e event, fail failFunc) {
	r.observeQuarantines(h, e, fail)
	r.observeHalts(h, e, fail)
}

func (r *remembered) observeQuarantines(h *history, e event, fail failFunc) {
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

func (r *remembered) observeHalts(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case written:
		old, _ := e.old.(*fettlev1alpha1.RepairPolicy)
		policy, _ := e.object.(*fettlev1alpha1.RepairPolicy)
		if isHalted(policy) && !isHalted(old) && r.resumed.Before(h.horizon()) {
			r.halts[policy.Name] = time.Now()
		}
	case requested:
		if e.Spec.Action == fettlev1alpha1.ActionResume {
			delete(r.halts, e.Spec.RepairPolicy)
			r.resumed = time.Now()
		}
	case admitted:
		if at, halted := r.halts[e.policy]; halted && time.Since(at) > lag && !h.continues(e.work) {
			fail(e.node, "%s was admitted although nobody resumed its halted policy", e.Source)
		}
	}
}

func isHalted(policy *fettlev1alpha1.RepairPolicy) bool {
	return policy != nil && apimeta.IsStatusConditionTrue(policy.Status.Conditions, fettlev1alpha1.RepairPolicyHalted)
}
