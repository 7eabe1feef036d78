package gpu_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
)

// cudaFixture is a host with two GPUs and fakes of NVML and CUDA.
type cudaFixture struct {
	*fixture
	library         *fakenvml.Library
	stateDir, calls string
}

func newCUDAFixture(t *testing.T) *cudaFixture {
	t.Helper()
	t.Parallel()
	server := fakenvml.NewServer(t, fakenvml.EightGPUs[:2]...)
	f := &cudaFixture{fixture: newFixture(t, server.Host), library: server.Library, stateDir: t.TempDir(), calls: filepath.Join(t.TempDir(), "calls")}
	f.env.NVIDIA.Configure(nvidia.Settings{Binary: programs.Path(t, "nvmlprobe")})
	f.env.Replacements = &probes.Replacements{}
	f.library.Add("cuda.log " + f.calls)
	f.restartAgent()
	return f
}

func (f *cudaFixture) restartAgent() {
	f.env.GPUTests = gputest.New(gputest.Options{Host: f.env.Host, NVIDIA: f.env.NVIDIA, StateDir: f.stateDir})
}

// change changes the GPUs, and drops what a health gate drops.
func (f *cudaFixture) change(lines ...string) {
	f.library.Add(lines...)
	f.env.NVIDIA.DropSamples()
	f.env.GPUTests.Forget()
}

func (f *cudaFixture) check(kind probes.Kind) *check {
	return &check{t: f.t, Probe: kind.Build(f.env, kind.NewOptions())}
}

func (f *cudaFixture) expectStarts(what string, want int) {
	f.t.Helper()
	calls, _ := os.ReadFile(f.calls)
	if got := string(calls); got != strings.Repeat("cuInit\n", want) {
		f.t.Errorf("%s: got the calls %q, want %d of cuInit and no context", what, got, want)
	}
}

// testUnderLoad runs the load test as the command does, beside the agent.
func (f *cudaFixture) testUnderLoad() {
	_, err := gputest.New(gputest.Options{Host: f.env.Host, NVIDIA: f.env.NVIDIA, StateDir: f.stateDir}).Run(f.t.Context(), gputest.Request{
		Duration: time.Millisecond,
		Pods:     func(context.Context, []string) (map[string][]string, error) { return map[string][]string{}, nil },
		Faults:   func(context.Context) []fettlev1alpha1.HostFault { return nil },
	})
	must.NoError(f.t, err)
}

func TestCUDAStartsOnlyWhenItsResultMayHaveChanged(t *testing.T) {
	f := newCUDAFixture(t)
	cuda := f.check(gpu.CUDA)
	cuda.expect("at the start", health.ReasonOK, "sees 2 GPUs")
	cuda.expect("a regular run", health.ReasonOK, "")
	f.expectStarts("a regular run", 1)
	f.change()
	cuda.expect("a health gate", health.ReasonOK, "")
	f.expectStarts("a health gate", 2)
	f.library.Add("cuInit 3")
	f.LoadDriver("570.86.10")
	f.env.NVIDIA.DropSamples()
	cuda.expect("another driver", gpu.CUDAFailed, "cuInit returned error 3")
	f.library.Add("cuInit 0")
	cuda.expect("while it fails", health.ReasonOK, "")
	f.expectStarts("in the end", 4)
}

func TestCUDAFailureIsFatalOnlyWhereItHasPassed(t *testing.T) {
	for name, c := range map[string]struct {
		scenario             []string
		isRemoved            bool
		neverPassed, message string
	}{
		"it does not start": {scenario: []string{"cuInit 3"}, neverPassed: gpu.CUDANeverStarted, message: "initialization error"},
		"it lacks a GPU":    {scenario: []string{"1.cuda.hidden 1"}, neverPassed: gpu.CUDANeverStarted, message: "does not see GPU 0000:43:00.0"},
		"it crashes":        {scenario: []string{"crash cuInit"}, neverPassed: gpu.CUDANeverStarted, message: "SIGSEGV"},
		"it is missing":     {isRemoved: true, neverPassed: health.ReasonNotApplicable, message: "not installed"},
	} {
		for hasPassed, want := range map[bool]string{false: c.neverPassed, true: gpu.CUDAFailed} {
			t.Run(name+" "+want, func(t *testing.T) {
				f := newCUDAFixture(t)
				if hasPassed {
					f.check(gpu.CUDA).expect("in an earlier boot", health.ReasonOK, "")
					f.restartAgent()
				}
				if f.change(c.scenario...); c.isRemoved {
					f.Remove("/usr/lib64/libcuda.so.1")
				}
				f.check(gpu.CUDA).expect(name, want, c.message)
			})
		}
	}
}

func TestCUDAHasNoFaultWhereItCannotStartYet(t *testing.T) {
	f := newCUDAFixture(t)
	cuda := f.check(gpu.CUDA)
	cuda.expect("at first", health.ReasonOK, "")
	f.change("0.mig 1")
	cuda.expect("one GPU in MIG mode", health.ReasonOK, "sees 1 GPU")
	f.change("1.mig 1", "cuInit 100")
	cuda.expect("MIG without instances", health.ReasonNotApplicable, "no instances")
	f.change("0.mig 0", "1.mig 0", "cuInit 802")
	cuda.expect("a fabric that starts", health.ReasonNotApplicable, "fabric")
	f.change("nvmlInit_v2 9")
	cuda.expect("a driver that starts", health.ReasonNotApplicable, "NVML reports no GPU")
}

func TestCUDALeavesADriverAloneThatMayBeReplaced(t *testing.T) {
	f := newCUDAFixture(t)
	cuda := f.check(gpu.CUDA)
	cuda.expect("at first", health.ReasonOK, "")
	must.NoError(t, f.env.NVIDIA.Release(t.Context(), time.Hour))
	f.change("cuInit 3")
	cuda.expect("during release-gpus", health.ReasonOK, "")
	must.NoError(t, f.env.NVIDIA.Release(t.Context(), 0))
	done := f.env.NVIDIA.Yield(t.Context())
	cuda.expect("during host work", health.ReasonOK, "")
	f.expectStarts("until then", 1)
	done()
	cuda.expect("afterwards", gpu.CUDAFailed, "")
}

func TestCUDAThatHangsIsNeverUnknown(t *testing.T) {
	f := newCUDAFixture(t)
	cuda := f.check(gpu.CUDA)
	cuda.expect("at first", health.ReasonOK, "")
	f.change("hang cuInit")
	f.env.NVIDIA.Sample(t.Context(), 0)
	for range 2 {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		if got := cuda.Run(ctx); got.Reason != gpu.CUDAFailed {
			t.Errorf("got %+v", got)
		}
		cancel()
	}
	must.NoError(t, f.env.NVIDIA.Release(t.Context(), time.Hour)) // it returns only when the process has ended
}

func TestFailedGPUStaysFaultyUntilItIsReplacedOrReleased(t *testing.T) {
	f := newCUDAFixture(t)
	check := f.check(gpu.LoadTest)
	check.expect("before any test", health.ReasonNotApplicable, "no load test has run")
	fail := func() {
		f.change("1.cuda.wrong memory")
		f.testUnderLoad()
		f.change("1.cuda.wrong nothing")
	}
	fail()
	f.testUnderLoad()
	check.expect("after a lucky run", gputest.ReasonFailed, "GPU 0000:43:00.0 (memory: wrong data")
	f.change("nvmlInit_v2 9")
	check.expect("without a driver", gputest.ReasonFailed, "0000:43:00.0")
	f.change("nvmlInit_v2 0", "0.pci "+fakenvml.EightGPUs[1], "1.pci "+fakenvml.EightGPUs[0])
	check.expect("in another slot", gputest.ReasonFailed, "GPU 0000:1b:00.0")
	f.change("1.uuid GPU-11111111-0000-0000-0000-000000000000")
	check.expect("with a new GPU", health.ReasonOK, "")
	fail()
	check.expect("with a bad spare", gputest.ReasonFailed, "")
	f.env.Replacements.Add(probes.ReleasedPart(fakenvml.EightGPUs[0]))
	check.expect("after a release", health.ReasonOK, "")
	f.restartAgent()
	f.check(gpu.LoadTest).expect("after a restart", health.ReasonOK, "")
}

func TestTestIsDueOnlyWhereItCanRun(t *testing.T) {
	f := newCUDAFixture(t)
	weekly := build(f.fixture, gpu.Schedule, func(o *gpu.ScheduleOptions) { o.Every = 7 * 24 * time.Hour })
	always := build(f.fixture, gpu.Schedule, func(o *gpu.ScheduleOptions) { o.Every = time.Nanosecond })
	f.change("nvmlInit_v2 9")
	weekly.expect("before the driver", gpu.GPUTestNotReady, "")
	f.change("nvmlInit_v2 0", "cuInit 3")
	weekly.expect("before CUDA", gpu.GPUTestNotReady, "error 3")
	f.change("cuInit 0", "0.mig 1", "1.mig 1")
	weekly.expect("with MIG", health.ReasonOK, "none can run")
	f.change("0.mig 0", "1.mig 0", "cuModuleLoadData 221")
	weekly.expect("a new node", gpu.GPUsNeverTested, "")
	f.testUnderLoad()
	weekly.expect("after a test that could not run", health.ReasonOK, "no load test is due")
	always.expect("later", gpu.GPUTestDue, "")
	f.change("cuInit 3")
	always.expect("later, without CUDA", health.ReasonOK, "no load test is due")
}
