package gpu

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

func TestUnknownErrorMustLast(t *testing.T) {
	failures := []protocol.Failure{{Call: "a", Code: protocol.Unknown}, {Call: "b", Code: protocol.Unknown}, {Call: "c", Code: protocol.Unknown}}
	healthy := protocol.Sample{Devices: []protocol.Device{{PCI: gpuAddress}}}
	for reason, failing := range map[string]protocol.Sample{
		GPUUnknownError: {Devices: []protocol.Device{{PCI: gpuAddress, Failures: failures}}},
		GPUMissing:      {Unreached: []protocol.Unreached{{Failure: failures[0]}}},
	} {
		var tracker unknownErrorTracker
		run := func(sample protocol.Sample, after time.Duration) health.Result {
			expected := []string{gpuAddress}
			return evaluateDevices(expected, sample, tracker.observe(expected, sample, start.Add(after)))
		}
		expectResult(t, "healthy", run(healthy, 0), "OK", "")
		expectResult(t, "first error", run(failing, 30*time.Second), GPUCallFailing, gpuAddress)
		expectResult(t, "a second later", run(failing, 31*time.Second), GPUCallFailing, gpuAddress)
		expectResult(t, "it has passed", run(healthy, time.Minute), "OK", "")
		expectResult(t, "it returns", run(failing, 90*time.Second), GPUCallFailing, gpuAddress)
		expectResult(t, "it lasts", run(failing, 2*time.Minute), reason, gpuAddress)
	}
}

func TestOverheatingMustLast(t *testing.T) {
	e := temperatureEvaluator{Below: 10, Clear: 3, hot: map[string]bool{}}
	for _, step := range []struct {
		name            string
		minute, degrees int
		want            string
	}{
		{"a peak", 0, 90, GPUTooHot},
		{"within the configured margin", 4, 85, GPUTooHot},
		{"for a long time", 20, 85, GPUTooHot},
		{"at the limit", 21, 90, GPUTooHot},
		{"for four minutes", 25, 91, GPUTooHot},
		{"for five minutes", 26, 88, GPUOverheating},
		{"cool", 27, 60, health.ReasonOK},
	} {
		devices := []protocol.Device{{PCI: gpuAddress, Temperature: &protocol.Temperature{GPU: &step.degrees, Slowdown: new(90)}}}
		expectResult(t, step.name, e.evaluate(devices, start.Add(time.Duration(step.minute)*time.Minute)), step.want, "")
	}
}

func TestThrottlingMustLast(t *testing.T) {
	for cause, want := range map[protocol.ClockReason]string{
		protocol.ClockHWThermal:                      GPUOverheating,
		protocol.ClockSWThermal:                      GPUOverheating,
		protocol.ClockHWPowerBrake:                   GPUPowerBrake,
		protocol.ClockHWSlowdown:                     GPUSlowedDown,
		protocol.ClockSWThermal | protocol.ClockIdle: GPUSlowedDown,
	} {
		e := clocksEvaluator{ClocksOptions: *Clocks.NewOptions().(*ClocksOptions), history: map[string][]clockObservation{}}
		now := start
		run := func(bits protocol.ClockReason, minutes int) (last health.Result) {
			for range 2 * minutes {
				now = now.Add(30 * time.Second)
				last = e.evaluate([]protocol.Device{{PCI: gpuAddress, ClockReasons: &bits}}, now)
			}
			return last
		}
		run(0, 10)
		for range 5 {
			expectResult(t, "half of the time", run(cause, 5), GPUSlowedDown, "")
			run(0, 5)
		}
		expectResult(t, "all the time", run(cause, 13), want, gpuAddress)
		expectResult(t, "a pause between jobs", run(0, 4), want, gpuAddress)
		expectResult(t, "repaired", run(0, 4), "OK", "")
	}
}

func TestTrainingAfterFabricStartEnds(t *testing.T) {
	p := nvlinkProbe{nvlinkEvaluator: newNVLinkEvaluator(NVLinkOptions{})}
	run := func(state protocol.FabricState, active bool, after time.Duration) health.Result {
		devices := []protocol.Device{{PCI: gpuAddress, Links: []bool{true, active}, Fabric: &protocol.Fabric{State: state}}}
		return p.allowForTraining(p.evaluate(devices, true, start.Add(after)), devices, start.Add(after))
	}
	expectResult(t, "healthy", run(protocol.FabricCompleted, true, 0), "OK", "")
	expectResult(t, "after a reset", run(protocol.FabricInProgress, false, time.Minute), FabricNotReady, "")
	expectResult(t, "registered", run(protocol.FabricCompleted, false, 2*time.Minute), NVLinkTraining, "")
	expectResult(t, "the link stays down", run(protocol.FabricCompleted, false, 3*time.Minute), NVLinkDown, "")
}
