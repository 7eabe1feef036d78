package faults

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/gpunames"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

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

// GPUsNotAllocatable is the reason with which an agent reports that the kubelet can allocate fewer GPUs than the driver lists.
const GPUsNotAllocatable = "GPUsNotAllocatable"

// IsExplainedShortage reports whether a check finds too few allocatable GPUs for a cause that a restart of the device plugin does
// not remove: the plugin is configured to register fewer, or the node has a fault that needs its own repair.
func (h Health) IsExplainedShortage(c *fettlev1alpha1.HostCheck) bool {
	if c.Reason != GPUsNotAllocatable {
		return false
	}
	return !HasUnhealthyGPUs(h.Node) || slices.ContainsFunc(h.Checks, builtin.StopsJobs)
}

// OfferedGPUsUntil reports whether a node may have offered GPUs until a fault, which can make all of them unhealthy or stop the DRA
// driver. fault may be nil.
func (h Health) OfferedGPUsUntil(fault *fettlev1alpha1.Trigger) bool {
	switch {
	case HasGPUCapacity(h.Node):
		return true
	case !hoststatus.UsesDRA(h.Host):
		return false
	case fault == nil:
		return true
	}
	stoppedEarlier := func(c fettlev1alpha1.HostCheck) bool {
		return builtin.Reason(c.Reason).WithholdsGPUs && c.Since.Before(&fault.Since)
	}
	return !slices.ContainsFunc(h.Checks, stoppedEarlier)
}
