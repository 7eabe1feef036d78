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
