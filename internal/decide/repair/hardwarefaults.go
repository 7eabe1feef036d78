package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// hardwareFault is a fault of a node's hardware that a rule matches, also during its `for`. Rollouts leave the node to that rule.
type hardwareFault struct {
	rule int
	// fault is empty for a Planned rule.
	fault *occurrence
}

// addHardwareFaults must follow addOccurrences for the same faults.
func (e *evaluation) addHardwareFaults(n *Node, rule int, found []faults.Match) {
	for i := range found {
		if e.rule(rule).WhenIdle || !isOfHardware(n, &found[i]) {
			continue
		}
		c := hardwareFault{rule, &occurrence{}}
		if known := e.occurrences[faults.OfTrigger(&found[i].Trigger)]; len(known) > 0 && known[len(known)-1].node == n {
			c.fault = known[len(known)-1]
		}
		e.hardwareFaults[n.Node.Name] = append(e.hardwareFaults[n.Node.Name], c)
	}
}

func isOfHardware(n *Node, fault *faults.Match) bool {
	return slices.ContainsFunc(n.Checks, func(c fettlev1alpha1.HostCheck) bool {
		return builtin.ClassOf(c).OfHardware() && standsFor(fault, c.Check)
	})
}

// dropHardwareFaults keeps rollouts from waiting for a repair that does not come.
func (e *evaluation) dropHardwareFaults(node string, rule *fettlev1alpha1.RepairRule) {
	e.hardwareFaults[node] = slices.DeleteFunc(e.hardwareFaults[node], func(c hardwareFault) bool { return e.rule(c.rule) == rule })
}

// ruleFor returns planner.Node.NeedsRepair. A node that has only the fault of a storm is probably sound, and a rollout may be the fix.
func (r *Result) ruleFor(node string) string {
	for _, c := range r.hardwareFaults[node] {
		if !IsDryRun(r.policy) && c.fault.storm == nil {
			return r.policy.Name + "/" + r.policy.Spec.Rules[c.rule].Name
		}
	}
	return ""
}
