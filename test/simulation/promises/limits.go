package promises

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// unbudgetedPercent is the share of the nodes that run requests at once if there is no budget.
const unbudgetedPercent = 10

// limitsOf returns no limits for a policy that does not exist.
func (s *state) limitsOf(policy string) fettlev1alpha1.RepairLimits {
	if p := s.repairPolicies[policy]; p != nil && p.Spec.Limits != nil {
		return *p.Spec.Limits
	}
	return fettlev1alpha1.RepairLimits{}
}

// reaches reports whether a count has reached a limit, which allows at least one. It is false for a limit that is not set.
func (s *state) reaches(count int, limit *intstr.IntOrString) bool {
	if limit == nil {
		return false
	}
	scaled, _ := intstr.GetScaledValueFromIntOrPercent(limit, len(s.nodes), false) // the simulation writes valid values
	return count >= max(scaled, 1)
}

// countRunning counts the matching work on other nodes. Work that waits for its pods, or has been blocked for long, may have given
// up its slot.
func (h *history) countRunning(except string, matches func(work) bool) (count int) {
	for _, w := range h.now().work {
		keepsJobs := w.awaitsStep && h.possibly(func(s *state) bool { return s.recordsKeptJobs(w) })
		runs := w.open && !mayWaitForPods(w) && !keepsJobs && matches(w)
		if runs && w.node != except && !h.mayBeStuck(w.node) {
			count++
		}
	}
	return count
}

func exceedsUnbudgeted(h *history, w work) bool {
	running := h.countRunning(w.node, isRequest)
	return h.surely(func(s *state) bool {
		return s.fleetPolicy.Spec.Disruption == nil && running >= max(len(s.nodes)*unbudgetedPercent/100, 1)
	})
}

func exceedsMaxActive(h *history, w work) bool {
	running := h.countRunning(w.node, func(other work) bool { return other.policy == w.policy && !other.asked })
	return h.surely(func(s *state) bool { return s.reaches(running, s.limitsOf(w.policy).MaxActive) })
}

func exceedsMaxPerHour(h *history, w work) bool {
	started := h.repairs.count(w, func(r repair) bool { return r.urgent && r.acted && time.Since(r.started) < time.Hour-lag })
	return h.surely(func(s *state) bool { return s.reaches(started, s.limitsOf(w.policy).MaxPerHour) })
}

// exceedsPerNode counts the repairs that had succeeded when the fault began.
func exceedsPerNode(h *history, w work) bool {
	limit := h.now().limitsOf(w.policy).PerNode
	if limit == nil || limit.Count == nil || limit.Within == nil || h.mayBeTrail(w.fault) {
		return false
	}
	began := h.now().machines[w.node].Faults[w.fault]
	earlier := h.repairs.count(w, func(r repair) bool {
		remembered := r.started.After(h.repairs.reset[w.node]) && time.Since(r.started) < limit.Within.Duration
		cured := r.urgent && r.acted && r.phase == fettlev1alpha1.MaintenanceSucceeded
		return r.node == w.node && remembered && cured && r.ended.Before(began) && !h.mayBeTrail(r.fault)
	})
	return earlier >= int(*limit.Count)
}

// mayBeTrail reports whether an incident of a fault has reached more than its first nodes. Its repairs then count against no node.
func (h *history) mayBeTrail(fault string) bool {
	nodes := sets.New[string]()
	for _, o := range h.onsets {
		if o.fault == fault {
			nodes.Insert(o.node)
		}
	}
	isShared := slices.ContainsFunc(h.repairs.shared.UnsortedList(), func(name string) bool { return h.repairs.byName[name].fault == fault })
	return isShared && len(nodes) > minShared
}

// recordsKeptJobs reports whether a repair waits for jobs before a later step. It then has no slot.
func (s *state) recordsKeptJobs(w work) bool {
	m := s.maintenances[w.Maintenance]
	return m != nil && m.Status.WaitingFor != nil && s.runsJob(w.node) &&
		slices.Contains([]string{"Storm", "SharedCause", "TooManyOutOfService"}, m.Status.WaitingFor.Reason)
}
