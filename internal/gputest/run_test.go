package gputest_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// fixture runs the real nvmlprobe against fake libraries.
type fixture struct {
	fakenvml.Server
	t       *testing.T
	options gputest.Options
	request gputest.Request
	pods    map[string][]string
	calls   string
}

func newFixture(t *testing.T, gpus int, scenario ...string) *fixture {
	t.Helper()
	f := &fixture{t: t, Server: fakenvml.NewServer(t, fakenvml.EightGPUs[:gpus]...), calls: filepath.Join(t.TempDir(), "calls")}
	f.Library.Add(append(scenario, "cuda.log "+f.calls)...)
	host, err := hostfs.Open(f.Dir)
	must.NoError(t, err)
	system := nvidia.New(host, os.Getenv)
	system.Configure(nvidia.Settings{Binary: programs.Path(t, "nvmlprobe")})
	t.Cleanup(func() {
		system.Close()
		host.Close()
	})
	f.options = gputest.Options{Host: host, NVIDIA: system, StateDir: t.TempDir()}
	f.request = gputest.Request{
		Duration: time.Millisecond,
		Pods:     func(context.Context, []string) (map[string][]string, error) { return f.pods, nil },
		Faults:   func(context.Context) []fettlev1alpha1.HostFault { return nil },
	}
	return f
}

// run uses a new Tester, as another process would.
func (f *fixture) run(ctx context.Context, settings gputest.Settings) fettlev1alpha1.GPUTestResult {
	f.t.Helper()
	tester := gputest.New(f.options)
	tester.Configure(settings)
	result, err := tester.Run(ctx, f.request)
	must.NoError(f.t, err)
	return result
}

// contexts counts the contexts that were created.
func (f *fixture) contexts() int {
	calls, _ := os.ReadFile(f.calls)
	return strings.Count(string(calls), "cuDevicePrimaryCtxRetain")
}

// initials has the first letter of each GPU's result, in lower case if it has passed with a remark.
func initials(result fettlev1alpha1.GPUTestResult) (all string) {
	for _, g := range result.GPUs {
		initial := string(g.Result[0])
		if g.Reason == gputest.ReasonUnlikeOthers {
			initial = strings.ToLower(initial)
		}
		all += initial
	}
	return all
}

func TestSoundGPUsPassWithTheirFigures(t *testing.T) {
	t.Parallel()
	result := newFixture(t, 2).run(t.Context(), gputest.Settings{})
	if result.Result != fettlev1alpha1.GPUTestPassed || initials(result) != "PP" || result.Message != "2 of 2 GPUs passed the load test" {
		t.Fatalf("got %+v", result)
	}
	got := result.GPUs[1].Figures
	for name, c := range map[string][2]int32{
		"memory": {got.MemoryGBps, 3000}, "bus": {got.MemoryBusGBps, 3352}, "from the host": {got.FromHostMBps, 50_000}, "to the host": {got.ToHostMBps, 40_000},
		"to a peer": {got.ToPeerMBps, 350_000}, "integer": {got.IntegerGOPS, 50_000}, "fp32": {got.FP32GFLOPS, 50_000}, "fp64": {got.FP64GFLOPS, 50_000},
		"tensor": {got.TensorGFLOPS, 1_600_000}, "watts": {got.Watts, 610}, "limit": {got.WattsLimit, 700},
	} {
		if c[0] < c[1]-1 || c[0] > c[1] { // the figures are rounded down
			t.Errorf("%s: got %d, want %d", name, c[0], c[1])
		}
	}
}

func TestFaultsOfOneGPUAndOfTheSetUp(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		scenario      []string
		plant         protocol.Plant
		want, message string
	}{
		"a corrupt copy":              {scenario: []string{"1.cuda.wrong copy"}, want: "PF", message: "0000:43:00.0 (copies to and from the host: the data has changed"},
		"wrong memory":                {scenario: []string{"1.cuda.wrong memory"}, want: "PF", message: "memory: wrong data in 1 of"},
		"wrong integers":              {scenario: []string{"0.cuda.wrong integer"}, want: "F", message: "integer arithmetic: wrong results on 1 of 4 multiprocessors, such as number 2"},
		"wrong 32-bit results":        {scenario: []string{"0.cuda.wrong fp32"}, want: "F", message: "32-bit arithmetic"},
		"wrong 64-bit results":        {scenario: []string{"0.cuda.wrong fp64"}, want: "F", message: "64-bit arithmetic"},
		"wrong tensor results":        {scenario: []string{"0.cuda.wrong tensor"}, want: "F", message: "tensor arithmetic"},
		"a whole GPU is wrong":        {scenario: []string{"0.cuda.different integer"}, want: "F", message: "differs from the host's"},
		"a planted bit":               {plant: protocol.PlantWrongBit, want: "F", message: "wrong results on 1 of 4"},
		"a planted byte":              {plant: protocol.PlantWrongByte, want: "F", message: "wrong data in 1 of"},
		"an ECC error":                {scenario: []string{"0.cuLaunchKernel 214"}, want: "F", message: "uncorrectable ECC error"},
		"an ECC error at the start":   {scenario: []string{"0.cuDevicePrimaryCtxRetain 214"}, want: "F", message: "uncorrectable ECC error"},
		"an unknown error":            {scenario: []string{"0.cuEventSynchronize 999"}, want: "F", message: "error 999"},
		"an unknown error at first":   {scenario: []string{"0.cuDevicePrimaryCtxRetain 999"}, want: "N", message: "error 999"},
		"all fail alike":              {scenario: []string{"cuLaunchKernel 700"}, want: "NN", message: "all GPUs have failed in the same way"},
		"all fail differently":        {scenario: []string{"0.cuLaunchKernel 719", "1.cuda.wrong copy"}, want: "FF", message: "2 of 2 GPUs failed"},
		"a crash":                     {scenario: []string{"crash 1.cuLaunchKernel"}, want: "PN", message: "crashed nvmlprobe: SIGSEGV"},
		"no memory":                   {scenario: []string{"0.cuMemAlloc_v2 2"}, want: "N", message: "out of memory"},
		"no PTX compiler":             {scenario: []string{"cuModuleLoadData 221"}, want: "N", message: "PTX compiler not found"},
		"CUDA does not start":         {scenario: []string{"cuInit 3"}, message: "the GPUs were not tested: cuInit returned error 3"},
		"no driver":                   {scenario: []string{"nvmlInit_v2 9"}, message: "the driver reports no GPU"},
		"a GPU that CUDA lacks":       {scenario: []string{"0.cuda.hidden 1"}, want: "NP", message: "CUDA does not see it"},
		"a GPU that the driver lacks": {scenario: []string{"count 1"}, want: "PN", message: "the driver does not report it"},
		"MIG":                         {scenario: []string{"0.mig 1"}, want: "NP", message: "MIG mode is on"},
		"memory of the host":          {scenario: []string{"0.cuda.integrated 1"}, want: "N", message: "memory is the host's"},
		"a V100":                      {scenario: []string{"0.cuda.capability 70"}, want: "N", message: "at least as new as the T4"},
		"a compute process":           {scenario: []string{"0.processes 4242"}, want: "NP", message: "process 4242 uses it"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, max(len(c.want), 1), c.scenario...)
			f.request.Plant = c.plant
			result := f.run(t.Context(), gputest.Settings{})
			want := fettlev1alpha1.GPUNotTested
			if strings.Contains(c.want, "F") {
				want = fettlev1alpha1.GPUTestFailed
			}
			if result.Result != want || initials(result) != c.want || !strings.Contains(result.Message, c.message) {
				t.Errorf("got %s %s: %s", result.Result, initials(result), result.Message)
			}
			if found := gputest.New(f.options).Load().Findings; len(found) != strings.Count(c.want, "F") {
				t.Errorf("stored findings: %+v", found)
			}
		})
	}
}

func TestComparisonsAreForInformationUnlessEnforced(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for name, c := range map[string]struct {
		scenario          []string
		enforced, message string
	}{
		"a slow GPU":         {[]string{"2.cuda.slow 30"}, "PPFP", "slower than that of other GPUs"},
		"other results":      {[]string{"1.cuda.different tensor"}, "PFP", "gives other results"},
		"corrupt peer data":  {[]string{"2.cuda.wrong peer"}, "PPF", "copies with 2 other GPUs have failed"},
		"an NVLink error":    {[]string{"0.cuMemcpyPeerAsync 220"}, "FPP", "uncorrectable NVLink error"},
		"one bad link":       {[]string{"0.cuda.wrong.peer 2"}, "pPp", "copies with 0000:52:00.0 have failed"},
		"no peers":           {[]string{"0.cuda.lonely 1"}, "PP", "2 of 2 GPUs passed"},
		"no access to peers": {[]string{"cuCtxEnablePeerAccess 711"}, "NN", "the copies between the GPUs did not work"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, len(c.enforced), c.scenario...)
			for enforced, want := range map[bool]string{true: c.enforced, false: strings.ReplaceAll(c.enforced, "F", "p")} {
				result := f.run(t.Context(), gputest.Settings{EnforceComparisons: enforced})
				if initials(result) != want || !strings.Contains(result.Message, c.message) {
					t.Errorf("enforced %t: got %s: %s", enforced, initials(result), result.Message)
				}
			}
		})
	}
}

// The test would last an hour without the hang.
func TestHangCostsOnlyItsTimeout(t *testing.T) {
	tier.Integration(t)
	t.Parallel()
	for call, want := range map[string]string{"cuLaunchKernel": "F", "cuDevicePrimaryCtxRetain": "N"} {
		t.Run(call, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1, "hang 0."+call)
			f.options.HangAfter = 10 * time.Second
			f.request.Duration = time.Hour
			if result := f.run(t.Context(), gputest.Settings{}); initials(result) != want || !strings.Contains(result.Message, call+" did not return within 10s") {
				t.Errorf("got %s: %s", initials(result), result.Message)
			}
		})
	}
}

func TestWaitsForPodsAndThenLeavesTheirGPUsOut(t *testing.T) {
	t.Parallel()
	f := newFixture(t, 2)
	f.pods = map[string][]string{fakenvml.EightGPUs[0]: {"team/train"}}
	if result := f.run(t.Context(), gputest.Settings{}); initials(result) != "NP" || !strings.Contains(result.Message, "the pod team/train has it") || f.contexts() != 1 {
		t.Errorf("got %+v with %d contexts", result, f.contexts())
	}
	f.request.Wait = 10 * time.Second
	f.request.Progress = func(string, time.Duration) { f.pods = nil }
	if result := f.run(t.Context(), gputest.Settings{}); initials(result) != "PP" {
		t.Errorf("after the pod has left: %+v", result)
	}
	f.request.Pods = func(context.Context, []string) (map[string][]string, error) { return nil, errors.New("timeout") }
	if result := f.run(t.Context(), gputest.Settings{}); result.Result != fettlev1alpha1.GPUNotTested {
		t.Errorf("without an answer of the kubelet: %+v", result)
	}
}

func TestSummaryNamesGPUsThatDiffer(t *testing.T) {
	t.Parallel()
	result := newFixture(t, 3, "1.cuda.different tensor", "2.mig 1").run(t.Context(), gputest.Settings{})
	if initials(result) != "ppN" || !strings.Contains(result.Message, "; unlike the other GPUs: its arithmetic") {
		t.Errorf("got %+v", result)
	}
}

func TestStoppedTestIsNoPass(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*fixture, context.CancelFunc){
		"context canceled": func(_ *fixture, cancel context.CancelFunc) { cancel() },
		"release-gpus": func(f *fixture, _ context.CancelFunc) {
			must.NoError(f.t, f.options.NVIDIA.Release(f.t.Context(), time.Hour))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 1)
			f.request.Duration = time.Hour
			f.request.Faults = func(ctx context.Context) []fettlev1alpha1.HostFault {
				if ctx.Err() == nil {
					return nil
				}
				return []fettlev1alpha1.HostFault{{Check: "gpu-nvml", Reason: "NVMLHung", Class: fettlev1alpha1.ClassBroken}}
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan fettlev1alpha1.GPUTestResult)
			go func() { ended <- f.run(ctx, gputest.Settings{}) }()
			await.That(t, "a context", func() bool { return f.contexts() == 1 })
			stop(f, cancel)
			if result := <-ended; initials(result) != "N" || !strings.Contains(result.Message, name) {
				t.Errorf("got %+v", result)
			}
		})
	}
}

func TestTestOfAMaintenanceAcrossRestarts(t *testing.T) {
	t.Parallel()
	f := newFixture(t, 1)
	f.request.BootID = "first"
	interrupt := func(id string) {
		ctx, cancel := context.WithCancel(t.Context())
		f.request.ID = id
		f.request.Progress = func(string, time.Duration) { cancel() }
		f.run(ctx, gputest.Settings{})
		f.request.Progress = nil
	}
	interrupt("a")
	for range 2 {
		if result := f.run(t.Context(), gputest.Settings{}); initials(result) != "P" || f.contexts() != 1 {
			t.Fatalf("after a restart of the agent: %+v with %d contexts", result, f.contexts())
		}
	}
	interrupt("b")
	f.request.BootID = "second"
	if result := f.run(t.Context(), gputest.Settings{}); !strings.Contains(result.Message, "rebooted or crashed during the test") || f.contexts() != 1 {
		t.Errorf("after a crash of the host: %+v with %d contexts", result, f.contexts())
	}
}

func TestStatusNamesLastingHindrances(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		scenario []string
		change   func(*fixture)
		want     string
	}{
		"a sound host":           {},
		"a driver that starts":   {scenario: []string{"nvmlInit_v2 9"}},
		"MIG on one of two GPUs": {scenario: []string{"0.mig 1"}},
		"MIG on all":             {scenario: []string{"0.mig 1", "1.mig 1"}, want: "MIG mode is on"},
		"memory of the host":     {scenario: []string{"0.cuda.integrated 1", "1.cuda.integrated 1"}, want: "the GPU's memory is the host's"},
		"CUDA never started":     {scenario: []string{"cuInit 304"}, want: "CUDA has never started on this host"},
		"no libcuda":             {change: func(f *fixture) { f.Remove("/usr/lib64/libcuda.so.1") }, want: "libcuda.so.1 is not installed"},
		"host work is off":       {change: func(f *fixture) { f.options.WorkOff = func() string { return "Disabled" } }, want: "CUDA needs host work"},
		"no systemd":             {change: func(f *fixture) { f.options.Sandboxed = true }, want: "CUDA needs a unit of its own"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, 2, c.scenario...)
			if c.change != nil {
				c.change(f)
			}
			tester := gputest.New(f.options)
			reading := f.options.NVIDIA.Sample(t.Context(), 0)
			tester.Observe(reading)
			tester.StartCUDA(t.Context(), reading)
			if got := tester.Status().Unavailable; !strings.HasPrefix(got, c.want) || c.want == "" && got != "" {
				t.Errorf("got %q", got)
			}
		})
	}
}

// The GPU Operator's driver has its libraries and its device nodes in its own root.
func TestDriverContainerBringsItsDeviceNodes(t *testing.T) {
	tier.Root(t)
	const root = "/run/nvidia/driver"
	f := newFixture(t, 1, "cuda.needs /dev/only-in-the-driver-container")
	f.Write(root+"/dev/nvidiactl", "")
	f.Write(root+"/dev/only-in-the-driver-container", "")
	f.Write(root+"/usr/.keep", "")
	must.NoError(t, os.Rename(f.Dir+"/usr/lib64", f.Dir+root+"/usr/lib64"))
	if result := f.run(t.Context(), gputest.Settings{}); initials(result) != "P" {
		t.Errorf("got %+v", result)
	}
	if _, err := os.Stat("/dev/only-in-the-driver-container"); err == nil {
		t.Error("the mount has reached this process")
	}
}
