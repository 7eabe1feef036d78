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

// amdBoardSize is the number of PCI devices on a board of amdModules.
const amdBoardSize = 8

// amdModules are the models that exist only on boards, and not as cards.
var amdModules = []string{
	"0x1002:0x7408", "0x1002:0x740c", // MI250X and MI250, with two devices per module
	"0x1002:0x74a1", "0x1002:0x74a2", "0x1002:0x74a5", "0x1002:0x74a9", "0x1002:0x75a0", "0x1002:0x75a3", // MI300X to MI355X
	"0x1002:0x74b5", "0x1002:0x74b9", "0x1002:0x74bd", "0x1002:0x75b0", "0x1002:0x75b3", // the same in virtual machines
}

// EmptyAMDSockets returns how many GPUs the host's AMD board lacks. Half a board or less may be a virtual machine's
// share, and lacks none.
func (m *System) EmptyAMDSockets(found Inventory) int {
	modules := 0
	for _, d := range found.AMD {
		if slices.Contains(amdModules, m.Model(d.Address)) {
			modules++
		}
	}
	if modules <= amdBoardSize/2 {
		return 0
	}
	return max(amdBoardSize-modules, 0)
}
