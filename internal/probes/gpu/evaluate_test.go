package gpu

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// start is the initial time in these tests.
var start = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

const gpuAddress = "0000:17:00.0"

func expectResult(t *testing.T, what string, got health.Result, reason, message string) {
	t.Helper()
	if got.Reason != reason || !strings.Contains(got.Message, message) {
		t.Errorf("%s: got %s %q, want %s containing %q", what, got.Reason, got.Message, reason, message)
	}
}

func TestECCErrorsLastUntilReset(t *testing.T) {
	j := memoryEvaluator{ECCWindow: time.Hour, errors: map[string]eccErrors{}}
	persistent := true
	newCheck := func(count uint64, after time.Duration) health.Result {
		return j.evaluate([]protocol.Device{{PCI: gpuAddress, Persistence: &persistent, ECC: &protocol.ECC{Enabled: true, Volatile: &count}}}, start.Add(after))
	}
	expectResult(t, "pre-existing count", newCheck(7, 0), ECCErrors, gpuAddress)
	expectResult(t, "two days later", newCheck(7, 48*time.Hour), ECCErrors, gpuAddress)
	expectResult(t, "one more", newCheck(8, 49*time.Hour), ECCErrors, gpuAddress)
	expectResult(t, "reset", newCheck(0, 49*time.Hour+time.Minute), "OK", "")
	persistent = false
	expectResult(t, "an error without persistence mode", newCheck(1, 60*time.Hour), ECCErrors, gpuAddress)
	expectResult(t, "the idle GPU loses its count", newCheck(0, 60*time.Hour+time.Minute), ECCErrors, gpuAddress)
	expectResult(t, "after the window", newCheck(0, 61*time.Hour), "OK", "")
	j.ECCWindow = 0
	expectResult(t, "disabled", newCheck(2, 62*time.Hour), "OK", "")
	expectResult(t, "no ECC", j.evaluate([]protocol.Device{{PCI: gpuAddress}}, start), "OK", "")
}

func TestNVLinkRecoveriesAndErrors(t *testing.T) {
	j := newNVLinkEvaluator(NVLinkOptions{Recoveries: 3, Errors: 1000, Window: time.Hour})
	newCheck := func(count uint64, after time.Duration) health.Result {
		return j.evaluate([]protocol.Device{{PCI: gpuAddress, Links: []bool{true, true}, LinkErrors: &protocol.LinkErrors{Recovery: count}}}, false, start.Add(after))
	}
	expectResult(t, "pre-existing count", newCheck(100, 0), "OK", "")
	expectResult(t, "two more", newCheck(102, time.Minute), "OK", "")
	expectResult(t, "a third", newCheck(103, 30*time.Minute), NVLinkRecovering, "3 recoveries or more within 1h0m0s: GPU "+gpuAddress)
	expectResult(t, "the first two are an hour old", newCheck(103, 61*time.Minute), "OK", "")
	expectResult(t, "the driver was reloaded", newCheck(1, 62*time.Minute), "OK", "")
	failing := func(crc, replay uint64, after time.Duration) health.Result {
		return j.evaluate([]protocol.Device{{PCI: gpuAddress, Links: []bool{true, true}, LinkErrors: &protocol.LinkErrors{CRC: crc, Replay: replay}}}, false, start.Add(after))
	}
	expectResult(t, "999 errors", failing(999, 0, 2*time.Hour), "OK", "")
	expectResult(t, "one more replay", failing(999, 1, 2*time.Hour+time.Minute), NVLinkErrors, "1000 errors or more within 1h0m0s: GPU "+gpuAddress)
	expectResult(t, "an hour later", failing(999, 1, 3*time.Hour+2*time.Minute), "OK", "")
}

func TestNeverActiveLinksAreNotRequired(t *testing.T) {
	j := newNVLinkEvaluator(NVLinkOptions{})
	newCheck := func(d protocol.Device, hasSwitches bool) health.Result {
		d.PCI = gpuAddress
		return j.evaluate([]protocol.Device{d}, hasSwitches, start)
	}
	expectResult(t, "no links", newCheck(protocol.Device{}, false), "NotApplicable", "")
	expectResult(t, "a bridge connects two of four links", newCheck(protocol.Device{Links: []bool{true, true, false, false}}, false), "OK", "")
	expectResult(t, "one of the two is gone", newCheck(protocol.Device{Links: []bool{true, false, false, false}}, false), NVLinkReduced, gpuAddress+" has 1 of 2 (inactive: 1 2 3)")
	expectResult(t, "all links are required with NVSwitches", newCheck(protocol.Device{Links: []bool{true, true, false, false}}, true), NVLinkDown, gpuAddress+" has 2 of 4 (inactive: 2 3)")
	expectResult(t, "no link is required in MIG mode", newCheck(protocol.Device{Links: []bool{false}, MIG: &protocol.MIG{Enabled: true}}, true), "NotApplicable", "")
	j.Links = 3
	expectResult(t, "configured", newCheck(protocol.Device{Links: []bool{true, true, false, false}}, false), NVLinkReduced, "has 2 of 3")
}

func TestUnreportedLinksCountAsInactive(t *testing.T) {
	gpu := func(links ...bool) protocol.Device {
		return protocol.Device{PCI: gpuAddress, Name: "H100", Links: links}
	}
	first := func(o NVLinkOptions, hasSwitches bool, devices ...protocol.Device) health.Result {
		return newNVLinkEvaluator(o).evaluate(devices, hasSwitches, start)
	}
	complete := gpu(true, true, true)
	complete.PCI = "0000:18:00.0"
	expectResult(t, "no links although three are configured", first(NVLinkOptions{Links: 3}, false, gpu(), complete), NVLinkReduced, gpuAddress+" has 0 of 3 (inactive: 0 1 2)")
	expectResult(t, "fewer links than other GPUs, with NVSwitches", first(NVLinkOptions{}, true, gpu(true), complete), NVLinkDown, gpuAddress+" has 1 of 3 (inactive: 1 2)")
	expectResult(t, "other GPUs are ignored without NVSwitches", first(NVLinkOptions{}, false, gpu(), complete), "OK", "")
	expectResult(t, "GPUs of another model are ignored", first(NVLinkOptions{}, true, protocol.Device{PCI: gpuAddress, Name: "T400"}, complete), "OK", "")
	expectResult(t, "a model that does not report one link", first(NVLinkOptions{}, true, protocol.Device{PCI: gpuAddress, Links: []bool{false, true}, LinksUnsupported: 1}), "OK", "")
	for hasSwitches, reason := range map[bool]string{true: NVLinkDown, false: NVLinkReduced} {
		j := newNVLinkEvaluator(NVLinkOptions{})
		expectResult(t, "two", j.evaluate([]protocol.Device{gpu(true, true)}, hasSwitches, start), "OK", "")
		expectResult(t, "fewer than before", j.evaluate([]protocol.Device{gpu(true)}, hasSwitches, start), reason, "has 1 of 2 (inactive: 1)")
		expectResult(t, "no links left", j.evaluate([]protocol.Device{gpu(), {PCI: complete.PCI, Links: []bool{true, true}}}, hasSwitches, start), reason, "has 0 of 2")
	}
}

func TestThrottlingIsEvaluatedOverWindow(t *testing.T) {
	j := clocksEvaluator{Window: 10 * time.Minute, Percent: 30, history: map[string][]clockObservation{}}
	now := start
	newCheck := func(bits protocol.ClockReason) health.Result {
		now = now.Add(30 * time.Second)
		return j.evaluate([]protocol.Device{{PCI: gpuAddress, ClockReasons: &bits}}, now)
	}
	expectResult(t, "first run", newCheck(protocol.ClockHWThermal), "OK", "")
	for range 20 {
		expectResult(t, "idle, or limited by a setting", newCheck(1|4), "OK", "")
	}
	for range 5 {
		expectResult(t, "seldom", newCheck(protocol.ClockHWThermal|protocol.ClockHWSlowdown), "OK", "")
	}
	expectResult(t, "throttled in six of twenty runs", newCheck(protocol.ClockSWThermal), GPUSlowedDown, gpuAddress+" (hardware thermal slowdown, software thermal slowdown)")
	for range 14 {
		expectResult(t, "still within the window", newCheck(0), GPUSlowedDown, "")
	}
	expectResult(t, "after the window", newCheck(0), "OK", "")
	for range 5 {
		newCheck(protocol.ClockHWSlowdown)
	}
	expectResult(t, "a slowdown without more detail", newCheck(protocol.ClockHWSlowdown), GPUSlowedDown, "(hardware slowdown)")
	expectResult(t, "a GPU without clock event reasons", (&clocksEvaluator{}).evaluate([]protocol.Device{{PCI: gpuAddress}}, now), "NotApplicable", "")
}

func TestTemperatureHysteresis(t *testing.T) {
	j := temperatureEvaluator{Clear: 3, hot: map[string]bool{}}
	limit := 90
	newCheck := func(degrees int) health.Result {
		return j.evaluate([]protocol.Device{{PCI: gpuAddress, Temperature: &protocol.Temperature{GPU: &degrees, Slowdown: &limit}}}, start)
	}
	expectResult(t, "cool", newCheck(89), "OK", "")
	expectResult(t, "at the limit", newCheck(90), GPUTooHot, "GPU "+gpuAddress)
	expectResult(t, "a little below", newCheck(88), GPUTooHot, "")
	expectResult(t, "three degrees below the limit", newCheck(87), GPUTooHot, "")
	expectResult(t, "cool enough", newCheck(86), "OK", "")
	expectResult(t, "warmer but below the limit", newCheck(89), "OK", "")
	expectResult(t, "no limits", j.evaluate([]protocol.Device{{PCI: gpuAddress}}, start), "NotApplicable", "")
}

func TestMIGConfiguration(t *testing.T) {
	gpus := func(migs ...*protocol.MIG) (list []protocol.Device) {
		for i, m := range migs {
			list = append(list, protocol.Device{PCI: fmt.Sprintf("0000:%02x:00.0", i), MIG: m})
		}
		return list
	}
	full := &protocol.MIG{Enabled: true, Pending: true, Profiles: []string{"1g.10gb", "1g.10gb", "3g.40gb"}}
	o := MIGOptions{Mode: "any", Profiles: []MIGProfile{"2x1g.10gb", "1x3g.40gb"}}
	expectResult(t, "as configured", o.evaluate(gpus(full, nil)), "OK", "")
	expectResult(t, "too many", o.evaluate(gpus(full, full)), MIGProfilesDiffer, "found 4x1g.10gb, 2x3g.40gb; expected 2x1g.10gb, 1x3g.40gb")
	expectResult(t, "lost at a reboot", o.evaluate(gpus(&protocol.MIG{})), MIGProfilesDiffer, "found none; expected")
	expectResult(t, "MIG required but not supported", MIGOptions{Mode: "enabled"}.evaluate(gpus(nil)), MIGModeWrong, "")
	expectResult(t, "MIG not supported", MIGOptions{Mode: "disabled"}.evaluate(gpus(nil)), "NotApplicable", "")
	expectResult(t, "MIG required but disabled", MIGOptions{Mode: "enabled"}.evaluate(gpus(full, &protocol.MIG{})), MIGModeWrong, "not enabled: GPU 0000:01:00.0")
}

func TestThreadIsReportedAfterStuckAfter(t *testing.T) {
	l := &processesProbe{StuckAfter: 5 * time.Minute}
	isBlocked := task{id: 42, startTime: "1000", name: "python3", uninterruptible: true}
	at := func(minutes int, tasks ...task) health.Result {
		return l.evaluate(tasks, start.Add(time.Duration(minutes)*time.Minute))
	}
	expectResult(t, "first seen", at(0, isBlocked), "OK", "")
	expectResult(t, "for 4 minutes", at(4, isBlocked), "OK", "")
	expectResult(t, "for 5 minutes", at(5, isBlocked), GPUProcessStuck, "stuck in the kernel for 5m0s or longer: python3 (42)")
	awake := isBlocked
	awake.uninterruptible = false
	expectResult(t, "the thread resumed", at(6, awake), "OK", "")
	expectResult(t, "blocked again", at(7, isBlocked), "OK", "")
	other := isBlocked
	other.startTime = "2000"
	expectResult(t, "another thread with the same ID", at(13, other), "OK", "")
	kernelThread := task{id: 7, startTime: "1", name: "nvidia-modeset/", uninterruptible: true, kernelThread: true}
	at(20, kernelThread)
	expectResult(t, "a kernel thread", at(30, kernelThread), "OK", "")
}

func TestParseStat(t *testing.T) {
	const line = "1234 (nvidia-smi) D 1 1234 1234 0 -1 4194560 100 0 0 0 1 2 0 0 20 0 1 0 98765 1000 10 18446744073709551615 1 1 0 0\n"
	got, err := parseStat([]byte(line))
	if want := (task{id: 1234, startTime: "98765", name: "nvidia-smi", uninterruptible: true}); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := parseStat([]byte(strings.Replace(line, "nvidia-smi", "a) D (b", 1))); err != nil || got.name != "a) D (b" {
		t.Errorf("%+v, %v", got, err)
	}
	if got, err := parseStat([]byte(strings.Replace(line, "4194560", "2129984", 1))); err != nil || !got.kernelThread {
		t.Errorf("%+v, %v", got, err)
	}
	for _, bad := range []string{"", "()", ") (", "1 (x) S", "x (y) S 1 1 1 0 -1 4194560 100 0 0 0 1 2 0 0 20 0 1 0 98765 1000"} {
		if got, err := parseStat([]byte(bad)); err == nil {
			t.Errorf("parse %q: got %+v, want an error", bad, got)
		}
	}
}

func FuzzParseStat(f *testing.F) {
	f.Add([]byte("1234 (nvidia-smi) D 1 1234 1234 0 -1 4194560 100 0 0 0 1 2 0 0 20 0 1 0 98765 1000 10"))
	f.Add([]byte("1 ((sd-pam)) S"))
	f.Fuzz(func(t *testing.T, content []byte) {
		if got, err := parseStat(content); err == nil && got.startTime == "" {
			t.Errorf("%+v", got)
		}
	})
}

func TestUnreachableDevices(t *testing.T) {
	sample := func(unreached ...protocol.Code) protocol.Sample {
		s := protocol.Sample{Devices: []protocol.Device{{PCI: gpuAddress}}}
		for i, code := range unreached {
			s.Unreached = append(s.Unreached, protocol.Unreached{Index: i + 1, Call: "nvmlDeviceGetHandleByIndex_v2", Code: code})
		}
		return s
	}
	both := []string{gpuAddress, "0000:18:00.0"}
	expectResult(t, "all GPUs are listed", evaluateDevices(both[:1], sample(), nil), "OK", gpuAddress)
	expectResult(t, "one is not listed", evaluateDevices(both, sample(), nil), GPUMissing, "0000:18:00.0")
	expectResult(t, "a GPU is lost", evaluateDevices(both, sample(protocol.GPUIsLost), nil), GPULost, "0000:18:00.0")
	expectResult(t, "a GPU needs a reset", evaluateDevices(both, sample(protocol.ResetRequired), nil), GPUNeedsReset, "0000:18:00.0")
	expectResult(t, "the worst reason wins", evaluateDevices(both, sample(protocol.ResetRequired, protocol.GPUIsLost), nil), GPULost, "0000:18:00.0")
	expectResult(t, "permission denied", evaluateDevices(both, sample(protocol.NoPermission), nil), GPUMissing, "0000:18:00.0 (nvmlDeviceGetHandleByIndex_v2 failed: no permission (4))")
	expectResult(t, "power cable is unplugged", evaluateDevices(both, sample(8), nil), GPUMissing, "failed: insufficient external power (8)")
	expectResult(t, "an excluded GPU is not expected", evaluateDevices(both[:1], sample(protocol.NoPermission), nil), "OK", "")
}

func TestCommandForAPortQuotesItsInterface(t *testing.T) {
	p := &port{state: &portState{}}
	p.state.Pods.Lost = true
	p.Off = true
	p.Interface = "ib;reboot"
	if got := whyDown(p); !strings.HasSuffix(got, "ip link set 'ib;reboot' up") {
		t.Errorf("got %q", got)
	}
}
