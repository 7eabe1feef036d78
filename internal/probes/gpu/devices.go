package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-devices check.
const (
	GPUUnknownError  = "GPUUnknownError"
	InfoROMCorrupted = "InfoROMCorrupted"
	GPUCallFailing   = "GPUCallFailing"
)

// devicesReasons are part of the public API. The GPU failures are ordered by priority, worst first.
var devicesReasons = reasons.Table{
	gpuLost, gpuNeedsReset, gpuMissing,
	{Name: GPUUnknownError, Severity: reasons.Fatal, Class: reasons.Broken, Description: "several NVML calls keep returning Unknown Error for a GPU, although the driver works", Remedy: reasons.Reboot("drain the node and reboot it"), Action: "test the GPU, and replace it if it fails"},
	gpuNotDriven, gpuRejected,
	{Name: InfoROMCorrupted, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a GPU's infoROM, which stores its configuration and error counters, is corrupted", Action: "plan to replace the GPU; its error counters are unreliable"},
	{Name: GPUCallFailing, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "an NVML call for a GPU returns an error", Action: "see the message for the call, and search dmesg for NVRM and the PCI address"},
	gpuNotSampled, pciUnreadable,
}

// Devices is the "gpu-devices" check. It verifies that the driver can reach every GPU on the PCI bus.
//
// It compares NVML's device list with the PCI bus, and reports calls that fail because a GPU is lost, needs a reset or
// has another error. GPUs that the driver is configured to exclude, or that are passed through to virtual machines, are
// not expected. A GPU is not missing if the kernel log shows that the driver is unsuitable for it.
var Devices = probes.Define(probes.Kind{
	Name:        checkDevices,
	Condition:   condition,
	Description: "Checks that NVML can reach every GPU on the PCI bus, and reports the address of any GPU that is lost, needs a reset or keeps returning Unknown Error.",
	Reads:       "the list of GPUs and the failed calls from NVML; the kernel log, if NVML does not list a GPU",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     devicesReasons,
	Interval:    30 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 2, Success: 3},
	DependsOn:   []string{checkNVML},
}, func() NoOptions { return NoOptions{} }, func(env probes.Env, _ NoOptions) probes.Probe {
	return &devicesProbe{sampler: &sampler{machine: env.NVIDIA}, driverLog: newDriverLog(env)}
})

// NoOptions is the options type of checks that have no options.
type NoOptions struct{}

type devicesProbe struct {
	*sampler
	driverLog
	unknownErrors unknownErrorTracker
}

func (p *devicesProbe) Run(ctx context.Context) health.Result {
	found, earlyResult := findGPUs(p.machine)
	if earlyResult != nil {
		return *earlyResult
	}
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	var expected []string
	rejected := rejectedGPUs(p.machine, found.GPUs) // gpu-driver reports them
	for _, d := range found.GPUs {
		known, err := p.machine.DriverGPUInfo(d.Address)
		if err == nil && known != nil && known.Excluded || slices.Contains(rejected, d.Address) {
			continue
		}
		expected = append(expected, d.Address)
	}
	var undriven health.Result
	if reason, _ := unreachedReason(sample.Unreached); reason == GPUMissing {
		var explained []string
		unlisted := unlistedGPUs(expected, sample)
		working := slices.DeleteFunc(slices.Clone(expected), func(address string) bool { return slices.Contains(unlisted, address) })
		explained, undriven = p.explain(ctx, unlisted, func(address string) bool { return p.machine.SharesModel(address, working) })
		expected = slices.DeleteFunc(expected, func(address string) bool { return slices.Contains(explained, address) })
	}
	return health.Worst(evaluateDevices(expected, sample, p.unknownErrors.observe(expected, sample, time.Now())), undriven)
}

// evaluateDevices compares the expected GPUs with an NVML sample and reports the worst problem. lasting lists the GPUs
// that keep returning Unknown Error.
func evaluateDevices(expected []string, sample protocol.Sample, lasting []string) health.Result {
	broken := map[string][]string{}
	for _, d := range sample.Devices {
		if slices.Contains(lasting, d.PCI) {
			broken[GPUUnknownError] = append(broken[GPUUnknownError], d.PCI)
		}
		// One call stands for those that fail in the same way, so that the message has room for every GPU.
		for _, f := range slices.CompactFunc(slices.Clone(d.Failures), func(a, b protocol.Failure) bool { return a.Code == b.Code }) {
			reason, detail := reasonOfFailure(f), d.PCI
			if reason == GPUCallFailing {
				detail += " (" + f.Call + " failed: " + f.Code.String() + ")"
			}
			broken[reason] = append(broken[reason], detail)
		}
	}
	missing, suffix := unreachedReason(sample.Unreached)
	unlisted := unlistedGPUs(expected, sample)
	for _, address := range unlisted {
		reason := missing
		if unknownErrorExplains(unlisted, sample.Unreached) && !slices.Contains(lasting, address) {
			reason = GPUCallFailing
		}
		broken[reason] = append(broken[reason], address+suffix)
	}
	var faults health.Result
	for _, r := range devicesReasons {
		faults = health.First(faults, deviceFault(devicesReasons, r.Name, messagePrefixes[r.Name]+": GPU ", broken[r.Name]))
	}
	return health.First(faults, probes.OK("NVML reaches %s", joinSorted(expected)))
}

// unlistedGPUs returns the expected GPUs that are not among the sample's devices.
func unlistedGPUs(expected []string, sample protocol.Sample) []string {
	return notReporting(expected, sample.Devices, func(protocol.Device) bool { return true })
}

// unreachedReason returns the reason for GPUs that NVML does not list. If NVML's error has no specific reason, it also
// returns that error as a message suffix. NVML counts unreachable GPUs but does not identify them.
func unreachedReason(unreached []protocol.Unreached) (reason, suffix string) {
	reason = GPUMissing
	for _, u := range unreached {
		switch r := reasonOfFailure(u.Failure); {
		case r == GPUCallFailing:
			suffix = " (" + u.Call + " failed: " + u.Code.String() + ")"
		case rank(r) < rank(reason):
			reason = r
		}
	}
	if reason != GPUMissing {
		return reason, ""
	}
	return reason, suffix
}

func rank(reason string) int {
	return slices.IndexFunc(devicesReasons, func(r reasons.Reason) bool { return r.Name == reason })
}

// messagePrefixes maps each reason to the start of its message.
var messagePrefixes = map[string]string{
	GPULost: "lost", GPUNeedsReset: "must be reset", GPUMissing: "on the PCI bus but not listed by NVML",
	GPUUnknownError: "NVML keeps returning Unknown Error", InfoROMCorrupted: "corrupted infoROM", GPUCallFailing: "NVML error",
}

func reasonOfFailure(f protocol.Failure) string {
	switch f.Code {
	case protocol.GPUIsLost:
		return GPULost
	case protocol.ResetRequired:
		return GPUNeedsReset
	case protocol.CorruptedInfoROM:
		return InfoROMCorrupted
	default:
		return GPUCallFailing
	}
}
