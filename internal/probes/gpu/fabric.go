package gpu

import (
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-fabric check.
const (
	FabricManagerDown        = "FabricManagerDown"
	FabricNotReady           = "FabricNotReady"
	FabricFailed             = "FabricFailed"
	FabricMisconfigured      = "FabricMisconfigured"
	FabricDegraded           = "FabricDegraded"
	FabricManagerFailed      = "FabricManagerFailed"
	IMEXDown                 = "IMEXDown"
	FabricUnitsUnasked       = "FabricUnitsUnasked"
	fabricManagerUnit        = "nvidia-fabricmanager.service"
	imexUnit                 = "nvidia-imex.service"
	unitLoaded, unitNotFound = "loaded", "not-found"
)

// fabricGrace is the time in which the fabric manager starts, and in which a sound fabric finishes a recovery.
const fabricGrace = 5 * time.Minute

// fabricNotReady is shared with gpu-nvlink.
var fabricNotReady = reasons.Reason{Name: FabricNotReady, Severity: reasons.Fatal, Class: reasons.Broken, Reach: reasons.AllJobs, Grace: fabricGrace, Driver: reasons.DriverAbsent, Description: "a GPU has not finished registering with the NVLink fabric, or its links are not trained yet", Action: "check that the fabric manager is running on this host and, for a multi-node fabric, on the managing host"}

// fabricReasons are part of the public API. The per-GPU reasons are ordered by priority, worst first.
var fabricReasons = reasons.Table{
	{Name: FabricManagerDown, Severity: reasons.Fatal, Class: reasons.Broken, Reach: reasons.AllJobs, Grace: fabricGrace, Driver: reasons.DriverAbsent, Description: "the host has NVSwitches but the fabric manager is not running, so multi-GPU workloads fail", Diagnosis: "check systemctl status and the journal of nvidia-fabricmanager", Remedy: reasons.Restart("start nvidia-fabricmanager"), Action: "check that the fabric manager's version matches the driver's"},
	{Name: FabricFailed, Severity: reasons.Fatal, Class: reasons.Broken, Reach: reasons.AllJobs, Driver: reasons.DriverFaulty, Description: "a GPU failed to register with the NVLink fabric", Diagnosis: "check the fabric manager's log and dmesg", Remedy: reasons.Reboot("reset the GPUs or reboot"), Action: "inspect the GPU board and its NVSwitches"},
	{Name: FabricMisconfigured, Severity: reasons.Fatal, Class: reasons.Broken, Reach: reasons.AllJobs, Driver: reasons.DriverFaulty, Description: "a GPU reports that the NVLink fabric is misconfigured", Action: "correct the fabric manager's configuration"},
	fabricNotReady,
	{Name: FabricDegraded, Severity: reasons.Degraded, Class: reasons.NeedsService, Grace: fabricGrace, Driver: reasons.DriverFaulty, Description: "a GPU reports a degraded NVLink fabric: reduced bandwidth, an unhealthy route, no partition or a recovery in progress", Diagnosis: "check the fabric manager's log, and the gpu-nvlink check for inactive links", Action: "inspect the GPU's NVLinks and the NVSwitches"},
	{Name: FabricManagerFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the fabric manager of a B200 board has failed, but the GPUs are registered and the agent has not seen it run in this boot; a virtual machine may not need it", Action: "check systemctl status and the journal of nvidia-fabricmanager, then start or disable it"},
	{Name: IMEXDown, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "the IMEX service, which shares GPU memory between hosts, has failed", Diagnosis: "check systemctl status and the journal of nvidia-imex", Remedy: reasons.Restart("start nvidia-imex")},
	{Name: FabricUnitsUnasked, Severity: reasons.Unknown, Description: "the fabric manager's state could not be read from systemd", Action: "see the message; the agent needs the host's system bus"},
	gpuCountLow, gpuNotSampled, pciUnreadable,
}

// Fabric is the "gpu-fabric" check. It verifies that the GPUs are registered with a healthy NVLink fabric.
//
// If there are NVSwitches on the PCI bus, it queries systemd for nvidia-fabricmanager.service. If that unit is not
// installed, the fabric manager may run in a container, so only the state reported by the GPUs counts. GPUs report
// their registration state from driver 535 on, and the fabric's health from 550 on. On B200 and GB200 systems, whose
// switches are not PCI devices, the number of GPUs on the fabric shows whether one is missing. The check also reports a failed
// nvidia-imex.service. In shared NVSwitch mode, an idle GPU stays "in progress", which is not a fault.
var Fabric = probes.Define(probes.Kind{
	Name:        "gpu-fabric",
	Condition:   condition,
	Description: "Checks that the fabric manager runs on hosts with NVSwitches and that the GPUs are registered with a healthy fabric.",
	Reads:       "the fabric state from NVML, FABRIC_MODE from fabricmanager.cfg, and the state of the fabric manager and IMEX units from systemd",
	Needs:       "the same as gpu-nvml, and the system bus",
	Costs:       "calls to systemd; it shares the sample of gpu-nvml",
	Reasons:     fabricReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 3, Success: 2},
	DependsOn:   []string{checkNVML},
}, func() NoOptions { return NoOptions{} }, func(env probes.Env, _ NoOptions) probes.Probe {
	p := &fabricProbe{sampler: &sampler{machine: env.NVIDIA}, host: env.Host, systemd: unitsOf(env), inventory: env.Inventory, baselines: env.Baselines}
	env.Baselines.Load(managerBaseline, &p.managerRan)
	return p
})

// unitsOf returns the live or the recorded units, or nil without either.
func unitsOf(env probes.Env) probes.UnitLister {
	if env.Systemd != nil {
		return env.Systemd
	}
	return env.RecordedUnits
}

type fabricProbe struct {
	*sampler
	host      *hostfs.Root
	systemd   probes.UnitLister
	inventory *inventory.Store
	baselines *baselines.Store
	// managerRan is true once the host's fabric manager has run in this boot. That shows NVSwitches that are no PCI devices.
	managerRan bool
}

const (
	managerBaseline = "gpu-fabric/manager"
	// containerManager is the fabric manager in the driver container of the GPU Operator.
	containerManager = "/run/nvidia/driver/usr/bin/nv-fabricmanager"
)

func (p *fabricProbe) Run(ctx context.Context) health.Result {
	found, earlyResult := findGPUs(p.machine)
	if earlyResult != nil {
		return *earlyResult
	}
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	units, unitsErr := p.readUnits(ctx)
	if unit := findUnit(units, fabricManagerUnit); unit != nil && unit.Sub == "running" && slices.ContainsFunc(sample.Devices, isOnFabric) {
		p.managerRan = true
		p.baselines.Save(managerBaseline, true)
	}
	onDemand := !isManagerDown(units) && slices.ContainsFunc(sample.Devices, awaitsPartition) && p.machine.SharesSwitches()
	result := evaluateFabric(sample.Devices, len(found.Switches) > 0 || p.managerRan, onDemand, units)
	if len(found.Switches) == 0 && slices.ContainsFunc(sample.Devices, isOnFabric) {
		present := append(addresses(found.GPUs), addresses(found.PassedThrough)...)
		have := len(present)
		if want, lost := p.inventory.ExpectNamed("GPUs on the NVLink fabric", present, boardSize(have)); have < want {
			tooFew := probes.ResultFor(fabricReasons, GPUCountLow, "%d of %d GPUs are on the NVLink fabric; %s", have, want, inventory.AcceptHint).About(lost...)
			result = health.Worst(tooFew.Counting(want-have), result)
		}
	}
	p.machine.ExpectReset("gpu-fabric", result.Reason == FabricFailed)
	if unitsErr != nil {
		return orUnknownResult(fabricReasons, result, probes.ResultFor(fabricReasons, FabricUnitsUnasked, "%v", unitsErr))
	}
	return unknownIfCallsFailed(fabricReasons, result, sample.Devices, "nvmlDeviceGetGpuFabricInfo")
}

// readUnits returns no units on a host without systemd or access to D-Bus. Only the state that the GPUs report counts there.
func (p *fabricProbe) readUnits(ctx context.Context) ([]systemd.Unit, error) {
	if p.systemd == nil {
		return nil, nil
	}
	units, err := p.systemd.Units(ctx, fabricManagerUnit, imexUnit)
	if systemd.IsOutOfReach(p.host, err) {
		return nil, nil
	}
	if _, absent := p.host.Stat(containerManager); absent == nil { // the host's unit is left over
		units = slices.DeleteFunc(slices.Clone(units), func(u systemd.Unit) bool { return u.Name == fabricManagerUnit })
	}
	return units, err
}

// isManagerDown reports whether the fabric manager is installed on the host, and is neither running nor about to start.
func isManagerDown(units []systemd.Unit) bool {
	unit := findUnit(units, fabricManagerUnit)
	if unit == nil || unit.Load == unitNotFound {
		return false
	}
	return unit.Active != "active" && !unit.Queued
}

// isRegistering reports whether a GPU waits for the fabric manager to connect it.
func isRegistering(d protocol.Device) bool {
	return d.Fabric != nil && d.Fabric.State == protocol.FabricInProgress
}

// awaitsPartition reports whether a GPU has the state of an idle one in shared NVSwitch mode.
func awaitsPartition(d protocol.Device) bool {
	return isRegistering(d) || d.Fabric != nil && d.Fabric.Status == protocol.Success && d.Fabric.Health.LacksPartition()
}

// isOnFabric reports whether a GPU is connected to NVSwitches, wherever they are.
func isOnFabric(d protocol.Device) bool {
	return d.Fabric != nil && d.Fabric.State != protocol.FabricNotSupported
}

// hgxGPUs is the number of GPUs on an HGX board.
const hgxGPUs = 8

// boardSize returns the smallest board or virtual machine that has this many GPUs on a fabric. They have a power of two.
func boardSize(gpus int) int { return 1 << bits.Len(uint(gpus-1)) }

// evaluateFabric reports the worst problem. onDemand is true if GPUs are connected only when a workload needs them.
func evaluateFabric(devices []protocol.Device, hasSwitches, onDemand bool, units []systemd.Unit) health.Result {
	var faults health.Result
	if at := findUnit(units, fabricManagerUnit); hasSwitches && isManagerDown(units) {
		faults = probes.ResultFor(fabricReasons, FabricManagerDown, "%s is %s (%s)", fabricManagerUnit, at.Active, at.Load).About(fabricManagerUnit)
	}
	broken, reporting := map[string][]string{}, 0
	for _, d := range devices {
		if !isOnFabric(d) {
			continue
		}
		reporting++
		if onDemand && awaitsPartition(d) {
			continue
		}
		if reason, detail := fabricFault(*d.Fabric); reason != "" {
			broken[reason] = append(broken[reason], fmt.Sprintf("%s (%s)", d.PCI, detail))
		}
	}
	faults = health.First(faults, gpuFaults(fabricReasons, broken))
	// An HGX B200 needs the fabric manager too. A virtual machine on one may not, so this is not fatal.
	if at := findUnit(units, fabricManagerUnit); reporting == hgxGPUs && at != nil && at.Load == unitLoaded && at.Active == "failed" && !at.Queued {
		faults = health.First(faults, probes.ResultFor(fabricReasons, FabricManagerFailed, "%s has failed", fabricManagerUnit).About(fabricManagerUnit))
	}
	if at := findUnit(units, imexUnit); at != nil && at.Load == unitLoaded && at.Active == "failed" {
		faults = health.First(faults, probes.ResultFor(fabricReasons, IMEXDown, "%s has failed", imexUnit).About(imexUnit))
	}
	if !hasSwitches && reporting == 0 {
		return health.First(faults, probes.NotApplicable("the GPUs are not part of an NVLink fabric"))
	}
	return health.First(faults, probes.OK("the NVLink fabric is healthy"))
}

func findUnit(units []systemd.Unit, name string) *systemd.Unit {
	if i := slices.IndexFunc(units, func(u systemd.Unit) bool { return u.Name == name }); i >= 0 {
		return &units[i]
	}
	return nil
}

// fabricFault returns the problem with a GPU's fabric state. The reason is empty if there is none.
func fabricFault(f protocol.Fabric) (reason, detail string) {
	switch {
	case f.State == protocol.FabricNotStarted:
		return FabricNotReady, "not started"
	case f.State == protocol.FabricInProgress:
		return FabricNotReady, "in progress"
	case f.Status != protocol.Success:
		return FabricFailed, f.Status.String()
	case f.Health.Misconfigured() != "":
		return FabricMisconfigured, f.Health.Misconfigured()
	case f.Health.LacksPartition():
		return FabricDegraded, "no partition assigned"
	case f.Health.RouteUnhealthy():
		return FabricDegraded, "unhealthy route"
	case f.Health.DegradedBandwidth():
		return FabricDegraded, "reduced bandwidth"
	case f.Health.RouteRecovery():
		return FabricDegraded, "route recovery in progress"
	case f.Health.AccessTimeoutRecovery():
		return FabricDegraded, "recovering from access timeouts"
	}
	return "", ""
}
