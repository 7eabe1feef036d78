// Package rdma reads the host's InfiniBand and RoCE ports, their counters and their cards from sysfs. It evaluates nothing, and
// does not depend on any check.
package rdma

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

const (
	deviceClass = "/sys/class/infiniband"
	netClass    = "/sys/class/net"
	pciDevices  = "/sys/bus/pci/devices"
)

// Reader caches what does not change while a device is present. It is not safe for concurrent use.
type Reader struct {
	host    *hostfs.Root
	devices map[string]cachedDevice
	// models has the model of each physical network function on the PCI bus, and "" for other devices.
	models map[string]string
	// rejected has the counter files that the driver does not serve.
	rejected map[string]bool
}

// NewReader returns a Reader for a host.
func NewReader(host *hostfs.Root) *Reader { return &Reader{host: host, rejected: map[string]bool{}} }

// Device is an RDMA device. It is stored in baselines.
type Device struct {
	// Board identifies the model of the card. Not every driver reports it.
	Board string `json:"board,omitempty"`
	// Address, Model and Root are empty for a device that is not on the PCI bus. Root is the root port above it.
	Address string `json:"address,omitempty"`
	Model   string `json:"model,omitempty"`
	Root    string `json:"root,omitempty"`
	// Virtual is true for an SR-IOV function.
	Virtual bool `json:"virtual,omitempty"`
	// Auxiliary is true if its ports need not have cables: they manage NVSwitches or the planes of another port, or represent
	// virtual functions.
	Auxiliary bool `json:"auxiliary,omitempty"`
}

// IsEFA reports whether the device is an Elastic Fabric Adapter, whose driver always reports an active port.
func (d Device) IsEFA() bool { return strings.HasPrefix(d.Model, "0x1d0f:0xefa") }

type cachedDevice struct {
	Device
	parent fs.FileInfo
	// examined is true once the fields that depend on the card and its ports have been read.
	examined bool
}

// Port is the state of one port.
type Port struct {
	// Name is the device and the port number, such as mlx5_0/1.
	Name string
	Device
	Active bool
	// State is the logical state, such as INIT. Physical is that of the link, such as LinkUp, Polling or Disabled.
	State, Physical string
	// Rate is in Gb/s, and 0 if the port is not active.
	Rate     int
	Ethernet bool
	// Interface is the port's network interface on the host, if it is known.
	Interface string
	// Member is true if the interface of an Ethernet port belongs to a bond or a bridge.
	Member bool
	// InPod is true if the interface of an Ethernet port is in another network namespace, where its flags cannot be read.
	InPod bool
	// Off is true if the interface of an Ethernet port is administratively down, or InPod.
	Off bool
	// Err is why the state or the rate could not be read. Such a port is not Active.
	Err error
}

// AwaitsSubnetManager reports whether the port has a link, but has not been activated.
func (p Port) AwaitsSubnetManager() bool { return p.State == "INIT" || p.State == "ARMED" }

func (p Port) file(name string) string {
	device, number := path.Split(p.Name)
	return path.Join(deviceClass, device, "ports", number, name)
}

// Ports returns the ports of all devices whose name and address are not ignored. A host without RDMA support has none.
func (r *Reader) Ports(ignores func(device string) bool) (ports []Port, err error) {
	entries, err := r.host.ReadDir(deviceClass)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	devices := map[string]cachedDevice{}
	for _, entry := range entries {
		if ignores(entry.Name()) {
			continue
		}
		device := r.locate(entry.Name())
		devices[entry.Name()] = device
		if ignores(device.Address) {
			continue
		}
		own := r.readPorts(entry.Name())
		if slices.ContainsFunc(own, wasRemoved) {
			delete(devices, entry.Name())
			continue
		}
		device = r.examine(entry.Name(), device, own)
		devices[entry.Name()] = device
		for _, p := range own {
			p.Device = device.Device
			if !p.Virtual && !p.Auxiliary {
				r.readInterface(&p)
			}
			ports = append(ports, p)
		}
	}
	r.devices = devices
	return ports, nil
}

// wasRemoved reports whether the device was removed while the port was being read.
func wasRemoved(p Port) bool {
	return errors.Is(p.Err, fs.ErrNotExist) || errors.Is(p.Err, syscall.ENODEV)
}

func (r *Reader) readPorts(device string) (ports []Port) {
	numbers, err := r.host.ReadDir(path.Join(deviceClass, device, "ports"))
	if err != nil {
		return []Port{{Name: device + "/1", Err: err}}
	}
	for _, number := range numbers {
		p, err := r.readPort(device + "/" + number.Name())
		if err != nil {
			p = Port{Name: p.Name, Err: err}
		}
		p.Ethernet = r.text(p.file("link_layer")) == "Ethernet"
		ports = append(ports, p)
	}
	return ports
}

func (r *Reader) readPort(name string) (Port, error) {
	p := Port{Name: name, Physical: "LinkUp"}
	state, err := r.host.ReadFile(p.file("state"))
	if err != nil {
		return p, err
	}
	if p.State = stateName(state); p.State == "" {
		return p, fmt.Errorf("%s: %q is not a port state", p.file("state"), strings.TrimSpace(string(state)))
	}
	p.Active = p.State == "ACTIVE"
	if !p.Active { // without a link, reading the rate may fail with EINVAL
		physical, err := r.host.ReadFile(p.file("phys_state"))
		p.Physical = stateName(physical)
		return p, err
	}
	rate, err := r.host.ReadFile(p.file("rate"))
	if err != nil {
		return p, err
	}
	if p.Rate, err = parseGigabits(string(rate)); err != nil {
		return p, fmt.Errorf("%s: %w", p.file("rate"), err)
	}
	return p, nil
}

// locate finds a device on the bus without a call to its driver. It does so again if the name has moved to another function.
func (r *Reader) locate(name string) cachedDevice {
	link := path.Join(deviceClass, name, "device")
	parent, _ := r.host.Stat(link) // a software device has none
	if d := r.devices[name]; os.SameFile(d.parent, parent) {
		return d
	}
	d := cachedDevice{parent: parent, Virtual: r.exists(link + "/physfn")}
	if at, err := r.host.Resolve(link); err == nil && isAddress(path.Base(at)) {
		d.Address = path.Base(at)
		d.Model = r.model(at)
		d.Root = rootPort(at)
	}
	return d
}

// examine adds Board and Auxiliary.
func (r *Reader) examine(name string, d cachedDevice, ports []Port) cachedDevice {
	dir := path.Join(deviceClass, name)
	if !d.examined {
		d.examined = true
		d.Board = r.text(dir + "/board_id")
		d.Auxiliary = strings.HasPrefix(name, "smi") || r.managesNVSwitches(dir, d.Model, ports)
	}
	d.Auxiliary = d.Auxiliary || r.hasRepresentors(dir, len(ports))
	return d
}

// hasRepresentors reports whether a device is in switchdev mode, in which sysfs does not show which ports have cables.
func (r *Reader) hasRepresentors(dir string, ports int) bool {
	const maxCables, maxWithPlanes = 2, 16
	return ports > maxWithPlanes || ports > maxCables && r.exists(dir+"/device/virtfn0")
}

// managesNVSwitches recognizes the ConnectX-7 on an HGX B200 board, whose ports wait for the fabric manager. Reading the
// product data is slow, so other cards are ruled out first.
func (r *Reader) managesNVSwitches(dir, model string, ports []Port) bool {
	const connectX7InfiniBand, managementRate = "0x15b3:0x1021:0x0207", 100
	mayManage := strings.HasPrefix(model, connectX7InfiniBand) && len(ports) == 1 && ports[0].Rate <= managementRate
	return mayManage && strings.Contains(r.text(dir+"/device/vpd"), "SW_MNG")
}

// stateName returns the name from a sysfs state such as "4: ACTIVE".
func stateName(content []byte) string {
	_, word, _ := strings.Cut(strings.TrimSpace(string(content)), ": ")
	return word
}

// parseGigabits parses a rate such as "400 Gb/sec (4X NDR)" or "2.5 Gb/sec (1X SDR)".
func parseGigabits(text string) (int, error) {
	number, _, found := strings.Cut(strings.TrimSpace(text), " Gb/sec")
	rate, err := strconv.ParseFloat(number, 64)
	if plausible := rate >= 0 && rate <= 1e6; !found || err != nil || !plausible {
		return 0, fmt.Errorf("%q is not a valid rate", strings.TrimSpace(text))
	}
	return int(rate), nil
}

// text returns the content of an optional file, or "".
func (r *Reader) text(file string) string {
	content, _ := r.host.ReadFile(file)
	return strings.TrimSpace(string(content))
}

// names returns the entries of an optional directory.
func (r *Reader) names(dir string) (names []string) {
	entries, _ := r.host.ReadDir(dir)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func (r *Reader) exists(file string) bool {
	_, err := r.host.Stat(file)
	return err == nil
}
