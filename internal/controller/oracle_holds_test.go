package controller

import (
	"maps"
	"slices"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// lingering gives a look, and those in which rules with a minimum hold do not yet count as met on a node that has a taint of
// theirs, whoever put it there, or one from before an edit: what is met has to last before it lets go.
func (l look) lingering(s nodeState, rules ruleSet) []look {
	all := []look{l}
	for _, r := range rules {
		uid := string(r.UID)
		if !l.selected[uid] || !l.conditions[uid] || !asksForHold(r) || !hasTaintOf(s, r) {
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

func asksForHold(r *rule) bool {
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
