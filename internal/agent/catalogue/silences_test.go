package catalogue_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
)

const silenceLength = 30 * time.Minute

// silence adds a silence of the cluster for REASON or REASON@PART.
func (h *host) silence(fault string) {
	reason, part, _ := strings.Cut(fault, "@")
	h.silences = append(h.silences, fettlev1alpha1.SilencedFault{Reason: reason, Part: part, Expires: metav1.NewTime(h.now.Add(silenceLength))})
	h.engine.SetSilences(h.silences, h.now)
}

func TestLifeOfASilencedFault(t *testing.T) {
	const closed, open = true, false
	for name, tc := range map[string]struct {
		script string
		closed bool
		record string
	}{
		"all parts":                       {"FanFailed@f -FanFailed", open, "FanFailed f ForInformation, FanFailed f NeedsService Silenced"},
		"before the fault, in any case":   {"-FanFailed@F FanFailed@f", open, "FanFailed f ForInformation"},
		"another part counts":             {"-FanFailed@f FanFailed@f@g", closed, "FanFailed g NeedsService, FanFailed f ForInformation"},
		"a fault without a part counts":   {"-FanFailed@f FanFailed", closed, "FanFailed NeedsService"},
		"a hidden reason counts":          {"-FanFailed FanFailed+PowerSupplyFailed", closed, "PowerSupplyFailed NeedsService, FanFailed ForInformation"},
		"a hidden reason is silenced":     {"KernelOops+HardwareError -HardwareError reboot wait wait", open, "HardwareError ForInformation, HardwareError NeedsService Silenced, KernelOops NotHardware Rebooted"},
		"it survives a reboot":            {"-FanFailed reboot FanFailed restart", open, "FanFailed ForInformation"},
		"it expires":                      {"-FanFailed FanFailed expire", closed, "FanFailed NeedsService, FanFailed ForInformation Superseded"},
		"it is ended":                     {"FanFailed -FanFailed unsilence", closed, "FanFailed NeedsService +1, FanFailed ForInformation Superseded"},
		"a flicker is one entry":          {"-FanFailed FanFailed pass FanFailed pass FanFailed", open, "FanFailed ForInformation"},
		"a remembered fault counts again": {"XidFatal@a reboot -XidFatal expire reboot", closed, "XidFatal a A Broken +1, XidFatal a A ForInformation Superseded"},
		"unless it is released":           {"XidFatal@a reboot -XidFatal release expire reboot", open, "XidFatal a A Broken Silenced, XidFatal a A ForInformation Recovered"},
		"or its GPU is replaced":          {"XidFatal@a reboot -XidFatal new-a expire", open, "XidFatal a A Broken Silenced, XidFatal a A ForInformation PartReplaced"},
		"another remembered part stays":   {"XidFatal@a@b reboot -XidFatal@a", closed, "XidFatal b B Broken, XidFatal a A ForInformation, XidFatal a A Broken Silenced"},
		"it stays besides a silenced one": {"XidFatal@b reboot -XidFatal@a XidFatal@a", closed, "XidFatal b B Broken, XidFatal a A ForInformation"},
		"the old log line counts again":   {"XidFatal@a -XidFatal restart expire restart", closed, "XidFatal a A Broken +1, XidFatal a A ForInformation Superseded"},
		"so does one during the silence":  {"-XidFatal XidFatal@a reboot expire", closed, "XidFatal a A Broken, XidFatal a A ForInformation Superseded"},
		"a released log line stays ended": {"XidFatal@a -XidFatal overrule restart expire restart", open, "XidFatal a A ForInformation, XidFatal a A Broken Silenced"},
		"a new occurrence reopens it":     {"XidFatal@a -XidFatal overrule expire XidFatal@a", closed, "XidFatal a A Broken +1, XidFatal a A ForInformation Superseded"},

		"a code":                            {"XidResetRequired@a#Xid119 -Xid119", open, "XidResetRequired Xid119 a A ForInformation, XidResetRequired Xid119 a A Broken Silenced"},
		"another code of the GPU counts":    {"-Xid119 XidResetRequired@a#Xid119#Xid48", closed, "XidResetRequired Xid48 a A Broken, XidResetRequired Xid119 a A ForInformation"},
		"it counts if it was there before":  {"XidResetRequired@a#Xid119#Xid48 -Xid119", closed, "XidResetRequired Xid48 a A Broken, XidResetRequired Xid119 a A ForInformation"},
		"two silences cover two codes":      {"-Xid119 -Xid48 XidResetRequired@a#Xid119#Xid48", open, "XidResetRequired Xid119 Xid48 a A ForInformation"},
		"a code on another GPU counts":      {"-Xid119@a XidResetRequired@b#Xid119", closed, "XidResetRequired Xid119 b B Broken"},
		"a fault without codes counts":      {"-Xid119 XidResetRequired@a", closed, "XidResetRequired a A Broken"},
		"a new code outlives an old one":    {"-Xid54 XidFatal@a#Xid54 XidFatal@a#Xid54#Xid99", closed, "XidFatal Xid99 a A Broken, XidFatal Xid54 a A ForInformation"},
		"a code of an earlier boot remains": {"XidFatal@a#Xid99 reboot XidFatal@a#Xid54 -Xid54", closed, "XidFatal Xid99 a A Broken, XidFatal Xid54 a A ForInformation"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, "")
			h.play(tc.script)
			if got := h.record(); got != tc.record || h.isClosed() != tc.closed || len(h.engine.Report().Failing()) > 0 != tc.closed {
				t.Errorf("got %q, closed: %t, failing: %+v; want %q", got, h.isClosed(), h.engine.Report().Failing(), tc.record)
			}
			before := h.engine.Revision()
			if h.run(time.Minute); h.engine.Revision() != before {
				t.Error("the state changes while the host does not")
			}
		})
	}
}

func TestSilenceOfASerialNumberStaysWithItsPart(t *testing.T) {
	for script, closed := range map[string]bool{
		"RowRemapFailed@a -RowRemapFailed@SN1":                               false,
		"-RowRemapFailed@sn1 RowRemapFailed@a restart":                       false,
		"-RowRemapFailed@SN1 RowRemapFailed@b":                               true,
		"-RowRemapFailed@SN1 RowRemapFailed@a reboot new-a RowRemapFailed@a": true,
		"-RowRemapFailed@SN1 RowRemapFailed@a reboot swap RowRemapFailed@b":  false,
		"-XidFatal@SN1 reboot XidFatal@a new-a":                              true, // the new serial number is read after the fault
	} {
		h := newHost(t, "")
		h.hardware.GPUs[0].Devices[0].Serial = "SN1"
		if h.play("pass " + script); h.isClosed() != closed {
			t.Errorf("%s: closed is not %t: %s", script, closed, h.record())
		}
	}
}

func TestSilenceOfASerialNumberHoldsUntilTheHardwareIsRead(t *testing.T) {
	h := newHost(t, "")
	h.hardware.GPUs[0].Devices[0].Serial = "SN1"
	h.play("-RowRemapFailed@SN1 RowRemapFailed@a")
	h.hardware = nil
	h.restart()
	if h.run(time.Minute); h.isClosed() {
		t.Errorf("the restart has closed the node: %s", h.record())
	}
}

func TestSilenceOfACodeEndsALatch(t *testing.T) {
	h := newHost(t, "{name: gpu-xid, clearing: reboot}")
	h.play("XidResetRequired@a#Xid119#Xid120 pass restart")
	if h.silence("Xid119"); !h.isClosed() {
		t.Fatal("the silence of one code has opened the node")
	}
	if h.play("-Xid120"); h.isClosed() {
		t.Errorf("the node is closed: %s", h.record())
	}
}

func TestSilenceAppliesWithoutAnotherRun(t *testing.T) {
	for name, tc := range map[string]struct{ settings, script string }{
		"a found fault": {"", "NVLinkDown@a"},
		"a latch":       {"clearing: reboot", "NVLinkDown@a pass"},
		"minHold":       {"minHold: 1h", "NVLinkDown@a pass"},
		"flapping":      {"flapping: {changes: 3, within: 1h}", "NVLinkDown@a pass NVLinkDown@a pass"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, "{name: gpu-nvlink, "+tc.settings+"}")
			h.play(tc.script)
			if h.silence("NVLinkDown@b"); !h.isClosed() {
				t.Fatal("the silence of another part has opened the node")
			}
			if h.silence("NVLinkDown@a"); h.isClosed() || h.engine.Report().Summary.Verdict != health.OK {
				t.Errorf("the node is not healthy: %+v", h.engine.Report().Failing())
			}
		})
	}
}

func TestSilenceNeverOpensANodeWithAHiddenFault(t *testing.T) {
	for _, script := range []string{"RowRemapFailed+SRAMThresholdExceeded", "RowRemapFailed@a@b"} {
		for _, restarts := range []bool{false, true} {
			h := newHost(t, "")
			h.play(script)
			if restarts {
				h.restart()
			}
			h.silence(strings.TrimSuffix(strings.Split(script, "+")[0], "@b"))
			for range 6 {
				if r := h.engine.Report(); !h.isClosed() && !slices.Contains(r.Pending, fettlev1alpha1.ConditionGPUHardwareHealthy) {
					t.Fatalf("%s, restart %t: the node is open", script, restarts)
				}
				h.run(time.Second)
			}
		}
	}
}

func TestShortageCountsUnlessOnlySilencedPartsAreMissing(t *testing.T) {
	for script, want := range map[string]bool{"GPUCountLow@a": false, "-GPUCountLow@a GPUCountLow@a": true, "-GPUCountLow@a GPUCountLow@a@b": false} {
		h := newHost(t, "")
		if h.play(script); h.engine.SilencesShortage(health.Shortage{Check: "gpu-pci"}) != want {
			t.Errorf("%s: silenced is not %t", script, want)
		}
	}
}

func TestConfigurationSilencesAFault(t *testing.T) {
	for expires, closed := range map[string]bool{"2036-12-23": false, `"2036-12-23T08:00:00+01:00"`: false, "2000-01-01T00:00:00Z": true} {
		h := newHost(t, "")
		h.play("FanFailed@FAN3")
		h.configure("]\nsilences: [{reason: FanFailed, part: FAN3, author: ops, comment: unused, expires: " + expires + "}")
		if h.isClosed() != closed {
			t.Errorf("with the end %s, closed is not %t", expires, closed)
		}
	}
}

func TestInvalidSilenceInTheConfiguration(t *testing.T) {
	for entry, want := range map[string]string{
		"reason: FanFailed":                                      "silences[0].expires: is required",
		"expires: 2036-12-23":                                    "silences[0].reason: is required",
		"reason: FanFailed, expires: 7d":                         "2036-12-23T00:00:00Z",
		"reason: FanFaild, expires: 2036-12-23":                  `f.yaml:1: silences[0].reason: no check reports the fault "FanFaild"`,
		"reason: xid 119, expires: 2036-12-23":                   "a code such as Xid119",
		"reason: Xid119, check: bmc, expires: 2036-12-23":        `no check named "bmc"`,
		"reason: FanFailed, check: kubelet, expires: 2036-12-23": `no check named "kubelet"`,
	} {
		if _, err := config.Parse("f.yaml", []byte("silences: [{"+entry+"}]"), catalogue.Kinds()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", entry, err, want)
		}
	}
}

func TestRecordStatesSinceWhenItIsComplete(t *testing.T) {
	h := newHost(t, "{name: bmc, flapping: {changes: 0}}")
	start := h.engine.Report().FaultsSince
	if h.play("FanFailed reboot"); start.IsZero() || !h.engine.Report().FaultsSince.Equal(start) {
		t.Fatalf("a reboot has moved the start from %s to %s", start, h.engine.Report().FaultsSince)
	}
	for i := range health.MaxFaults + 5 {
		h.play(fmt.Sprintf("FanFailed@%d", i))
	}
	r := h.engine.Report()
	if oldest := r.Faults[len(r.Faults)-1]; !r.FaultsSince.Equal(oldest.Start.Time) {
		t.Errorf("the record is complete since %s, but its oldest fault is from %s", r.FaultsSince, oldest.Start)
	}
}
