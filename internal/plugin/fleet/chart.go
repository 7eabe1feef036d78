package fleet

import (
	"cmp"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// inValues returns a shell comment that names a Helm value, or "" unless the chart created the object. An edit with kubectl would
// conflict with the next upgrade, and the plugin cannot know how the user runs Helm.
func inValues(object metav1.Object, value string) string {
	if object.GetAnnotations()[fettlev1alpha1.ChartSpecAnnotation] == "" {
		return ""
	}
	return "# in the Helm values, set " + value
}

// EditFleetPolicy returns how to change the FleetPolicy.
func EditFleetPolicy(policy *fettlev1alpha1.FleetPolicy, hints Hints) string {
	return cmp.Or(inValues(policy, "fleetPolicy.spec"), hints.Kubectl("edit", "fleetpolicy", fettlev1alpha1.FleetPolicyName))
}

func (o *Objects) editRepairPolicy(name string, hints Hints) string {
	policy := find(o.RepairPolicies, name)
	if policy == nil {
		return hints.Kubectl("edit", "repairpolicy", name)
	}
	return editRepairPolicy(policy, hints)
}

func editRepairPolicy(policy *fettlev1alpha1.RepairPolicy, hints Hints) string {
	return cmp.Or(inValues(policy, "repairPolicy.spec"), hints.Kubectl("edit", "repairpolicy", policy.Name))
}

// activateRule returns how to turn off suspend and dryRun. The chart has values for dryRun, but never sets suspend.
func activateRule(rule *readinessv1alpha1.NodeReadinessRule, hints Hints) string {
	var ofChart readinessv1alpha1.NodeReadinessRuleSpec
	err := json.Unmarshal([]byte(rule.Annotations[fettlev1alpha1.ChartSpecAnnotation]), &ofChart)
	switch {
	case err != nil: // the chart did not create it
		return hints.Kubectl("edit", "nodereadinessrule", rule.Name)
	case rule.Spec.Suspend:
		return hints.Kubectl("patch", "nodereadinessrule", rule.Name, "--type=merge", "-p", `{"spec":{"suspend":null}}`)
	case !ofChart.DryRun: // this restores what the values give
		return hints.Kubectl("patch", "nodereadinessrule", rule.Name, "--type=merge", "-p", `{"spec":{"dryRun":false}}`)
	}
	return inValues(rule, "exampleRules.enabled=true")
}
