package gpu

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-clocks check.
const (
	GPUPowerBrake = "GPUPowerBrake"
	GPUSlowedDown = "GPUSlowedDown"
	GPUUnlicensed = "GPUUnlicensed"
)

// clocksReasons are part of the public API.
var clocksReasons = reasons.Table{
	gpuOverheating,
	{Name: GPUPowerBrake, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "the host's power brake throttles a GPU almost all the time", Diagnosis: "read the BMC's event log", Action: "check the power supplies and their cables"},
	{Name: GPUUnlicensed, Severity: reasons.Degraded, Class: reasons.NotHardware, External: true, Description: "a virtual GPU has no licence, so the driver slows it down or rejects CUDA calls", Diagnosis: "see License Status in the output of nvidia-smi -q, and the log of nvidia-gridd", Action: "give nvidia-gridd a valid token and access to the licence server, and restart it"},
	{Name: GPUSlowedDown, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a GPU was throttled because of temperature or power in too many runs within the window", Action: "for a thermal slowdown, check the fans, airflow and coolant; for a power brake, check the power supplies and their limits"},
	gpuNotSampled, pciUnreadable,
}

// ClocksOptions configures the gpu-clocks check.
type ClocksOptions struct {
	Window  time.Duration `key:"window" doc:"time window over which runs are counted" min:"1m" max:"24h"`
	Percent int           `key:"percent" doc:"report degraded if a GPU was throttled in at least this percentage of runs" min:"1" max:"100"`
}

// Clocks is the "gpu-clocks" check. It detects throttled GPUs.
//
// It reads the clock event reasons from NVML and counts the runs in which a GPU was throttled because of temperature or
// power supply: hardware slowdown, hardware thermal slowdown, power brake or software thermal slowdown. A configured
// power limit is not a fault. The check reports no throttling until half of the window has passed. A GPU needs
// service once the share of runs with a thermal slowdown or a power brake has been at least 80% for 5 minutes.
var Clocks = probes.Define(probes.Kind{
	Name:        "gpu-clocks",
	Condition:   condition,
	Description: "Checks whether GPUs are throttled because of temperature, power or a missing vGPU licence.",
	Reads:       "clock event reasons and the state of the licence from NVML",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     clocksReasons,
	Interval:    30 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	DependsOn:   []string{checkNVML},
}, func() ClocksOptions { return ClocksOptions{Window: 10 * time.Minute, Percent: 30} }, func(env probes.Env, o ClocksOptions) probes.Probe {
	p := &clocksProbe{sampler: &sampler{machine: env.NVIDIA}, host: env.Host, baselines: env.Baselines, ClocksOptions: o, history: map[string][]clockObservation{}}
	p.baselines.Load(clocksBaseline, &p.constant)
	return p
})

// clocksBaseline is the baseline key for constantThrottling.
const clocksBaseline = "gpu-clocks"

// constantPercent is the share of runs from which throttling counts as constant.
const constantPercent = 80

// constantThrottling holds the GPUs that are throttled almost all the time, by cause.
type constantThrottling struct {
	Heat       streaks `json:"heat,omitempty"`
	PowerBrake streaks `json:"powerBrake,omitempty"`
}

type clocksProbe struct {
	*sampler
	host      *hostfs.Root
	baselines *baselines.Store
	clocksEvaluator
}

func (p *clocksProbe) Run(ctx context.Context) health.Result {
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	result := p.evaluate(sample.Devices, time.Now())
	p.baselines.Save(clocksBaseline, p.constant)
	return health.Worst(unknownIfCallsFailed(clocksReasons, result, sample.Devices, "nvmlDeviceGetCurrentClocks"), p.checkLicences(sample.Devices))
}

// licenceTime is how long after a boot a virtual GPU runs at full speed while it gets its licence.
const licenceTime = 20 * time.Minute

// checkLicences returns the zero Result if no licence is missing. The fault names no GPU, because another one would not cure it.
func (p *clocksProbe) checkLicences(devices []protocol.Device) health.Result {
	var unlicensed []string
	for _, d := range devices {
		if d.Unlicensed {
			unlicensed = append(unlicensed, d.PCI)
		}
	}
	if len(unlicensed) == 0 || hostlayout.KernelUptime(p.host) < licenceTime {
		return health.Result{}
	}
	return probes.ResultFor(clocksReasons, GPUUnlicensed, "no vGPU licence: GPU %s", joinSorted(unlicensed))
}

// clocksEvaluator keeps each GPU's observations within the window, keyed by PCI address.
type clocksEvaluator struct {
	ClocksOptions
	startedAt time.Time
	constant  constantThrottling
	history   map[string][]clockObservation
}

type clockObservation struct {
	at      time.Time
	reasons protocol.ClockReason
}

func (e *clocksEvaluator) evaluate(devices []protocol.Device, now time.Time) health.Result {
	if e.startedAt.IsZero() {
		e.startedAt = now
	}
	var slowed []string
	reported := false
	for _, d := range devices {
		if d.ClockReasons == nil {
			continue
		}
		reported = true
		e.history[d.PCI] = append(e.history[d.PCI], clockObservation{now, *d.ClockReasons})
		e.history[d.PCI] = slices.DeleteFunc(e.history[d.PCI], func(l clockObservation) bool { return now.Sub(l.at) >= e.Window })
		if causes := e.slowdowns(e.history[d.PCI]); causes != "" && now.Sub(e.startedAt) >= e.Window/2 {
			slowed = append(slowed, d.PCI+" ("+causes+")")
		}
	}
	if !reported {
		return probes.NotApplicable("the GPUs do not report clock event reasons")
	}
	e.constant.Heat = e.trackConstant(e.constant.Heat, devices, isThermal, now)
	e.constant.PowerBrake = e.trackConstant(e.constant.PowerBrake, devices, isPowerBrake, now)
	return health.First(
		deviceFault(clocksReasons, GPUOverheating, "lasting thermal slowdown: GPU ", e.constant.Heat.lasting(serviceAfter, now)),
		deviceFault(clocksReasons, GPUPowerBrake, "lasting hardware power brake: GPU ", e.constant.PowerBrake.lasting(serviceAfter, now)),
		deviceFault(clocksReasons, GPUSlowedDown, fmt.Sprintf("throttled in at least %d%% of runs within %s: GPU ", e.Percent, e.Window), slowed),
		probes.OK("no GPU is throttled"),
	)
}

// slowdowns lists the causes of throttling if it occurred in too many observations. Otherwise it returns "".
func (e *clocksEvaluator) slowdowns(history []clockObservation) string {
	slow := 0
	var all protocol.ClockReason
	for _, l := range history {
		if len(l.reasons.Slowdowns()) > 0 {
			slow++
			all |= l.reasons
		}
	}
	if slow*100 < e.Percent*len(history) {
		return ""
	}
	return strings.Join(all.Slowdowns(), ", ")
}

// trackConstant continues the streaks of the GPUs that one cause throttles almost all the time. A fault ends only below
// the configured percentage, so that a pause between jobs does not clear it.
func (e *clocksEvaluator) trackConstant(before streaks, devices []protocol.Device, isCause func(protocol.ClockReason) bool, now time.Time) streaks {
	var constant []string
	faulty := before.lasting(serviceAfter, now)
	for _, d := range devices {
		throttled := 0
		for _, o := range e.history[d.PCI] {
			if isCause(o.reasons) && now.Sub(o.at) < e.Window {
				throttled++
			}
		}
		percent := max(constantPercent, e.Percent)
		if slices.Contains(faulty, d.PCI) {
			percent = e.Percent
		}
		if throttled > 0 && throttled*100 >= percent*len(e.history[d.PCI]) {
			constant = append(constant, d.PCI)
		}
	}
	return before.next(constant, now)
}

// isThermal ignores the software slowdown of an idle GPU, which delays no work.
func isThermal(r protocol.ClockReason) bool {
	return r&protocol.ClockHWThermal != 0 || r&(protocol.ClockSWThermal|protocol.ClockIdle) == protocol.ClockSWThermal
}

func isPowerBrake(r protocol.ClockReason) bool { return r&protocol.ClockHWPowerBrake != 0 }
