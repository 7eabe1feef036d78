package promises

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// selected reports whether the RepairPolicy selects a node.
func (s *state) selected(node string) bool {
	leavesOut := func(p *fettlev1alpha1.RepairPolicy) bool {
		return slices.ContainsFunc(p.Spec.NodeSelector.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
			return r.Operator == metav1.LabelSelectorOpNotIn && slices.Contains(r.Values, s.node(node).Labels[r.Key])
		})
	}
	return s.nodes[node] != nil && !anyOf(s.repairPolicies, leavesOut) && !s.inControlPlane(node) && !s.ignored(node) && s.node(node).DeletionTimestamp == nil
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

// mayHaltRule reports whether a rule has any reason to halt.
func (h *history) mayHaltRule(policy, rule string) bool {
	of := work{policy: policy}
	mayBeHarmed := h.repairs.count(of, func(r repair) bool {
		troubled := h.ever(r.started, func(then *state) bool { return then.nodes[r.node] == nil }) || h.hadOtherFault(r)
		return r.fault == rule && r.phase == fettlev1alpha1.MaintenanceQuarantined && troubled
	})
	return mayBeHarmed >= harmLimit
}

// hadOtherFault reports whether anything but its own fault has troubled the node of a repair since its start.
func (h *history) hadOtherFault(r repair) bool {
	return h.ever(r.started, func(s *state) bool {
		m := s.machines[r.node]
		return m.Silent || m.SlowBoot || m.Has(Dead) || len(m.Faults) > 1 || len(m.Faults) == 1 && !m.Has(r.fault)
	})
}

// hasItsTurn is like goesFirst, but on other nodes only the repairs that fill maxActive may delay an urgent repair.
func (s *state) hasItsTurn(w work, node string) bool {
	running := 0
	for _, other := range s.work {
		if (other.open || other.ending) && other.policy != "" {
			running++
		}
	}
	fillsSlots := w.policy != "" && running >= number(s.limitsOf(w.policy).MaxActive)
	return s.goesFirst(w, node) && (w.node == node || fillsSlots)
}
