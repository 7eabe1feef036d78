package gpu

import (
	"context"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by gpu-test-schedule checks.
const (
	GPUsNeverTested = fettlev1alpha1.ReasonGPUsNeverTested
	GPUTestDue      = "GPUTestDue"
	GPUTestNotReady = "GPUTestNotReady"
)

// scheduleReasons are part of the public API.
var scheduleReasons = reasons.Table{
	{Name: GPUsNeverTested, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: reasons.Configured, Description: "no load test has run on this host, although the agent can run one", Action: "add a repair rule with the step `testGPUs` for this reason", Command: reasons.Plugin.Run("to test it now", "test NODE --reason=TEXT")},
	{Name: GPUTestDue, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the last load test is older than `every`, and the agent can run one", Action: "add a repair rule with the step `testGPUs` for this reason", Command: reasons.Plugin.Run("to test it now", "test NODE --reason=TEXT")},
	{Name: GPUTestNotReady, External: true, Severity: reasons.Unknown, Description: "no load test has run on this host, and none can until CUDA starts", Action: "wait for the driver, or see the check gpu-cuda"},
	pciUnreadable,
}

// ScheduleOptions configures a gpu-test-schedule check.
type ScheduleOptions struct {
	Every time.Duration `key:"every" doc:"time after a load test at which the next one is due; 0s: only the first test is due" min:"0s"`
}

// Schedule is the "gpu-test-schedule" kind. It reports that a load test is due, so that a repair rule can run it.
//
// A test counts whatever its result, and none is due where the agent cannot run it. So no node is drained again and again.
var Schedule = probes.Define(probes.Kind{
	Name:        "gpu-test-schedule",
	Condition:   "fettle.dev/GPUsTested",
	Description: "Reports that a load test of the GPUs is due, on a host where the agent can run one.",
	Reads:       "the time of the last load test in the agent's state directory",
	Needs:       "the same as gpu-cuda",
	Costs:       "one small file read; it shares the result of gpu-cuda",
	Reasons:     scheduleReasons,
	Interval:    60 * time.Second,
	Timeout:     startTimeout,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
	Template:    true,
}, func() ScheduleOptions { return ScheduleOptions{} }, func(env probes.Env, o ScheduleOptions) probes.Probe {
	return probes.Func(func(ctx context.Context) health.Result {
		switch _, earlyResult := findRecentGPUs(env.NVIDIA, maxSampleAge); {
		case earlyResult == nil:
		case earlyResult.Verdict == health.NotApplicable: // a rule that waits for the condition must not wait forever
			return probes.OK("%s", earlyResult.Message)
		default:
			return *earlyResult
		}
		start := env.GPUTests.StartCUDA(ctx, sampleForTests(ctx, env))
		status := env.GPUTests.Status()
		return evaluateSchedule(start, status.Unavailable, status.Last, o.Every, time.Now())
	})
})

func evaluateSchedule(start gputest.Start, unavailable string, last *fettlev1alpha1.GPUTestResult, every time.Duration, now time.Time) health.Result {
	canTest := start.Outcome == gputest.StartPassed && unavailable == ""
	switch {
	case last == nil && canTest:
		return probes.ResultFor(scheduleReasons, GPUsNeverTested, "no load test has run on this host")
	case last == nil && (unavailable == "" || start.Outcome == gputest.StartFailed):
		return probes.ResultFor(scheduleReasons, GPUTestNotReady, "the first load test waits for CUDA: %s", start.Message)
	case unavailable != "":
		return probes.OK("no load test is due, because none can run: %s", unavailable)
	case canTest && every > 0 && now.Sub(last.Time.Time) >= every:
		return probes.ResultFor(scheduleReasons, GPUTestDue, "the last load test ended on %s", last.Time.UTC().Format(time.DateOnly))
	}
	return probes.OK("no load test is due")
}
