package gputest

import (
	"context"
	"slices"
	"sync"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/text"
)

// Options configures a Tester.
type Options struct {
	Host   *hostfs.Root
	NVIDIA *nvidia.System
	// Sandboxed is true if this process lacks the memory or the permissions for CUDA, as the running agent does. Systemd then starts
	// nvmlprobe.
	Sandboxed bool
	Systemd   *systemd.Bus
	// WorkOff returns why the agent may start nothing on the host, or "". It may be nil.
	WorkOff func() string
	// StateDir is empty if nothing is stored. With ReadOnly, nothing is written there.
	StateDir string
	ReadOnly bool
	// HangAfter is how long one call to CUDA may take. It defaults to DefaultHangAfter.
	HangAfter time.Duration
}

// DefaultHangAfter is far above the seconds that CUDA needs to start on eight GPUs without persistence mode.
const DefaultHangAfter = time.Minute

// Settings come from the configuration of the check gpu-load-test.
type Settings struct {
	// Disabled is true if that check is off, so that nothing would report a failure.
	Disabled bool
	// EnforceComparisons lets a comparison with other GPUs fail a GPU.
	EnforceComparisons bool
}

// Tester starts CUDA and runs load tests on one host. It is safe for concurrent use.
type Tester struct {
	o Options
	// storing serializes the changes of the state file.
	storing sync.Mutex
	// isUnsaved is true if the file lacks the last change. It is guarded by storing.
	isUnsaved bool

	mu       sync.Mutex
	settings Settings
	// state is the state file as last read or written.
	state State
	// starting is the start of CUDA that is in progress, or nil. started is the last one that has ended.
	starting chan struct{}
	started  Start
	// forgotten counts the calls of Forget.
	forgotten int
	// status is the last result of Status. hindrance is why the GPUs of the last sample cannot be tested.
	status    *fettlev1alpha1.HostGPUTest
	hindrance string
	hasGPUs   bool
}

// New returns a Tester. It reads and starts nothing yet.
func New(o Options) *Tester {
	if o.HangAfter == 0 {
		o.HangAfter = DefaultHangAfter
	}
	return &Tester{o: o}
}

// Configure replaces the settings.
func (t *Tester) Configure(s Settings) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.settings = s
}

// cannotLaunch returns why this process cannot run CUDA at all, or "".
func (t *Tester) cannotLaunch() string {
	switch {
	case t.o.WorkOff != nil && t.o.WorkOff() != "":
		return "CUDA needs host work, which is off on this host: " + t.o.WorkOff()
	case t.o.Sandboxed && t.o.Systemd == nil:
		return "CUDA needs a unit of its own, and this host does not run systemd"
	}
	return ""
}

// Observe records that the host has NVIDIA GPUs, and what a reading shows about testing them. It also reads the stored results.
func (t *Tester) Observe(r nvidia.Reading) {
	t.Load()
	hindrance := ""
	switch {
	case r.Problem != nil && r.Problem.Kind == nvidia.NoBinary:
		hindrance = "nvmlprobe cannot be run: " + r.Problem.Detail
	case len(r.Sample.Devices) == 0: // the driver may be starting
	case !slices.ContainsFunc(r.Sample.Devices, func(d protocol.Device) bool { return !hasMIG(d) }):
		hindrance = inMIGMode
	case t.o.NVIDIA.FindCUDA(r).Library == "":
		hindrance = noLibrary
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hasGPUs = true
	t.hindrance = hindrance
}

// maxUnavailable is the limit of the CRD.
const maxUnavailable = 256

// Status returns HostStatus.GPUTest without any I/O. It returns the same pointer until the content changes.
func (t *Tester) Status() *fettlev1alpha1.HostGPUTest {
	unavailable := t.cannotLaunch()
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.hasGPUs {
		return nil
	}
	if unavailable == "" {
		unavailable = t.whyUnavailable()
	}
	now := fettlev1alpha1.HostGPUTest{Unavailable: text.Truncate(unavailable, maxUnavailable), Last: t.state.Last}
	if t.status == nil || *t.status != now {
		t.status = &now
	}
	return t.status
}

// whyUnavailable returns only lasting causes, because they end the tests that wait for this node. The caller holds mu.
func (t *Tester) whyUnavailable() string {
	switch devices := t.started.Devices; {
	case t.settings.Disabled:
		return checkDisabled
	case t.hindrance != "":
		return t.hindrance
	case t.started.Outcome == StartFailed && !t.state.CUDAHasPassed:
		return "CUDA has never started on this host: " + t.started.Message
	case len(devices) > 0 && !slices.ContainsFunc(devices, func(d protocol.CUDADevice) bool { return unsupported(d) == "" }):
		return unsupported(devices[0])
	}
	return ""
}

// Why GPUs cannot be tested.
const (
	inMIGMode     = "MIG mode is on"
	noLibrary     = "libcuda.so.1 is not installed beside the driver's libnvidia-ml.so.1"
	checkDisabled = "the check gpu-load-test is disabled"
)

// turing is the oldest compute capability for which the kernels are built.
const turing = 75

// unsupported returns why the load test does not run on a model, or "".
func unsupported(d protocol.CUDADevice) string {
	switch {
	case d.SharesMemory:
		return "the GPU's memory is the host's, and filling it could hang the host"
	case d.Capability < turing:
		return "the test needs a GPU that is at least as new as the T4"
	}
	return ""
}

func hasMIG(d protocol.Device) bool { return d.MIG != nil && d.MIG.Enabled }

// sample returns a reading that was taken after the call.
func (t *Tester) sample(ctx context.Context) nvidia.Reading {
	return t.o.NVIDIA.SampleAfter(ctx, time.Now(), 0)
}
