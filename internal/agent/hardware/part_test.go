package hardware

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func TestLocationOfGPUs(t *testing.T) {
	type gpu struct {
		model      string
		module     int
		slot, want string
	}
	for name, gpus := range map[string][]gpu{
		"PCIe cards":                     {{"L4", 1, "5", "5"}, {"L4", 1, "7", "7"}},
		"a PCIe card in an unnamed slot": {{"L4", 1, "", ""}},
		"a baseboard":                    {{"H100", 2, "", "module 2"}, {"H100", 1, "", "module 1"}},
		"a baseboard with named slots":   {{"H100", 2, "5", "5 (module 2)"}, {"H100", 1, "7", "7 (module 1)"}},
		"a PCIe card beside a baseboard": {{"H100", 2, "", "module 2"}, {"L4", 1, "7", "7"}},
	} {
		h := fakenvml.NewHost(t)
		var sample protocol.Sample
		for i, g := range gpus {
			address := fakenvml.EightGPUs[i]
			h.AddGPU(address)
			if g.slot != "" {
				h.Write("/sys/bus/pci/slots/"+g.slot+"/address", strings.TrimSuffix(address, ".0"))
			}
			sample.Devices = append(sample.Devices, protocol.Device{PCI: address, Name: g.model, ModuleID: g.module, UUID: fmt.Sprint("GPU-", i)})
		}
		h.LoadDriver("570.133.20")
		got := fettlev1alpha1.DevicesIn(read(t, h, &sample).GPUs)
		for i, g := range gpus {
			if got[i].Slot != g.want {
				t.Errorf("%s: GPU %d is in %q, want %q", name, i, got[i].Slot, g.want)
			}
		}
	}
}

func TestNewLocationIsNoReplacement(t *testing.T) {
	found, err := newScanner(open(t, fakenvml.NewDGX(t, "570.133.20"))).scan(nil, sampleOfEight(), time.Now())
	if err != nil {
		t.Fatal(err)
	}
	known := slices.Clone(found)
	for i := range known {
		known[i].Slot = "elsewhere"
		known[i].Module = defaultModule
	}
	now := state{Parts: known}.next(found, "").Parts
	if old := replaced(known, now); len(old) > 0 || !slices.Equal(now, found) {
		t.Errorf("got %+v, which replace %+v", now, old)
	}
}
