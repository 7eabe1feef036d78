package nodewright

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// longestInCluster is how long the name of a NodeWright may be in a cluster, in bytes: keys of annotations of nodes are made
// of it, such as nodeState_<name>, whose part after the prefix has 63 at most.
const longestInCluster = 53

// largestConfig is what the values of a ConfigMap may take together, in bytes. Source: ValidateConfigMap of Kubernetes.
const largestConfig = 1 << 20

// ValidateInCluster reports everything that is wrong with a NodeWright for a cluster, by the paths of its fields.
func ValidateInCluster(nw *v1alpha1.NodeWright) field.ErrorList {
	var all field.ErrorList
	if len(nw.Name) > longestInCluster {
		all = append(all, field.TooLong(field.NewPath("metadata", "name"), nw.Name, longestInCluster))
	}
	for _, name := range slices.Sorted(maps.Keys(nw.Spec.Packages)) {
		size := 0
		for _, value := range nw.Spec.Packages[name].ConfigMap {
			size += len(value)
		}
		if size > largestConfig {
			all = append(all, field.TooLong(field.NewPath("spec", "packages").Key(name).Child("configMap"), "", largestConfig))
		}
	}
	return append(all, Validate(nw)...)
}

// ValidatePolicyName reports that a NodeWright names a DeploymentPolicy that is not there. was is nil for a new one. A policy
// that was named before, and has gone since, speaks against no change of anything else.
func ValidatePolicyName(was, is *v1alpha1.NodeWright, there func(policy string) bool) field.ErrorList {
	name := is.Spec.DeploymentPolicy
	if name == "" || was != nil && was.Spec.DeploymentPolicy == name || there(name) {
		return nil
	}
	return field.ErrorList{field.NotFound(field.NewPath("spec", "deploymentPolicy"), name)}
}

// UsersOf are the names of the NodeWrights that name a DeploymentPolicy, also of those that are being deleted: what they
// uninstall is rolled out by it.
func UsersOf(policy string, nodeWrights []v1alpha1.NodeWright) []string {
	var names []string
	for i := range nodeWrights {
		if nodeWrights[i].Spec.DeploymentPolicy == policy {
			names = append(names, nodeWrights[i].Name)
		}
	}
	slices.Sort(names)
	return names
}

// mostNames that a message lists.
const mostNames = 10

// InUse says that a DeploymentPolicy cannot be deleted, with the names of those that use it.
func InUse(users []string) string {
	listed, more := users, ""
	if len(users) > mostNames {
		listed, more = users[:mostNames], fmt.Sprintf(" and %d more", len(users)-mostNames)
	}
	return fmt.Sprintf("it is in use by NodeWright %s%s; have them name another policy first", strings.Join(listed, ", "), more)
}
