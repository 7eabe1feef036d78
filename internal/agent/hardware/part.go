// Package hardware identifies a host, its GPUs and its RDMA cards, and remembers the parts that have vanished.
//
// It reads sysfs and the NVML samples that checks have taken, and produces Host.status.hardware. It raises no fault,
// and must not import a check.
package hardware

import (
	"cmp"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// kind is a kind of part. Its values are stored.
type kind string

const (
	kindGPU  kind = "gpu"
	kindRDMA kind = "rdma"
	// kindDisk is not stored here, but in the inventory.
	kindDisk kind = "disk"
)

// part is one PCI function. Its JSON form is stored in the state directory.
type part struct {
	fettlev1alpha1.HostDevice
	Kind kind `json:"kind"`
	// PCIID holds the vendor and device IDs, which are known without a driver.
	PCIID      string `json:"pciID,omitempty"`
	Model      string `json:"model,omitempty"`
	BoardID    string `json:"boardID,omitempty"`
	PartNumber string `json:"partNumber,omitempty"`
	Firmware   string `json:"firmware,omitempty"`
	// Module is the position that a GPU reports, even if it is not on a baseboard.
	Module string `json:"module,omitempty"`
	// awaitsSample is true for a GPU that has a driver, but no NVML sample.
	awaitsSample bool
}

func (p part) identified() bool { return p.Serial != "" || p.UUID != "" }

func (p part) missing() bool { return p.State == fettlev1alpha1.DeviceMissing }

// defaultModule is what every PCIe card reports, and also the first GPU of a baseboard.
const defaultModule = "module 1"

// location returns the firmware's name of the part's slot, and its position if it is on a baseboard. Servers number the
// two differently.
func (p part) location(all []part) string {
	onBaseboard := slices.ContainsFunc(all, func(other part) bool {
		return other.Model == p.Model && other.Module != "" && other.Module != defaultModule
	})
	switch {
	case p.Module == "" || !onBaseboard:
		return p.Slot
	case p.Slot == "":
		return p.Module
	}
	return p.Slot + " (" + p.Module + ")"
}

// describe returns the API form. Grouping by model keeps it small, because most parts of a host are alike.
func describe(system fettlev1alpha1.HostSystem, parts []part) *fettlev1alpha1.HostHardware {
	return &fettlev1alpha1.HostHardware{System: system, GPUs: group(parts, kindGPU), RDMACards: group(parts, kindRDMA)}
}

// describeDisks returns the API form of disks.
func describeDisks(disks []inventory.Disk) []fettlev1alpha1.DeviceGroup {
	var all []part
	for _, d := range disks {
		p := part{Kind: kindDisk, Model: d.Model, Address: d.Address, Name: d.Name, Slot: d.Slot, Serial: d.Serial}
		if d.Failure == inventory.Vanished {
			p.State = fettlev1alpha1.DeviceMissing
		}
		all = append(all, p)
	}
	return group(sortByAddress(all), kindDisk)
}

func group(parts []part, of kind) (groups []fettlev1alpha1.DeviceGroup) {
	for _, p := range parts {
		if p.Kind != of {
			continue
		}
		model := cmp.Or(p.Model, p.BoardID, p.PCIID)
		at := slices.IndexFunc(groups, func(g fettlev1alpha1.DeviceGroup) bool {
			return g.Model == model && g.PartNumber == p.PartNumber && g.Firmware == p.Firmware
		})
		if at < 0 {
			at = len(groups)
			groups = append(groups, fettlev1alpha1.DeviceGroup{Model: model, PartNumber: p.PartNumber, Firmware: p.Firmware})
		}
		p.Slot = p.location(parts)
		groups[at].Devices = append(groups[at].Devices, p.HostDevice)
	}
	return groups
}
