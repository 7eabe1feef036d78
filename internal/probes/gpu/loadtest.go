package gpu

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const checkLoadTest = "gpu-load-test"

// loadTestReasons are part of the public API. They are ordered by priority, worst first.
var loadTestReasons = reasons.Table{
	{Name: gputest.ReasonFailed, Severity: reasons.Fatal, Class: reasons.Broken, OutlivesReboot: true, Description: "a GPU has returned wrong data, reported an error or hung in the load test; a later pass does not end this, but a new GPU or a release does", Action: "replace the GPU"},
	{Name: gputest.ReasonSlow, Severity: reasons.Degraded, Class: reasons.NeedsService, Description: "twice in a row, a GPU's arithmetic or memory was 20% slower than the median of at least three others with its model and power limit; it needs `enforceComparisons`", Action: "inspect the GPU's cooling and power, or replace it"},
	{Name: gputest.ReasonUnlikeOthers, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "in its last load test, a GPU was slower than others of its model, gave other results, or could not copy to others", Action: "see the message, and test again; if the difference remains, inspect or replace the GPU"},
}

// LoadTestOptions configures the load test.
type LoadTestOptions struct {
	EnforceComparisons bool `key:"enforceComparisons" doc:"fail a GPU that is slower than others, disagrees with them, or cannot copy to two of them; these verdicts have not run on real GPUs"`
}

// LoadTest is the "gpu-load-test" check. It reports what load tests have found, and runs none itself.
var LoadTest = probes.Define(probes.Kind{
	Name:        checkLoadTest,
	Condition:   condition,
	Description: "Reports the GPUs that have failed a load test. It starts no test.",
	Reads:       "the results of the load tests in the agent's state directory",
	Needs:       "the same as gpu-nvml",
	Costs:       "one small file read; it shares the sample of gpu-nvml",
	Reasons:     loadTestReasons,
	Interval:    30 * time.Second,
	Timeout:     sampleTimeout + 5*time.Second,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	OffWith:     checkNVML,
	Replaceable: true,
}, func() LoadTestOptions { return LoadTestOptions{} }, func(env probes.Env, _ LoadTestOptions) probes.Probe {
	return probes.Func(func(ctx context.Context) health.Result { return reportFindings(ctx, env) })
})

// sampleForTests returns a recent reading, and passes it to the tester.
func sampleForTests(ctx context.Context, env probes.Env) nvidia.Reading {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	reading := env.NVIDIA.Sample(ctx, maxSampleAge)
	env.GPUTests.Observe(reading)
	return reading
}

// reportFindings also works without a driver, because a failure must not end with it.
func reportFindings(ctx context.Context, env probes.Env) health.Result {
	if _, earlyResult := findRecentGPUs(env.NVIDIA, maxSampleAge); earlyResult != nil {
		return probes.NotApplicable("%s", earlyResult.Message)
	}
	devices := sampleForTests(ctx, env).Sample.Devices
	released := env.Replacements.Take(checkLoadTest)
	findings := env.GPUTests.Findings(devices, func(address string) bool {
		return slices.Contains(released, probes.ReleasedPart(address)) || slices.Contains(released, probes.Released(checkLoadTest))
	})
	byReason, times := map[string][]string{}, map[string]uint64{}
	for _, f := range findings {
		byReason[f.Reason] = append(byReason[f.Reason], f.Address+" ("+f.Message+")")
		times[f.Address] = uint64(f.Time)
	}
	all := gpuFaults(loadTestReasons, byReason).All()
	for i := range all {
		all[i].Remembered = true
		all[i].Occurrences = health.NewOccurrences(times)
	}
	last := env.GPUTests.Status().Last
	if last == nil {
		return health.First(append(all, probes.NotApplicable("no load test has run on this host"))...)
	}
	return health.First(append(all, probes.OK("no GPU has an open failure; the last test ended on %s as %s", last.Time.UTC().Format(time.DateOnly), last.Result))...)
}

// PodsForTest returns gputest.Request.Pods. A pod with a device whose GPU is unknown may have any. A kubelet that is stopped starts no
// process on a GPU, and NVML lists those that run.
func PodsForTest(env probes.Env, hardware func() *fettlev1alpha1.HostHardware) func(context.Context, []string) (map[string][]string, error) {
	return func(ctx context.Context, addresses []string) (map[string][]string, error) {
		ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
		defer cancel()
		found, err := ListPods(ctx, env, hardware(), addresses)
		if errors.Is(err, unix.ECONNREFUSED) {
			return map[string][]string{}, nil
		}
		for address, pods := range found.ByPart {
			found.ByPart[address] = slices.Concat(pods, found.OnUnknownGPU)
		}
		return found.ByPart, err
	}
}
