package readiness

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/text"
)

// statusBuilder holds a rule and the inputs for computing its status.
type statusBuilder struct {
	// api is the rule, with its last written status.
	api        *readinessv1alpha1.NodeReadinessRule
	compiled   *taints.Rule
	compileErr error // from taints.Compile
	// yieldReason explains why all rules are frozen. It is empty if they are not.
	yieldReason string
	view        view
	// unseen lists the required condition types that were never observed on any node.
	unseen   []string
	findings []Finding
	// failure returns the write failure of a node in the view.
	failure func(node string) *Failure
	// faultsAtLimit reports whether limitPerFault has no slot for a node in the view.
	faultsAtLimit func(node string) bool
	// getNode returns a node in the view and its observations. The node is nil if it was deleted.
	getNode func(node string) (*corev1.Node, taints.Observed)
}

// build computes the rule's status. A timestamp changes only when the entry that it belongs to changes.
func (s statusBuilder) build(now time.Time) readinessv1alpha1.NodeReadinessRuleStatus {
	now = now.Truncate(time.Second)
	if s.compiled.HasLimit() && s.api.Spec.DryRun {
		s.view = s.view.applyLimits(s.compiled, s.faultsAtLimit)
	}
	status := readinessv1alpha1.NodeReadinessRuleStatus{
		ObservedGeneration: s.api.Generation,
		Conditions:         s.conditions(now),
		Effect:             s.compiled.Taints[0].Effect,
	}
	if s.api.Spec.Suspend || s.compileErr != nil || s.yieldReason != "" { // counts would describe taints that are not written
		return status
	}
	counts, budget := s.view.counts, limitsFor(s.api.Spec)
	status.Nodes, status.TaintedNodes = &counts, new(int32(0))
	for _, n := range s.view.nodes {
		if n.tainted {
			*status.TaintedNodes++
		}
	}
	status.UnseenConditionTypes = truncateList(s.unseen, listBudget{len(s.unseen), budget.unseen})
	status.FailedNodes = s.failedNodes(now, listBudget{maxNodes, budget.failed})
	status.NodeEvaluations = s.evaluations(now, listBudget{maxNodes, budget.evaluations})
	if s.api.Spec.DryRun {
		status.DryRunResults = dryRunResults(s.api.Spec.Conditions, s.view.nodes, budget)
	} else {
		status.AppliedNodes = s.appliedNodes(listBudget{maxNodes, budget.applied})
	}
	return status
}

// appliedNodes returns the nodes whose taints match the rule's decision.
func (s statusBuilder) appliedNodes(budget listBudget) []string {
	var names []string
	for _, n := range s.view.nodes {
		if n.failed {
			continue
		}
		if !budget.tryAdd(n.name) {
			break
		}
		names = append(names, n.name)
	}
	return names
}

func (s statusBuilder) failedNodes(now time.Time, budget listBudget) []readinessv1alpha1.NodeFailure {
	if s.view.counts.Failed == 0 {
		return nil
	}
	was := byName(s.api.Status.FailedNodes, func(f readinessv1alpha1.NodeFailure) string { return f.NodeName })
	var list []readinessv1alpha1.NodeFailure
	for _, n := range s.view.nodes {
		failure := (*Failure)(nil)
		if n.failed {
			failure = s.failure(n.name)
		}
		if failure == nil {
			continue
		}
		f := readinessv1alpha1.NodeFailure{NodeName: n.name, Reason: failure.Reason, Message: failure.Message, LastEvaluationTime: metav1.Time{Time: now}}
		if w, there := was[n.name]; there && w.Reason == f.Reason && w.Message == f.Message {
			f.LastEvaluationTime = w.LastEvaluationTime
		}
		if !budget.tryAdd(f) {
			break
		}
		list = append(list, f)
	}
	return list
}

func (s statusBuilder) evaluations(now time.Time, budget listBudget) []readinessv1alpha1.NodeEvaluation {
	if s.view.counts.Held == 0 {
		return nil
	}
	was := byName(s.api.Status.NodeEvaluations, func(e readinessv1alpha1.NodeEvaluation) string { return e.NodeName })
	var list []readinessv1alpha1.NodeEvaluation
	for _, n := range s.view.nodes {
		if n.outcome != held {
			continue
		}
		node, observed := s.getNode(n.name)
		if node == nil {
			continue
		}
		e := s.evaluation(node, observed)
		e.LastEvaluationTime = metav1.Time{Time: now}
		if w, there := was[n.name]; there && w.TaintStatus == e.TaintStatus && w.NotReady == e.NotReady &&
			slices.Equal(w.ConditionResults, e.ConditionResults) && slices.Equal(w.ObjectResults, e.ObjectResults) {
			e.LastEvaluationTime = w.LastEvaluationTime
		}
		if !budget.tryAdd(e) {
			break
		}
		list = append(list, e)
	}
	return list
}

func (s statusBuilder) evaluation(node *corev1.Node, observed taints.Observed) readinessv1alpha1.NodeEvaluation {
	e := readinessv1alpha1.NodeEvaluation{
		NodeName:         node.Name,
		ConditionResults: s.compiled.Results(node, observed),
		ObjectResults:    s.compiled.ObjectResults(node, observed),
		NotReady:         s.compiled.MayBeRebooting(node),
		TaintStatus:      readinessv1alpha1.TaintAbsent,
	}
	for i := range e.ObjectResults {
		e.ObjectResults[i].Message = text.Truncate(e.ObjectResults[i].Message, maxObjectMessage)
	}
	if s.compiled.Tainted(node) || e.NotReady && taints.ReadRecord(node).HasOwner(s.compiled.UID) {
		e.TaintStatus = readinessv1alpha1.TaintPresent
	}
	return e
}

// conditions returns Ready and a condition for each finding. The first finding of each type is used. Conditions that no
// longer apply are dropped.
func (s statusBuilder) conditions(now time.Time) []metav1.Condition {
	var conditions []metav1.Condition
	for _, f := range append([]Finding{s.readyFinding()}, s.otherFindings()...) {
		info := lookupReason(f.Reason)
		if apimeta.FindStatusCondition(conditions, info.Type) != nil {
			continue
		}
		c := metav1.Condition{
			Type: info.Type, Status: info.Status, Reason: info.Reason, Message: text.Truncate(f.Message, maxConditionMessage),
			ObservedGeneration: s.api.Generation, LastTransitionTime: metav1.Time{Time: now},
		}
		if was := apimeta.FindStatusCondition(s.api.Status.Conditions, c.Type); was != nil && was.Status == c.Status {
			c.LastTransitionTime = was.LastTransitionTime
		}
		conditions = append(conditions, c)
	}
	return conditions
}

func (s statusBuilder) readyFinding() Finding {
	counts := s.view.counts
	switch {
	case errors.Is(s.compileErr, taints.ErrInvalidTaint):
		return Finding{ReasonInvalidTaint, s.compileErr.Error()}
	case s.compileErr != nil:
		return Finding{ReasonInvalidSelector, s.compileErr.Error()}
	case s.api.Spec.Suspend:
		return Finding{ReasonSuspended, "the rule is suspended and changes no taints"}
	case s.yieldReason != "":
		return Finding{ReasonForeignController, s.yieldReason}
	case !s.view.complete:
		return Finding{ReasonApplying, "the rule has not been evaluated on every node yet"}
	case counts.Unknown > 0 && counts.Failed == 0:
		return Finding{ReasonAgentsSilent, "the agents of " + s.describeNodes(counts.Unknown, func(n viewEntry) bool { return n.outcome == unverified }) +
			" stopped reporting; too many stopped at once to taint their nodes; see `kubectl get hosts,fleetpolicy`"}
	case s.api.Spec.DryRun:
		return Finding{ReasonDryRun, "dry run: no taints are changed; see dryRunResults"}
	case counts.Failed > 0:
		return Finding{ReasonWritesFailing, "cannot update the taints of " + s.describeNodes(counts.Failed, func(n viewEntry) bool { return n.failed }) + "; see failedNodes"}
	}
	return Finding{ReasonEnforced, "the rule is enforced: it taints the selected nodes that do not meet it"}
}

// otherFindings returns the findings for all conditions except Ready.
func (s statusBuilder) otherFindings() []Finding {
	findings := slices.Clone(s.findings)
	if errors.Is(s.compileErr, taints.ErrInvalidTaint) {
		findings = append(findings, Finding{ReasonTaintUnusable, "the rule changes no node until its taint is corrected"})
	} else if s.compileErr != nil {
		findings = append(findings, Finding{ReasonSelectorUnusable, "the rule changes no node until its nodeSelector is corrected"})
	}
	if count := s.view.counts.Spared; count > 0 && !s.api.Spec.Suspend {
		tainted := "tainted"
		if s.api.Spec.DryRun {
			tainted = "would be tainted"
		}
		findings = append(findings, Finding{ReasonMaxTaintedReached, fmt.Sprintf("%d of %s %s, %s; not ready but left untainted: %s",
			s.view.counts.Held, formatNodeCount(int(s.view.counts.Selected)), tainted, s.describeLimits(), s.describeNodes(count, func(n viewEntry) bool { return n.outcome == spared }))})
	}
	return findings
}

func (s statusBuilder) describeLimits() string {
	var limits []string
	if limit := s.api.Spec.MaxTainted; limit != nil {
		limits = append(limits, "maxTainted is "+limit.String())
	}
	if s.api.Spec.LimitPerFault {
		limits = append(limits, "limitPerFault applies")
	}
	return strings.Join(limits, " and ")
}

// describeNodes returns the number of matching nodes and the first names.
func (s statusBuilder) describeNodes(count int32, which func(viewEntry) bool) string {
	var names []string
	for _, n := range s.view.nodes {
		if len(names) == maxNamed {
			break
		}
		if which(n) {
			names = append(names, n.name)
		}
	}
	return formatNodeCount(int(count)) + " (" + formatNames(names, int(count)) + ")"
}

func byName[E any](list []E, name func(E) string) map[string]E {
	out := make(map[string]E, len(list))
	for _, e := range list {
		out[name(e)] = e
	}
	return out
}
