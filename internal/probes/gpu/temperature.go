package gpu

import (
	"context"
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// GPUTooHot is a reason reported by the gpu-temperature check.
const GPUTooHot = "GPUTooHot"

// temperatureReasons are part of the public API.
var temperatureReasons = reasons.Table{
	gpuOverheating,
	{Name: GPUTooHot, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a GPU or its memory has reached its slowdown temperature", Action: "check the host's fans, airflow and coolant"},
	gpuNotSampled, pciUnreadable,
}

// TemperatureOptions configures the gpu-temperature check.
type TemperatureOptions struct {
	Below int `key:"below" doc:"report a GPU as too hot when it is within this many degrees Celsius of its limit" min:"0" max:"50"`
	Clear int `key:"clear" doc:"additional degrees by which a GPU must cool down to be healthy again" min:"0" max:"50"`
}

// Temperature is the "gpu-temperature" check. It verifies that the GPUs and their memory are below their temperature
// limits.
//
// It reads from NVML the GPU and memory temperatures and the limits at which the hardware throttles. If a GPU reports
// its margin to the limit directly, that value is used.
var Temperature = probes.Define(probes.Kind{
	Name:        "gpu-temperature",
	Condition:   condition,
	Description: "Compares the GPU and memory temperatures with their hardware limits.",
	Reads:       "temperatures and their limits from NVML",
	Needs:       "the same as gpu-nvml",
	Costs:       "no extra sample; it shares that of gpu-nvml",
	Reasons:     temperatureReasons,
	Interval:    60 * time.Second,
	Timeout:     sampleTimeout,
	Thresholds:  health.Thresholds{Failure: 3, Success: 3},
	DependsOn:   []string{checkNVML},
}, func() TemperatureOptions { return TemperatureOptions{Clear: 3} }, func(env probes.Env, o TemperatureOptions) probes.Probe {
	p := &temperatureProbe{sampler: &sampler{machine: env.NVIDIA}, baselines: env.Baselines, TemperatureOptions: o, hot: map[string]bool{}}
	p.baselines.Load(temperatureBaseline, &p.atLimit)
	for part := range p.atLimit {
		p.hot[part] = true
	}
	return p
})

// temperatureBaseline is the baseline key for the components that are at their limit.
const temperatureBaseline = "gpu-temperature"

// serviceAfter is how long heat or constant throttling must last until a GPU needs service.
const serviceAfter = 5 * time.Minute

type temperatureProbe struct {
	*sampler
	baselines *baselines.Store
	temperatureEvaluator
}

func (p *temperatureProbe) Run(ctx context.Context) health.Result {
	sample, earlyResult := p.sample(ctx)
	if earlyResult != nil {
		return *earlyResult
	}
	result := p.evaluate(sample.Devices, time.Now())
	p.baselines.Save(temperatureBaseline, p.atLimit)
	// NVML has two ways to report a GPU's temperature. Ignore failed calls if either one worked.
	unreported := slices.DeleteFunc(slices.Clone(sample.Devices), func(d protocol.Device) bool { _, reported := degreesLeft(d.Temperature)["GPU"]; return reported })
	return unknownIfCallsFailed(temperatureReasons, result, unreported, "nvmlDeviceGetTemperature", "nvmlDeviceGetMarginTemperature", callFields)
}

// temperatureEvaluator tracks which components are too hot, keyed by component and PCI address.
type temperatureEvaluator struct {
	TemperatureOptions
	hot map[string]bool
	// atLimit omits the components that are hot only because of the option below.
	atLimit streaks
}

func (e *temperatureEvaluator) evaluate(devices []protocol.Device, now time.Time) health.Result {
	var hot, atLimit []string
	reported := false
	for _, d := range devices {
		for part, left := range degreesLeft(d.Temperature) {
			reported = true
			name := part + " " + d.PCI
			margin := e.Below // 0 means at the limit
			if e.hot[name] {
				margin += e.Clear
			}
			e.hot[name] = left <= margin
			if e.hot[name] {
				hot = append(hot, name)
			}
			if _, continues := e.atLimit[name]; left <= 0 || continues && left <= e.Clear {
				atLimit = append(atLimit, name)
			}
		}
	}
	e.atLimit = e.atLimit.next(atLimit, now)
	if !reported {
		return probes.NotApplicable("the GPUs do not report temperature limits")
	}
	return health.First(
		deviceFault(temperatureReasons, GPUOverheating, "at the temperature limit for "+serviceAfter.String()+" or longer: ", e.atLimit.lasting(serviceAfter, now)),
		deviceFault(temperatureReasons, GPUTooHot, "at or above the temperature limit: ", hot),
		probes.OK("the GPUs are below their temperature limits"),
	)
}

// degreesLeft returns the margin to the slowdown temperature for each component that reports one.
func degreesLeft(t *protocol.Temperature) map[string]int {
	left := map[string]int{}
	if t == nil {
		return left
	}
	switch {
	case t.Margin != nil && t.SlowdownMargin != nil:
		left["GPU"] = *t.Margin - *t.SlowdownMargin
	case t.GPU != nil && t.Slowdown != nil && *t.Slowdown > 0:
		left["GPU"] = *t.Slowdown - *t.GPU
	}
	if t.Memory != nil && t.MemoryMax != nil && *t.MemoryMax > 0 {
		left["memory of GPU"] = *t.MemoryMax - *t.Memory
	}
	return left
}
