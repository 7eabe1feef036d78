package rdma

import (
	"math"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// readInterface sets the fields of a port that describe its interface.
func (r *Reader) readInterface(p *Port) {
	own, err := r.host.ReadDir(path.Join(deviceClass, path.Dir(p.Name), "device/net"))
	if err == nil && len(own) == 0 {
		p.InPod = p.Ethernet
		p.Off = p.Ethernet
		return
	}
	if p.Ethernet {
		p.Interface = r.text(p.file("gid_attrs/ndevs/0")) // it also names a bond, and the parent of a software device
	}
	if p.Interface == "" && len(own) == 1 {
		p.Interface = own[0].Name()
	}
	if !p.Ethernet || p.Interface == "" {
		return
	}
	p.Member = r.exists(path.Join(netClass, p.Interface, "master"))
	if !p.Active {
		flags, err := strconv.ParseUint(r.text(path.Join(netClass, p.Interface, "flags")), 0, 32)
		p.Off = err == nil && flags&syscall.IFF_UP == 0
	}
}

// Family is the kind of IP address in a GID. A higher value is preferred.
type Family int

// The families are stored in baselines.
const (
	NoAddress Family = iota
	IPv6
	IPv4
)

// GID is the entry of a port's GID table with which jobs reach other hosts.
type GID struct {
	Family Family `json:"family"`
	Index  int    `json:"index"`
}

// maxGIDs is how much of a table is read. The kernel uses the first free entries, and has two for each address.
const maxGIDs = 16

// RoutableGID returns the first RoCE v2 entry of the preferred family. Link-local addresses and those of pods do not count.
func (r *Reader) RoutableGID(p Port) (best GID) {
	for index := 0; index < maxGIDs && best.Family != IPv4; index++ {
		entry := strconv.Itoa(index)
		family := familyOf(r.text(p.file("gids/" + entry)))
		if family <= best.Family || r.text(p.file("gid_attrs/types/"+entry)) != "RoCE v2" {
			continue
		}
		if owner := r.text(p.file("gid_attrs/ndevs/" + entry)); owner == p.Interface || r.exists(path.Join(netClass, owner)) {
			best = GID{Family: family, Index: index}
		}
	}
	return best
}

func familyOf(gid string) Family {
	switch address, err := netip.ParseAddr(gid); {
	case err != nil || !address.IsGlobalUnicast():
		return NoAddress
	case address.Is4In6():
		return IPv4
	default:
		return IPv6
	}
}

// routeTable describes the columns of a file with routes.
type routeTable struct {
	file                           string
	name, mask, metric, metricBase int
}

var routeTables = []routeTable{
	{file: "/proc/net/route", name: 0, mask: 7, metric: 6, metricBase: 10},
	{file: "/proc/net/ipv6_route", name: 9, mask: 1, metric: 5, metricBase: 16},
}

// DefaultInterfaces returns the interface of the preferred default route, and those below it if it is a bond, a VLAN or a bridge.
func (r *Reader) DefaultInterfaces() (names []string) {
	for _, table := range routeTables {
		if name := table.defaultInterface(r.text(table.file)); name != "" {
			names = append(names, name)
			break
		}
	}
	for i := 0; i < len(names); i++ {
		for _, entry := range r.names(path.Join(netClass, names[i])) {
			if lower, is := strings.CutPrefix(entry, "lower_"); is && !slices.Contains(names, lower) {
				names = append(names, lower)
			}
		}
	}
	return names
}

func (t routeTable) defaultInterface(content string) (name string) {
	lowest := uint64(math.MaxUint32) // the metric of the kernel's own "unreachable" route
	for line := range strings.Lines(content) {
		columns := strings.Fields(line)
		if len(columns) <= max(t.name, t.mask) || strings.Trim(columns[t.mask], "0") != "" {
			continue
		}
		if metric, err := strconv.ParseUint(columns[t.metric], t.metricBase, 32); err == nil && metric < lowest {
			lowest = metric
			name = columns[t.name]
		}
	}
	return name
}
