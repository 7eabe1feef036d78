package hardware

import (
	"cmp"
	"errors"
	"io/fs"
	"path"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/host/pcislots"
)

const (
	dmiDir     = "/sys/class/dmi/id"
	pciDevices = "/sys/bus/pci/devices"
)

// Read returns the present hardware of a host. sample may be nil.
func Read(host *hostfs.Root, gpus *nvidia.System, sample *protocol.Sample) (*fettlev1alpha1.HostHardware, error) {
	s := newScanner(host, gpus)
	parts, err := s.scan(nil, sample, time.Now())
	h := describe(s.readSystem(), parts)
	h.GPUDriver = s.readGPUDriver(parts)
	h.Location = locate(h.Location, sample)
	return h, err
}

// ReadWithin is Read for a host whose driver may hang. After the timeout, it returns no parts.
func ReadWithin(timeout time.Duration, host *hostfs.Root, gpus *nvidia.System, sample *protocol.Sample) *fettlev1alpha1.HostHardware {
	done := make(chan *fettlev1alpha1.HostHardware, 1)
	go func() {
		h, _ := Read(host, gpus, sample) // the checks report an unreadable bus
		done <- h
	}()
	select {
	case h := <-done:
		return h
	case <-time.After(timeout):
		return &fettlev1alpha1.HostHardware{}
	}
}

// scanner reads the parts of a host. It is not safe for concurrent use.
type scanner struct {
	host, kernel *hostfs.Root
	gpus         *nvidia.System
	// functions holds the devices on the PCI bus, by address.
	functions map[string]*function
}

// function caches what does not change while a PCI function stays on the bus.
type function struct {
	pciID, slot string
	virtual     bool
	// rdmaCard is true if the function is known to be an RDMA card even without a working driver.
	rdmaCard bool
	card     cachedVPD
}

func newScanner(host *hostfs.Root, gpus *nvidia.System) *scanner {
	return &scanner{host: host, kernel: gpus.KernelFiles(), gpus: gpus}
}

func (s *scanner) readSystem() fettlev1alpha1.HostSystem {
	read := func(name string) string {
		return cmp.Or(readText(s.host, dmiDir, name), readText(s.kernel, dmiDir, name))
	}
	return fettlev1alpha1.HostSystem{
		Vendor: identity.Clean(read("sys_vendor")), Model: identity.Clean(read("product_name")),
		Serial: identity.CleanID(read("product_serial")), BIOSVersion: identity.Clean(read("bios_version")),
	}
}

// scan returns the parts on the bus, sorted by address. It fails if it cannot list them, so that none seems to vanish.
func (s *scanner) scan(known []part, sample *protocol.Sample, now time.Time) ([]part, error) {
	if err := s.listFunctions(); err != nil {
		return nil, err
	}
	gpus, err := s.scanGPUs(sample)
	if err != nil {
		return nil, err
	}
	cards, err := s.scanRDMA(known, now)
	if err != nil {
		return nil, err
	}
	return sortByAddress(append(gpus, cards...)), nil
}

func (s *scanner) listFunctions() error {
	entries, err := s.list(pciDevices)
	if err != nil {
		return err
	}
	var slots pcislots.Names
	functions := make(map[string]*function, len(entries))
	for _, entry := range entries {
		f := s.functions[entry.Name()]
		if f == nil {
			if slots == nil {
				slots = pcislots.Read(s.kernel)
			}
			f = s.readFunction(entry.Name(), slots)
		}
		functions[entry.Name()] = f
	}
	s.functions = functions
	return nil
}

func (s *scanner) readFunction(address string, slots pcislots.Names) *function {
	dir, _ := s.kernel.Resolve(path.Join(pciDevices, address)) // the device may just have been removed
	vendor := readText(s.kernel, dir, "vendor")
	_, noParent := s.kernel.Stat(path.Join(dir, "physfn"))
	f := &function{virtual: noParent == nil, rdmaCard: isRDMACard(vendor, readText(s.kernel, dir, "class")), slot: slots.Of(dir)}
	if device := readText(s.kernel, dir, "device"); device != "" {
		f.pciID = identity.Clean(strings.ReplaceAll(vendor+":"+device, "0x", ""))
	}
	return f
}

func (s *scanner) newPart(of kind, address string) part {
	p := part{Kind: of, Address: address}
	if f := s.functions[address]; f != nil {
		p.PCIID = f.pciID
		p.Slot = f.slot
	}
	return p
}

// list returns no entries for a directory that does not exist.
func (s *scanner) list(dir string) ([]fs.DirEntry, error) {
	entries, err := s.kernel.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return entries, err
}

// readText returns "" for an unreadable file, because every value is optional.
func readText(root *hostfs.Root, elements ...string) string {
	content, _ := root.ReadFile(path.Join(elements...))
	return strings.TrimSpace(string(content))
}
