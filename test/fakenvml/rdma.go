package fakenvml

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"strings"
)

// NIC describes a ConnectX function. Its RDMA device is mlx5_NUMBER, and its interface netNUMBER.
type NIC struct {
	Number int
	RoCE   bool
	// The defaults are the board of a ConnectX-7, 400 Gb/s, one port, and an address and a root port for each number.
	Board, Address, Root string
	Rate, Ports          int
}

// Port is a port of a NIC, with the files of mlx5.
type Port struct {
	NIC
	host *Host
	// Function, Uplink, Dir and Interface are the sysfs directories of the PCI function, the PCIe switch above it, the port
	// and its network interface.
	Function, Uplink, Dir, Interface string
}

// AddFabric adds the ten ports of a typical GPU server: eight for its GPUs, then two Ethernet ports for the front end.
func (h *Host) AddFabric(roce bool) (ports []*Port) {
	for n := range 8 {
		ports = append(ports, h.AddNIC(NIC{Number: n, RoCE: roce})...)
	}
	for n := range 2 {
		ports = append(ports, h.AddNIC(NIC{Number: 8 + n, RoCE: true, Board: "MT_0000000359", Rate: 100})...)
	}
	return ports
}

// AddNIC adds a card behind a PCIe switch, with active ports.
func (h *Host) AddNIC(c NIC) (ports []*Port) {
	h.t.Helper()
	c.Address = cmp.Or(c.Address, fmt.Sprintf("0001:%02x:00.0", c.Number))
	c.Root = cmp.Or(c.Root, fmt.Sprintf("0002:%02x:01.0", c.Number))
	root := "/sys/devices/pci0000:00/" + c.Root
	uplink := fmt.Sprintf("%s/0003:%02x:00.0", root, c.Number)
	function := fmt.Sprintf("%s/0004:%02x:00.0/%s", uplink, c.Number, c.Address)
	for _, dir := range []string{root, uplink, path.Dir(function), function} {
		h.writeAll(dir, map[string]string{"max_link_speed": "32.0 GT/s PCIe", "current_link_speed": "32.0 GT/s PCIe", "max_link_width": "16", "current_link_width": "16"})
	}
	class, layer := "0x020700", "InfiniBand"
	if c.RoCE {
		class, layer = "0x020000", "Ethernet"
	}
	h.writeAll(function, map[string]string{"vendor": "0x15b3", "device": "0x1021", "class": class, "vpd": ConnectX(c.Number).VPD()})
	h.mkdir("/sys/bus/pci/drivers/mlx5_core")
	device := fmt.Sprintf("%s/infiniband/mlx5_%d", function, c.Number)
	netdev := fmt.Sprintf("%s/net/net%d", function, c.Number)
	h.writeAll(device, map[string]string{"board_id": cmp.Or(c.Board, "MT_0000000838"), "fw_ver": "28.43.1014", "node_guid": ConnectX(c.Number).GUID})
	h.writeAll(netdev, map[string]string{"carrier_down_count": "1"})
	h.linkInSysfs(function+"/driver", "/sys/bus/pci/drivers/mlx5_core")
	h.linkInSysfs("/sys/bus/pci/devices/"+c.Address, function)
	h.linkInSysfs("/sys/class/infiniband/"+path.Base(device), device)
	h.linkInSysfs("/sys/class/net/"+path.Base(netdev), netdev)
	h.linkInSysfs(device+"/device", function)
	for n := range max(c.Ports, 1) {
		p := &Port{NIC: c, host: h, Function: function, Uplink: uplink, Dir: fmt.Sprintf("%s/ports/%d", device, n+1), Interface: netdev}
		p.Set("link_layer", layer)
		for counter := range strings.FieldsSeq("link_downed symbol_error link_error_recovery port_rcv_errors local_link_integrity_errors excessive_buffer_overrun_errors") {
			p.Set("counters/"+counter, 0)
		}
		p.Up()
		if c.RoCE {
			p.SetAddress(0, "fe80::1")
			p.SetAddress(2, fmt.Sprintf("192.0.2.%d", c.Number+1))
		}
		ports = append(ports, p)
	}
	return ports
}

func (h *Host) writeAll(dir string, files map[string]string) {
	for name, content := range files {
		h.Write(dir+"/"+name, content+"\n")
	}
}

// linkInSysfs creates or replaces a relative link.
func (h *Host) linkInSysfs(link, target string) {
	h.Remove(link)
	h.Link(link, strings.Repeat("../", strings.Count(link, "/")-2)+strings.TrimPrefix(target, "/sys/"))
}

// Set writes a file of the port.
func (p *Port) Set(file string, value any) { p.host.Write(p.Dir+"/"+file, fmt.Sprintln(value)) }

// Up makes the port active at the rate of its card.
func (p *Port) Up() {
	p.host.Write(p.Interface+"/flags", "0x1003\n")
	p.Set("rate", fmt.Sprintf("%d Gb/sec (4X NDR)", cmp.Or(p.Rate, 400)))
	p.Set("phys_state", "5: LinkUp")
	p.Set("state", "4: ACTIVE")
}

// Down pulls the cable.
func (p *Port) Down() {
	p.Set("phys_state", map[bool]string{false: "2: Polling", true: "3: Disabled"}[p.RoCE])
	p.Set("state", "1: DOWN")
}

// TurnOff takes the interface down.
func (p *Port) TurnOff() {
	p.host.Write(p.Interface+"/flags", "0x1002\n")
	p.Down()
}

// SetAddress writes the two GIDs of an IP address, from an index on. The address :: clears them.
func (p *Port) SetAddress(index int, address string) {
	for n, version := range []string{"IB/RoCE v1", "RoCE v2"} {
		p.Set(fmt.Sprint("gids/", index+n), netip.AddrFrom16(netip.MustParseAddr(address).As16()).StringExpanded())
		p.Set(fmt.Sprint("gid_attrs/types/", index+n), version)
		p.Set(fmt.Sprint("gid_attrs/ndevs/", index+n), path.Base(p.Interface))
	}
}

// RemoveDevice removes the RDMA device, as unloading mlx5_ib does.
func (p *Port) RemoveDevice() {
	p.host.Remove(fmt.Sprint("/sys/class/infiniband/mlx5_", p.Number))
	p.host.Remove(p.Function + "/infiniband")
}

// TearDown removes the RDMA device and the interface, as the driver does after a crash of the firmware.
func (p *Port) TearDown() {
	p.RemoveDevice()
	p.host.Remove("/sys/class/net/" + path.Base(p.Interface))
	p.host.Remove(p.Function + "/net")
}

// Rebind gives the card to another driver, or to none.
func (p *Port) Rebind(driver string) {
	p.TearDown()
	p.host.Remove(p.Function + "/driver")
	if driver != "" {
		p.host.mkdir("/sys/bus/pci/drivers/" + driver)
		p.host.linkInSysfs(p.Function+"/driver", "/sys/bus/pci/drivers/"+driver)
	}
}

// Unplug removes the card from the PCI bus.
func (p *Port) Unplug() {
	p.TearDown()
	p.host.Remove("/sys/bus/pci/devices/" + p.Address)
	p.host.Remove(p.Function)
}
