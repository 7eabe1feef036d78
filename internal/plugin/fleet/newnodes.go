package fleet

import (
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

const reasonStartupFailed = "StartupFailed"

// deletionAdvice follows a statement that nodes cost money.
const deletionAdvice = "Fettle deletes a node only in a replace step, which needs the chart value controller.deleteNodes"

// hasFailedToStart reports whether Karpenter waits for a node that has failed for too long, or is quarantined.
func (o *Objects) hasFailedToStart(node *corev1.Node) bool {
	if !nodemeta.IsUninitialized(node) || node.DeletionTimestamp != nil {
		return false
	}
	since := newnodes.ReadFailure(node).Since
	overdue := !since.IsZero() && o.Now.Sub(since) >= newnodes.FailureTime
	return overdue || newnodes.IsTainted(node) || condition(node, fettlev1alpha1.ConditionQuarantined) != nil
}

func multipliesNodes(w Wait) bool { return w.Reason == status.StartupTaintMissing }

// addStartups adds the problems for which Karpenter runs nodes without use.
func (o *Objects) addStartups(s *Status, hints Hints) {
	for i := range s.Rollouts {
		s.Problems = append(s.Problems, firstWait(&s.Rollouts[i], multipliesNodes, hints)...)
	}
	s.Problems = append(s.Problems, o.startupProblems(hints)...)
}

// startupProblems returns an entry for each NodePool with new nodes that have failed.
func (o *Objects) startupProblems(hints Hints) (problems []Problem) {
	failed := map[string][]string{}
	extra := map[string]int{}
	stranding := map[string]int{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		pool := nodemeta.NodePool(node)
		hasFailed := o.hasFailedToStart(node)
		if hasFailed {
			failed[pool] = append(failed[pool], node.Name)
		}
		if newnodes.IsExtra(node) {
			extra[pool]++
		} else if hasFailed && !node.Spec.Unschedulable {
			stranding[pool]++
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(failed)) {
		slices.Sort(failed[pool])
		p := aboutNodes(failed[pool], reasonStartupFailed, hints)
		p.Message = "failed new nodes of NodePool " + pool + " cost money until you fix or delete them, because Karpenter does not remove them. "
		if stranding[pool] > 0 && extra[pool] >= newnodes.MaxExtra {
			p.Message += fmt.Sprintf("The limit of %d replacements is reached, so the pods for %s stay pending. ", newnodes.MaxExtra, Count(stranding[pool], "node"))
		}
		p.Message += deletionAdvice
		problems = append(problems, p)
	}
	return problems
}

// explainStartup explains what Karpenter does about a node that it has not initialized.
func (e *nodeExplainer) explainStartup() {
	pool := nodemeta.NodePool(e.node)
	if key, skipped := nodemeta.SkippedCordon(e.node); skipped && !e.node.Spec.Unschedulable {
		e.link("cordon", "", "", "skipped, because Karpenter would launch another node; the taint %s keeps pods off", key)
	}
	switch failure := newnodes.ReadFailure(e.node); {
	case e.hasFailedToStart(e.node):
		effect := "Karpenter launches another node for the pending pods"
		if !newnodes.IsTainted(e.node) && !e.node.Spec.Unschedulable {
			effect = fmt.Sprintf("pods still wait for this node; Fettle has at most %d new nodes of a NodePool replaced at once", newnodes.MaxExtra)
		}
		e.link("nodepool", pool, reasonStartupFailed, "%s. The node costs money until it is fixed or deleted. %s", effect, deletionAdvice)
		e.act("If you do not need to examine the node, delete it, so that Karpenter terminates its instance", e.hints.Kubectl("delete", "node", e.node.Name))
	case !failure.Since.IsZero() && e.node.DeletionTimestamp == nil:
		e.link("nodepool", pool, "", "%s; if that lasts until %s, Fettle makes Karpenter launch another node", failure, timestamp(failure.Since.Add(newnodes.FailureTime)))
	}
}
