package hardware

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

func (s *scanner) scanGPUs(sample *protocol.Sample) (parts []part, err error) {
	onBus, err := s.gpus.Inventory()
	if err != nil {
		return nil, err
	}
	for _, d := range slices.Concat(onBus.GPUs, onBus.PassedThrough) {
		parts = append(parts, s.readNVIDIA(d, sample))
	}
	for _, d := range onBus.AMD {
		parts = append(parts, s.readAMD(d.Address))
	}
	return parts, nil
}

func (s *scanner) readNVIDIA(d nvidia.PCIDevice, sample *protocol.Sample) part {
	p := s.newPart(kindGPU, d.Address)
	if d.Unresponsive {
		p.State = fettlev1alpha1.DeviceMissing
		return p
	}
	if loaded, _ := s.gpus.DriverInitialized(); !loaded || d.Driver != "nvidia" {
		return p // a sample would be from before the driver was unloaded
	}
	p.awaitsSample = sample == nil
	reported, sampled := deviceAt(sample, d.Address)
	if !sampled {
		reported = s.gpus.DriverIdentity(d.Address)
	}
	if !sampled && !p.awaitsSample {
		p.State = fettlev1alpha1.DeviceUnreadable // the driver has cached these values
	}
	p.Model = identity.Clean(reported.Name)
	p.Serial = identity.CleanID(reported.Serial)
	p.UUID = identity.Clean(reported.UUID)
	p.Firmware = strings.ToUpper(identity.Clean(reported.VBIOS)) // the driver's file and NVML differ in case
	if reported.ModuleID > 0 {
		p.Module = "module " + strconv.Itoa(reported.ModuleID)
	}
	return p
}

// deviceAt returns the GPU at an address, if NVML has identified it.
func deviceAt(sample *protocol.Sample, address string) (protocol.Device, bool) {
	if sample != nil {
		for _, d := range sample.Devices {
			if d.PCI == address && (d.UUID != "" || d.Serial != "") {
				return d, true
			}
		}
	}
	return protocol.Device{}, false
}

func (s *scanner) readAMD(address string) part {
	read := func(name string) string { return readText(s.kernel, pciDevices, address, name) }
	p := s.newPart(kindGPU, address)
	p.Model = identity.Clean(read("product_name"))
	p.PartNumber = identity.Clean(read("product_number"))
	p.Serial = identity.CleanID(read("serial_number"))
	p.UUID = identity.CleanID(read("unique_id"))
	p.Firmware = identity.Clean(read("vbios_version"))
	return p
}

// readGPUDriver returns "" for the amdgpu that comes with the kernel, which has no version of its own.
func (s *scanner) readGPUDriver(found []part) string {
	if !slices.ContainsFunc(found, func(p part) bool { return p.Kind == kindGPU }) {
		return ""
	}
	version, _ := s.gpus.DriverVersion() // gpu-driver reports the error
	return identity.Clean(cmp.Or(version, readText(s.kernel, "/sys/module/amdgpu/version")))
}
