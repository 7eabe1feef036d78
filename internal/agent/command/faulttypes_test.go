package command

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/fakenvml"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// gpuServer has eight GPUs and ten RoCE ports.
type gpuServer struct {
	*recordedHost
	ports []*fakenvml.Port
}

func newGPUServer(t *testing.T) gpuServer {
	h := newRecordedHost(t)
	h.Remove("/sys/class/infiniband")
	h.Write("/dmesg", "[ 0.1] Linux version 6.8.0\n")
	return gpuServer{recordedHost: h, ports: h.AddFabric(true)}
}

// check runs the hardware checks. Only a recording combines a host with a saved kernel log.
func (s gpuServer) writeConfig() (path string) {
	s.Write("/config", fmt.Sprintf("stateDir: %s\nchecks:\n- {name: gpu-nvml, program: %s, library: %s}\n%s", s.Dir, programs.Path(s.t, "nvmlprobe"), s.Path, s.checks))
	return s.Dir + "/config"
}

func (s gpuServer) check() checkReport {
	report, _ := checkAsJSON(s.t, "--record="+s.Dir+"/out", "--config="+s.writeConfig(), "--host-root="+s.Dir, "--kernel-log="+s.Dir+"/dmesg")
	return report
}

const (
	gpuHardware = fettlev1alpha1.ConditionGPUHardwareHealthy
	noService   = fettlev1alpha1.ConditionNoServiceNeeded
)

// expectFalse verifies both conditions for hardware. Only the given one, if any, is False.
func expectFalse(t *testing.T, report checkReport, condition string) {
	t.Helper()
	for _, name := range []string{gpuHardware, noService} {
		want := map[bool]string{true: "False", false: "True"}[name == condition]
		if !slices.ContainsFunc(report.Conditions, func(c reportCondition) bool { return c.Type == name && c.Status == want }) {
			t.Errorf("%s is not %s: %+v", name, want, report.Conditions)
		}
	}
}

func TestFaultTypesOfTheManualAreDetected(t *testing.T) {
	nvml := func(lines ...string) func(gpuServer) { return func(s gpuServer) { s.Add(lines...) } }
	logged := func(lines string) func(gpuServer) { return func(s gpuServer) { s.Write("/dmesg", lines+"\n") } }
	sensor := func(which bmcsim.Sensor, to bmcsim.Reading) func(gpuServer) {
		return func(s gpuServer) {
			if err := bmcsim.ForTest(s.t, s.Dir).Set(which, to); err != nil {
				s.t.Fatal(err)
			}
		}
	}
	narrow := func(address string) func(gpuServer) {
		return func(s gpuServer) {
			s.Write("/sys/bus/pci/devices/"+address+"/max_link_width", "16\n")
			s.Write("/sys/bus/pci/devices/"+address+"/current_link_width", "4\n")
		}
	}
	faults := map[string]struct {
		condition string
		cause     func(gpuServer)
	}{
		"CPU | Uncorrectable machine check": {noService, logged("[ 9.0] watchdog: BUG: soft lockup - CPU#1 stuck for 22s! [a:1]\n" + // it must not hide the fault
			"[ 9.1] mce: [Hardware Error]: CPU 0: Machine Check Exception: 5 Bank 4: b200000000070f0f")},
		"Fan | Critical speed":    {"", sensor(bmcsim.Fan(3), bmcsim.FanTooSlow)},
		"Fan | Redundancy lost":   {"", sensor(bmcsim.FanRedundancy, bmcsim.RedundancyLost)},
		"GPU | Double-bit errors": {noService, nvml("3.ecc.volatile 2")},
		"GPU | Single-bit errors": {noService, nvml("3.field.3 900000000")},
		"GPU | Lost":              {gpuHardware, nvml("3.* 15")},
		"GPU | Device not found": {noService, func(s gpuServer) {
			s.RemovePCI(fakenvml.EightGPUs[7])
			s.Set(fakenvml.Healthy(fakenvml.EightGPUs[:7]...)...)
		}},
		"GPU | Unknown error": {gpuHardware, nvml("3.nvmlDeviceGetTemperature 999", "3.nvmlDeviceGetEccMode 999", "3.nvmlDeviceGetMigMode 999")},
		"GPU | Xid error":     {gpuHardware, logged("[ 9.0] NVRM: Xid (PCI:0000:61:00): 79, pid=1, GPU has fallen off the bus.")},
		"GPU | `nvidia-smi` timeout": {noService, func(s gpuServer) {
			tier.Integration(s.t)
			for _, kind := range catalogue.Kinds() {
				if strings.HasPrefix(kind.Name, "gpu-") && !kind.Template {
					s.t.Setenv("FETTLE_CHECKS_"+strings.ToUpper(strings.ReplaceAll(kind.Name, "-", "_"))+"_TIMEOUT", "20s")
				}
			}
			s.Add("hang 3.nvmlDeviceGetPersistenceMode")
		}},
		"GPU | PCI link width low":               {noService, narrow(fakenvml.EightGPUs[3])},
		"GPU | Temperature high":                 {"", nvml("3.temperature 93")},
		"NIC | Lost":                             {noService, func(s gpuServer) { s.ports[3].TearDown() }},
		"NIC | Link speed low":                   {noService, func(s gpuServer) { s.ports[3].Set("rate", "100 Gb/sec (1X NDR)") }},
		"NIC | PCI link width low":               {noService, func(s gpuServer) { narrow(s.ports[3].Address)(s) }},
		"NIC | GID error":                        {noService, func(s gpuServer) { s.ports[3].SetAddress(2, "::") }},
		"Cable of the GPUs' network | Link down": {noService, func(s gpuServer) { s.ports[3].Down() }},
		"Power supply | Failure":                 {"", sensor(bmcsim.Supply(2), bmcsim.SupplyFailed)},
		"Power supply | Redundancy lost":         {"", sensor(bmcsim.PowerRedundancy, bmcsim.RedundancyLost)},
	}
	manual, err := os.ReadFile("../../../docs/guides/hardware.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := regexp.MustCompile("(?m)^\\| (.+) \\| `([a-z-]+)` \\| `(\\w+)`").FindAllStringSubmatch(string(manual), -1)
	if len(rows) != len(faults) {
		t.Errorf("the manual has %d fault types, and this test %d", len(rows), len(faults))
	}
	for _, row := range rows {
		t.Run(row[3], func(t *testing.T) {
			fault, known := faults[row[1]]
			if !known {
				t.Fatalf("%s has no test", row[1])
			}
			s := newGPUServer(t)
			fault.cause(s)
			report := s.check()
			if !slices.ContainsFunc(report.Checks, func(c reportCheck) bool { return c.Name == row[2] && c.Reason == row[3] }) {
				t.Errorf("%s: got %v", row[1], verdictsOf(report))
			}
			expectFalse(t, report, fault.condition)
			subjects := map[string][]string{"GPU": {fakenvml.EightGPUs[3]}, "NIC": {s.ports[3].Address, "mlx5_3/1"}}[row[1][:3]]
			namesPart := func(c reportCheck) bool {
				return c.Name == row[2] && slices.Contains(subjects, strings.Join(c.Subjects, " "))
			}
			neverSeen := row[3] == "GPUCountLow"
			if subjects != nil && !neverSeen && !slices.ContainsFunc(report.Checks, namesPart) {
				t.Errorf("%s: want one of the subjects %v, got %v", row[1], subjects, verdictsOf(report))
			}
		})
	}
}

func TestMissingDriversNeedNoService(t *testing.T) {
	s := newGPUServer(t)
	s.checks = "- {name: infiniband, ports: 8}"
	expectFalse(t, s.check(), "")
	s.Remove("/out")
	s.UnloadDriver()
	for _, p := range s.ports {
		p.Rebind("")
	}
	expectFalse(t, s.check(), "")
}
