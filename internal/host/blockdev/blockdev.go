// Package blockdev finds out from /proc and /sys which disks and servers the host's mounts depend on, and whether they are a pod's
// or the node's. It accesses no pod's volume.
package blockdev

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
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
		if !slices.Contains(names, sourceOf(m)) && !slices.Contains(names, NumberOf(m)) {
			return true
		}
		_, isMirrored := findBtrfs(host, m)
		return isMirrored
	})
}

// NumberOf returns the device number of a mount's filesystem, as MAJOR:MINOR.
func NumberOf(m *mountinfo.Info) string { return fmt.Sprintf("%d:%d", m.Major, m.Minor) }

// isRawDevice reports whether a mount is that of a device file, which is how a pod gets a block volume.
func isRawDevice(m *mountinfo.Info) bool { return m.FSType == "devtmpfs" && m.Root != "/" }

func sourceOf(m *mountinfo.Info) string {
	if isRawDevice(m) {
		return "/dev" + m.Root
	}
	return m.Source
}

// Innermost returns the mount with the longest mount point that contains path, or nil. Of several mounts at that point, it
// returns the last, which hides the others.
func Innermost(mounts []*mountinfo.Info, path string) (best *mountinfo.Info) {
	for _, m := range mounts {
		if IsWithin(path, m.Mountpoint) && (best == nil || len(m.Mountpoint) >= len(best.Mountpoint)) {
			best = m
		}
	}
	return best
}

// IsWithin reports whether a path is a mount point or below it.
func IsWithin(path, mountpoint string) bool {
	rest, found := strings.CutPrefix(path, mountpoint)
	return found && (mountpoint == "/" || rest == "" || rest[0] == '/')
}

// IsNetworkFilesystem reports whether a type of filesystem depends on a server. Any call on it may hang.
func IsNetworkFilesystem(fsType string) bool { return slices.Contains(overNetwork, fsType) }

var overNetwork = []string{"nfs", "nfs4", "cifs", "smb3", "ceph", "glusterfs", "lustre", "gpfs", "beegfs", "wekafs", "afs", "9p", "orangefs", "pvfs2"}

// stackedOn returns the paths and device numbers of disks, their partitions, and the devices that need them.
func stackedOn(host *hostfs.Root, disks []string) (names []string) {
	for i := 0; i < len(disks); i++ {
		dir := "/sys/class/block/" + disks[i]
		names = append(names, "/dev/"+strings.ReplaceAll(disks[i], "!", "/")) // sysfs cannot have a slash in a name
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
