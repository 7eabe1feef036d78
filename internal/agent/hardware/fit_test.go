package hardware

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

// largeServer has eight GPUs and three models of cards, all with long names. Its last function is missing.
func largeServer(t *testing.T, functions, perCard int) *fettlev1alpha1.HostHardware {
	h := fakenvml.NewDGX(t, "570.133.20")
	h.SetSystem("ThinkSystem SR780a V3 Neptune 8-GPU Server", "ec2f3a9c-77b2-4d0a-9e11-c0ffee123456")
	descriptions := []string{
		"BlueField-3 P-Series DPU 200GbE/NDR200 dual-port QSFP112, PCIe Gen5.0 x16 FHHL, Crypto Enabled",
		fakenvml.ConnectX(0).Description,
		"NVIDIA Dual ConnectX-8 SuperNIC C8280Z Mezzanine Board for GB300 systems, Crypto Enabled",
	}
	for i := range functions {
		n := i / perCard
		card := fakenvml.Card{
			Address: fmt.Sprintf("0010:%02x:00.%d", n, i%perCard), Name: fmt.Sprintf("roceP16p%ds0f%d", 100+n, i%perCard),
			Description: descriptions[min(n, 2)], PartNumber: "900-9X86E-00CX-ST0",
			Serial: fmt.Sprintf("MT2319XZ04%03d", n), GUID: fmt.Sprintf("a088:c203:00e7:%04x", i),
		}
		h.AddCard(card)
		h.Write(fmt.Sprintf("/sys/bus/pci/slots/%d/address", 100+n), card.Address[:10])
	}
	found := read(t, h, sampleOfEight())
	fettlev1alpha1.DevicesIn(found.RDMACards)[functions-1].State = fettlev1alpha1.DeviceMissing
	return found
}

func sizeOf(t *testing.T, h *fettlev1alpha1.HostHardware) int {
	encoded, err := json.Marshal(h)
	if err != nil {
		t.Fatal(err)
	}
	return len(encoded)
}

func TestEightGPUsFitInFourKiB(t *testing.T) {
	for _, tc := range []struct {
		functions, perCard  int
		unchanged, complete bool
	}{{10, 1, true, true}, {18, 1, true, true}, {18, 2, true, true}, {24, 2, false, true}, {72, 8, false, false}} {
		full := largeServer(t, tc.functions, tc.perCard)
		got := Fit(full)
		t.Logf("%d functions: %d bytes, %d in a Host", tc.functions, sizeOf(t, full), sizeOf(t, got))
		cards := fettlev1alpha1.DevicesIn(got.RDMACards)
		if sizeOf(t, got) > 4096 || reflect.DeepEqual(got, full) != tc.unchanged || (got.Omitted == 0) != tc.complete {
			t.Errorf("%+v: got %+v", tc, got)
		}
		if !reflect.DeepEqual(got.GPUs, full.GPUs) || len(cards)+int(got.Omitted) != tc.functions {
			t.Errorf("%+v: devices were lost: %+v", tc, got)
		}
		for _, want := range fettlev1alpha1.DevicesIn(full.RDMACards) {
			if !slices.ContainsFunc(cards, func(d *fettlev1alpha1.HostDevice) bool { return d.Serial == want.Serial && d.State == want.State }) {
				t.Errorf("%+v: no function stands for %+v", tc, want)
			}
		}
	}
}

func TestTextThatGrowsInJSONFits(t *testing.T) {
	full := largeServer(t, 10, 1)
	for _, d := range fettlev1alpha1.DevicesIn(full.GPUs, full.RDMACards) {
		d.Serial = strings.Repeat("<", identity.MaxText)
		d.UUID = d.Serial
	}
	if size := sizeOf(t, Fit(full)); size > 4096 {
		t.Errorf("got %d bytes", size)
	}
}
