package maintenance

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// GPUsNotAllocatable is the reason with which an agent reports that the kubelet can allocate fewer GPUs than the driver lists.
const GPUsNotAllocatable = "GPUsNotAllocatable"

// IsExplainedShortage reports whether a check finds too few allocatable GPUs for a cause that a restart of the device plugin does
// not remove: the plugin is configured to register fewer, or the node has a fault that needs its own repair.
func (h Health) IsExplainedShortage(c *fettlev1alpha1.HostCheck) bool {
	if c.Reason != GPUsNotAllocatable {
		return false
	}
	return !planner.HasUnhealthyGPUs(h.Node) || slices.ContainsFunc(h.Checks, builtin.StopsJobs)
}

// offeredGPUsUntil reports whether a node may have offered GPUs until a fault, which can make all of them unhealthy or stop the DRA
// driver. fault may be nil.
func (h Health) offeredGPUsUntil(fault *fettlev1alpha1.Trigger) bool {
	switch {
	case planner.HasGPUCapacity(h.Node):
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
