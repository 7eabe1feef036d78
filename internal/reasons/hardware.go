package reasons

// Class states what a hardware fault means for jobs. It is independent of the Severity.
type Class string

const (
	// Broken means that running jobs are failing.
	Broken Class = "broken"
	// NeedsService means that jobs may finish, but new ones should not start. Do not use it for a reason that a missing driver
	// can cause: the taint for this class would keep the pod that provides the driver off the node.
	NeedsService Class = "needs service"
	// ForInformation means that the node can take new jobs.
	ForInformation Class = "for information"
	// NotHardware marks the reasons of a hardware check whose usual cause is software or configuration.
	NotHardware Class = "not hardware"
)

// Urgency orders the faults of a check, which can report only one. It is 0 unless the reason is fatal or degraded.
func (r Reason) Urgency() int {
	switch {
	case r.Severity == Fatal:
		return 3
	case r.Severity != Degraded:
		return 0
	case r.Class == NeedsService:
		return 2
	default:
		return 1
	}
}

// OfClass returns the names of the reasons of a class.
func (t Table) OfClass(class Class) (names []string) {
	for _, r := range t {
		if r.Class == class {
			names = append(names, r.Name)
		}
	}
	return names
}

// GPUHardware names the Broken faults that a GPU or its bus reports. Do not add a reason that a missing or broken driver or
// fabric manager can cause: the taint for these faults would keep the pod that provides them off the node.
var GPUHardware = []string{
	"GPUFellOffTheBus", "GPUMissing", "GPULost", "GPUUnknownError", "GPUInterruptFault", "GPUNeedsReset", "GPUNeedsReboot",
	"RowRemapFailed", "SRAMThresholdExceeded", "NVLinkDown",
	"XidResetRequired", "XidRebootRequired", "XidFatal",
	"AMDGPULost", "NeuronHardwareError",
}

// DriverPending names the fatal reasons that a sound node reports until its drivers, and the services that need them, are installed.
var DriverPending = []string{
	"DriverNotLoaded", "GPUNotDriven", "DeviceNodeMissing", "NVMLLibraryMissing", "DriverLibraryMismatch", "NVMLFailed", "DriverVersionNotAccepted",
	"FabricManagerDown", "FabricNotReady", "InfiniBandDevicesMissing", "CSIDriverMissing",
}
