package hardware

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/test/fakenvml"
)

func open(t *testing.T, h *fakenvml.Host) (*hostfs.Root, *nvidia.System) {
	root, err := hostfs.Open(h.Dir)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { root.Close() })
	return root, nvidia.New(root, func(string) string { return "" })
}

func read(t *testing.T, h *fakenvml.Host, sample *protocol.Sample) *fettlev1alpha1.HostHardware {
	root, gpus := open(t, h)
	found, err := Read(root, gpus, sample)
	if err != nil {
		t.Fatal(err)
	}
	return found
}

func sampleOfEight() *protocol.Sample {
	var s protocol.Sample
	for i, address := range fakenvml.EightGPUs {
		s.Devices = append(s.Devices, protocol.Device{
			PCI: address, Name: "NVIDIA RTX PRO 6000 Blackwell Server Edition", VBIOS: "96.00.74.00.0D", ModuleID: i + 1,
			Serial: fmt.Sprint(1654922006530 + i), UUID: fmt.Sprintf("GPU-5f3a9c1e-77b2-4d0a-9e11-c0ffee12345%d", i),
		})
	}
	return &s
}

func TestEachKindOfPartIsRead(t *testing.T) {
	h := fakenvml.NewHost(t)
	h.SetSystem("PowerEdge XE9680", "To Be Filled By O.E.M.")
	h.AddGPU("0000:1b:00.0")
	h.LoadDriver("570.133.20")
	h.Write("/proc/driver/nvidia/gpus/0000:1b:00.0/information", "Model: \t\t NVIDIA L4\nGPU UUID: \t GPU-5f3a\nVideo BIOS: \t 95.04.29.00.0d\n")
	h.AddPCI("0000:2b:00.0", "0x1002", "0x120000", "amdgpu")
	for file, value := range map[string]string{
		"device": "0x74a1", "product_name": "MI300X", "product_number": "102-G30211", "serial_number": "692251001124", "unique_id": "b3f4", "vbios_version": "113-M3",
	} {
		h.Write("/sys/bus/pci/devices/0000:2b:00.0/"+file, value+"\n")
	}
	for i := range 4 {
		h.AddCard(fakenvml.ConnectX(i))
	}
	h.Write("/sys/bus/pci/slots/31/address", "0000:70:00\n")
	h.Link("/sys/class/infiniband/smi0/device", "../mlx5_0/device")
	h.Write("/sys/class/infiniband/rxe0/node_guid", "5054:00ff:fe12:3456\n")
	h.Link("/sys/bus/pci/devices/0000:71:00.0/physfn", "../0000:70:00.0")
	h.Remove("/sys/class/infiniband/mlx5_2")          // torn down
	h.Remove("/sys/bus/pci/devices/0000:73:00.0/vpd") // as in a guest

	type devices = []fettlev1alpha1.HostDevice
	const model, partNumber = "NVIDIA ConnectX-7 HHHL Adapter card", "MCX75310AAS-NEAT"
	want := &fettlev1alpha1.HostHardware{
		GPUDriver: "570.133.20",
		System:    fettlev1alpha1.HostSystem{Vendor: "Dell Inc.", Model: "PowerEdge XE9680", BIOSVersion: "2.2.7"},
		GPUs: []fettlev1alpha1.DeviceGroup{
			{Model: "NVIDIA L4", Firmware: "95.04.29.00.0D", Devices: devices{{Address: "0000:1b:00.0", UUID: "GPU-5f3a"}}},
			{Model: "MI300X", PartNumber: "102-G30211", Firmware: "113-M3", Devices: devices{{Address: "0000:2b:00.0", Serial: "692251001124", UUID: "b3f4"}}},
		},
		RDMACards: []fettlev1alpha1.DeviceGroup{
			{Model: model, PartNumber: partNumber, Firmware: "28.39.1002", Devices: devices{
				{Address: "0000:70:00.0", Name: "mlx5_0", Slot: "31", Serial: "MT2319XZ0400", UUID: "a088:c203:00e7:5b00"},
			}},
			{Model: model, PartNumber: partNumber, Devices: devices{{Address: "0000:72:00.0", Serial: "MT2319XZ0402"}}},
			{Model: "MT_0000000838", Firmware: "28.39.1002", Devices: devices{{Address: "0000:73:00.0", Name: "mlx5_3", UUID: "a088:c203:00e7:5b03"}}},
		},
	}
	if got := read(t, h, nil); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestGPUKeepsItsIdentity(t *testing.T) {
	gpu := sampleOfEight().Devices[7]
	seven := &protocol.Sample{Devices: sampleOfEight().Devices[:7]}
	cacheUUID := func(h *fakenvml.Host) {
		h.Write("/proc/driver/nvidia/gpus/"+gpu.PCI+"/information", "GPU UUID: "+gpu.UUID)
	}
	for _, tc := range []struct {
		name   string
		change func(*fakenvml.Host)
		sample *protocol.Sample
		want   fettlev1alpha1.DeviceState
	}{
		{"it leaves the bus", func(h *fakenvml.Host) { h.RemovePCI(gpu.PCI) }, sampleOfEight(), fettlev1alpha1.DeviceMissing},
		{"it does not respond", func(h *fakenvml.Host) { h.SetSilent(gpu.PCI, true) }, sampleOfEight(), fettlev1alpha1.DeviceMissing},
		{"NVML loses it", func(*fakenvml.Host) {}, seven, fettlev1alpha1.DeviceUnreadable},
		{"NVML loses it, and the driver has its UUID", cacheUUID, seven, fettlev1alpha1.DeviceUnreadable},
		{"the driver is unloaded", (*fakenvml.Host).UnloadDriver, sampleOfEight(), fettlev1alpha1.DeviceUnreadable},
		{"a guest has it", func(h *fakenvml.Host) { h.Bind(gpu.PCI, "vfio-pci") }, seven, fettlev1alpha1.DeviceUnreadable},
		{"the driver has not initialized it", func(h *fakenvml.Host) {
			h.Write("/proc/driver/nvidia/gpus/"+gpu.PCI+"/information", "Model: Unknown\nGPU UUID: GPU-????????-????\n")
		}, nil, ""},
		{"there is no sample yet", func(*fakenvml.Host) {}, nil, ""},
		{"only the driver has its UUID yet", cacheUUID, nil, ""},
	} {
		h := fakenvml.NewDGX(t, "570.133.20")
		var s state
		scan := func(sample *protocol.Sample) *fettlev1alpha1.HostHardware {
			found, err := newScanner(open(t, h)).scan(s.Parts, sample, time.Now())
			if err != nil {
				t.Fatal(err)
			}
			s = s.next(found, "")
			return describe(fettlev1alpha1.HostSystem{}, s.Parts)
		}
		scan(sampleOfEight())
		tc.change(h)
		want := fettlev1alpha1.HostDevice{Address: gpu.PCI, Slot: "module 8", Serial: gpu.Serial, UUID: gpu.UUID, State: tc.want}
		for _, sample := range []*protocol.Sample{tc.sample, nil} { // and after a restart
			if got := scan(sample).GPUs; len(got) != 1 || got[0].Model != gpu.Name || got[0].Devices[7] != want {
				t.Errorf("%s: got %+v", tc.name, got)
			}
		}
	}
}
