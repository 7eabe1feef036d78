package repair

import (
	"fmt"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// setSpecWarning reports the parts of the spec that have no effect. findings has the messages of Review by reason.
func (e *evaluation) setSpecWarning(findings map[string][]string) {
	warnings := slices.Concat(findings[MatchesHealthy], findings[NeverMatches], findings[UnknownName])
	reason := UnknownName
	if len(findings[NeverMatches]) > 0 {
		reason = NeverMatches
	}
	if problems := e.idleWarnings(); len(problems) > 0 {
		reason = NoProtectedPods
		warnings = append(warnings, problems...)
	}
	for _, template := range Templates(&e.policy.Spec) {
		if problem := e.Unusable[template]; problem != "" {
			reason = TemplateUnusable
			warnings = append(warnings, problem)
		}
	}
	if problems := e.replaceWarnings(); len(problems) > 0 {
		reason = CannotReplace
		warnings = append(warnings, problems...)
	}
	if problems := e.providerWarnings(); len(problems) > 0 {
		reason = KeyNotAllowed
		warnings = append(warnings, problems...)
	}
	if len(findings[MatchesHealthy]) > 0 {
		reason = MatchesHealthy
	}
	if len(warnings) > 0 {
		e.set(fettlev1alpha1.RepairPolicySpecWarning, metav1.ConditionTrue, reason, strings.Join(warnings, "; "))
	}
}

// idleWarnings names the rules whose whenIdle has no effect.
func (e *evaluation) idleWarnings() (warnings []string) {
	for i := range e.policy.Spec.Rules {
		if rule := e.rule(i); rule.WhenIdle && eviction.OwnJobs(e.policy.Spec.PodNonInterruptLabels).ProtectsNothing() {
			warnings = append(warnings, "rule "+rule.Name+": whenIdle has no effect, because podNonInterruptLabels is empty; select the jobs, or remove that field")
		}
	}
	return warnings
}

// replaceWarnings returns why the replace steps of the policy would fail.
func (e *evaluation) replaceWarnings() (warnings []string) {
	if !Replaces(e.policy) {
		return nil
	}
	if e.CannotDelete != "" {
		warnings = append(warnings, "the step replace would fail: "+e.CannotDelete)
	}
	var unmanaged []string
	for i := range e.Nodes {
		if node := e.Nodes[i].Node; e.selects(node) && node.DeletionTimestamp == nil && !nodemeta.IsReplaceable(node) {
			unmanaged = append(unmanaged, node.Name)
		}
	}
	if len(unmanaged) > 0 {
		warnings = append(warnings, fmt.Sprintf("the step replace would fail on nodes without the finalizer %s, such as %s; select only Karpenter's nodes",
			nodemeta.KarpenterFinalizer, slices.Min(unmanaged)))
	}
	return warnings
}

// providerWarnings returns why the provider steps of the policy would fail.
func (e *evaluation) providerWarnings() (warnings []string) {
	for i := range e.policy.Spec.Rules {
		for _, step := range e.policy.Spec.Rules[i].Steps {
			if problem := maintenance.ForbiddenKeys(step.Provider, e.ProviderKeys); problem != "" {
				warnings = append(warnings, "the step provider would fail: "+problem)
			}
		}
	}
	slices.Sort(warnings)
	return slices.Compact(warnings)
}
