package hardware

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
)

const (
	rdmaDevices     = "/sys/class/infiniband"
	vendorMellanox  = "0x15b3"
	classEthernet   = "0x0200"
	classInfiniBand = "0x0207"
	// vpdRetryInterval is the time between attempts to read VPD. The kernel polls the card for every four bytes.
	vpdRetryInterval = time.Hour
)

func isRDMACard(vendor, class string) bool {
	return strings.HasPrefix(class, classInfiniBand) || vendor == vendorMellanox && strings.HasPrefix(class, classEthernet)
}

// scanRDMA also returns the cards whose RDMA device was torn down, or was moved into a pod.
func (s *scanner) scanRDMA(known []part, now time.Time) (parts []part, err error) {
	names, err := s.rdmaNames()
	if err != nil {
		return nil, err
	}
	for address, f := range s.functions {
		wasCard := slices.ContainsFunc(known, func(k part) bool { return k.Kind == kindRDMA && k.Address == address && k.PCIID == f.pciID })
		isCard := f.rdmaCard || wasCard || names[address] != ""
		if isCard && !f.virtual {
			parts = append(parts, s.readCard(address, names[address], now))
		}
	}
	return parts, nil
}

// rdmaNames returns the names of the RDMA devices, by the name of their parent device.
func (s *scanner) rdmaNames() (map[string]string, error) {
	entries, err := s.list(rdmaDevices)
	names := map[string]string{}
	for _, entry := range entries {
		dir, _ := s.kernel.Resolve(path.Join(rdmaDevices, entry.Name(), "device")) // it may just have been removed
		parent := path.Base(dir)
		if names[parent] == "" || strings.HasPrefix(names[parent], "smi") { // smi devices only manage the planes of a port
			names[parent] = entry.Name()
		}
	}
	return names, err
}

func (s *scanner) readCard(address, name string, now time.Time) part {
	p := s.newPart(kindRDMA, address)
	if name != "" {
		p.Name = identity.Clean(name)
		p.UUID = identity.CleanID(readText(s.kernel, rdmaDevices, name, "node_guid"))
		p.Firmware = identity.Clean(readText(s.kernel, rdmaDevices, name, "fw_ver"))
		p.BoardID = identity.Clean(readText(s.kernel, rdmaDevices, name, "board_id"))
	}
	card := s.readVPD(address, p.UUID, now)
	p.Model = card.model
	p.PartNumber = card.partNumber
	p.Serial = card.serial
	return p
}

// cachedVPD is the result of the last read of a function's VPD.
type cachedVPD struct {
	vpd
	// guid is the function's last known GUID at the time of the read.
	guid   string
	readAt time.Time
}

// readVPD reads the card only if it may be another one, or if a retry is due.
func (s *scanner) readVPD(address, guid string, now time.Time) vpd {
	cached := &s.functions[address].card
	guid = cmp.Or(guid, cached.guid)
	retry := cached.serial == "" && now.Sub(cached.readAt) >= vpdRetryInterval
	if (guid != cached.guid || retry) && !s.isPassedThrough(address) {
		content, _ := s.kernel.ReadFile(path.Join(pciDevices, address, "vpd")) // a guest's functions have none
		*cached = cachedVPD{vpd: parseVPD(content), guid: guid, readAt: now}
	}
	return cached.vpd
}

func (s *scanner) isPassedThrough(address string) bool {
	driver, _ := s.kernel.Resolve(path.Join(pciDevices, address, "driver")) // it may have none
	return nvidia.PCIDevice{Driver: path.Base(driver)}.PassedThrough()
}
