package gpu

import (
	"cmp"
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the gpu-cuda check.
const (
	CUDAFailed       = "CUDAFailed"
	CUDANeverStarted = "CUDANeverStarted"
	CUDANotChecked   = "CUDANotChecked"
)

const (
	checkCUDA     = "gpu-cuda"
	cudaDiagnosis = "search dmesg for nvidia-uvm and NVRM, and check that libcuda.so.1 has the version of the kernel module"
)

// startTimeout is how long a run waits for CUDA. A slower start continues, and serves the next run.
const startTimeout = 55 * time.Second

// cudaReasons are part of the public API.
var cudaReasons = reasons.Table{
	{Name: CUDAFailed, Severity: reasons.Fatal, Class: reasons.NotHardware, Reach: reasons.NoJobs, Driver: reasons.DriverAbsent, Description: "CUDA has started on this host before, but now it fails or does not see every GPU, so new jobs cannot use the GPUs", Diagnosis: cudaDiagnosis, Remedy: reasons.Reboot("reboot the node"), Action: "install a driver and a kernel that work together, such as the previous ones"},
	{Name: CUDANeverStarted, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "CUDA fails or does not see every GPU, and the agent has never seen it start on this host; the cause can also be how the agent starts it", Diagnosis: cudaDiagnosis, Action: "if jobs can use the GPUs, report a bug; otherwise install a driver and a kernel that work together"},
	{Name: CUDANotChecked, External: true, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the agent could not run the process that starts CUDA", Action: "see the message"},
}

// CUDA is the "gpu-cuda" check. It verifies that a program can start CUDA, which NVML does not show.
//
// Most runs only notice that the driver is unchanged. CUDA starts in the first run, after a change of the driver, for a health gate, and
// in every run while it fails.
var CUDA = probes.Define(probes.Kind{
	Name:           checkCUDA,
	Condition:      condition,
	Description:    "Checks that CUDA starts, and sees the GPUs that NVML sees. It creates no context, so it can run beside jobs.",
	Reads:          "the results of nvmlprobe's calls to libcuda.so.1",
	Needs:          "the same as gpu-nvml, and host work, because nvmlprobe runs in a systemd unit of its own",
	Costs:          "one process at the agent's start, after a change of the driver, in each health gate, and in each run while it fails",
	Reasons:        cudaReasons,
	Interval:       60 * time.Second,
	Timeout:        startTimeout,
	Thresholds:     health.Thresholds{Failure: 3, Success: 1},
	FailureSpacing: 10 * time.Second,
	DependsOn:      []string{checkNVML},
	OffWith:        checkNVML,
	Replaceable:    true,
}, func() NoOptions { return NoOptions{} }, func(env probes.Env, _ NoOptions) probes.Probe {
	return probes.Func(func(ctx context.Context) health.Result { return checkStart(ctx, env) })
})

// checkStart never returns Unknown. gpu-nvml reports a bus or a driver that cannot be read.
func checkStart(ctx context.Context, env probes.Env) health.Result {
	if _, earlyResult := findRecentGPUs(env.NVIDIA, maxSampleAge); earlyResult != nil {
		return probes.NotApplicable("%s", earlyResult.Message)
	}
	start := env.GPUTests.StartCUDA(ctx, sampleForTests(ctx, env))
	switch {
	case start.Outcome == gputest.StartPassed:
		return probes.OK("%s", start.Message)
	case start.Outcome == gputest.StartSkipped:
		return probes.NotApplicable("%s", cmp.Or(start.Message, "the GPUs stay closed for host work or for nodeagent release-gpus"))
	case start.Outcome == gputest.StartUnclear:
		return probes.ResultFor(cudaReasons, CUDANotChecked, "%s", start.Message)
	case start.HasEverPassed:
		return probes.ResultFor(cudaReasons, CUDAFailed, "%s", start.Message)
	}
	return probes.ResultFor(cudaReasons, CUDANeverStarted, "%s", start.Message)
}
