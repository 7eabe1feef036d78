package history

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// RuleMatch is a rule that matches a fault without a repair. The policy and the node's labels are taken as they are now.
type RuleMatch struct {
	Policy string                      `json:"policy"`
	Rule   string                      `json:"rule"`
	Steps  []fettlev1alpha1.StepAction `json:"steps"`
	// ForSeconds is how long the fault must last.
	ForSeconds int64       `json:"forSeconds,omitempty"`
	Outcome    RuleOutcome `json:"outcome"`
}

// RuleOutcome is why a rule that matches a fault has no repair for it.
type RuleOutcome string

// Values of RuleOutcome.
const (
	// RuleWouldRepair means that the policy is in dry run.
	RuleWouldRepair RuleOutcome = "WouldRepair"
	// RuleNotDue means that the fault has not lasted long enough.
	RuleNotDue RuleOutcome = "NotDue"
	// RulePaused means that the policy is paused.
	RulePaused RuleOutcome = "Paused"
	// RuleNotRepaired means that the policy acts. A limit has held it back, or it was in dry run at the time.
	RuleNotRepaired RuleOutcome = "NotRepaired"
)

// faultRules has the valid RepairPolicies and the readiness rules, prepared for many nodes.
type faultRules struct {
	policies  []selectingPolicy
	readiness *taints.Rules
	inDryRun  []*taints.Rule
}

type selectingPolicy struct {
	*fettlev1alpha1.RepairPolicy
	selects func(*corev1.Node) bool
}

func rulesOf(o *fleet.Objects) *faultRules {
	r := &faultRules{readiness: o.CompileRules()}
	for i := range o.RepairPolicies {
		if p := &o.RepairPolicies[i]; len(repair.Validate(&p.Spec)) == 0 {
			r.policies = append(r.policies, selectingPolicy{p, repair.Selector(&p.Spec)})
		}
	}
	for i := range o.Rules {
		if compiled, err := taints.Compile(&o.Rules[i]); err == nil && o.Rules[i].Spec.DryRun {
			r.inDryRun = append(r.inDryRun, compiled)
		}
	}
	return r
}

// conditionsFor returns the conditions that are faults of a node because a policy names them. Ready is one without any policy.
func (r *faultRules) conditionsFor(node *corev1.Node) (all []fettlev1alpha1.FaultMatch) {
	for _, p := range r.policies {
		for i := range p.Spec.Rules {
			for _, when := range p.Spec.Rules[i].When {
				if !slices.Contains([]string{"", string(corev1.NodeReady)}, when.Condition) && p.selects(node) {
					all = append(all, when)
				}
			}
		}
	}
	return all
}

// match sets what the rules make of a fault, as if it were the only one in the cluster.
func (r *faultRules) match(f *Fault, node *corev1.Node) {
	for _, rule := range r.inDryRun {
		if rule.WouldTaint(f.conditions, f.Duration()) && rule.Selects(node) {
			f.WouldTaint = append(f.WouldTaint, rule.Name)
		}
	}
	status := corev1.NodeStatus{Conditions: f.conditions, Capacity: node.Status.Capacity, Allocatable: node.Status.Allocatable}
	health := faults.Health{Node: &corev1.Node{Status: status}, Checks: f.checks, Reporting: true}
	for _, p := range r.policies {
		rule, due := repair.FirstDue(&p.Spec, health)
		if rule == nil || !p.selects(node) {
			continue
		}
		m := RuleMatch{Policy: p.Name, Rule: rule.Name, Steps: fleet.Steps(&fettlev1alpha1.MaintenanceSpec{Steps: rule.Steps}), ForSeconds: max(due.Unix()-f.Start.Unix(), 0)}
		switch {
		case f.DurationSeconds < m.ForSeconds:
			m.Outcome = RuleNotDue
		case p.Spec.Paused:
			m.Outcome = RulePaused
		case repair.IsDryRun(p.RepairPolicy):
			m.Outcome = RuleWouldRepair
		default:
			m.Outcome = RuleNotRepaired
		}
		f.Rules = append(f.Rules, m)
	}
}
