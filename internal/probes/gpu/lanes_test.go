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

func TestPCIeLanesInACloud(t *testing.T) {
	for _, tc := range []struct {
		name, vendor, flags string
		earlier, lanes      []int
		want                string
	}{
		{name: "one GPU with half its lanes", vendor: "Amazon EC2", lanes: []int{8}, want: health.ReasonOK},
		{name: "four such GPUs", vendor: "Google", lanes: []int{8, 8, 8, 8}, want: health.ReasonOK},
		{name: "an unknown cloud", vendor: "Contoso", flags: "hypervisor", lanes: []int{8}, want: health.ReasonOK},
		{name: "two kinds of slots", vendor: "Amazon EC2", lanes: []int{8, 8, 16, 16}, want: health.ReasonOK},
		{name: "one of two differs", vendor: "Amazon EC2", lanes: []int{16, 8}, want: gpu.PCIeLinkNarrow},
		{name: "two of eight differ", vendor: "Amazon EC2", lanes: []int{16, 8, 8, 16, 16, 16, 16, 16}, want: gpu.PCIeLinkNarrow},
		{name: "a quarter of the lanes", vendor: "Amazon EC2", lanes: []int{4}, want: gpu.PCIeLinkNarrow},
		{name: "fewer than before", vendor: "Amazon EC2", earlier: []int{16}, lanes: []int{8}, want: gpu.PCIeLinkNarrow},
		{name: "bare metal", vendor: "Dell Inc.", lanes: []int{8, 8}, want: gpu.PCIeLinkNarrow},
	} {
		w := newFixture(t, fakenvml.NewHost(t))
		w.Write("/sys/class/dmi/id/sys_vendor", tc.vendor)
		w.Write("/proc/cpuinfo", "flags : fpu "+tc.flags)
		w.env.Inventory = inventory.Open(t.TempDir(), w.env.Host, slog.New(slog.DiscardHandler))
		for i := range tc.lanes {
			w.AddGPU(gpuAt(i))
		}
		boot := func(lanes []int) *check {
			for i, n := range lanes {
				w.Write("/sys/bus/pci/devices/"+gpuAt(i)+"/max_link_width", "16\n")
				w.Write("/sys/bus/pci/devices/"+gpuAt(i)+"/current_link_width", fmt.Sprintln(n))
			}
			return build[gpu.PCIOptions](w, gpu.PCI, nil)
		}
		boot(tc.earlier).expect(tc.name+", earlier", health.ReasonOK, "")
		boot(tc.lanes).expect(tc.name, tc.want, "")
	}
}

func TestNarrowLinkIsLocated(t *testing.T) {
	const rootPort, upstream, downstream, card = "0000:00:01.0", "0000:01:00.0", "0000:02:00.0", "0000:03:00.0"
	for _, tc := range []struct {
		name, switchVendor string
		lanes              [4]int
		subject, message   string
	}{
		{"the card's link", "0x1000", [4]int{16, 16, 1, 1}, card, "(x1 of x16)"},
		{"the uplink of a switch", "0x1000", [4]int{8, 8, 16, 16}, upstream, "to port " + rootPort + " (x8 of x16, limits " + card},
		{"a switch on the card", "0x10de", [4]int{8, 8, 16, 16}, card, upstream + " and port " + rootPort},
		{"nominal lanes under a port without a link", "0x10de", [4]int{16, 16, 0, 1}, "", ""},
	} {
		w := newFixture(t, fakenvml.NewHost(t))
		dir := "/sys/devices/pci0000:00"
		for i, address := range []string{rootPort, upstream, downstream, card} {
			dir += "/" + address
			w.Write(dir+"/vendor", tc.switchVendor)
			w.Write(dir+"/current_link_width", fmt.Sprintln(tc.lanes[i]))
			w.Write(dir+"/max_link_width", "16\n")
		}
		for file, content := range map[string]string{"vendor": "0x10de", "class": "0x030200", "config": "\xde\x10\x30\x23"} {
			w.Write(dir+"/"+file, content)
		}
		w.Link("/sys/bus/pci/devices/"+card, dir)
		c := build[gpu.PCIOptions](w, gpu.PCI, nil)
		if tc.subject == "" {
			c.expect(tc.name, health.ReasonOK, "")
			continue
		}
		c.expect(tc.name, gpu.PCIeLinkNarrow, tc.message)
		c.expectSubjects(tc.subject)
	}
}
