package agent

import (
	"context"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
)

// GPUTestSettings returns the settings of the load test, which are those of its check.
func GPUTestSettings(checks []config.Check) gputest.Settings {
	at := slices.IndexFunc(checks, func(c config.Check) bool { return c.Kind.Name == gpu.LoadTest.Name && !c.Settings.Disabled })
	if at < 0 {
		return gputest.Settings{Disabled: true}
	}
	options, _ := checks[at].Options.(*gpu.LoadTestOptions)
	return gputest.Settings{EnforceComparisons: options.EnforceComparisons}
}

// CommandGPUTests returns how a command runs CUDA, without a state directory. It needs systemd only in the agent's pod.
func CommandGPUTests(env probes.Env) gputest.Options {
	inAgentPod := env.Getenv("KUBERNETES_SERVICE_HOST") != "" && !env.Host.IsProcessRoot()
	return gputest.Options{Host: env.Host, NVIDIA: env.NVIDIA, Sandboxed: inAgentPod, Systemd: env.Systemd}
}

// newGPUTester returns the tester of the running agent. stateDir may be empty.
func (p *components) newGPUTester(stateDir string) *gputest.Tester {
	return gputest.New(gputest.Options{
		Host: p.env.Host, NVIDIA: p.env.NVIDIA, Sandboxed: true, Systemd: p.env.Systemd, StateDir: stateDir,
		WorkOff: func() string { return whyOff(p.work.Work()) },
	})
}

// testGPUs runs the load test of a Maintenance.
func (p *components) testGPUs(ctx context.Context, id, bootID string, duration time.Duration) fettlev1alpha1.GPUTestResult {
	log := p.o.Log.With("attempt", id)
	result, err := p.env.GPUTests.Run(ctx, gputest.Request{
		ID: id, BootID: bootID, Duration: duration, Wait: gputest.DefaultWait, Pods: gpu.PodsForTest(p.env, p.hardware.Current),
		Faults: func(ctx context.Context) []fettlev1alpha1.HostFault {
			return p.work.FreshFaults(ctx, gpu.LoadTest.Condition)
		},
		Progress: func(stage string, _ time.Duration) { log.Info("GPU test is running", "stage", stage) },
	})
	if err != nil {
		log.Warn("cannot save the result of the GPU test, an agent restart loses it", "error", err)
	}
	log.Info("GPU test has ended", "result", string(result.Result), "detail", result.Message)
	p.health.scheduler.Trigger(gpu.LoadTest.Name)
	return result
}
