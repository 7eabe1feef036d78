package blockdev

import (
	"cmp"
	"slices"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// Owner is who uses a filesystem or a device.
type Owner int

// The owners. Storage is a pod's if it is mounted whole as a pod's volume, holds no data of the node, and neither fstab nor the
// agent's configuration names it. All other mounted storage is the node's.
const (
	NotMounted Owner = iota
	OnePod
	// SeveralPods is the owner of a device with several filesystems, each of which is a pod's.
	SeveralPods
	Node
)

// Storage is a host's mount table, and what makes storage the node's.
type Storage struct {
	host   *hostfs.Root
	mounts []*mountinfo.Info
	// named has the mount points and the devices that the node needs, or that fstab or the configuration names.
	named []string
}

// ReadStorage returns the Storage for a mount table. configured has the mount points and devices in the agent's configuration.
func ReadStorage(host *hostfs.Root, mounts []*mountinfo.Info, configured []string) Storage {
	s := Storage{host: host, mounts: mounts}
	names := slices.Clone(configured)
	for _, e := range fstab.Read(host) {
		names = append(names, e.Mountpoint, e.Source)
	}
	for _, name := range names {
		s.named = append(s.named, name, cmp.Or(fstab.Device(host, name), name))
	}
	for _, dir := range hostlayout.ReadDirs(host).All() {
		resolved, _ := host.Resolve(dir) // a filesystem that is shut down fails every lookup
		if m := Innermost(mounts, cmp.Or(resolved, dir)); m != nil {
			s.named = append(s.named, m.Mountpoint)
		}
	}
	return s
}

// OwnerOf returns the owner of a mount's filesystem.
func (s Storage) OwnerOf(m *mountinfo.Info) Owner {
	isVolume, hasOtherMounts := false, false
	for _, other := range s.mounts {
		switch {
		case filesystemOf(other) != filesystemOf(m):
		case slices.Contains(s.named, other.Mountpoint), slices.Contains(s.named, sourceOf(other)):
			return Node
		case !hostlayout.IsPodVolume(other.Mountpoint):
			hasOtherMounts = true
		case other.Root == "/", isRawDevice(other):
			isVolume = true
		}
	}
	if hasOtherMounts && !isVolume {
		return Node
	}
	return OnePod
}

// OwnerOfDisk returns the owner of what needs a block device; see MountedFrom.
func (s Storage) OwnerOfDisk(disk string) Owner {
	mounts := MountedFrom(s.host, s.mounts, disk)
	switch {
	case len(mounts) == 0:
		return NotMounted
	case slices.Contains(s.named, "/dev/"+disk), slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return s.OwnerOf(m) == Node }):
		return Node
	case slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return filesystemOf(m) != filesystemOf(mounts[0]) }):
		return SeveralPods
	}
	return OnePod
}

// filesystem identifies what is mounted.
type filesystem struct {
	major, minor int
	rawDevice    string
}

func filesystemOf(m *mountinfo.Info) filesystem {
	if isRawDevice(m) {
		return filesystem{rawDevice: m.Root}
	}
	return filesystem{major: m.Major, minor: m.Minor}
}
