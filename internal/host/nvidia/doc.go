// Package nvidia discovers a host's NVIDIA hardware and software: GPUs and NVSwitches on the PCI bus, the kernel
// module, the driver's NVML library, and the data that NVML reports. Its scan of the PCI bus also lists AMD GPUs.
//
// This process never calls NVML, because a hung driver or a missing symbol would block or crash the agent. The child
// process nvmlprobe makes the calls, also those to CUDA, and is the only binary that needs cgo. Package protocol defines their messages.
//
// The package does not evaluate health and does not depend on the checks.
package nvidia
