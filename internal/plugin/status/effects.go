package status

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	rolloutstatus "github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// outage finds the problems that only repeat that nodes are down. Those nodes have an entry of their own.
type outage struct {
	*fleet.Objects
	// limit may be nil.
	limit *fleet.Budget
	// summaries are by node name.
	summaries map[string]*fleet.Node
	// down are the nodes that are NotReady or in planned downtime.
	down map[string]bool
	// explainsSilence is true if nodes are down, and no agent on another node is silent.
	explainsSilence bool
	// explainsBudget is true if nodes are NotReady without a plan, and no other node is cordoned. Exempt nodes do not count.
	explainsBudget bool
}

func newOutage(o *fleet.Objects, nodes []fleet.Node, limit *fleet.Budget) *outage {
	out := &outage{Objects: o, limit: limit, summaries: make(map[string]*fleet.Node, len(nodes)), down: map[string]bool{}}
	var dead, silent, cordoned bool
	for i := range nodes {
		n := &nodes[i]
		out.summaries[n.Name] = n
		counts := !limit.Exempts(n.Name)
		if n.KubeletDown || n.Downtime != nil && n.Downtime.Reason != fleet.ReasonInMaintenance || n.IsOverdue() {
			out.down[n.Name] = true
			dead = dead || counts && n.Downtime == nil
			continue
		}
		silent = silent || n.AgentSilent
		cordoned = cordoned || counts && n.Cordoned
	}
	out.explainsSilence = len(out.down) > 0 && !silent
	out.explainsBudget = dead && !cordoned
	return out
}

// isReportedDown reports whether a node has an entry because it is NotReady.
func (o *outage) isReportedDown(node string) bool {
	n := o.summaries[node]
	return n != nil && n.Verdict == fleet.NotReady
}

// explainsFleetState reports whether the fleet state is not Normal only because nodes are down.
func (o *outage) explainsFleetState() bool {
	return o.explainsSilence && o.Policy != nil && slices.Contains([]string{breaker.ReasonManyStale, breaker.ReasonLimitReached}, o.Policy.Status.Reason)
}

// explainsLimit reports whether all nodes that a rule leaves untainted because of a limit are down or silent.
func (o *outage) explainsLimit(rule *readinessv1alpha1.NodeReadinessRule) bool {
	spared := 0
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if !o.down[node.Name] && !o.summaries[node.Name].AgentSilent {
			continue
		}
		if slices.ContainsFunc(o.EvaluateRules(node), func(r fleet.RuleResult) bool { return r.Rule == rule && !r.Holds }) {
			spared++
		}
	}
	return spared > 0 && rule.Status.Nodes != nil && spared >= int(rule.Status.Nodes.Spared)
}

// explainsWait reports whether a NodeWright waits only for nodes that are down or silent.
func (o *outage) explainsWait(nodeWright string, w fleet.Wait) bool {
	switch {
	case w.Type == rolloutstatus.AgentsSilent, w.Type == rolloutstatus.Blocked && w.Reason == planner.AgentSilent:
		hasEntry := o.explainsSilence || o.AnyNode(func(n *corev1.Node) bool { return o.summaries[n.Name].Verdict == fleet.Silent })
		return hasEntry && !o.AnyNode(func(n *corev1.Node) bool { return o.summaries[n.Name].Reason == reasonNeverReported })
	case w.Type == rolloutstatus.PolicyHolds && w.Reason == string(planner.FleetStopped):
		return o.explainsFleetState()
	case w.Type == rolloutstatus.PolicyHolds && w.Reason == string(planner.BudgetSpent):
		return o.explainsBudget
	case w.Type == rolloutstatus.NodesFailed:
		nw := fleet.Find(o.NodeWrights, nodeWright)
		failed := func(n *corev1.Node) bool { return fleet.StatusOnNode(nw, n) == nodewrightv1alpha1.StatusErroring }
		return o.AnyNode(failed) && !o.AnyNode(func(n *corev1.Node) bool { return failed(n) && !o.down[n.Name] })
	}
	return false
}

// hasEnded reports whether the cause of a wait is gone. A NodeWright's status lags for a moment between two nodes, and after a
// change of the leader.
func (o *outage) hasEnded(w fleet.Wait) bool {
	if w.Type != rolloutstatus.PolicyHolds || o.Policy == nil {
		return false
	}
	switch planner.Reason(w.Reason) {
	case planner.FleetStopped:
		return o.Policy.Status.Verdict == string(breaker.Normal)
	case planner.BudgetSpent:
		return !o.AnyNode(func(n *corev1.Node) bool { return faults.IsUnavailable(n) && !o.limit.Exempts(n.Name) })
	}
	return false
}
