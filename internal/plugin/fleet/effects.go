package fleet

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// outage finds the problems that only repeat that nodes are down. Those nodes have an entry of their own.
type outage struct {
	*Objects
	// limit may be nil.
	limit *Budget
	// summaries are by node name.
	summaries map[string]*Node
	// down are the nodes that are NotReady or in planned downtime.
	down map[string]bool
	// explainsSilence is true if nodes are down, and no agent on another node is silent.
	explainsSilence bool
	// explainsBudget is true if nodes are NotReady without a plan, and no other node is cordoned. Exempt nodes do not count.
	explainsBudget bool
}

func (o *Objects) newOutage(nodes []Node, limit *Budget) *outage {
	out := &outage{Objects: o, limit: limit, summaries: make(map[string]*Node, len(nodes)), down: map[string]bool{}}
	var dead, silent, cordoned bool
	for i := range nodes {
		n := &nodes[i]
		out.summaries[n.Name] = n
		counts := !limit.exempts(n.Name)
		if n.notReady || n.Downtime != nil && n.Downtime.Reason != reasonInMaintenance || n.isOverdue() {
			out.down[n.Name] = true
			dead = dead || counts && n.Downtime == nil
			continue
		}
		silent = silent || n.silent
		cordoned = cordoned || counts && n.Cordoned
	}
	out.explainsSilence = len(out.down) > 0 && !silent
	out.explainsBudget = dead && !cordoned
	return out
}

func (n *Node) isOverdue() bool {
	return n.Reason == reasonRebootOverdue || n.Reason == reasonReturnOverdue
}

// isReportedDown reports whether a node has an entry because it is NotReady.
func (o *outage) isReportedDown(node string) bool {
	n := o.summaries[node]
	return n != nil && n.Verdict == NotReady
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
		if !o.down[node.Name] && !o.summaries[node.Name].silent {
			continue
		}
		if slices.ContainsFunc(o.evaluateRules(node), func(r ruleResult) bool { return r.rule == rule && !r.holds }) {
			spared++
		}
	}
	return spared > 0 && rule.Status.Nodes != nil && spared >= int(rule.Status.Nodes.Spared)
}

// explainsWait reports whether a NodeWright waits only for nodes that are down or silent.
func (o *outage) explainsWait(nodeWright string, w Wait) bool {
	switch {
	case w.Type == status.AgentsSilent, w.Type == status.Blocked && w.Reason == planner.AgentSilent:
		hasEntry := o.explainsSilence || o.anyNode(func(n *corev1.Node) bool { return o.summaries[n.Name].Verdict == Silent })
		return hasEntry && !o.anyNode(func(n *corev1.Node) bool { return o.summaries[n.Name].Reason == reasonNeverReported })
	case w.Type == status.PolicyHolds && w.Reason == string(planner.FleetStopped):
		return o.explainsFleetState()
	case w.Type == status.PolicyHolds && w.Reason == string(planner.BudgetSpent):
		return o.explainsBudget
	case w.Type == status.NodesFailed:
		nw := find(o.NodeWrights, nodeWright)
		failed := func(n *corev1.Node) bool { return statusOnNode(nw, n) == nodewrightv1alpha1.StatusErroring }
		return o.anyNode(failed) && !o.anyNode(func(n *corev1.Node) bool { return failed(n) && !o.down[n.Name] })
	}
	return false
}

// hasEnded reports whether the cause of a wait is gone. A NodeWright's status lags for a moment between two nodes, and after a
// change of the leader.
func (o *outage) hasEnded(w Wait) bool {
	if w.Type != status.PolicyHolds || o.Policy == nil {
		return false
	}
	switch planner.Reason(w.Reason) {
	case planner.FleetStopped:
		return o.Policy.Status.Verdict == string(breaker.Normal)
	case planner.BudgetSpent:
		return !o.anyNode(func(n *corev1.Node) bool { return view.IsUnavailable(n) && !o.limit.exempts(n.Name) })
	}
	return false
}

func (o *Objects) anyNode(matches func(*corev1.Node) bool) bool {
	for i := range o.Nodes {
		if matches(&o.Nodes[i]) {
			return true
		}
	}
	return false
}
