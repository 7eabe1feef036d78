package spread

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/gpunames"
)

// InGPUPool reports whether a node has or had GPUs. Such nodes are one pool, and all others another. No selector of a rule or a
// policy narrows a pool, or they would disagree on a storm. host may be nil.
func InGPUPool(node *corev1.Node, host *fettlev1alpha1.Host) bool {
	checksGPUs := func(c corev1.NodeCondition) bool { return c.Type == fettlev1alpha1.ConditionGPUHardwareHealthy }
	if slices.ContainsFunc(node.Status.Conditions, checksGPUs) || hoststatus.HasGPUs(host) { // the condition outlasts the loss of the Host
		return true
	}
	// The controller's cache has the capacity only while a GPU is unhealthy.
	return listsGPUs(node.Status.Capacity) || listsGPUs(node.Status.Allocatable)
}

func listsGPUs(resources corev1.ResourceList) bool {
	for name := range resources {
		if gpunames.IsResource(name) {
			return true
		}
	}
	return false
}

// Counts reports whether a fault that began at a time counts towards a storm. takenOut is since when a person has had the node,
// or zero. That person's work is the likely cause of a later fault, which then costs no capacity either.
func Counts(began, takenOut time.Time) bool {
	return takenOut.IsZero() || began.Before(takenOut)
}
