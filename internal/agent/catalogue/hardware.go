package catalogue

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// driverMissing are the reasons that a pod may have to repair, so they must not lead to a taint for hardware.
var driverMissing = []string{
	gpu.DriverNotLoaded, gpu.DeviceNodeMissing, gpu.NVMLLibraryMissing, gpu.DriverLibraryMismatch, gpu.FabricNotReady, gpu.FabricManagerDown,
	gpu.InfiniBandDevicesMissing,
}

// hardwareFaults returns what a kind of check contributes to the conditions for hardware.
func hardwareFaults(k probes.Kind) (all []health.Faults) {
	if k.Condition == gpu.PCI.Condition {
		all = append(all, health.Faults{Condition: fettlev1alpha1.ConditionGPUHardwareHealthy, Reasons: reasons.GPUHardware, DroppedBy: driverMissing})
	}
	if names := k.Reasons.OfClass(reasons.NeedsService); len(names) > 0 {
		all = append(all, health.Faults{Condition: fettlev1alpha1.ConditionNoServiceNeeded, Reasons: names, IncludeDegraded: true, DroppedBy: driverMissing})
	}
	return all
}
