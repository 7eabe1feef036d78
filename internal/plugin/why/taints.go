package why

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

func (e *nodeExplainer) explainRules() {
	for _, r := range e.rules {
		lines := r.Unmet
		if len(lines) == 0 {
			lines = []string{"its conditions are met; " + otherRequirements(r.Rule)}
		}
		note := ruleNote(&r)
		if note != "" {
			lines = append(lines, note)
		}
		e.link("rule", r.Rule.Name, "", "%s", strings.Join(lines, "\n"))
		describe := e.hints.Kubectl("describe", "nodereadinessrule", r.Rule.Name)
		switch {
		case !r.Holds:
		case r.Rule.Spec.Suspend || r.Rule.Spec.DryRun:
			e.act("Turn off suspend and dryRun, so that the rule can remove its taint", activateRule(r.Rule, e.hints))
		case r.Unreported:
			e.act("Check that the reporter of the condition runs on the node and tolerates the taint, and that the rule spells the type correctly", describe)
		case len(r.UnmetTypes) == 0:
			e.act("See what the rule waits for", describe)
		}
	}
}

func otherRequirements(rule *readinessv1alpha1.NodeReadinessRule) string {
	var names []string
	for _, object := range rule.Spec.Objects {
		names = append(names, object.Name)
	}
	if len(names) > 0 {
		return "it also requires " + strings.Join(names, ", ")
	}
	return "the controller has not removed the taint yet"
}

// ruleNote explains why the taint does not follow the requirements.
func ruleNote(r *fleet.RuleResult) string {
	ready := apimeta.FindStatusCondition(r.Rule.Status.Conditions, "Ready")
	switch {
	case r.Rule.Spec.Suspend:
		return "the rule is suspended, and changes no taints"
	case r.Rule.Spec.DryRun:
		return "the rule is in dry run, and changes no taints"
	case ready != nil && fleet.IsRuleImpaired(ready):
		return "the rule is not fully enforced: " + ready.Reason + fleet.Detail(ready.Message)
	case r.Holds:
		return ""
	case apimeta.IsStatusConditionTrue(r.Rule.Status.Conditions, fleet.RuleAtBound):
		return "the node is not tainted, because " + describeLimit(&r.Rule.Spec)
	}
	return "the node is not tainted yet"
}

func describeLimit(spec *readinessv1alpha1.NodeReadinessRuleSpec) string {
	switch {
	case !spec.LimitPerFault:
		return "the rule has reached maxTainted"
	case spec.MaxTainted == nil:
		return "its fault has closed as many nodes as limitPerFault allows"
	}
	return "the rule has reached maxTainted or limitPerFault"
}

func (e *nodeExplainer) explainTaints() {
	problems := e.ProblemTaints(e.node)
	for _, t := range e.node.Spec.Taints {
		switch rules := e.Owners(e.node, t); {
		case len(rules) > 0:
			e.link("taint", t.ToString(), "", "set by rule %s, which removes it when the node meets the rule", strings.Join(rules, " and "))
		case !capacity.Repels(t):
		case nodemeta.IsFailedTaint(t):
			e.link("taint", t.ToString(), "", "set by Fettle while %s", newnodes.ReadFailure(e.node))
		case e.LeftoverOf(e.node, t) != "":
			e.link("taint", t.ToString(), fleet.ReasonLeftoverTaint, "the node has already passed the bootstrap-only rule %s, so the rule does not remove it", e.LeftoverOf(e.node, t))
			e.act("If the node is ready for pods, remove the taint "+t.Key, e.untaint(t))
		case capacity.IsRuntimeRequired(t):
			e.explainRuntimeRequired(t)
		case t.Key == corev1.TaintNodeOutOfService:
			e.explainOutOfService(t)
		case strings.HasPrefix(t.Key, "node.kubernetes.io/"):
			e.link("taint", t.ToString(), "", "set by Kubernetes, not by Fettle")
			if fleet.KubeletFinding(e.node).Verdict == "" {
				e.offer(rankInspect, "See the node's conditions and events", e.hints.Kubectl("describe", "node", e.node.Name))
			}
		default:
			e.link("taint", t.ToString(), "", "not set by Fettle; only pods that tolerate it are scheduled here")
			if slices.Contains(problems, t) {
				e.offer(rankFallback, "If nothing else will remove the taint, remove it", e.untaint(t))
			}
		}
	}
}

func (e *nodeExplainer) untaint(t corev1.Taint) string {
	return e.hints.Kubectl("taint", "node", e.node.Name, t.Key+":"+string(t.Effect)+"-")
}

func (e *nodeExplainer) explainRuntimeRequired(t corev1.Taint) {
	var names []string
	for _, nw := range e.OrderedNodeWrights() {
		if nw.Spec.RuntimeRequired && fleet.Selects(nw, e.node) {
			names = append(names, nw.Name)
		}
	}
	switch {
	case e.node.Annotations[nodemeta.WithheldAnnotation] != "":
		e.link("taint", t.ToString(), "RuntimeRequired", "stays because a required NodeWright was deleted before it was complete")
	case len(names) == 0:
		e.link("taint", t.ToString(), "RuntimeRequired", "stays because no NodeWright with runtimeRequired selects the node")
	default:
		e.link("taint", t.ToString(), "RuntimeRequired", "stays until NodeWright %s is complete on the node", strings.Join(names, " and "))
		return
	}
	e.act("Apply a NodeWright with runtimeRequired for the node, or remove the taint", e.untaint(t))
}

func (e *nodeExplainer) explainCordon() {
	if !e.node.Spec.Unschedulable {
		return
	}
	owners, own := nodemeta.OwnCordon(e.node)
	switch forRack := racks.ReasonOf(e.node); {
	case forRack != "":
		e.link("cordon", "", string(planner.WaitingForRack), "%s", forRack.Describe())
		e.offer(rankFallback, "To return the node without its rack, take it out of all rollouts", e.hints.Plugin("node", "ignore", e.node.Name))
		return
	case e.explainMaintenanceCordon(own):
		return
	case own && slices.ContainsFunc(owners, func(name string) bool { return fleet.Find(e.NodeWrights, name) != nil }):
		e.link("cordon", "", "", "set for NodeWright %s, until its work on the node is complete", strings.Join(owners, " and "))
		return
	case e.node.Annotations[nodemeta.RuntimeCordonAnnotation] != "":
		e.link("cordon", "", "", "kept because of runtimeRequiredCordonAfter")
	case len(owners) > 0:
		e.link("cordon", "", "", "Fettle does not remove it, although it is also marked for NodeWright %s", strings.Join(owners, " and "))
	default:
		e.link("cordon", "", "", "not set by Fettle")
	}
	if cordon := view.ForeignCordon(e.node, e.Now); cordon.Fresh {
		e.link("cordon", "", string(planner.OtherController), "the node was %s; urgent work and a request for this node alone do not wait", cordon.Describe())
	}
	e.offer(rankFallback, "If the node may take pods again, uncordon it", e.hints.Kubectl("uncordon", e.node.Name))
}
