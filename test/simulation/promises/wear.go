package promises

import (
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// smallFleetLimit is how many nodes repairs may take out of service in any fleet.
const smallFleetLimit = 3

// selected reports whether the RepairPolicy selects a node.
func (s *state) selected(node string) bool {
	return s.nodes[node] != nil && !s.inControlPlane(node) && !s.ignored(node) && s.node(node).DeletionTimestamp == nil
}

func (s *state) countSelected() (count int) {
	for node := range s.nodes {
		if s.selected(node) {
			count++
		}
	}
	return count
}

// number returns a limit that is a number, or 1: no percentage of the simulation allows more.
func number(limit *intstr.IntOrString) int {
	if limit == nil || limit.Type != intstr.Int {
		return 1
	}
	return limit.IntValue()
}

// maxOut returns how many nodes all repairs may keep out of service: less than a quarter, unless maxQuarantined raises that.
func (s *state) maxOut(policy string) int {
	return max((s.countSelected()-1)/4, smallFleetLimit, number(s.limitsOf(policy).MaxQuarantined)+1)
}

// maxOutPerRule returns the number of nodes at which a rule without maxQuarantined halts.
func (s *state) maxOutPerRule() int { return max((s.countSelected()*15+99)/100, smallFleetLimit+1) }

// countOut counts the other nodes that matching repairs surely keep out of service, and those that were deleted in quarantine.
func (h *history) countOut(except string, matches func(repair) bool) (count int) {
	counted := map[string]bool{except: true}
	for name, r := range h.repairs.byName {
		m := h.now().maintenances[name]
		if m == nil || m.Spec.Released || !matches(r) { // a release may have preceded the deletion of its node
			continue
		}
		keepsNode := (m.Active() || m.Quarantines()) && h.now().work[r.workKey].started.Equal(r.started)
		switch {
		case r.lost.After(h.repairs.lastResume) && r.lost.Before(h.horizon()) && time.Since(r.lost) < day-lag:
			count++
		case keepsNode && !counted[r.node] && h.surely(func(s *state) bool { return s.selected(r.node) }):
			counted[r.node] = true
			count++
		}
	}
	return count
}

func exceedsQuarter(h *history, w work) bool {
	out := h.countOut(w.node, func(repair) bool { return true })
	return h.surely(func(s *state) bool {
		return !s.inQuarantine(w.node) && out >= max(s.maxOut(w.policy), number(s.limitsOf(w.policy).MaxActive))
	})
}

func exceedsRuleShare(h *history, w work) bool {
	out := h.countOut(w.node, func(r repair) bool {
		quarantined := r.phase == fettlev1alpha1.MaintenanceQuarantined && r.ended.Before(h.horizon())
		return r.fault == w.fault && quarantined && r.ended.After(h.repairs.lastResume.Add(lag))
	})
	return h.surely(func(s *state) bool {
		policy := s.repairPolicies[w.policy]
		return policy != nil && s.limitsOf(w.policy).MaxQuarantined == nil && !s.inQuarantine(w.node) && out >= s.maxOutPerRule()
	})
}

// mayBeOut reports whether a repair may count as a node that is out of service.
func (s *state) mayBeOut(r repair) bool {
	if r.ended.IsZero() || r.replaces {
		return true
	}
	m := s.maintenances[r.Maintenance]
	returned := m != nil && !m.Quarantines() && s.work[r.workKey].started.Equal(r.started)
	return r.phase == fettlev1alpha1.MaintenanceQuarantined && !returned
}

// mayHaltRule reports whether a rule has any reason to halt, or to wait for a shared cause.
func (h *history) mayHaltRule(policy, rule string) bool {
	s := h.now()
	of := work{policy: policy}
	limits := s.limitsOf(policy)
	out := h.repairs.count(of, func(r repair) bool { return r.fault == rule && s.mayBeOut(r) })
	mayBeHarmed := h.repairs.count(of, func(r repair) bool {
		troubled := h.ever(r.started, func(then *state) bool { return then.nodes[r.node] == nil }) || h.hadOtherFault(r)
		return r.fault == rule && r.phase == fettlev1alpha1.MaintenanceQuarantined && troubled
	})
	tookTooMany := limits.MaxQuarantined == nil && out >= s.maxOutPerRule()
	harmedTooMany := limits.HaltAfterFailures == nil && mayBeHarmed >= harmLimit
	return tookTooMany || harmedTooMany || h.mayBeShared(rule)
}

// hadOtherFault reports whether anything but its own fault has troubled the node of a repair since its start.
func (h *history) hadOtherFault(r repair) bool {
	return h.ever(r.started, func(s *state) bool {
		m := s.machines[r.node]
		return m.Silent || m.SlowBoot || m.Has(Dead) || len(m.Faults) > 1 || len(m.Faults) == 1 && !m.Has(r.fault)
	})
}

// isWorn reports whether quarantined nodes alone spend the budget.
func (s *state) isWorn() bool {
	quarantined := 0
	for node := range s.nodes {
		if s.inQuarantine(node) && s.unavailable(node) && !s.hasWork(node, hasSteps) {
			quarantined++
		}
	}
	return quarantined >= s.maxUnavailable()
}

// goesFirstInWornFleet is like goesFirst, but lets up to maxActive urgent repairs run beside each other.
func (s *state) goesFirstInWornFleet(w work, node string) bool {
	if !s.goesFirst(w, node) {
		return false
	}
	running := 0
	for _, other := range s.work {
		if other.open && other.policy != "" {
			running++
		}
	}
	sharesFleet := w.urgentRepair() && w.node != node && running < number(s.limitsOf(w.policy).MaxActive)
	return !sharesFleet || !s.isWorn() || s.fleetPolicy.Spec.Disruption.TopologyKey != ""
}
