package command

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/must"
)

func TestSilenceRevealsTheNextFaultOfItsCheck(t *testing.T) {
	for _, tc := range []struct {
		check, silenced, next string
		cause                 func(gpuServer)
	}{
		{"bmc", "FanFailed", "PowerRedundancyLost", func(s gpuServer) {
			bmc := bmcsim.ForTest(s.t, s.Dir)
			for sensor, to := range map[bmcsim.Sensor]bmcsim.Reading{bmcsim.Fan(3): bmcsim.FanTooSlow, bmcsim.Fan(4): bmcsim.FanTooSlow, bmcsim.Supply(2): bmcsim.SupplyFailed} {
				if err := bmc.Set(sensor, to); err != nil {
					s.t.Fatal(err)
				}
			}
		}},
		{"gpu-memory", "ECCErrors", "CorrectedECCStorm", func(s gpuServer) { s.Add("3.ecc.volatile 2", "4.field.3 900000000") }},
		{"gpu-memory", "ECCErrors", "GPUNotSampled", func(s gpuServer) { s.Add("3.ecc.volatile 2", "4.nvmlDeviceGetEccMode 999") }},
		{"gpu-devices", "GPULost", "GPUNeedsReset", func(s gpuServer) { s.Add("3.nvmlDeviceGetEccMode 15", "4.nvmlDeviceGetEccMode 16") }},
		{"gpu-pci", "GPUCountLow", "PCIeLinkNarrow", func(s gpuServer) {
			s.RemovePCI(fakenvml.EightGPUs[7])
			s.Write("/sys/bus/pci/devices/"+fakenvml.EightGPUs[3]+"/max_link_width", "16\n")
			s.Write("/sys/bus/pci/devices/"+fakenvml.EightGPUs[3]+"/current_link_width", "4\n")
		}},
		{"gpu-xid", "XidFatal", "XidRebootRequired", func(s gpuServer) {
			s.Write("/dmesg", "[ 9.0] NVRM: Xid (PCI:0000:df:00): 54, pid=1, no power\n[ 9.1] NVRM: Xid (PCI:0000:61:00): 79, pid=1, GPU has fallen off the bus.\n")
		}},
		{"infiniband", "InfiniBandPortLost", "InfiniBandPortSlow", func(s gpuServer) {
			s.ports[2].Down()
			s.ports[3].Set("rate", "100 Gb/sec (1X NDR)")
		}},
	} {
		t.Run(tc.next, func(t *testing.T) {
			s := newGPUServer(t)
			tc.cause(s)
			s.checks = "silences: [{reason: " + tc.silenced + ", expires: 2999-01-01}]"
			isRevealed := func(c reportCheck) bool {
				return c.Name == tc.check && c.Reason == tc.next && strings.Contains(c.Message, "silenced: "+tc.silenced)
			}
			if report := s.check(); !slices.ContainsFunc(report.Checks, isRevealed) {
				t.Errorf("got %v", verdictsOf(report))
			}
		})
	}
}

func TestSilenceHidesOnlyWhatItNames(t *testing.T) {
	xid := func(second, code int) string {
		return fmt.Sprintf("[ %d.0] NVRM: Xid (PCI:0000:1b:00): %d, pid=1, name=python, error\n", second, code)
	}
	sxid := func(second, code int) string {
		return fmt.Sprintf("[ %d.0] nvidia-nvswitch0: SXid (PCI:0000:c1:00.0): %d, Fatal, Link 3 error\n", second, code)
	}
	resetRequest := func(second int) string {
		return fmt.Sprintf("[ %d.0] NVRM: Xid (PCI:0000:1b:00): 154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)\n", second)
	}
	type test struct {
		silence, log string
		status       int
		want         string
	}
	tests := map[string]test{
		"one code":                 {"reason: Xid119", xid(100, 119), 0, "silenced: XidResetRequired (Xid119) on 0000:1b:00.0"},
		"its repeats":              {"reason: Xid119", xid(100, 119) + xid(900, 119), 0, "ok; silenced: XidResetRequired\n"},
		"the repeats of a reason":  {"reason: XidResetRequired", xid(100, 119) + xid(900, 119), 0, "\nhealthy"},
		"its recovery action":      {"reason: Xid119", xid(100, 119) + resetRequest(101) + xid(900, 119), 0, "\nhealthy"},
		"a later recovery action":  {"reason: Xid119", xid(100, 119) + resetRequest(900), 1, "Xid 154"},
		"another code counts":      {"reason: Xid119", xid(100, 119) + xid(900, 48), 1, "XidResetRequired  0000:1b:00.0 Xid 48"},
		"a reason names its codes": {"reason: XidResetRequired", xid(100, 119) + xid(102, 48), 0, "(Xid119, Xid48)"},
		"a code of a switch":       {"reason: SXid20034", sxid(100, 20034), 0, "(SXid20034)"},
		"the next code of a rule":  {"reason: SXid20034", sxid(100, 20034) + sxid(900, 22013), 1, "fatal"},
		"another function":         {"reason: Xid79, part: '1b:00.1'", xid(100, 79), 1, "fatal"},
		"another domain":           {"reason: Xid79, part: '0001:1b:00.0'", xid(100, 79), 1, "fatal"},
	}
	for _, address := range []string{"1b:00.0", "00000000:1B:00.0", "PCI:0000:1b:00", "0000:1b:00", "(PCI:0000:1b:00):", "GPU 0000:1b:00.0"} {
		tests[address] = test{"reason: XidRebootRequired, part: '" + address + "'", xid(100, 79), 0, "silenced"}
	}
	for name, tc := range tests {
		t.Run(name, func(t *testing.T) {
			config := filepath.Join(t.TempDir(), "config.yaml")
			log := filepath.Join(t.TempDir(), "dmesg")
			must.NoError(t, os.WriteFile(config, []byte("silences: [{expires: 2999-01-01, "+tc.silence+"}]"), 0o600))
			must.NoError(t, os.WriteFile(log, []byte(tc.log), 0o600))
			if out, _, status := run(t, "check", "--config", config, "--kernel-log", log); status != tc.status || !strings.Contains(out, tc.want) {
				t.Errorf("got status %d, want %d with %q:\n%s", status, tc.status, tc.want, out)
			}
		})
	}
}

func TestCheckObeysTheSilenceOfASerialNumber(t *testing.T) {
	for serial, want := range map[string]string{"SN-3": "ok", "SN-4": "degraded"} {
		s := newGPUServer(t)
		s.Add("3.ecc.volatile 2", "3.serial SN-3", "4.serial SN-4")
		s.checks = "silences: [{reason: ECCErrors, part: " + serial + ", expires: 2999-01-01}]"
		report, _ := checkAsJSON(t, "--config="+s.writeConfig(), "--host-root="+s.Dir, "gpu-nvml", "gpu-memory")
		if !slices.ContainsFunc(report.Checks, func(c reportCheck) bool { return c.Name == "gpu-memory" && c.Verdict == want }) {
			t.Errorf("with a silence for %s: got %v", serial, verdictsOf(report))
		}
	}
}

func TestValidateNotesAnExpiredSilence(t *testing.T) {
	for expires, isNoted := range map[string]bool{"2001-01-01": true, "2999-01-01": false} {
		config := filepath.Join(t.TempDir(), "config.yaml")
		must.NoError(t, os.WriteFile(config, []byte("silences: [{reason: FanFailed, expires: "+expires+"}]"), 0o600))
		if _, notes, status := run(t, "config", "validate", config); status != 0 || strings.Contains(notes, "expired") != isNoted {
			t.Errorf("%s: got status %d and %q", expires, status, notes)
		}
	}
}

func TestConditionNamesASilencedFault(t *testing.T) {
	s := newGPUServer(t)
	s.Add("3.remap.failed 1")
	s.checks = "silences: [{reason: RowRemapFailed, expires: 2999-01-01}]"
	out, _, _ := run(t, "check", "--output=json", "--config="+s.writeConfig(), "--host-root="+s.Dir, "gpu-nvml", "gpu-memory")
	if !strings.Contains(out, "no fault of this kind counts; silenced: gpu-memory (RowRemapFailed)") {
		t.Errorf("got %s", out)
	}
}
