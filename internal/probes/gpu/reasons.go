package gpu

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// condition is the node condition that the GPU checks feed.
const condition = "fettle.dev/GPUReady"

// Reasons shared by several checks.
const (
	PCIUnreadable   = "PCIUnreadable"
	DriverNotLoaded = "DriverNotLoaded"
	GPUMissing      = "GPUMissing"
	GPULost         = "GPULost"
	GPUNeedsReset   = "GPUNeedsReset"
	GPUOverheating  = "GPUOverheating"
	GPUNotSampled   = "GPUNotSampled"
)

var (
	pciUnreadable   = reasons.Reason{Name: PCIUnreadable, Severity: reasons.Unknown, Description: "the host's PCI bus could not be read", Action: "see the message; the agent needs the host's /sys"}
	driverNotLoaded = reasons.Reason{Name: DriverNotLoaded, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverAbsent, Description: "there is a GPU on the PCI bus, but its kernel module, nvidia or amdgpu, is not loaded or failed to initialise", Diagnosis: "search dmesg for NVRM or amdgpu", Action: "load the module with modprobe, or reinstall the driver; after a kernel update the module may need to be rebuilt"}
	gpuNotDriven    = reasons.Reason{Name: GPUNotDriven, Severity: reasons.Fatal, Class: reasons.NotHardware, Driver: reasons.DriverStarting, Description: "the driver is loaded but does not manage a GPU that is on the PCI bus", Action: "search dmesg for NVRM and the PCI address in the message; the kernel module may be too old or of the wrong type for the GPU, its firmware file may be missing, another driver such as nouveau may be bound to it, or the GPU may be broken"}
	gpuRejected     = reasons.Reason{Name: GPURejected, Severity: reasons.Degraded, Class: reasons.NeedsService, Driver: reasons.DriverFaulty, Description: "the driver rejects a GPU, although it works with others of the same model", Diagnosis: "search dmesg for the GPU's PCI address; a message that blames the driver's version is misleading here", Remedy: reasons.Reboot("power-cycle the host"), Action: "reseat or replace the GPU"}
	gpuMissing      = reasons.Reason{Name: GPUMissing, Severity: reasons.Fatal, Class: reasons.Broken, Description: "an expected GPU is missing", Diagnosis: "search dmesg for the GPU's PCI address", Remedy: reasons.Reboot("power-cycle the host"), Action: "reseat or replace the GPU, and inspect its slot"}
	gpuLost         = reasons.Reason{Name: GPULost, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "the driver has lost a GPU: it fell off the bus or is not responding", Diagnosis: "search dmesg for Xid 79 and earlier errors", Remedy: reasons.Reboot("drain the node and reboot or power-cycle it"), Action: "reseat or replace the GPU, and inspect its slot and power cables"}
	gpuNeedsReset   = reasons.Reason{Name: GPUNeedsReset, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "a GPU reports that it needs a reset", Remedy: reasons.Reboot("stop the workloads on the GPU and reset it with nvidia-smi --gpu-reset -i ADDRESS, or reboot the node"), Action: "test or replace the GPU"}
	gpuOverheating  = reasons.Reason{Name: GPUOverheating, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a GPU or its memory has stayed at its slowdown temperature for 5 minutes, or the GPU is throttled almost all the time because of its temperature", Action: "check the host's fans, airflow and coolant; if only one GPU is affected, inspect its heat sink"}
	gpuNotSampled   = reasons.Reason{Name: GPUNotSampled, External: true, Severity: reasons.Unknown, Description: "NVML returned no sample, or the data that this check needs is missing for a GPU", Action: "see the results of the gpu-nvml and gpu-devices checks"}
)

// findGPUs scans the PCI bus. If the scan fails or finds no GPU to check, earlyResult is the check's result.
func findGPUs(machine *nvidia.System) (found nvidia.Inventory, earlyResult *health.Result) {
	return findRecentGPUs(machine, 0)
}

// findRecentGPUs is findGPUs for a check that can share the scan of gpu-nvml, as it shares the sample.
func findRecentGPUs(machine *nvidia.System, maxAge time.Duration) (found nvidia.Inventory, earlyResult *health.Result) {
	found, err := machine.RecentInventory(maxAge)
	switch {
	case err != nil:
		r := probes.ResultFor(reasons.Table{pciUnreadable}, PCIUnreadable, "%v", err)
		return found, &r
	case len(found.GPUs) > 0:
		return found, nil
	case len(found.PassedThrough) > 0:
		r := probes.NotApplicable("all NVIDIA GPUs on this host are passed through to virtual machines")
		return found, &r
	default:
		r := probes.NotApplicable("there is no NVIDIA GPU on the PCI bus")
		return found, &r
	}
}

const checkDevices = "gpu-devices"

// checkNVML is the name of the check on which the per-GPU checks depend.
const checkNVML = "gpu-nvml"

// sampleTimeout is how long a run waits for a sample. Initialising many GPUs is slow when persistence mode is off.
const sampleTimeout = 20 * time.Second

// maxSampleAge is the maximum age of a sample for the per-GPU checks. gpu-nvml takes a new one every 30 seconds.
const maxSampleAge = 40 * time.Second

// sampler provides NVML samples to one check.
type sampler struct {
	machine      *nvidia.System
	lastSampleAt time.Time // when the last returned sample was taken
}

// next returns a reading that is at most age old and that this check has not used yet. Thresholds count runs, so one
// sample must not be counted several times.
func (s *sampler) next(ctx context.Context, age time.Duration) nvidia.Reading {
	r := s.machine.Sample(ctx, min(age, time.Since(s.lastSampleAt)))
	s.lastSampleAt = r.At
	return r
}

// sample returns an NVML sample of the host's GPUs. If there is none, earlyResult is the check's result.
func (s *sampler) sample(ctx context.Context) (sample protocol.Sample, earlyResult *health.Result) {
	if _, earlyResult := findRecentGPUs(s.machine, maxSampleAge); earlyResult != nil {
		return sample, earlyResult
	}
	reading := s.next(ctx, maxSampleAge)
	if reading.Problem != nil || reading.Sample.Failed != nil {
		r := probes.ResultFor(reasons.Table{gpuNotSampled}, GPUNotSampled, "no NVML sample is available")
		return sample, &r
	}
	return reading.Sample, nil
}

// NVML calls that several checks depend on. The names are matched as prefixes.
const (
	callFields  = "nvmlDeviceGetFieldValues"
	callMIGMode = "nvmlDeviceGetMigMode"
)

// partitionCalls are the calls that report a GPU's MIG partitions.
var partitionCalls = []string{callMIGMode, "nvmlDeviceGetMaxMigDeviceCount", "nvmlDeviceGetMigDeviceHandleByIndex"}

// findFailure returns the failure of one of the given calls, or nil. A lost GPU also counts, because no further calls
// are made for it.
func findFailure(d protocol.Device, calls ...string) *protocol.Failure {
	for i, f := range d.Failures {
		if f.Code == protocol.GPUIsLost || slices.ContainsFunc(calls, func(call string) bool { return strings.HasPrefix(f.Call, call) }) {
			return &d.Failures[i]
		}
	}
	return nil
}

// unknownIfCallsFailed returns r, or an Unknown result if one of the calls that r depends on failed, because missing
// data does not mean healthy. It keeps a result that takes the node out of service, since the missing data could not
// improve it.
func unknownIfCallsFailed(table reasons.Table, r health.Result, devices []protocol.Device, calls ...string) health.Result {
	var unresponsive []string
	for _, d := range devices {
		if f := findFailure(d, calls...); f != nil {
			unresponsive = append(unresponsive, d.PCI+" ("+f.Call+" failed: "+f.Code.String()+")")
		}
	}
	if len(unresponsive) == 0 {
		return r
	}
	return orUnknownResult(table, r, probes.ResultFor(reasons.Table{gpuNotSampled}, GPUNotSampled, "NVML error: GPU %s", joinSorted(unresponsive)))
}

// orUnknownResult returns the faults of r that take the node out of service, or else unknown.
func orUnknownResult(table reasons.Table, r, unknown health.Result) health.Result {
	serious := slices.DeleteFunc(r.All(), func(one health.Result) bool { return !stopsNewJobs(table, one) })
	return health.First(append(serious, unknown)...)
}

// deviceFault returns a result about some devices, or the zero Result if there are none. Its message is prefix and their descriptions.
func deviceFault(table reasons.Table, reason, prefix string, devices []string) health.Result {
	if len(devices) == 0 {
		return health.Result{}
	}
	return probes.ResultFor(table, reason, "%s%s", prefix, joinSorted(devices)).About(addressesIn(devices)...)
}

// gpuFaults returns the faults of the GPUs that have each reason, in the order of table. It is the zero Result if there are none.
func gpuFaults(table reasons.Table, byReason map[string][]string) (all health.Result) {
	for _, r := range table {
		all = health.First(all, deviceFault(table, r.Name, "GPU ", byReason[r.Name]))
	}
	return all
}

// firstFault returns the fault whose reason comes first in table. Its message also names the parts with other faults.
func firstFault(table reasons.Table, faults []health.Result) (first health.Result, found bool) {
	var named []string
	for _, reason := range table {
		for _, f := range faults {
			others := slices.DeleteFunc(f.Subjects.List(), func(part string) bool { return slices.Contains(named, part) })
			switch {
			case f.Reason != reason.Name:
				continue
			case found && len(others) > 0:
				first.Message += "; also " + f.Reason + " on " + joinSorted(others)
			}
			first = health.First(first, f)
			found = true
			named = append(named, others...)
		}
	}
	return first, found
}

// stopsNewJobs reports whether a result is fatal, or has a reason of table that needs service.
func stopsNewJobs(table reasons.Table, r health.Result) bool {
	return r.Verdict == health.Fatal || slices.Contains(table.OfClass(reasons.NeedsService), r.Reason)
}

// addresses returns the PCI addresses of devices, in the same order.
func addresses(devices []nvidia.PCIDevice) []string {
	var list []string
	for _, d := range devices {
		list = append(list, d.Address)
	}
	return list
}

// pciAddress matches a PCI address in sysfs format.
var pciAddress = regexp.MustCompile(`[0-9a-f]{4,}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]`)

// addressesIn returns the PCI address that each description of a faulty device names.
func addressesIn(descriptions []string) (list []string) {
	for _, d := range descriptions {
		list = append(list, pciAddress.FindString(d))
	}
	return list
}

// maxListed is the maximum number of items listed in a message. It is enough for a host with 16 GPUs.
const maxListed = 16

// joinSorted sorts items in place, removes duplicates and formats at most maxListed of them for a message.
func joinSorted(items []string) string {
	slices.Sort(items)
	items = slices.Compact(items)
	if len(items) > maxListed {
		return strings.Join(items[:maxListed], ", ") + " and more"
	}
	return strings.Join(items, ", ")
}
