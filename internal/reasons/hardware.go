package reasons

// GPUHardware names the faults that a GPU or its bus reports. Do not add a reason that a missing or broken driver or fabric
// manager can cause: the taint for these faults would keep the pod that provides them off the node.
var GPUHardware = []string{
	"GPUFellOffTheBus", "GPUMissing", "GPULost", "GPUInterruptFault", "GPUNeedsReset", "GPUNeedsReboot",
	"RowRemapFailed", "SRAMThresholdExceeded", "NVLinkDown",
	"XidResetRequired", "XidRebootRequired", "XidFatal",
	"AMDGPULost", "NeuronHardwareError",
}
