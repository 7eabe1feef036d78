package planner

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/gpunames"
)

// NoGPUsOffered is the reason of the harm to a node that has stopped offering GPUs to pods.
const NoGPUsOffered = "NoGPUsOffered"

// OffersGPUs reports whether a pod can get a GPU or a share of one, from a device plugin or through DRA. Numbers and names are not
// compared, because they change with MIG and with sharing. host may be nil.
func OffersGPUs(node *corev1.Node, host *fettlev1alpha1.Host) bool {
	_, available := findGPUs(node.Status.Allocatable)
	return available || host != nil && host.Status.DRADriver != ""
}

// HasGPUCapacity reports whether a device plugin has registered GPUs, even if all are unhealthy.
func HasGPUCapacity(node *corev1.Node) bool {
	_, available := findGPUs(node.Status.Capacity)
	return available
}

// HasUnhealthyGPUs reports whether a device plugin has registered GPUs that are not allocatable. Those that its configuration
// leaves out are not in the capacity either.
func HasUnhealthyGPUs(node *corev1.Node) bool {
	for name, registered := range node.Status.Capacity {
		if gpunames.IsResource(name) && registered.Cmp(node.Status.Allocatable[name]) > 0 {
			return true
		}
	}
	return false
}

// HasWithdrawnGPUs reports whether a node has offered GPUs, and offers none now. The kubelet keeps the resource of a device plugin
// at zero, and the agent remembers a DRA driver. host may be nil.
func HasWithdrawnGPUs(node *corev1.Node, host *fettlev1alpha1.Host) bool {
	listed, _ := findGPUs(node.Status.Allocatable)
	return (listed || hoststatus.UsesDRA(host)) && !OffersGPUs(node, host)
}

// MissesGPUOffer reports whether a node offers no GPUs, and the gate, which may be nil, covers GPUs. A taint for a
// fault excuses it, because that can keep the pod of the device plugin off.
func MissesGPUOffer(gate *fettlev1alpha1.HealthGate, node *corev1.Node, host *fettlev1alpha1.Host) bool {
	return !OffersGPUs(node, host) && gatesCheck(orDefault(gate), fettlev1alpha1.ConditionGPUReady) && !isTaintedForFault(node)
}

func isTaintedForFault(node *corev1.Node) bool {
	service, _ := conditionOf(node, fettlev1alpha1.ConditionNoServiceNeeded)
	gpus, _ := conditionOf(node, fettlev1alpha1.ConditionGPUHardwareHealthy)
	faulty := service.Status == corev1.ConditionFalse || gpus.Status == corev1.ConditionFalse
	return faulty && slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return strings.HasPrefix(t.Key, "readiness.k8s.io/") && t.Effect != corev1.TaintEffectPreferNoSchedule
	})
}

// LostGPUOffer reports whether the node cannot pass the gate because it has stopped offering GPUs since the admission.
func (v *VerifyInput) LostGPUOffer() bool {
	before := HostBefore(v.Admission)
	return before != nil && before.OfferedGPUs && MissesGPUOffer(v.Gate, v.Node, v.Host)
}

func findGPUs(resources corev1.ResourceList) (listed, available bool) {
	for name, quantity := range resources {
		if !gpunames.IsResource(name) {
			continue
		}
		if quantity.Sign() > 0 {
			return true, true
		}
		listed = true
	}
	return listed, false
}
