package scenarios

import (
	"maps"
	"slices"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// withPendingHolds returns the view and its variants in which rules with a minimum hold do not count as met yet. That
// applies to a node with a taint of the rule, including one that another client added or one from before an edit. The
// conditions must then stay met for the hold time before the taint is removed.
func (v ruleView) withPendingHolds(s nodeState, rules ruleSet) []ruleView {
	all := []ruleView{v}
	for _, r := range rules {
		uid := string(r.UID)
		if !v.selected[uid] || !v.conditions[uid] || !usesHold(r) || !hasTaintOf(s, r) {
			continue
		}
		for _, one := range slices.Clone(all) {
			more := one
			more.conditions, more.met = maps.Clone(one.conditions), maps.Clone(one.met)
			more.conditions[uid], more.met[uid] = false, false
			all = append(all, more)
		}
	}
	return all
}

func usesHold(r *rule) bool {
	return slices.ContainsFunc(r.Spec.Conditions, func(c readinessv1alpha1.ConditionRequirement) bool { return c.For != nil })
}

func hasTaintOf(s nodeState, r *rule) bool {
	named := taintsNamed(r)
	for id := range s.taints {
		if named[id] || s.owners[id][string(r.UID)] {
			return true
		}
	}
	return false
}
