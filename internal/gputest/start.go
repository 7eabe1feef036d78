package gputest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// StartOutcome classifies a Start.
type StartOutcome uint8

const (
	// StartSkipped means that the state of the host gives no reason to expect CUDA to start.
	StartSkipped StartOutcome = iota
	// StartPassed means that CUDA has started, and has the GPUs that NVML has.
	StartPassed
	// StartFailed means that programs cannot use the GPUs.
	StartFailed
	// StartUnclear means that the attempt has failed for a cause outside the driver.
	StartUnclear
)

// Start is the result of starting CUDA.
type Start struct {
	Outcome StartOutcome
	Message string
	Devices []protocol.CUDADevice
	// HasEverPassed is true if CUDA has started on this host, in any boot.
	HasEverPassed bool

	// with is the installation that was used. isCurrent is false after Forget.
	with      nvidia.CUDAInstallation
	isCurrent bool
	// notReadySince is since when CUDA reports a fabric that is not ready, or zero.
	notReadySince time.Time
}

// fabricTime is how long a fabric manager may take to start, where NVML does not show its progress.
const fabricTime = 5 * time.Minute

// Forget makes the next call of StartCUDA start CUDA, even if it has passed with this driver.
func (t *Tester) Forget() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.started.isCurrent = false
	t.forgotten++
}

// StartCUDA initializes CUDA, unless that has passed with the driver of the reading. It creates no context, so jobs do not notice it.
// If ctx is done first, the attempt continues for the next call. While the GPUs must stay closed, it returns the last result.
// Call Observe first.
func (t *Tester) StartCUDA(ctx context.Context, r nvidia.Reading) Start {
	if why := t.cannotLaunch(); why != "" {
		return Start{Message: why}
	}
	cuda := t.o.NVIDIA.FindCUDA(r)
	t.mu.Lock()
	hasPassed := t.state.CUDAHasPassed
	last := t.started
	isKnown := last.Outcome == StartPassed && last.isCurrent && last.with == cuda && len(r.Sample.Devices) > 0
	if t.starting == nil && !isKnown {
		t.starting = make(chan struct{})
		go t.startInBackground(context.WithoutCancel(ctx), r, last, t.forgotten)
	}
	starting := t.starting
	t.mu.Unlock()
	if starting != nil {
		select {
		case <-starting:
		case <-ctx.Done():
			return Start{Outcome: StartFailed, Message: "CUDA has not started within the check's timeout", HasEverPassed: hasPassed}
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	last = t.started
	last.HasEverPassed = hasPassed || t.state.CUDAHasPassed
	return last
}

func (t *Tester) startInBackground(ctx context.Context, r nvidia.Reading, last Start, forgotten int) {
	result, ran := t.startUnlessClosed(ctx, r, last)
	if result.Outcome == StartPassed {
		_ = t.update(func(s *State) { s.CUDAHasPassed = true }) // the agent has logged a state directory that it cannot write
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if ran {
		t.started = result
		t.started.isCurrent = forgotten == t.forgotten
	}
	close(t.starting)
	t.starting = nil
}

// startUnlessClosed leaves the driver alone while it may be replaced. CUDA would load the module nvidia-uvm again.
func (t *Tester) startUnlessClosed(ctx context.Context, r nvidia.Reading, last Start) (_ Start, ran bool) {
	ctx, done, err := t.o.NVIDIA.Use(ctx)
	if err != nil {
		return Start{}, false
	}
	defer done()
	if t.o.NVIDIA.IsYielded() {
		return Start{}, false
	}
	result := t.start(ctx, r, last.notReadySince)
	return result, ctx.Err() == nil
}

// start runs CUDA once.
func (t *Tester) start(ctx context.Context, r nvidia.Reading, notReadySince time.Time) Start {
	if why := whyNotStart(r); why != "" {
		return Start{Message: why}
	}
	cuda := t.o.NVIDIA.FindCUDA(r)
	report := failedReport(protocol.CUDANoLibrary, noLibrary)
	whole := slices.DeleteFunc(slices.Clone(r.Sample.Devices), hasMIG)
	if cuda.Library != "" {
		request := protocol.CUDARequest{Task: protocol.TaskStart}
		if len(whole) < len(r.Sample.Devices) { // CUDA would show only a MIG instance
			request.GPUs = uuidsOf(whole)
		}
		report = t.launch(ctx, cuda, request, t.o.HangAfter+t.o.HangAfter/4)
	}
	result := evaluateStart(report, whole, t.Load().CUDAHasPassed, notReadySince, time.Now())
	result.with = cuda
	return result
}

// whyNotStart returns a state in which CUDA cannot start. Other checks report those that are faults.
func whyNotStart(r nvidia.Reading) string {
	devices := r.Sample.Devices
	isLost := func(d protocol.Device) bool {
		return slices.ContainsFunc(d.Failures, func(f protocol.Failure) bool { return f.Code == protocol.GPUIsLost })
	}
	switch {
	case len(devices) == 0:
		return "NVML reports no GPU"
	case len(r.Sample.Unreached) > 0, slices.ContainsFunc(devices, isLost):
		return "NVML cannot reach every GPU"
	case !slices.ContainsFunc(devices, func(d protocol.Device) bool { return !hasMIG(d) || len(d.MIG.Profiles) > 0 }):
		return "MIG mode is on, and there are no instances"
	}
	return ""
}

// evaluateStart compares a report with the GPUs that are not in MIG mode.
func evaluateStart(report protocol.CUDAReport, whole []protocol.Device, hasPassed bool, notReadySince, now time.Time) Start {
	switch f := report.Failure; {
	case f == nil:
	case f.Kind == protocol.CUDASetUp:
		return Start{Outcome: StartUnclear, Message: f.Text}
	case f.Kind == protocol.CUDANoLibrary && !hasPassed:
		return Start{Message: f.Text}
	case f.Code == protocol.CUDASystemNotReady:
		if notReadySince.IsZero() || slices.ContainsFunc(whole, awaitsFabric) {
			notReadySince = now
		}
		if now.Sub(notReadySince) < fabricTime {
			return Start{Message: "the NVLink fabric is still starting", notReadySince: notReadySince}
		}
		return Start{Outcome: StartFailed, Message: f.Text, notReadySince: notReadySince}
	default:
		return Start{Outcome: StartFailed, Message: f.Text}
	}
	var missing []string
	for _, d := range whole {
		if _, found := findDevice(report.Devices, d.UUID); !found {
			missing = append(missing, d.PCI)
		}
	}
	if len(missing) > 0 {
		return Start{Outcome: StartFailed, Message: "CUDA does not see GPU " + strings.Join(missing, ", "), Devices: report.Devices}
	}
	return Start{Outcome: StartPassed, Message: fmt.Sprintf("CUDA starts, and sees %s", countGPUs(len(report.Devices))), Devices: report.Devices}
}

func awaitsFabric(d protocol.Device) bool {
	return d.Fabric != nil && (d.Fabric.State == protocol.FabricNotStarted || d.Fabric.State == protocol.FabricInProgress)
}

func findDevice(devices []protocol.CUDADevice, uuid string) (_ protocol.CUDADevice, found bool) {
	if at := slices.IndexFunc(devices, func(d protocol.CUDADevice) bool { return d.UUID == uuid }); at >= 0 {
		return devices[at], true
	}
	return protocol.CUDADevice{}, false
}

func uuidsOf(devices []protocol.Device) (uuids []string) {
	for _, d := range devices {
		uuids = append(uuids, d.UUID)
	}
	return uuids
}
