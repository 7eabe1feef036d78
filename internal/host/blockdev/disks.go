package blockdev

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/identity"
	"github.com/fettle-dev/fettle/internal/host/pcislots"
)

// Disk identifies a disk. Its JSON form is stored.
type Disk struct {
	// Name is that of the block device, which can change with a reboot.
	Name string `json:"name"`
	// Address is the SCSI address, or else the PCI address, or else the name.
	Address string `json:"address"`
	Slot    string `json:"slot,omitempty"`
	Serial  string `json:"serial,omitempty"`
	Model   string `json:"model,omitempty"`
}

// Is reports whether two disks are the same. Without serial numbers, the address decides.
func (d Disk) Is(other Disk) bool {
	if d.Serial != "" && other.Serial != "" {
		return d.Serial == other.Serial
	}
	return d.Address == other.Address
}

var partitionSuffix = regexp.MustCompile(`^p\d+$`)

// Has reports whether a block device is the disk or one of its partitions.
func (d Disk) Has(device string) bool {
	suffix, found := strings.CutPrefix(device, d.Name)
	if strings.TrimRight(d.Name, "0123456789") == d.Name { // sda1, but nvme0n1p1
		suffix = "p" + suffix
	}
	return device == d.Name || found && partitionSuffix.MatchString(suffix)
}

// State is what sysfs shows about a disk.
type State int

// The states of a disk.
const (
	Online State = iota
	WriteProtected
	Offline
	// Gone is the state of a device that is still in use, but no longer in sysfs. Only its name is known, which can be that of a
	// partition.
	Gone
)

// Member is a disk under a filesystem.
type Member struct {
	Disk
	State State
	// Redundant is true if the filesystem may work without the disk.
	Redundant bool
	// Held is true if a RAID or LVM device is built on the disk or on one of its partitions.
	Held bool
}

// maxDepth limits the levels of stacked devices.
const maxDepth = 8

// Under returns the disks under a mount, through partitions, RAID and LVM. It takes their slots from known if it can. Reading
// the serial number of a virtual disk can hang.
func Under(host *hostfs.Root, m *mountinfo.Info, known []Disk) []Member {
	w := walker{host: host, known: known}
	switch {
	case m.Major != 0 && exists(host, "/sys/dev/block"):
		w.visit(fmt.Sprintf("/sys/dev/block/%d:%d", m.Major, m.Minor), path.Base(m.Source), false, 0)
	case m.FSType == "btrfs": // its device number is virtual
		dir, redundant := findBtrfs(host, m)
		for _, name := range Entries(host, dir+"/devices") {
			w.visit(dir+"/devices/"+name, name, redundant, 0)
		}
	}
	return w.members
}

// UnderDevice is Under for a block device, such as md0.
func UnderDevice(host *hostfs.Root, name string) []Member {
	w := walker{host: host}
	w.visit("/sys/class/block/"+name, name, false, 0)
	return w.members
}

// Present returns all disks of a host.
func Present(host *hostfs.Root) []Member {
	w := walker{host: host}
	for _, name := range Entries(host, "/sys/block") {
		if dir, err := host.Resolve("/sys/block/" + name); err == nil {
			w.add(dir, false)
		}
	}
	return w.members
}

// walker collects disks from sysfs.
type walker struct {
	host    *hostfs.Root
	known   []Disk
	slots   pcislots.Names
	members []Member
}

// visit adds the disks under the device to which a link points.
func (w *walker) visit(link, name string, redundant bool, depth int) {
	dir, err := w.host.Resolve(link)
	switch {
	case err != nil, depth > maxDepth:
		return
	case !exists(w.host, dir):
		w.members = append(w.members, Member{Name: name, Address: name, State: Gone, Redundant: redundant})
		return
	case exists(w.host, dir+"/partition"):
		dir = path.Dir(dir)
	}
	lower := Entries(w.host, dir+"/slaves")
	if len(lower) == 0 {
		w.add(dir, redundant)
		return
	}
	redundant = redundant || isRedundant(w.host, dir)
	for _, name := range lower {
		w.visit(dir+"/slaves/"+name, name, redundant, depth+1)
	}
}

// add adds the disk in a directory, unless it has no hardware, like a loop device.
func (w *walker) add(dir string, redundant bool) {
	device, err := w.host.Resolve(dir + "/device")
	if err != nil || !exists(w.host, device) {
		return
	}
	name := path.Base(dir)
	if i := slices.IndexFunc(w.members, func(m Member) bool { return m.Name == name }); i >= 0 {
		w.members[i].Redundant = w.members[i].Redundant && redundant
		return
	}
	held := slices.ContainsFunc(append(partitionsOf(w.host, dir), "."), func(part string) bool { return len(Entries(w.host, path.Join(dir, part, "holders"))) > 0 })
	w.members = append(w.members, Member{Disk: w.identify(dir, device), State: stateOf(w.host, dir), Redundant: redundant, Held: held})
}

var (
	pciAddress  = regexp.MustCompile(`[0-9a-f]{4,}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]`)
	scsiAddress = regexp.MustCompile(`^\d+:\d+:\d+:\d+$`)
	controller  = regexp.MustCompile(`^nvme\d+$`)
)

func (w *walker) identify(dir, device string) Disk {
	d := Disk{Name: path.Base(dir), Serial: w.serialOf(dir), Model: identity.Clean(attribute(w.host, device+"/model"))}
	if scsiAddress.MatchString(path.Base(device)) {
		d.Address = path.Base(device)
		for _, entry := range Entries(w.host, device) {
			if slot, found := strings.CutPrefix(entry, "enclosure_device:"); found {
				d.Slot = identity.Clean(slot)
			}
		}
		return d
	}
	if strings.HasPrefix(path.Base(device), "nvme-subsys") { // native multipath
		if entries := slices.DeleteFunc(Entries(w.host, device), func(name string) bool { return !controller.MatchString(name) }); len(entries) > 0 {
			device, _ = w.host.Resolve(device + "/" + entries[0]) // the address is then unknown
		}
	}
	d.Address = d.Name
	if bridges := pciAddress.FindAllString(device, -1); len(bridges) > 0 {
		d.Address = bridges[len(bridges)-1]
	}
	d.Slot = w.slotOf(d, device)
	return d
}

// vpdHeader is the length of what precedes the serial number in a SCSI disk's page 0x80.
const vpdHeader = 4

func (w *walker) serialOf(dir string) string {
	serial := cmp.Or(attribute(w.host, dir+"/device/serial"), attribute(w.host, dir+"/serial"))
	if serial == "" {
		page, _ := w.host.ReadFile(dir + "/device/vpd_pg80") // not every disk has a serial number
		serial = string(page[min(len(page), vpdHeader):])
	}
	return identity.CleanID(serial)
}

func (w *walker) slotOf(d Disk, device string) string {
	if i := slices.IndexFunc(w.known, func(k Disk) bool { return k.Address == d.Address }); i >= 0 {
		return w.known[i].Slot
	}
	if w.slots == nil {
		w.slots = pcislots.Read(w.host)
	}
	return w.slots.Of(device)
}

// stateOf treats a disk that is being reset or reconnected as online.
func stateOf(host *hostfs.Root, dir string) State {
	state := attribute(host, dir+"/device/state")
	switch {
	case state == "dead", state == "offline", strings.HasPrefix(state, "deleting"), attribute(host, dir+"/size") == "0":
		return Offline
	case attribute(host, dir+"/ro") == "1":
		return WriteProtected
	}
	return Online
}

// mirrorLeg matches the name of a device that LVM builds a mirror or a RAID from.
var mirrorLeg = regexp.MustCompile(`_(?:rimage|rmeta|mimage)_\d+$`)

// isRedundant reports whether what is built on the device in a directory can survive the loss of a disk under it.
func isRedundant(host *hostfs.Root, dir string) bool {
	if strings.HasPrefix(path.Base(dir), "dm-") {
		return strings.HasPrefix(attribute(host, dir+"/dm/uuid"), "mpath-") || mirrorLeg.MatchString(attribute(host, dir+"/dm/name"))
	}
	return slices.Contains([]string{"raid1", "raid4", "raid5", "raid6", "raid10"}, attribute(host, dir+"/md/level"))
}

// findBtrfs returns the directory of a mounted Btrfs in sysfs, and whether it stores its data redundantly. The directory of an
// unknown one has no devices.
func findBtrfs(host *hostfs.Root, m *mountinfo.Info) (dir string, redundant bool) {
	const all = "/sys/fs/btrfs"
	source, _ := host.Resolve(m.Source) // an unknown source matches no device
	for _, uuid := range Entries(host, all) {
		if dir := path.Join(all, uuid); slices.Contains(Entries(host, dir+"/devices"), path.Base(source)) {
			profiles := Entries(host, dir+"/allocation/data")
			return dir, slices.ContainsFunc(profiles, func(name string) bool { return strings.HasPrefix(name, "raid") && name != "raid0" })
		}
	}
	return all, false
}

// partitionsOf returns the names of the partitions of the block device in a directory.
func partitionsOf(host *hostfs.Root, dir string) []string {
	return slices.DeleteFunc(Entries(host, dir), func(name string) bool { return !strings.HasPrefix(name, path.Base(dir)) })
}

// attribute returns the content of a file in sysfs, or "" if it cannot be read.
func attribute(host *hostfs.Root, file string) string {
	content, _ := host.ReadFile(file)
	return strings.TrimSpace(string(content))
}

func exists(host *hostfs.Root, name string) bool {
	_, err := host.Stat(name)
	return err == nil
}
