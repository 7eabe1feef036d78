package gpu

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-nvlink check.
const (
	NVLinkDown       = "NVLinkDown"
	NVLinkReduced    = "NVLinkReduced"
	NVLinkRecovering = "NVLinkRecovering"
	NVLinkErrors     = "NVLinkErrors"
	NVLinkTraining   = "NVLinkTraining"
)

// nvlinkReasons are part of the public API.
var acceptFewerLinks = reasons.Agent.Run("if the GPU is meant to have fewer links than the others", "inventory accept")

var nvlinkReasons = reasons.Table{
	{Name: NVLinkDown, Severity: reasons.Fatal, Class: reasons.Broken, Description: "an NVLink is inactive on a host whose GPUs need all their links", Diagnosis: "search dmesg for Xid 74 and SXid", Remedy: reasons.Reboot("drain the node and reset its GPUs or reboot"), Action: "inspect the GPU, its bridge and the NVSwitches, and replace the broken part", Command: acceptFewerLinks},
	fabricNotReady,
	{Name: NVLinkReduced, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "an NVLink is inactive although it was active, is configured to be, or is active on other GPUs of the same model", Diagnosis: "search dmesg for Xid 74", Remedy: reasons.Reset("schedule a GPU reset"), Action: "check the bridge between the GPUs", Command: acceptFewerLinks},
	{Name: NVLinkRecovering, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a GPU's NVLinks repeatedly go down and recover", Diagnosis: "search dmesg for Xid 74", Action: "inspect the GPU, its bridge and the NVSwitches before a link fails permanently"},
	{Name: NVLinkErrors, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "a GPU's NVLinks have many transmission errors", Action: "inspect the GPU, its bridge and the NVSwitches; errors are corrected by retransmission, which reduces bandwidth"},
	{Name: NVLinkTraining, Severity: reasons.Unknown, Description: "an NVLink is not active yet, shortly after the host or the driver started", Action: "wait; a link that stays inactive is reported as a fault within 5 minutes"},
	gpuNotSampled, pciUnreadable,
}

// NVLinkOptions configures the gpu-nvlink check.
type NVLinkOptions struct {
	Links      int           `key:"links" doc:"number of active NVLinks required per GPU, e.g. 18 for an H100 in an HGX; 0: all links on a host with NVSwitches, otherwise the highest number that has been active since boot, or that other GPUs of the same model imply" min:"0" max:"36"`
	Required   bool          `key:"required" doc:"treat an inactive link as fatal even on a host without NVSwitches"`
	Recoveries int           `key:"recoveries" doc:"report degraded while a GPU's links have at least this many recoveries within window; 0: off" min:"0"`
	Errors     int           `key:"errors" doc:"report degraded while a GPU's links have at least this many CRC errors and replays within window; 0: off" min:"0"`
	Window     time.Duration `key:"window" doc:"time window over which recoveries and errors are counted" min:"1m" max:"24h"`
}

// NVLink is the "gpu-nvlink" check. It verifies that the GPUs' NVLinks are active.
//
// It reads the state of each link and the recovery and error counters from NVML. GPUs in MIG mode are skipped, because
// they do not use their links. The NVSwitches of B200 and GB200 systems are not PCI devices, so GPUs that report a fabric
// count as connected to switches. Link history is kept until reboot, also across agent restarts. In shared NVSwitch
// mode, the GPUs that no partition connects are skipped too.
var NVLink = probes.Define(probes.Kind{
	Name:        "gpu-nvlink",
	Condition:   condition,
	Description: "Checks that the GPUs' NVLinks are active, and counts their recoveries and errors.",
	Reads:       "the state, recoveries and errors of each link from NVML; if links are down, /proc/uptime, FABRIC_MODE from fabricmanager.cfg and the fabric manager's state from systemd",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     nvlinkReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 3, Success: 3},
	DependsOn:   []string{checkNVML},
}, func() NVLinkOptions { return NVLinkOptions{Recoveries: 3, Window: time.Hour} }, func(env probes.Env, o NVLinkOptions) probes.Probe {
	l := &nvlinkProbe{sampler: &sampler{machine: env.NVIDIA}, baselines: env.Baselines, inventory: env.Inventory, nvlinkEvaluator: newNVLinkEvaluator(o)}
	l.host = env.Host
	l.replacements = env.Replacements
	l.systemd = unitsOf(env)
	l.isVirtual = sync.OnceValue(func() bool { return identity.IsVirtualOrCloud(env.Host) })
	l.baselines.Load(nvlinkBaseline, &l.nvlinkState)
	return l
})

// nvlinkBaseline is the baseline key for nvlinkState.
const nvlinkBaseline = "gpu-nvlink"

type nvlinkProbe struct {
	*sampler
	baselines    *baselines.Store
	inventory    *inventory.Store
	systemd      probes.UnitLister
	host         *hostfs.Root
	isVirtual    func() bool
	replacements *probes.Replacements
	// notReadyAt is the time of the last run in which the driver or the fabric was not ready.
	notReadyAt time.Time
	*nvlinkEvaluator
}

func (p *nvlinkProbe) Run(ctx context.Context) health.Result {
	found, earlyResult := findGPUs(p.machine)
	if earlyResult != nil {
		return *earlyResult
	}
	sample, earlyResult := p.sample(ctx)
	now := time.Now()
	if earlyResult != nil {
		p.notReadyAt = now
		return *earlyResult
	}
	for _, address := range p.replacements.Take(nvlinkBaseline) { // a new GPU still needs all links
		delete(p.RecentRecoveries, address)
		delete(p.RecentErrors, address)
	}
	result := p.evaluateHost(ctx, found, sample.Devices, now)
	result = p.allowForTraining(result, sample.Devices, now)
	p.baselines.Save(nvlinkBaseline, p.nvlinkState)
	p.machine.ExpectReset("gpu-nvlink", reportsInactiveLinks(result))
	return unknownIfCallsFailed(nvlinkReasons, result, sample.Devices, callLinkState, callMIGMode, callFields)
}

func reportsInactiveLinks(r health.Result) bool {
	return r.Reason == NVLinkDown || r.Reason == NVLinkReduced
}

// evaluateHost evaluates the links according to how the host's GPUs are connected.
func (p *nvlinkProbe) evaluateHost(ctx context.Context, found nvidia.Inventory, devices []protocol.Device, now time.Time) health.Result {
	hasSwitches := len(found.Switches) > 0
	switched := hasSwitches || slices.ContainsFunc(devices, isOnFabric)
	if switched && slices.ContainsFunc(devices, isDisconnected) && p.machine.SharesSwitches() {
		return p.evaluateShared(devices, now)
	}
	// A direct link is down at both ends if one GPU is in MIG mode or belongs to a virtual machine.
	lacksPeers := len(found.PassedThrough) > 0 || slices.ContainsFunc(devices, isInMIGMode)
	if lacksPeers && !switched && !p.Required {
		clear(p.MaxActive)
	}
	result := p.evaluate(devices, hasSwitches, now)
	if result.Reason == NVLinkDown && hasSwitches && p.isManagerPending(ctx, devices) {
		result.Reason = FabricNotReady
		result.Message = fabricManagerUnit + " is not active; " + result.Message
	}
	inferable := p.Links == 0 && !hasSwitches && !lacksPeers
	if inferable && result.Verdict != health.NotApplicable && result.Reason != FabricNotReady {
		return p.withInferredFault(result, devices)
	}
	return result
}

func isInMIGMode(d protocol.Device) bool { return d.MIG != nil && d.MIG.Enabled }

// showsLinks reports whether a GPU uses its links, and their states could be read.
func showsLinks(d protocol.Device) bool {
	return !isInMIGMode(d) && findFailure(d, callLinkState, callMIGMode) == nil
}

const callLinkState = "nvmlDeviceGetNvLinkState"

type nvlinkEvaluator struct {
	NVLinkOptions
	nvlinkState
}

// nvlinkState holds the link history of each GPU, keyed by PCI address.
type nvlinkState struct {
	MaxActive        map[string]int            `json:"most"` // highest number of active links observed
	RecentRecoveries map[string]*counterWindow `json:"recovered"`
	RecentErrors     map[string]*counterWindow `json:"erred"`
}

func newNVLinkEvaluator(o NVLinkOptions) *nvlinkEvaluator {
	return &nvlinkEvaluator{NVLinkOptions: o, MaxActive: map[string]int{}, RecentRecoveries: map[string]*counterWindow{}, RecentErrors: map[string]*counterWindow{}}
}

func (e *nvlinkEvaluator) evaluate(devices []protocol.Device, hasSwitches bool, now time.Time) health.Result {
	var down, broken, recovering, failing []string
	linked, wired := 0, hasSwitches
	for _, d := range devices {
		switched := hasSwitches || len(devices) > 1 && isOnFabric(d)
		wanted := e.requiredLinks(d, devices, switched)
		if len(d.Links) == 0 && wanted == 0 || !showsLinks(d) {
			continue
		}
		linked++
		active, inactive := 0, []int{}
		for i := range max(len(d.Links), wanted) {
			if i < len(d.Links) && d.Links[i] {
				active++
			} else {
				inactive = append(inactive, i)
			}
		}
		e.MaxActive[d.PCI] = max(e.MaxActive[d.PCI], active)
		wired = wired || switched && active > 0 && active >= wanted // a GPU with all its links shows that the others should have them
		if active < wanted {
			detail := fmt.Sprintf("%s has %d of %d (inactive: %s)", d.PCI, active, wanted, joinInts(inactive))
			down = append(down, detail)
			if !awaitsTraining(d, devices, switched) {
				broken = append(broken, detail)
			}
		}
		if d.LinkErrors == nil {
			continue
		}
		if reachedThreshold(e.RecentRecoveries, d.PCI, d.LinkErrors.Recovery, now, e.Window, e.Recoveries) {
			recovering = append(recovering, d.PCI)
		}
		if reachedThreshold(e.RecentErrors, d.PCI, d.LinkErrors.CRC+d.LinkErrors.Replay, now, e.Window, e.Errors) {
			failing = append(failing, d.PCI)
		}
	}
	var links health.Result
	switch {
	case linked == 0:
		return probes.NotApplicable("the GPUs have no NVLinks, or do not use them")
	case len(broken) == 0:
		links = deviceFault(nvlinkReasons, FabricNotReady, "waiting for the fabric manager; active links: GPU ", down)
	case wired || e.Required:
		links = deviceFault(nvlinkReasons, NVLinkDown, "active links: GPU ", broken)
	default:
		links = deviceFault(nvlinkReasons, NVLinkReduced, "active links: GPU ", broken)
	}
	return health.First(
		links,
		deviceFault(nvlinkReasons, NVLinkRecovering, fmt.Sprintf("%d recoveries or more within %s: GPU ", e.Recoveries, e.Window), recovering),
		deviceFault(nvlinkReasons, NVLinkErrors, fmt.Sprintf("%d errors or more within %s: GPU ", e.Errors, e.Window), failing),
		probes.OK("the NVLinks are active"),
	)
}

// requiredLinks returns how many of a GPU's links must be active. Without NVSwitches, some links may be unconnected.
// With them, a GPU needs as many links as other GPUs of the same model, even if it reports fewer.
func (e *nvlinkEvaluator) requiredLinks(d protocol.Device, all []protocol.Device, hasSwitches bool) int {
	if e.Links > 0 {
		return e.Links
	}
	wanted := e.MaxActive[d.PCI]
	for _, other := range all {
		if hasSwitches && other.Name == d.Name {
			wanted = max(wanted, len(other.Links)-other.LinksUnsupported)
		}
	}
	return wanted
}
