package command

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
)

func TestStatusListsHardware(t *testing.T) {
	status := api.Status{Hardware: &fettlev1alpha1.HostHardware{
		System: fettlev1alpha1.HostSystem{Vendor: "Dell Inc.", Model: "XE9680", Serial: "J7QX4Z3", BIOSVersion: "2.2.7"},
		GPUs: []fettlev1alpha1.DeviceGroup{{Model: "H100", Firmware: "96.00", Devices: []fettlev1alpha1.HostDevice{
			{Address: "0000:1b:00.0", Slot: "module 2", Serial: "0165", UUID: "GPU-5f", State: fettlev1alpha1.DeviceMissing},
		}}},
		RDMACards: []fettlev1alpha1.DeviceGroup{{Model: "ConnectX-7", PartNumber: "MCX7", Devices: []fettlev1alpha1.HostDevice{{Address: "0000:70:00.0", Name: "mlx5_3"}}}},
	}}
	for want, output := range map[string]string{
		"System Dell Inc. XE9680, serial J7QX4Z3, BIOS 2.2.7":      "table",
		"GPU 0000:1b:00.0 Missing module 2 0165 GPU-5f 96.00 H100": "table",
		"mlx5_3 0000:70:00.0 Present - - - - ConnectX-7 (MCX7)":    "wide",
		`"serial": "0165"`: "json",
		`serial: "0165"`:   "yaml",
	} {
		write, err := statusWriterFor(output)
		if err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		if err := write(&out, statusResult{Status: status}); err != nil || !strings.Contains(strings.Join(strings.Fields(out.String()), " "), want) {
			t.Errorf("want %q, got error %v and\n%s", want, err, &out)
		}
	}
}
