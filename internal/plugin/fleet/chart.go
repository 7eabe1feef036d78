package fleet

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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
	command := hints.Kubectl("edit", "repairpolicy", name)
	if policy := find(o.RepairPolicies, name); policy != nil {
		return cmp.Or(inValues(policy, "repairPolicy.spec"), command)
	}
	return command
}
