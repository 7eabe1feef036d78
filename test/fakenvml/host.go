package fakenvml

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

// Host is a fake root directory with the NVIDIA-related files of a host. Its methods fail the test on error.
type Host struct {
	t testing.TB
	// Dir is the root directory.
	Dir string
}

// Addresses of the eight GPUs and four NVSwitches of a DGX H100.
var (
	EightGPUs    = []string{"0000:1b:00.0", "0000:43:00.0", "0000:52:00.0", "0000:61:00.0", "0000:9d:00.0", "0000:c3:00.0", "0000:d1:00.0", "0000:df:00.0"}
	FourSwitches = []string{"0000:05:00.0", "0000:06:00.0", "0000:07:00.0", "0000:08:00.0"}
)

// NewHost returns a host whose PCI bus has an Ethernet card and no NVIDIA devices.
func NewHost(t testing.TB) *Host {
	t.Helper()
	h := &Host{t: t, Dir: t.TempDir()}
	h.Write("/dev/null", "")
	h.Write("/proc/loadavg", "0.00 0.00 0.00 1/100 4242\n")
	h.mkdir("/sys/module")
	h.AddPCI("0000:00:1f.6", "0x8086", "0x020000", "e1000e")
	return h
}

// NewDGX returns a host with eight GPUs, four NVSwitches and a working driver.
func NewDGX(t testing.TB, driver string) *Host {
	t.Helper()
	h := NewHost(t)
	for _, address := range EightGPUs {
		h.AddGPU(address)
	}
	for _, address := range FourSwitches {
		h.AddPCI(address, "0x10de", "0x068000", "nvidia-nvswitch")
	}
	h.LoadDriver(driver)
	return h
}

// AddPCI adds a PCI device to sysfs. driver may be empty.
func (h *Host) AddPCI(address, vendor, class, driver string) {
	h.t.Helper()
	device := "/sys/devices/pci0000:00/" + address
	h.Write(device+"/vendor", vendor+"\n")
	h.Write(device+"/class", class+"\n")
	h.Write(device+"/power/runtime_status", "active\n")
	h.Link("/sys/bus/pci/devices/"+address, "../../../devices/pci0000:00/"+address)
	h.SetSilent(address, false)
	h.Bind(address, driver)
}

// AddGPU adds a GPU that is bound to the nvidia driver.
func (h *Host) AddGPU(address string) {
	h.t.Helper()
	h.AddPCI(address, "0x10de", "0x030200", "nvidia")
}

// AddAMDGPU adds an AMD Instinct MI300X that is bound to the amdgpu driver.
func (h *Host) AddAMDGPU(address string) {
	h.t.Helper()
	h.AddPCI(address, "0x1002", "0x120000", "amdgpu")
	h.Write("/sys/devices/pci0000:00/"+address+"/device", "0x74a1\n")
}

// RemovePCI removes a PCI device from sysfs.
func (h *Host) RemovePCI(address string) {
	h.t.Helper()
	h.Remove("/sys/bus/pci/devices/" + address)
	h.Remove("/sys/devices/pci0000:00/" + address)
}

// Bind binds a device to a kernel driver, or unbinds it if driver is empty.
func (h *Host) Bind(address, driver string) {
	h.t.Helper()
	link := "/sys/devices/pci0000:00/" + address + "/driver"
	h.Remove(link)
	if driver != "" {
		h.mkdir("/sys/bus/pci/drivers/" + driver)
		h.Link(link, "../../../bus/pci/drivers/"+driver)
	}
}

// SetSilent sets whether a device is unresponsive. The config space of such a device reads as all ones.
func (h *Host) SetSilent(address string, silent bool) {
	h.t.Helper()
	space := make([]byte, 64)
	binary.LittleEndian.PutUint32(space, 0x233010de)
	if silent {
		for i := range space {
			space[i] = 0xff
		}
	}
	h.Write("/sys/devices/pci0000:00/"+address+"/config", string(space))
}

// LoadDriver creates the files of a loaded kernel module, including those for every GPU that is bound to nvidia.
func (h *Host) LoadDriver(version string) {
	h.t.Helper()
	h.Write("/sys/module/nvidia/version", version+"\n")
	h.Write("/sys/module/nvidia/initstate", "live\n")
	h.Write("/sys/module/nvidia/refcnt", "4\n")
	h.Write("/sys/module/nvidia_uvm/initstate", "live\n")
	h.Write("/proc/driver/nvidia/version", "NVRM version: NVIDIA UNIX x86_64 Kernel Module  "+version+"  Sat Feb 17 22:55:48 UTC 2024\nGCC version:  gcc version 11.4.0\n")
	h.Write("/dev/nvidiactl", "")
	h.Write("/dev/nvidia-uvm", "")
	for minor, address := range h.boundDevices() {
		h.Write("/proc/driver/nvidia/gpus/"+address+"/information", fmt.Sprintf("Model: \t\t NVIDIA H100 80GB HBM3\nIRQ:   \t\t 18\nBus Location: \t %s\nDevice Minor: \t %d\nGPU Excluded:\t No\n", address, minor))
		h.Write(fmt.Sprintf("/dev/nvidia%d", minor), "")
	}
}

// UnloadDriver removes the module's files and device nodes.
func (h *Host) UnloadDriver() {
	h.t.Helper()
	h.Remove("/sys/module/nvidia")
	h.Remove("/sys/module/nvidia_uvm")
	h.Remove("/proc/driver/nvidia")
	nodes, err := filepath.Glob(filepath.Join(h.Dir, "dev/nvidia*"))
	must.NoError(h.t, err)
	for _, node := range nodes {
		must.NoError(h.t, os.Remove(node))
	}
}

// boundDevices returns the sorted addresses of the devices that are bound to nvidia.
func (h *Host) boundDevices() []string {
	h.t.Helper()
	links, err := filepath.Glob(filepath.Join(h.Dir, "sys/bus/pci/devices/*/driver"))
	must.NoError(h.t, err)
	var bound []string
	for _, link := range links {
		target, err := os.Readlink(link)
		must.NoError(h.t, err)
		if filepath.Base(target) == "nvidia" {
			bound = append(bound, filepath.Base(filepath.Dir(link)))
		}
	}
	return bound
}

// Write creates a file and its parent directories.
func (h *Host) Write(path, content string) {
	h.t.Helper()
	h.mkdir(filepath.Dir(path))
	must.NoError(h.t, os.WriteFile(h.path(path), []byte(content), 0o644))
}

// Link creates a symlink and its parent directories.
func (h *Host) Link(path, target string) {
	h.t.Helper()
	h.mkdir(filepath.Dir(path))
	must.NoError(h.t, os.Symlink(target, h.path(path)))
}

// Remove removes path recursively.
func (h *Host) Remove(path string) {
	h.t.Helper()
	must.NoError(h.t, os.RemoveAll(h.path(path)))
}

func (h *Host) mkdir(path string) {
	h.t.Helper()
	must.NoError(h.t, os.MkdirAll(h.path(path), 0o755))
}

func (h *Host) path(path string) string {
	h.t.Helper()
	if strings.Contains(path, "..") {
		must.NoError(h.t, errors.New("path must not contain '..': "+path))
	}
	return filepath.Join(h.Dir, path)
}
