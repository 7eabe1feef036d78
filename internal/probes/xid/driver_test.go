package xid

import (
	"os"
	"path"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

func TestFailedProbeCountsOnlyForAnUnboundComputeGPU(t *testing.T) {
	const address = "0000:05:00.0"
	compute := nvidia.Inventory{GPUs: []nvidia.PCIDevice{{Address: address}}}
	for _, tc := range []struct {
		name, entry string
		found       nvidia.Inventory
		want        int
	}{{"without a driver", "", compute, 1}, {"started later", "driver", compute, 0}, {"console card", "", nvidia.Inventory{}, 0}} {
		env, host := newGPUHost(t, "0x10de")
		if err := os.MkdirAll(host.Path(path.Join("/sys/bus/pci/devices", address, tc.entry)), 0o755); err != nil {
			t.Fatal(err)
		}
		p := &xidProbe{env: env, Shipped: true, present: make(chan struct{})}
		p.follow()
		faults := []tally.Fault{{Object: address, Text: "nvidia: probe of " + address + " failed with error -1"}}
		if got := p.dropHarmlessLoadFailures(faults, tc.found, time.Hour); len(got) != tc.want {
			t.Errorf("%s: got %+v, want %d faults", tc.name, got, tc.want)
		}
	}
}
