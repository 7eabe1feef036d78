package fleet

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// CompileRules returns the readiness rules as the controller evaluates them.
func (o *Objects) CompileRules() *taints.Rules {
	all := make([]*taints.Rule, len(o.Rules))
	for i := range o.Rules {
		all[i], _ = taints.Compile(&o.Rules[i]) // an invalid rule is frozen
	}
	return taints.NewRules(all...)
}

// Names in the conditions of rules.
const (
	RuleApplying     = "Applying"
	RuleAtBound      = "AtBound"
	RuleAgentsSilent = "AgentsSilent"
)

// RuleResult is a rule that taints a node, or that the node does not meet.
type RuleResult struct {
	Rule *readinessv1alpha1.NodeReadinessRule
	// Holds is true if the node has a taint of the rule.
	Holds bool
	// Unmet describes the requirements that fail. UnmetTypes are the condition types among them.
	Unmet, UnmetTypes []string
	// Unreported is true if a required condition is missing or out of date.
	Unreported bool
}

// EvaluateRules returns the results of the readiness rules for a node.
func (o *Objects) EvaluateRules(node *corev1.Node) (results []RuleResult) {
	record := taints.ReadRecord(node)
	for i := range o.Rules {
		r := RuleResult{Rule: &o.Rules[i], Holds: record.HasOwner(o.Rules[i].UID)}
		compiled, _ := taints.Compile(r.Rule) // an invalid rule is frozen, and keeps its taints
		if !r.Holds && (!compiled.Selects(node) || compiled.Completed(node)) {
			continue
		}
		// The controller's result also covers objects and timers, but it lists only the first nodes.
		evaluation := readinessv1alpha1.NodeEvaluation{ConditionResults: compiled.Results(node, taints.Observed{Now: o.Now})}
		listed := r.Rule.Status.NodeEvaluations
		if at := slices.IndexFunc(listed, func(n readinessv1alpha1.NodeEvaluation) bool { return n.NodeName == node.Name }); at >= 0 && r.Holds {
			evaluation = listed[at]
		}
		if r.describe(&evaluation); r.Holds || len(r.Unmet) > 0 {
			results = append(results, r)
		}
	}
	slices.SortFunc(results, func(a, b RuleResult) int { return cmp.Compare(a.Rule.Name, b.Rule.Name) })
	return results
}

// describe fills in the unmet requirements.
func (r *RuleResult) describe(evaluation *readinessv1alpha1.NodeEvaluation) {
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
			r.Unreported = r.Unreported || c.Missing || c.Stale
		case c.Pending:
			is = "it has not been so for long enough"
		case r.Rule.Spec.ConditionPolicy == readinessv1alpha1.ConditionPolicyAnyOf:
			r.Unmet, r.UnmetTypes, r.Unreported = nil, nil, false
			r.describeOthers(evaluation)
			return
		default:
			continue
		}
		r.Unmet = append(r.Unmet, fmt.Sprintf("requires %s=%s, but %s", c.Type, c.RequiredStatus, is))
		r.UnmetTypes = append(r.UnmetTypes, c.Type)
	}
	r.describeOthers(evaluation)
}

func (r *RuleResult) describeOthers(evaluation *readinessv1alpha1.NodeEvaluation) {
	for _, object := range evaluation.ObjectResults {
		if object.Ready != corev1.ConditionTrue {
			r.Unmet = append(r.Unmet, fmt.Sprintf("requires %s, which is not ready%s", object.Name, Detail(object.Message)))
		}
	}
	if evaluation.NotReady {
		r.Unmet = append(r.Unmet, "requires a Ready node, because of regateOnReboot")
	}
}

// IsRuleImpaired reports whether the condition Ready of a rule shows a problem.
func IsRuleImpaired(ready *metav1.Condition) bool {
	return ready.Reason == RuleAgentsSilent || ready.Status == metav1.ConditionFalse && ready.Reason != RuleApplying
}
