package kernellog

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the accelerator-log check.
const (
	AMDGPULost       = "AMDGPULost"
	AMDGPUNotStarted = "AMDGPUNotStarted"
	NeuronError      = "NeuronHardwareError"
)

// acceleratorReasons is part of the public API.
var acceleratorReasons = reasons.Table{
	{Name: AMDGPULost, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "an AMD compute GPU fell off the bus, or did not recover from a reset", Remedy: reasons.Reboot("drain the node and power-cycle it"), Action: "reseat or replace the GPU"},
	{Name: NeuronError, Severity: reasons.Fatal, Class: reasons.Broken, Lasts: reasons.UntilReboot, Description: "an AWS Inferentia or Trainium device had an uncorrectable error or a DMA error", Diagnosis: "read the action that the kernel log advises", Remedy: reasons.Reboot("drain the node and reboot it"), Action: "replace the instance"},
	{Name: AMDGPUNotStarted, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: reasons.PodMayFix, Description: "an AMD compute GPU is unusable because the driver could not start it", Diagnosis: amdInitDiagnosis, Remedy: reasons.Reboot("otherwise power-cycle the host"), Action: "test or replace the GPU"},
	UnreadableReason,
}

const amdInitDiagnosis = "check in the kernel log whether firmware is missing or the driver is too old for the GPU"

// amdPrefix starts a message about one GPU. Only some kernels repeat the driver's name.
const amdPrefix = `^amdgpu ` + pciObject + `: (?:amdgpu: )*`

// amdWorks matches the messages that show that a GPU has started, recovered or been replaced.
var amdWorks = &tally.Rule{
	Texts:   []string{") succeeded", "Initialized amdgpu ", enumeratedText},
	Pattern: tally.NewPattern(amdPrefix + `GPU reset\(\d+\) succeeded|^\[drm\] Initialized amdgpu .* for ` + pciObject + `|` + enumerated),
}

// amdInitRule returns the rule for a GPU that the driver could not start.
func amdInitRule(reason string) tally.Rule {
	return tally.Rule{
		Reason: reason, Texts: append([]string{"Fatal error during GPU init", "amdgpu_device_ip_init failed"}, FailedProbeTexts...),
		Pattern: tally.NewPattern(amdPrefix + `(?:Fatal error during GPU init|amdgpu_device_ip_init failed)|` + FailedProbe("amdgpu")),
		Except:  DeferredProbe, Ends: amdWorks,
	}
}

// acceleratorRules follows the conventions of kernelRules.
var acceleratorRules = []tally.Rule{
	{
		Reason: AMDGPULost, Texts: []string{"device lost from bus", "GPU Recovery Failed", "GPU reset(", "GPU reset end with ret"},
		Pattern: tally.NewPattern(amdPrefix + `(?:device lost from bus|GPU Recovery Failed|GPU reset\(\d+\) failed|GPU reset end with ret = -)`),
		Ends:    amdWorks,
	},
	{
		// The Neuron runtime logs this through the driver and may add a prefix. A quoted name or a path is not such a prefix.
		Reason: NeuronError, Texts: []string{"NEURON_HW_ERR="},
		Pattern: tally.NewPattern(`^[^"'/]*\bNEURON_HW_ERR=(?:\w+_UNCORRECTABLE|DMA)_ERROR\b(?:.* nd-id=(?P<object>\d+))?`),
		Except:  tally.NewPattern(`^(?:usb |audit: )`),
	},
	amdInitRule(AMDGPUNotStarted),
	{
		// The GPU is unknown, so the recovery of any GPU ends the fault.
		Reason: AMDGPULost, Texts: []string{"GPU Recovery Failed"}, Pattern: amdUnnamedFailure,
		Ends: &tally.Rule{Texts: amdWorks.Texts, Pattern: tally.NewPattern(`^amdgpu .*GPU reset\(\d+\) succeeded|^\[drm\] Initialized amdgpu `)},
	},
}

// amdUnnamedFailure matches a failed recovery as older kernels log it, without an address.
var amdUnnamedFailure = tally.NewPattern(`^\[drm:amdgpu_[^*]*\*ERROR\* GPU Recovery Failed`)

// amdDesktopRule finds the slots of AMD cards with a VGA or an audio function, even if they have left the bus since.
// It is never reported.
var amdDesktopRule = tally.Rule{
	Reason: "AMDDesktopCard", Texts: []string{": [1002:"},
	Pattern: tally.NewPattern(`^pci (?P<object>[0-9a-f:]+)\.[0-7]: \[1002:\w+\] type 00 class (?:` + classVGA + `|` + classAudio + `)`),
}

// desktopBaseline is the baseline key for the slots of AMD desktop cards.
const desktopBaseline = acceleratorCheck + "/desktop"

// acceleratorCheck is the name of the check, and the key of its baseline.
const acceleratorCheck = "accelerator-log"

// Accelerator is the "accelerator-log" check. It detects failures of AMD compute GPUs and AWS Neuron devices.
//
// It reads the log in the same way as Kernel, but only on a host that has had such a device since boot, or that has
// loaded amdgpu: its only GPU may have left the bus before the agent started.
var Accelerator = probes.Define(probes.Kind{
	Name:        acceleratorCheck,
	Condition:   "fettle.dev/GPUReady",
	Description: "Watches the kernel log for lost AMD compute GPUs and for hardware errors of AWS Inferentia and Trainium devices.",
	Reads:       "/dev/kmsg, or syslog(2) if that is not accessible; /sys/bus/pci/devices",
	Needs:       "CAP_SYSLOG",
	Costs:       "one search per log record, in a reader shared by all checks; one directory listing on a host without such devices",
	Reasons:     acceleratorReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Replayable:  true,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() ProcessesOption { return ProcessesOption{} }, newAcceleratorProbe)

func newAcceleratorProbe(env probes.Env, o ProcessesOption) probes.Probe {
	log := NewLog(env.KernelLog, acceleratorCheck, acceleratorRules, o.FromProcesses)
	p := &acceleratorProbe{env: env, present: make(chan struct{}), Log: log, table: acceleratorReasons, rules: acceleratorRules}
	p.review = func(faults []tally.Fault, now time.Duration) []tally.Fault {
		return slices.DeleteFunc(dropHarmlessAMDFaults(log, env.Host, faults, now), p.mayBeUnrelated)
	}
	p.desktopLog = NewLog(env.KernelLog, acceleratorCheck, []tally.Rule{amdDesktopRule}, o.FromProcesses)
	env.Baselines.Load(desktopBaseline, &p.desktopSlots)
	env.Baselines.Load(acceleratorCheck, &p.sawDevice)
	return p
}

type acceleratorProbe struct {
	builtInProbe
	env       probes.Env
	sawDevice bool              // stays true, because a lost device may no longer be listed
	vendors   map[string]string // from the previous scan, by address
	present   chan struct{}     // closed once the check needs the log
	once      sync.Once
	// desktopSlots holds the AMD desktop cards that /sys or desktopLog has shown in this boot.
	desktopSlots []string
	desktopLog   *Log
}

// Watch follows the log once the check needs it.
func (p *acceleratorProbe) Watch(ctx context.Context, trigger func()) {
	select {
	case <-ctx.Done():
	case <-p.present:
		var wg sync.WaitGroup
		wg.Go(func() { p.desktopLog.Watch(ctx, nil) })
		p.Log.Watch(ctx, trigger)
		wg.Wait()
	}
}

func (p *acceleratorProbe) Run(ctx context.Context) health.Result {
	p.sawDevice = p.sawDevice || p.log.IsReplay() || p.scanBus()
	var result health.Result
	if p.sawDevice || p.hasAMDDriver() {
		result = p.readLog(ctx)
	}
	p.sawDevice = p.sawDevice || result.Verdict == health.Fatal
	if !p.sawDevice {
		return probes.NotApplicable("found no AMD compute GPU or AWS Neuron device on the PCI bus")
	}
	p.env.Baselines.Save(acceleratorCheck, true)
	return result
}

func (p *acceleratorProbe) hasAMDDriver() bool {
	_, err := p.env.Host.Stat("/sys/module/amdgpu")
	return err == nil
}

func (p *acceleratorProbe) readLog(ctx context.Context) health.Result {
	p.once.Do(func() { close(p.present) })
	if p.log != nil {
		p.follow() // so that one pass over the log serves both sets of rules
	}
	cards, _, _, failure := p.desktopLog.ActiveFaults(ctx)
	if failure != nil {
		return *failure
	}
	for _, c := range cards {
		p.addDesktopSlot(c.Object)
	}
	return p.builtInProbe.Run(ctx)
}

// scanBus records the AMD desktop cards, and reports whether the host has an accelerator.
func (p *acceleratorProbe) scanBus() (found bool) {
	previous := p.vendors
	p.vendors = make(map[string]string, len(previous))
	for _, address := range blockdev.Entries(p.env.Host, pciDevices) {
		d := pciDevice{p.env.Host, address}
		vendor := previous[address]
		if vendor == "" {
			vendor = d.read("vendor")
		}
		p.vendors[address] = vendor
		switch vendor {
		case vendorAmazon:
			found = found || d.isNeuron()
		case vendorAMD:
			found = found || d.isAMDComputeGPU()
			if class := d.read("class"); strings.HasPrefix(class, classVGA) || strings.HasPrefix(class, classAudio) {
				p.addDesktopSlot(slotOf(address))
			}
		}
	}
	return found
}

func (p *acceleratorProbe) addDesktopSlot(slot string) {
	if !slices.Contains(p.desktopSlots, slot) {
		p.desktopSlots = append(p.desktopSlots, slot)
		p.env.Baselines.Save(desktopBaseline, p.desktopSlots)
	}
}

// mayBeUnrelated reports whether a lost GPU may be something other than a compute GPU.
func (p *acceleratorProbe) mayBeUnrelated(f tally.Fault) bool {
	switch {
	case p.reasonOf(f) != AMDGPULost:
		return false
	case f.Object == "":
		return !p.sawDevice || len(p.desktopSlots) > 0
	}
	return !IsOnBus(p.env.Host, f.Object) && slices.Contains(p.desktopSlots, slotOf(f.Object))
}

// dropHarmlessAMDFaults removes the faults of GPUs that have started since, or that the host does not compute on.
func dropHarmlessAMDFaults(log *Log, host *hostfs.Root, faults []tally.Fault, now time.Duration) []tally.Fault {
	return slices.DeleteFunc(faults, func(f tally.Fault) bool {
		switch log.reasonOf(f) {
		case AMDGPUInitFailed, AMDGPUNotStarted:
			return log.ResolveIfStarted(host, f, now) || !mayBeAMDComputeGPU(host, f.Object)
		case AMDGPULost:
			return !mayBeAMDComputeGPU(host, f.Object)
		}
		return false
	})
}

func mayBeAMDComputeGPU(host *hostfs.Root, address string) bool {
	return !IsOnBus(host, address) || pciDevice{host, address}.isAMDComputeGPU()
}
