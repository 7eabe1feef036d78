package gpu_test

import (
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// restartAgent simulates an agent restart by reopening the baselines with the given boot ID.
func (f *fixture) restartAgent(file, boot string) {
	f.env.Baselines.Close()
	f.env.Baselines = baselines.Open(file, boot, slog.New(slog.DiscardHandler))
}

// A GPU seen before an agent restart is reported as missing until it returns or the host reboots.
func TestMissingGPUIsReportedAcrossRestart(t *testing.T) {
	w, file := newFixture(t, fakenvml.NewDGX(t, "550.54.15")), filepath.Join(t.TempDir(), "baselines.json")
	newCheck := func(set func(*gpu.PCIOptions)) *check { return build(w, gpu.PCI, set) }
	w.restartAgent(file, "one")
	newCheck(nil).expect("healthy", "OK", "0000:c3:00.0")
	w.RemovePCI("0000:c3:00.0")
	w.restartAgent(file, "one")
	newCheck(nil).expect("one is gone", gpu.GPUMissing, "not on the PCI bus: GPU 0000:c3:00.0")
	newCheck(func(o *gpu.PCIOptions) { o.GPUs = 8 }).expect("eight are configured, so the missing GPU is named", gpu.GPUMissing, "not on the PCI bus: GPU 0000:c3:00.0")
	newCheck(func(o *gpu.PCIOptions) { o.GPUs = 7 }).expect("seven are configured", "OK", "")
	newCheck(func(o *gpu.PCIOptions) { o.Addresses = []string{"0000:1b:00.0"} }).expect("only another address is configured", "OK", "")
	w.AddGPU("0000:c3:00.0")
	w.restartAgent(file, "one")
	newCheck(nil).expect("it is back", "OK", "")
	w.RemovePCI("0000:c3:00.0")
	w.restartAgent(file, "two")
	newCheck(nil).expect("removed before a reboot", gpu.GPUCountLow, "7 of 8 GPUs")
}

func TestInfiniBandHistorySurvivesRestart(t *testing.T) {
	w, file := newFixture(t, fakenvml.NewHost(t)), filepath.Join(t.TempDir(), "baselines.json")
	newCheck := func(ignored ...string) *check {
		return build(w, gpu.InfiniBand, func(o *gpu.InfiniBandOptions) { o.DropAfter, o.Ignore = 0, ignored })
	}
	w.restartAgent(file, "one")
	writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	writePort(w.Host, "mlx5_1", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	newCheck().expect("two are active", "OK", "")
	writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "200 Gb/sec (2X NDR)")
	w.restartAgent(file, "one")
	newCheck().expect("a lane is lost", gpu.InfiniBandPortSlow, "mlx5_0/1 (200 of 400 Gb/s)")
	w.Remove("/sys/class/infiniband")
	w.restartAgent(file, "one")
	newCheck().expect("all are gone", gpu.InfiniBandPortDown, "mlx5_0/1, mlx5_1/1")
	newCheck("mlx5_1").expect("one device is ignored", gpu.InfiniBandPortDown, "longer: mlx5_0/1")
	w.restartAgent(file, "two")
	newCheck().expect("removed before a reboot", "NotApplicable", "no InfiniBand devices")
}

func TestNVMLHistorySurvivesRestart(t *testing.T) {
	a, file := newNVMLFixture(t, 565), filepath.Join(t.TempDir(), "baselines.json")
	for _, address := range fakenvml.FourSwitches {
		a.RemovePCI(address)
	}
	expect := func(what, memory, links string) {
		t.Helper()
		build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil).expect(what, memory, "")
		build[gpu.NVLinkOptions](a.fixture, gpu.NVLink, nil).expect(what, links, "")
	}
	a.restartAgent(file, "one")
	expect("healthy", "OK", "OK")
	a.restartAgent(file, "one")
	faults := []string{"2.ecc.volatile 1"}
	for i := range fakenvml.EightGPUs { // on every GPU, so that only the history shows it
		faults = append(faults, fmt.Sprintf("%d.link.5 0", i))
	}
	a.setScenario(withoutFabric(faults...)...)
	expect("an error and a link that is down", gpu.ECCErrors, gpu.NVLinkReduced)
	a.restartAgent(file, "one")
	expect("the same after one more restart", gpu.ECCErrors, gpu.NVLinkReduced)
	a.restartAgent(file, "two")
	a.setScenario(withoutFabric(faults[1:]...)...)
	expect("after a reboot", "OK", "OK")
}

func TestRowRemapFailurePersistsWhileGPUIsUnresponsive(t *testing.T) {
	a, file := newNVMLFixture(t, 565), filepath.Join(t.TempDir(), "baselines.json")
	expect := func(boot, scenario, reason string) {
		t.Helper()
		a.restartAgent(file, boot)
		a.setScenario(scenario)
		build[gpu.MemoryOptions](a.fixture, gpu.Memory, nil).expect(scenario, reason, "0000:df:00.0")
	}
	expect("one", "7.remap.failed 1", gpu.RowRemapFailed)
	expect("one", "7.nvmlDeviceGetRemappedRows 999", gpu.RowRemapFailed)
	expect("one", "7.* 15", gpu.RowRemapFailed)
	expect("two", "7.nvmlDeviceGetRemappedRows 999", gpu.GPUNotSampled)
	a.env.Baselines.Close()
}

func TestLastingHeatSurvivesRestart(t *testing.T) {
	w := newFixture(t, fakenvml.NewDGX(t, "550.54.15"))
	file := filepath.Join(t.TempDir(), "baselines.json")
	hot := protocol.Device{PCI: fakenvml.EightGPUs[0], ClockReasons: new(protocol.ClockHWThermal), Temperature: &protocol.Temperature{GPU: new(91), Slowdown: new(89)}}
	replayed, err := nvidia.Recording{Reading: &nvidia.Reading{Sample: protocol.Sample{Devices: []protocol.Device{hot}}}}.Replay(w.env.Host)
	if err != nil {
		t.Fatal(err)
	}
	w.env.NVIDIA = replayed
	synctest.Test(t, func(t *testing.T) {
		for _, lasting := range []bool{false, true} {
			w.restartAgent(file, "one")
			for _, kind := range []probes.Kind{gpu.Temperature, gpu.Clocks} {
				if got := kind.Build(w.env, kind.NewOptions()).Run(t.Context()); (got.Reason == gpu.GPUOverheating) != lasting {
					t.Errorf("%s (lasting: %t): got %+v", kind.Name, lasting, got)
				}
			}
			time.Sleep(5 * time.Minute)
		}
		w.env.Baselines.Close()
	})
}
