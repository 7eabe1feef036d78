package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// claim is a fault of a node's hardware that a rule matches, also during its `for`. Rollouts leave the node to that rule.
type claim struct {
	rule int
	// fault is empty for a Planned rule.
	fault *occurrence
}

// addClaims must follow addOccurrences for the same faults.
func (e *evaluation) addClaims(n *Node, rule int, found []faults.Match) {
	for i := range found {
		if e.rule(rule).WhenIdle || !isOfHardware(n, &found[i]) {
			continue
		}
		c := claim{rule, &occurrence{}}
		if known := e.occurrences[faults.OfTrigger(&found[i].Trigger)]; len(known) > 0 && known[len(known)-1].node == n {
			c.fault = known[len(known)-1]
		}
		e.claims[n.Node.Name] = append(e.claims[n.Node.Name], c)
	}
}

func isOfHardware(n *Node, fault *faults.Match) bool {
	return slices.ContainsFunc(n.Checks, func(c fettlev1alpha1.HostCheck) bool {
		return builtin.ClassOf(c).OfHardware() && standsFor(fault, c.Check)
	})
}

// dropClaims keeps rollouts from waiting for a repair that does not come.
func (e *evaluation) dropClaims(node string, rule *fettlev1alpha1.RepairRule) {
	e.claims[node] = slices.DeleteFunc(e.claims[node], func(c claim) bool { return e.rule(c.rule) == rule })
}

// ruleFor returns planner.Node.NeedsRepair. A node that has only the fault of a storm is probably sound, and a rollout may be the fix.
func (r *Result) ruleFor(node string) string {
	for _, c := range r.claims[node] {
		if !IsDryRun(r.policy) && c.fault.storm == nil {
			return r.policy.Name + "/" + r.policy.Spec.Rules[c.rule].Name
		}
	}
	return ""
}
