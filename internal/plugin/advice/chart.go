package advice

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// InValues returns a shell comment that names a Helm value, or "" unless the chart created the object. An edit with kubectl would
// conflict with the next upgrade, and the plugin cannot know how the user runs Helm.
func InValues(object metav1.Object, value string) string {
	if object.GetAnnotations()[fettlev1alpha1.ChartSpecAnnotation] == "" {
		return ""
	}
	return "# in the Helm values, set " + value
}

// EditFleetPolicy returns how to change the FleetPolicy.
func EditFleetPolicy(policy *fettlev1alpha1.FleetPolicy, hints Hints) string {
	return cmp.Or(InValues(policy, "fleetPolicy.spec"), hints.Kubectl("edit", "fleetpolicy", fettlev1alpha1.FleetPolicyName))
}

// EditRepairPolicy returns how to edit a policy.
func EditRepairPolicy(o *fleet.Objects, name string, hints Hints) string {
	policy := fleet.Find(o.RepairPolicies, name)
	if policy == nil {
		return hints.Kubectl("edit", "repairpolicy", name)
	}
	return editRepairPolicy(policy, hints)
}

func editRepairPolicy(policy *fettlev1alpha1.RepairPolicy, hints Hints) string {
	return cmp.Or(InValues(policy, "repairPolicy.spec"), hints.Kubectl("edit", "repairpolicy", policy.Name))
}
