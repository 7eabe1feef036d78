package nvidia

import (
	"path"
	"strconv"
	"strings"
)

// Link is the PCIe link that limits a device.
type Link struct {
	// Current and Possible are numbers of lanes, or PCIe generations. Both are 0 if they are unknown.
	Current, Possible int
	// Switch and Port are the addresses of the lower and the upper end of a switch's uplink. They are empty for the link
	// of the device itself.
	Switch, Port string
	// OnCard is true if the switch is from the device's maker, so that it is probably part of the same card.
	OnCard bool
}

// LinkWidth returns the number of PCIe lanes that a device of any vendor uses, and the number that both it and its slot
// support. If the uplink of a PCIe switch above it is narrower than both that and its own design, it returns the uplink.
// The lanes of a suspended device are unknown.
func (m *System) LinkWidth(address string) Link {
	return m.weakestLink(address, m.widthAt)
}

// weakestLink applies measure to the link of a device and to the uplinks above it.
func (m *System) weakestLink(address string, measure func(dir string) (current, possible int)) (weakest Link) {
	device, err := m.kernel.Resolve(path.Join(pciDevices, address))
	if err != nil {
		return Link{}
	}
	weakest.Current, weakest.Possible = measure(device)
	// The parent of a device is a downstream port, and the parent of that is the upstream port of the switch.
	for at := path.Dir(path.Dir(device)); strings.Count(path.Base(at), ":") == 2; at = path.Dir(path.Dir(at)) {
		if used, designed := measure(at); used < designed && used < weakest.Current {
			weakest = Link{
				Current: used, Possible: min(weakest.Possible, designed),
				Switch: path.Base(at), Port: path.Base(path.Dir(at)), OnCard: m.makerAt(at) == m.makerAt(device),
			}
		}
	}
	return weakest
}

// vendorAMDBridges is AMD's second vendor ID.
const vendorAMDBridges = "0x1022"

func (m *System) makerAt(dir string) string {
	vendor, _ := m.readTrimmed(dir + "/vendor") // the device may just have been removed
	if vendor == vendorAMDBridges {
		return vendorAMD
	}
	return vendor
}

// widthAt is LinkWidth for the one link above the device in a directory.
func (m *System) widthAt(at string) (current, possible int) {
	if status, err := m.readTrimmed(at + "/power/runtime_status"); err == nil && status == runtimeSuspended {
		return 0, 0
	}
	lanes := func(file string) int {
		text, _ := m.readTrimmed(file) // virtual devices have no link
		if n, _ := strconv.Atoi(text); n <= maxLanes {
			return n
		}
		return 0
	}
	current, possible = lanes(at+"/current_link_width"), lanes(at+"/max_link_width")
	if current > 0 && current == possible {
		return current, possible
	}
	// A device under a port without a link is attached in another way, such as NVLink-C2C, and its lanes are nominal.
	if port, _ := m.readTrimmed(path.Dir(at) + "/current_link_width"); port == "0" {
		return 0, 0
	}
	if slot := lanes(path.Dir(at) + "/max_link_width"); slot > 0 {
		possible = min(possible, slot)
	}
	if current <= 0 || possible <= 0 {
		return 0, 0
	}
	return current, possible
}

// maxLanes is the widest PCIe link. A device that does not respond reports more.
const maxLanes = 32
