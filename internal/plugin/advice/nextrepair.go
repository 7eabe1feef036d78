package advice

import (
	"cmp"
	"fmt"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// NextRepair describes the urgent repair that follows if a node returns as it is, and how to prevent it. It returns "" if none does.
func NextRepair(o *fleet.Objects, node string, hints Hints) string {
	health := o.HealthAfterRelease(node)
	if health.Node == nil {
		return ""
	}
	for _, policy := range o.OrderedRepairPolicies() {
		if cmp.Or(policy.Spec.Mode, fettlev1alpha1.RepairDryRun) == fettlev1alpha1.RepairDryRun || !repair.Selector(&policy.Spec)(health.Node) {
			continue
		}
		for i := range policy.Spec.Rules {
			rule := &policy.Spec.Rules[i]
			if fault := health.Match(rule.When); fault != nil && rule.Urgency != fettlev1alpha1.UrgencyPlanned {
				return DescribeNextRepair(policy, rule.Name, silenceOn(o, node, fault.Trigger.Reason, hints), hints)
			}
		}
	}
	return ""
}

// DescribeNextRepair returns the text of NextRepair. silence is empty if the rule matches a condition.
func DescribeNextRepair(policy *fettlev1alpha1.RepairPolicy, rule, silence string, hints Hints) string {
	effect := "will repair or quarantine the node again"
	if policy.Spec.Mode != fettlev1alpha1.RepairAutomatic {
		effect = "will request another repair"
	}
	if policy.Spec.Paused || fleet.IsRuleHalted(policy, rule) {
		effect += " once the policy is resumed"
	}
	remedy := "If the fault is a false alarm, silence the fault instead (" + silence + ")"
	if silence == "" {
		edit := strings.TrimPrefix(editRepairPolicy(policy, hints), "# ")
		remedy = "If the condition is wrong, first correct the program that sets the condition, or the rule (" + edit + ")"
	}
	return fmt.Sprintf("RepairPolicy %s %s, because its rule %s matches. %s", policy.Name, effect, rule, remedy)
}
