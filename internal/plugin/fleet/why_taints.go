package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// ruleResult is a rule that taints a node, or that the node does not meet.
type ruleResult struct {
	rule *readinessv1alpha1.NodeReadinessRule
	// holds is true if the node has a taint of the rule.
	holds bool
	// unmet describes the requirements that fail. unmetTypes are the condition types among them.
	unmet, unmetTypes []string
	// unreported is true if a required condition is missing or out of date.
	unreported bool
}

func (o *Objects) evaluateRules(node *corev1.Node) (results []ruleResult) {
	record := taints.ReadRecord(node)
	for i := range o.Rules {
		r := ruleResult{rule: &o.Rules[i], holds: record.HasOwner(o.Rules[i].UID)}
		compiled, _ := taints.Compile(r.rule) // an invalid rule is frozen, and keeps its taints
		if !r.holds && (!compiled.Selects(node) || compiled.Completed(node)) {
			continue
		}
		// The controller's result also covers objects and timers, but it lists only the first nodes.
		evaluation := readinessv1alpha1.NodeEvaluation{ConditionResults: compiled.Results(node, taints.Observed{Now: o.Now})}
		listed := r.rule.Status.NodeEvaluations
		if at := slices.IndexFunc(listed, func(n readinessv1alpha1.NodeEvaluation) bool { return n.NodeName == node.Name }); at >= 0 && r.holds {
			evaluation = listed[at]
		}
		if r.describe(&evaluation); r.holds || len(r.unmet) > 0 {
			results = append(results, r)
		}
	}
	slices.SortFunc(results, func(a, b ruleResult) int { return cmp.Compare(a.rule.Name, b.rule.Name) })
	return results
}

// describe fills in the unmet requirements.
func (r *ruleResult) describe(evaluation *readinessv1alpha1.NodeEvaluation) {
	for _, c := range evaluation.ConditionResults {
		status, is := c.CurrentStatus, "it is "+string(c.CurrentStatus)
		switch {
		case c.Missing:
			status, is = cmp.Or(c.DefaultStatus, corev1.ConditionUnknown), "the node does not have it"
		case c.Stale:
			status, is = "", "its last report is too old"
		}
		switch {
		case status != c.RequiredStatus:
			r.unreported = r.unreported || c.Missing || c.Stale
		case c.Pending:
			is = "it has not been so for long enough"
		case r.rule.Spec.ConditionPolicy == readinessv1alpha1.ConditionPolicyAnyOf:
			r.unmet, r.unmetTypes, r.unreported = nil, nil, false
			r.describeOthers(evaluation)
			return
		default:
			continue
		}
		r.unmet = append(r.unmet, fmt.Sprintf("requires %s=%s, but %s", c.Type, c.RequiredStatus, is))
		r.unmetTypes = append(r.unmetTypes, c.Type)
	}
	r.describeOthers(evaluation)
}

func (r *ruleResult) describeOthers(evaluation *readinessv1alpha1.NodeEvaluation) {
	for _, object := range evaluation.ObjectResults {
		if object.Ready != corev1.ConditionTrue {
			r.unmet = append(r.unmet, fmt.Sprintf("requires %s, which is not ready%s", object.Name, detail(object.Message)))
		}
	}
	if evaluation.NotReady {
		r.unmet = append(r.unmet, "requires a Ready node, because of regateOnReboot")
	}
}

func (e *nodeExplainer) explainRules() {
	for _, r := range e.rules {
		lines := r.unmet
		if len(lines) == 0 {
			lines = []string{"its conditions are met; " + otherRequirements(r.rule)}
		}
		note := ruleNote(&r)
		if note != "" {
			lines = append(lines, note)
		}
		e.link("rule", r.rule.Name, "", "%s", strings.Join(lines, "\n"))
		describe := e.hints.Kubectl("describe", "nodereadinessrule", r.rule.Name)
		switch {
		case !r.holds:
		case r.rule.Spec.Suspend || r.rule.Spec.DryRun:
			e.act("Turn off suspend and dryRun, so that the rule can remove its taint", activateRule(r.rule, e.hints))
		case r.unreported:
			e.act("Check that the reporter of the condition runs on the node and tolerates the taint, and that the rule spells the type correctly", describe)
		case len(r.unmetTypes) == 0:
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

// isRuleImpaired reports whether the condition Ready of a rule shows a problem.
func isRuleImpaired(ready *metav1.Condition) bool {
	return ready.Reason == ruleAgentsSilent || ready.Status == metav1.ConditionFalse && ready.Reason != ruleApplying
}

// ruleNote explains why the taint does not follow the requirements.
func ruleNote(r *ruleResult) string {
	ready := apimeta.FindStatusCondition(r.rule.Status.Conditions, "Ready")
	switch {
	case r.rule.Spec.Suspend:
		return "the rule is suspended, and changes no taints"
	case r.rule.Spec.DryRun:
		return "the rule is in dry run, and changes no taints"
	case ready != nil && isRuleImpaired(ready):
		return "the rule is not fully enforced: " + ready.Reason + detail(ready.Message)
	case r.holds:
		return ""
	case apimeta.IsStatusConditionTrue(r.rule.Status.Conditions, ruleAtBound):
		return "the node is not tainted, because " + describeLimit(&r.rule.Spec)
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
	problems := e.problemTaints(e.node)
	for _, t := range e.node.Spec.Taints {
		switch rules := e.owners(e.node, t); {
		case len(rules) > 0:
			e.link("taint", t.ToString(), "", "set by rule %s, which removes it when the node meets the rule", strings.Join(rules, " and "))
		case !capacity.Repels(t):
		case nodemeta.IsFailedTaint(t):
			e.link("taint", t.ToString(), "", "set by Fettle while %s", newnodes.ReadFailure(e.node))
		case e.leftoverOf(e.node, t) != "":
			e.link("taint", t.ToString(), reasonLeftoverTaint, "the node has already passed the bootstrap-only rule %s, so the rule does not remove it", e.leftoverOf(e.node, t))
			e.act("If the node is ready for pods, remove the taint "+t.Key, e.untaint(t))
		case capacity.IsRuntimeRequired(t):
			e.explainRuntimeRequired(t)
		case t.Key == corev1.TaintNodeOutOfService:
			e.explainOutOfService(t)
		case strings.HasPrefix(t.Key, "node.kubernetes.io/"):
			e.link("taint", t.ToString(), "", "set by Kubernetes, not by Fettle")
			if kubeletFinding(e.node).Verdict == "" {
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
	for _, nw := range e.orderedNodeWrights() {
		if nw.Spec.RuntimeRequired && selects(nw, e.node) {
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
	case own && slices.ContainsFunc(owners, func(name string) bool { return find(e.NodeWrights, name) != nil }):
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
