package catalogue

import (
	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/reasons"
)

var gpuHardwareFaults = health.Faults{
	Condition: fettlev1alpha1.ConditionGPUHardwareHealthy,
	Reasons:   reasons.GPUHardware,
	DroppedBy: []string{gpu.DriverNotLoaded, gpu.DeviceNodeMissing, gpu.NVMLLibraryMissing, gpu.DriverLibraryMismatch},
}
