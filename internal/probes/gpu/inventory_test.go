package gpu_test

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/gpu"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func gpuAt(i int) string { return fmt.Sprintf("0000:1%d:00.0", i) }

func TestGPUsMissingSinceBoot(t *testing.T) {
	w, state := newFixture(t, fakenvml.NewHost(t)), t.TempDir()
	boot := func() *check {
		w.env.Inventory = inventory.Open(state, w.env.Host, slog.New(slog.DiscardHandler))
		return build[gpu.PCIOptions](w, gpu.PCI, nil)
	}
	for i := range 7 {
		w.AddGPU(gpuAt(i))
	}
	boot().expect("no switches and no history", health.ReasonOK, "")
	w.RemovePCI(gpuAt(6))
	c := boot()
	c.expect("an earlier boot had more", gpu.GPUCountLow, "6 of 7 GPUs")
	c.expectSubjects(gpuAt(6))
	for i := range 4 {
		w.AddPCI(fmt.Sprintf("0000:0%d:00.0", i+1), "0x10de", "0x068000", "")
	}
	c.expect("the board has more", gpu.GPUCountLow, "6 of 8 GPUs")
	build(w, gpu.PCI, func(o *gpu.PCIOptions) { o.GPUs = 6 }).expect("a configured number wins", health.ReasonOK, "")
	if _, err := w.env.Inventory.Accept(); err != nil {
		t.Fatal(err)
	}
	c.expect("accepted", health.ReasonOK, "")
	for i := range 6 {
		w.RemovePCI(gpuAt(i))
	}
	boot().expect("all are gone", gpu.GPUCountLow, "0 of 6 GPUs")
}

func TestGPUWithoutItsDriverStillCounts(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	w.env.Inventory = inventory.Open(t.TempDir(), w.env.Host, slog.New(slog.DiscardHandler))
	w.AddGPU(gpuAt(0))
	w.AddPCI(gpuAt(1), "0x10de", "0x030000", "nvidia")
	w.AddPCI(gpuAt(2), "0x10de", "0x030000", "nouveau")
	build[gpu.PCIOptions](w, gpu.PCI, nil).expect("with the driver", health.ReasonOK, "")
	w.Bind(gpuAt(1), "")
	build[gpu.PCIOptions](w, gpu.PCI, nil).expect("a boot without the driver", health.ReasonOK, "")
	w.RemovePCI(gpuAt(1))
	build[gpu.PCIOptions](w, gpu.PCI, nil).expect("a console adapter does not replace it", gpu.GPUCountLow, "")
}

func TestNarrowPCIeLink(t *testing.T) {
	w := newFixture(t, fakenvml.NewHost(t))
	w.AddGPU(gpuAt(0))
	const device = "/sys/bus/pci/devices/0000:10:00.0"
	c := build[gpu.PCIOptions](w, gpu.PCI, nil)
	w.Write(device+"/max_link_width", "16\n")
	w.Write(device+"/current_link_width", "8\n")
	c.expect("half the lanes", gpu.PCIeLinkNarrow, "0000:10:00.0 (x8 of x16)")
	if got := c.Run(t.Context()); got.Verdict != health.Degraded || got.Subjects != "0000:10:00.0" {
		t.Errorf("got %+v", got)
	}
	slot, err := w.env.Host.Resolve(device + "/..")
	if err != nil {
		t.Fatal(err)
	}
	w.Write(slot+"/max_link_width", "8\n")
	c.expect("the slot has no more", health.ReasonOK, "")
}

func TestInfiniBandPortsDownSinceBoot(t *testing.T) {
	for _, tc := range []struct {
		name         string
		active, down int
		physical     string
		uptime, want string
	}{
		{"one of eight", 7, 1, "2: Polling", "900.5 1", gpu.InfiniBandPortsFewer},
		{"the host is starting", 7, 1, "2: Polling", "30.5 1", health.ReasonOK},
		{"a disabled port", 7, 1, "3: Disabled", "900.5 1", health.ReasonOK},
		{"three of eight", 5, 3, "2: Polling", "900.5 1", gpu.InfiniBandPortsFewer},
		{"two spare ports", 4, 2, "2: Polling", "900.5 1", health.ReasonOK},
		{"cards with one of two cables", 4, 4, "2: Polling", "900.5 1", health.ReasonOK},
	} {
		w := newFixture(t, fakenvml.NewHost(t))
		w.Write("/proc/uptime", tc.uptime)
		for i := range tc.active + tc.down {
			if device := fmt.Sprint("mlx5_", i); i < tc.active {
				writePort(w.Host, device, "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
			} else {
				writePort(w.Host, device, "1: DOWN", tc.physical, "10 Gb/sec (4X SDR)")
			}
		}
		build[gpu.InfiniBandOptions](w, gpu.InfiniBand, nil).expect(tc.name, tc.want, "")
	}
}

func (c *check) expectSubjects(want ...string) {
	c.t.Helper()
	if got := c.Run(c.t.Context()); got.Subjects != health.NewSubjects(want...) {
		c.t.Errorf("got %+v, want the subjects %q", got, want)
	}
}

func TestNVSwitchesMissingSinceBoot(t *testing.T) {
	for _, tc := range []struct {
		gpus, switches int
		want           string
	}{{8, 3, gpu.NVSwitchCountLow}, {8, 5, gpu.NVSwitchCountLow}, {8, 4, health.ReasonOK}, {8, 0, health.ReasonOK}, {4, 3, health.ReasonOK}} {
		w := newFixture(t, fakenvml.NewHost(t))
		for i := range tc.gpus {
			w.AddGPU(gpuAt(i))
		}
		for i := range tc.switches {
			w.AddPCI(fmt.Sprintf("0000:0%d:00.0", i+1), "0x10de", "0x068000", "")
		}
		build[gpu.PCIOptions](w, gpu.PCI, nil).expect(fmt.Sprint(tc), tc.want, "")
	}
}

func TestCardBehindANarrowUplink(t *testing.T) {
	const root, card = "/sys/devices/pci0000:00/0000:00:01.0", "/0000:01:00.0/0000:02:00.0/0000:03:00.0"
	for _, tc := range []struct {
		rootPort, uplink, own int
		want                  string
	}{{16, 16, 16, health.ReasonOK}, {16, 16, 4, gpu.PCIeLinkNarrow}, {16, 4, 16, gpu.PCIeLinkNarrow}, {4, 4, 16, health.ReasonOK}} {
		w := newFixture(t, fakenvml.NewHost(t))
		for dir, lanes := range map[string][2]int{"": {tc.uplink, tc.rootPort}, "/0000:01:00.0": {tc.uplink, 16}, card: {tc.own, 16}} {
			w.Write(root+dir+"/current_link_width", fmt.Sprintln(lanes[0]))
			w.Write(root+dir+"/max_link_width", fmt.Sprintln(lanes[1]))
		}
		for file, content := range map[string]string{"vendor": "0x10de", "class": "0x030200", "config": "\xde\x10\x30\x23"} {
			w.Write(root+card+"/"+file, content)
		}
		w.Link("/sys/bus/pci/devices/0000:03:00.0", root+card)
		build[gpu.PCIOptions](w, gpu.PCI, nil).expect(fmt.Sprint("GPU ", tc), tc.want, "")
		w.Link("/sys/class/infiniband/mlx5_0/device", root+card)
		writePort(w.Host, "mlx5_0", "1: DOWN", "2: Polling", "10 Gb/sec (4X SDR)")
		c := build[gpu.InfiniBandOptions](w, gpu.InfiniBand, nil)
		c.expect(fmt.Sprint("unused card ", tc), health.ReasonNotApplicable, "")
		writePort(w.Host, "mlx5_0", "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
		c.expect(fmt.Sprint("network card ", tc), tc.want, "")
	}
}

func TestInfiniBandPortsSlowSinceBoot(t *testing.T) {
	for _, tc := range []struct {
		fast, slow int
		want       string
	}{{7, 1, gpu.InfiniBandPortSlow}, {6, 2, gpu.InfiniBandPortSlow}, {8, 2, health.ReasonOK}, {1, 1, health.ReasonOK}} {
		w := newFixture(t, fakenvml.NewHost(t))
		w.env.Inventory = inventory.Open(t.TempDir(), w.env.Host, slog.New(slog.DiscardHandler))
		for i := range tc.fast + tc.slow {
			writePort(w.Host, fmt.Sprint("mlx5_", i), "4: ACTIVE", "5: LinkUp", map[bool]string{true: "400 Gb/sec (4X NDR)", false: "100 Gb/sec (1X NDR)"}[i < tc.fast])
		}
		c := build[gpu.InfiniBandOptions](w, gpu.InfiniBand, nil)
		c.expect(fmt.Sprint(tc), tc.want, "")
		if _, err := w.env.Inventory.Accept(); err != nil {
			t.Fatal(err)
		}
		c.expect(fmt.Sprint("accepted ", tc), health.ReasonOK, "")
	}
}

func TestVanishedInfiniBandCardIsNamed(t *testing.T) {
	w, state := newFixture(t, fakenvml.NewHost(t)), t.TempDir()
	boot := func() *check {
		w.env.Inventory = inventory.Open(state, w.env.Host, slog.New(slog.DiscardHandler))
		return build[gpu.InfiniBandOptions](w, gpu.InfiniBand, nil)
	}
	for _, device := range []string{"mlx5_0", "mlx5_1"} {
		writePort(w.Host, device, "4: ACTIVE", "5: LinkUp", "400 Gb/sec (4X NDR)")
	}
	boot().expectSubjects()
	w.Remove("/sys/class/infiniband/mlx5_0")
	boot().expectSubjects("mlx5_0/1")
}
