package nvidia

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"path"
	"slices"
	"strings"
	"time"
)

// PCI identifiers (the vendor, and base class with subclass) and names in sysfs.
const (
	vendorNVIDIA         = "0x10de"
	classVGA             = "0x0300"
	class3D              = "0x0302"
	classBridge          = "0x0680" // an NVSwitch
	pciDevices           = "/sys/bus/pci/devices"
	allOnes              = math.MaxUint32
	physicalFunctionLink = "physfn" // link from a virtual function to its physical device
	runtimeSuspended     = "suspended"
	driverLinkName       = "driver"
)

// passthroughDrivers are the kernel drivers that pass a device through to virtual machines.
var passthroughDrivers = []string{"vfio-pci", "pci-stub", "nvgrace_gpu_vfio_pci", "nvgrace-gpu-vfio-pci", "xen-pciback"}

// PCIDevice is a GPU or an NVSwitch on the PCI bus.
type PCIDevice struct {
	// Address is in sysfs format, for example 0000:17:00.0.
	Address string
	// Driver is the kernel driver that the device is bound to, the passthrough driver that it is reserved for, or "".
	Driver string
	// Unresponsive is true if the configuration space reads as all ones, which means that the device fell off the bus.
	Unresponsive bool
}

// PassedThrough reports whether the device is assigned to virtual machines, so that the host cannot inspect it.
func (d PCIDevice) PassedThrough() bool { return slices.Contains(passthroughDrivers, d.Driver) }

// Inventory lists the GPUs and NVSwitches on the PCI bus, sorted by address.
type Inventory struct {
	// GPUs lists the NVIDIA GPUs, except those that are passed through or only drive a display.
	GPUs []PCIDevice
	// PassedThrough lists the NVIDIA GPUs that are assigned to virtual machines.
	PassedThrough []PCIDevice
	// Display lists the NVIDIA GPUs that only drive a display, or that compute but lack their driver.
	Display []PCIDevice
	// Switches are NVSwitches.
	Switches []PCIDevice
	// AMD lists the AMD Instinct GPUs, including those that are passed through. They are never Unresponsive.
	AMD []PCIDevice
}

// deviceKind classifies a PCI device. It does not change while the device is present.
type deviceKind int

const (
	otherDevice deviceKind = iota
	gpu
	// vga is a GPU that can drive a display. Many of them compute too.
	vga
	nvswitch
	amdGPU
)

// Inventory scans the PCI bus using only sysfs, so it needs no driver. A host without a PCI bus has an empty inventory.
// Device kinds are cached, so a scan on a host without GPUs costs one directory listing.
func (m *System) Inventory() (Inventory, error) {
	entries, err := m.kernel.ReadDir(pciDevices)
	if errors.Is(err, fs.ErrNotExist) {
		return Inventory{}, nil
	}
	if err != nil {
		return Inventory{}, err
	}
	kinds, err := m.identify(entries)
	if err != nil {
		return Inventory{}, err
	}
	var found Inventory
	hasComputeGPU := slices.Contains(slices.Collect(maps.Values(kinds)), gpu)
	for _, entry := range entries {
		address := entry.Name()
		kind := kinds[address]
		if kind == otherDevice {
			continue
		}
		d, err := m.readDevice(address, kind)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			// The device was removed during the scan.
		case err != nil:
			return Inventory{}, err
		case kind == amdGPU:
			found.AMD = append(found.AMD, d)
		case kind == nvswitch:
			found.Switches = append(found.Switches, d)
		case d.PassedThrough():
			found.PassedThrough = append(found.PassedThrough, d)
		case kind == vga && d.Driver != "nvidia" && (d.Driver != "" || hasComputeGPU):
			// This is a console adapter: it is bound to another driver, or unused on a host with data center GPUs.
			found.Display = append(found.Display, d)
		default:
			found.GPUs = append(found.GPUs, d)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.scanned = found
	m.scannedAt = time.Now()
	return found, nil
}

// RecentInventory is like Inventory, but reuses a scan that found NVIDIA GPUs within maxAge. Callers must not change the result.
func (m *System) RecentInventory(maxAge time.Duration) (Inventory, error) {
	m.mu.Lock()
	found := m.scanned
	age := time.Since(m.scannedAt)
	m.mu.Unlock()
	if len(found.GPUs) > 0 && age < maxAge {
		return found, nil
	}
	return m.Inventory()
}

// identify returns the kind of each device, using the cache for known devices.
func (m *System) identify(devices []fs.DirEntry) (map[string]deviceKind, error) {
	m.mu.Lock()
	before := m.deviceKinds
	m.mu.Unlock()
	isNew := func(device fs.DirEntry) bool { _, known := before[device.Name()]; return !known }
	if len(devices) == len(before) && !slices.ContainsFunc(devices, isNew) {
		return before, nil
	}
	now := make(map[string]deviceKind, len(devices))
	for _, device := range devices {
		address := device.Name()
		if kind, known := before[address]; known {
			now[address] = kind
			continue
		}
		kind, err := m.readDeviceKind(address)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		default:
			now[address] = kind
		}
	}
	m.mu.Lock()
	m.deviceKinds = now
	m.mu.Unlock()
	return now, nil
}

func (m *System) readDeviceKind(address string) (deviceKind, error) {
	at := path.Join(pciDevices, address)
	vendor, err := m.readTrimmed(at + "/vendor")
	if vendor == vendorAMD {
		return m.readAMDKind(address)
	}
	if err != nil || vendor != vendorNVIDIA {
		return otherDevice, err
	}
	class, err := m.readTrimmed(at + "/class")
	if err != nil || len(class) < len(classVGA) {
		return otherDevice, err
	}
	switch class[:len(classVGA)] {
	case classVGA, class3D:
		if m.exists(at + "/" + physicalFunctionLink) {
			return otherDevice, nil
		}
		if strings.HasPrefix(class, classVGA) {
			return vga, nil
		}
		return gpu, nil
	case classBridge:
		return nvswitch, nil
	}
	return otherDevice, nil
}

func (m *System) readDevice(address string, kind deviceKind) (PCIDevice, error) {
	at := path.Join(pciDevices, address)
	d := PCIDevice{Address: address}
	driver, err := m.kernel.Resolve(at + "/" + driverLinkName)
	if err != nil {
		return d, err
	}
	if path.Base(driver) != driverLinkName { // a link that does not exist resolves to itself
		d.Driver = path.Base(driver)
	} else if reserved, _ := m.readTrimmed(at + "/driver_override"); slices.Contains(passthroughDrivers, reserved) {
		d.Driver = reserved
	}
	if kind == amdGPU {
		return d, nil // clouds provide them as virtual functions, whose IDs may read as all ones
	}
	if status, err := m.readTrimmed(at + "/power/runtime_status"); err == nil && status == runtimeSuspended {
		return d, nil // reading the configuration space would wake the device
	}
	head, err := m.kernel.ReadPrefix(at+"/config", 4) // reading all of it would access registers needlessly
	if err != nil {
		return d, err
	}
	d.Unresponsive = binary.LittleEndian.Uint32(head) == allOnes
	return d, nil
}

// Model returns the PCI vendor and device IDs of a device, as far as they can be read.
func (m *System) Model(address string) string {
	vendor, _ := m.readTrimmed(path.Join(pciDevices, address, "vendor"))
	device, _ := m.readTrimmed(path.Join(pciDevices, address, "device"))
	return vendor + ":" + device
}

// SharesModel reports whether one of others has the PCI IDs of a device. An unreadable ID matches none.
func (m *System) SharesModel(address string, others []string) bool {
	model := m.Model(address)
	return !strings.HasSuffix(model, ":") && slices.ContainsFunc(others, func(other string) bool { return m.Model(other) == model })
}

// ParseAddress converts a PCI address to sysfs format. 17:00.0, 00000000:17:00.0 and 0000:17:00.0 are equivalent.
func ParseAddress(text string) (string, error) {
	var domain, bus, device, function uint
	full := strings.ToLower(text)
	if strings.Count(full, ":") == 1 {
		full = "0000:" + full
	}
	n, err := fmt.Sscanf(full, "%x:%2x:%2x.%1x", &domain, &bus, &device, &function)
	written := fmt.Sprintf("%04x:%02x:%02x.%x", domain, bus, device, function)
	if err != nil || n != 4 || device > 31 || function > 7 || domain > math.MaxUint32 || strings.TrimLeft(full, "0") != strings.TrimLeft(written, "0") {
		return "", fmt.Errorf("%q is not a PCI address such as 0000:17:00.0", text)
	}
	return written, nil
}

// readTrimmed reads a file in /sys or /proc and trims surrounding whitespace.
func (m *System) readTrimmed(p string) (string, error) {
	content, err := m.kernel.ReadFile(p)
	return strings.TrimSpace(string(content)), err
}

func (m *System) exists(p string) bool {
	_, err := m.kernel.Stat(p)
	return err == nil
}
