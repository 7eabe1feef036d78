package planner

import (
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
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

// HasWithdrawnGPUs reports whether a device plugin has offered GPUs, and offers none now. The kubelet keeps their resource at zero.
func HasWithdrawnGPUs(node *corev1.Node) bool {
	listed, available := findGPUs(node.Status.Allocatable)
	return listed && !available
}

// MissesGPUOffer reports whether a node offers no GPUs, and the gate, which may be nil, covers GPUs.
func MissesGPUOffer(gate *fettlev1alpha1.HealthGate, node *corev1.Node, host *fettlev1alpha1.Host) bool {
	return !OffersGPUs(node, host) && gatesCheck(orDefault(gate), fettlev1alpha1.ConditionGPUReady)
}

// LostGPUOffer reports whether the node cannot pass the gate because it has stopped offering GPUs since the admission.
func (v *VerifyInput) LostGPUOffer() bool {
	before := HostBefore(v.Admission)
	return before != nil && before.OfferedGPUs && MissesGPUOffer(v.Gate, v.Node, v.Host)
}

func findGPUs(resources corev1.ResourceList) (listed, available bool) {
	for name, quantity := range resources {
		if isGPU(name) {
			listed = true
			available = available || quantity.Sign() > 0
		}
	}
	return listed, available
}

// isGPU recognizes names such as nvidia.com/gpu.shared, volcano.sh/vgpu-number, nvidia.com/mig-1g.10gb and amd.com/cpx_nps4. The
// vendor alone is not enough, because the resources of network cards have the same domains.
func isGPU(resource corev1.ResourceName) bool {
	domain, name, _ := strings.Cut(string(resource), "/")
	switch {
	case domain == "rdma":
		return false
	case domain == "nvidia.com" && strings.HasPrefix(name, "mig-"), domain == "amd.com" && strings.Contains(name, "_nps"):
		return true
	}
	return strings.HasPrefix(name, "gpu") || strings.HasPrefix(name, "vgpu")
}
