// Package blockdev finds out from /proc and /sys which disks and servers the host's mounts depend on. It never accesses
// a mount, so it does not hang.
package blockdev

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
)

// Mounts returns the mount table of the host's init process.
func Mounts(host *hostfs.Root) ([]*mountinfo.Info, error) {
	content, err := host.ReadFile("/proc/1/mountinfo")
	if err != nil {
		return nil, err
	}
	return mountinfo.GetMountsFromReader(bytes.NewReader(content), nil)
}

// MountedFrom returns the mounts that need disks: those of the disks, of their partitions, and of the RAID and LVM devices on
// them that have no redundancy.
func MountedFrom(host *hostfs.Root, mounts []*mountinfo.Info, disks ...string) []*mountinfo.Info {
	names := stackedOn(host, disks)
	return slices.DeleteFunc(slices.Clone(mounts), func(m *mountinfo.Info) bool {
		if !slices.Contains(names, m.Source) && !slices.Contains(names, fmt.Sprintf("%d:%d", m.Major, m.Minor)) {
			return true
		}
		_, isMirrored := findBtrfs(host, m)
		return isMirrored
	})
}

// OnlyPodVolumes reports whether none of the mounts belongs to the node itself.
func OnlyPodVolumes(mounts []*mountinfo.Info) bool {
	return !slices.ContainsFunc(mounts, func(m *mountinfo.Info) bool { return !hostlayout.IsPodVolume(m.Mountpoint) })
}

// IsNetworkFilesystem reports whether a type of filesystem depends on a server. Any call on it may hang.
func IsNetworkFilesystem(fsType string) bool { return slices.Contains(overNetwork, fsType) }

var overNetwork = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "lustre", "gpfs", "beegfs", "wekafs", "afs", "9p", "orangefs", "pvfs2"}

// stackedOn returns the paths and device numbers of disks, their partitions, and the devices that need them.
func stackedOn(host *hostfs.Root, disks []string) (names []string) {
	for i := 0; i < len(disks); i++ {
		dir := "/sys/class/block/" + disks[i]
		names = append(names, "/dev/"+disks[i])
		for prefix, file := range map[string]string{"": "/dev", "/dev/mapper/": "/dm/name"} {
			if content, err := host.ReadFile(dir + file); err == nil {
				names = append(names, prefix+strings.TrimSpace(string(content)))
			}
		}
		holders := slices.DeleteFunc(Entries(host, dir+"/holders"), func(name string) bool { return isRedundant(host, "/sys/class/block/"+name) })
		for _, name := range append(partitionsOf(host, dir), holders...) {
			if !slices.Contains(disks, name) {
				disks = append(disks, name)
			}
		}
	}
	return names
}

// Entries returns the names in a directory, or none if it cannot be read.
func Entries(host *hostfs.Root, dir string) (names []string) {
	entries, _ := host.ReadDir(dir)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}
