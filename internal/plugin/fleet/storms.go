package fleet

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
)

// pausedRule returns the status of a rule if limits.storm has paused it, or nil.
func pausedRule(policy *fettlev1alpha1.RepairPolicy, rule string) *fettlev1alpha1.RepairRuleStatus {
	pauses := repair.LimitsOf(&policy.Spec, int(policy.Status.Nodes)).Storm > 0
	for i := range policy.Status.Rules {
		if r := &policy.Status.Rules[i]; r.Name == rule && r.Storm && pauses {
			return r
		}
	}
	return nil
}

// stormOn returns the storm that includes a node's fault under a rule, or nil.
func stormOn(policy *fettlev1alpha1.RepairPolicy, rule *fettlev1alpha1.RepairRule, health maintenance.Health) *fettlev1alpha1.Storm {
	for i := range policy.Status.Storms {
		s := &policy.Status.Storms[i]
		includes := func(f maintenance.Fault) bool {
			beganLater := s.Ends != nil && f.Trigger.Since.After(s.Ends.Time)
			return harm.FaultOf(&f.Trigger) == harm.Fault{Check: s.Check, Reason: s.Reason} && !beganLater
		}
		if s.GPUPool == planner.InGPUPool(health.Node, health.Host) && slices.ContainsFunc(health.Matches(rule.When), includes) {
			return s
		}
	}
	return nil
}

// isInStorm reports whether a node is in the storm of a policy that is not in dry run.
func (o *Objects) isInStorm(health maintenance.Health) bool {
	for i := range o.RepairPolicies {
		policy := &o.RepairPolicies[i]
		repairs := cmp.Or(policy.Spec.Mode, fettlev1alpha1.RepairDryRun) != fettlev1alpha1.RepairDryRun
		hasStorm := func(r fettlev1alpha1.RepairRule) bool { return stormOn(policy, &r, health) != nil }
		if repairs && slices.ContainsFunc(policy.Spec.Rules, hasStorm) && repair.Selector(&policy.Spec)(health.Node) {
			return true
		}
	}
	return false
}

// isUntriedInIncident reports whether a repair belongs to an incident and has run no step.
func isUntriedInIncident(m *fettlev1alpha1.Maintenance) bool {
	return m.Annotations[fettlev1alpha1.SharedCauseAnnotation] != "" && len(m.Status.Attempts) == 0
}

func (e *explainer) actStorm() {
	e.act("Find the common cause, such as an update or a wrong check", e.hints.Plugin("hosts", "--by", "reason"))
}

func (e *explainer) actIncident() {
	e.act("Find the common cause; the nodes return by themselves when the fault ends", e.hints.Plugin("hosts", "--by", "reason"))
}
