package nvidia

import (
	"path"
	"slices"
	"strings"
)

const (
	vendorAMD = "0x1002"
	// classAccelerator is the class of AMD Instinct GPUs from MI300 on.
	classAccelerator = "0x1200"
)

// olderInstincts are the models of the MI100 and MI200 series. They share their PCI class with integrated GPUs.
var olderInstincts = []string{
	"0x1002:0x7388", "0x1002:0x738c", "0x1002:0x738e", "0x1002:0x7390",
	"0x1002:0x7408", "0x1002:0x740c", "0x1002:0x740f", "0x1002:0x7410",
}

// readAMDKind distinguishes Instinct GPUs from AMD's other devices, and from their own virtual functions. The partitions
// of a GPU are not PCI devices.
func (m *System) readAMDKind(address string) (deviceKind, error) {
	at := path.Join(pciDevices, address)
	class, err := m.readTrimmed(at + "/class")
	if err != nil {
		return otherDevice, err
	}
	isInstinct := strings.HasPrefix(class, classAccelerator) || slices.Contains(olderInstincts, m.Model(address))
	if !isInstinct || m.exists(at+"/"+physicalFunctionLink) {
		return otherDevice, nil
	}
	return amdGPU, nil
}
