package step

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// bindMounts finds the files that are bind-mounted in any mount namespace, such as a pod's hostPath of one file. It reads the
// mounts of a file system when it first needs them. The zero value is ready.
type bindMounts struct {
	// inodes has the mounted files by their device.
	inodes map[uint64]map[uint64]bool
}

func (b *bindMounts) include(file fs.FileInfo) bool {
	st := statOf(file)
	if b.inodes == nil {
		b.inodes = map[uint64]map[uint64]bool{}
	}
	if b.inodes[st.Dev] == nil {
		b.inodes[st.Dev] = mountedInodes(st.Dev)
	}
	return b.inodes[st.Dev][st.Ino]
}

// mountedInodes skips what it cannot read, because processes exit meanwhile.
func mountedInodes(device uint64) map[uint64]bool {
	inodes, namespaces := map[uint64]bool{}, map[string]bool{}
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, process := range processes {
		namespace, err := os.Readlink(process + "/ns/mnt")
		if err != nil || namespaces[namespace] {
			continue
		}
		table, err := os.Open(process + "/mountinfo")
		if err != nil {
			continue
		}
		mounts, _ := mountinfo.GetMountsFromReader(table, nil)
		table.Close()
		namespaces[namespace] = len(mounts) > 0
		for _, m := range mounts {
			var st unix.Stat_t
			if m.Root != "/" && deviceOf(m) == device && unix.Stat(process+"/root"+m.Mountpoint, &st) == nil && st.Dev == device {
				inodes[st.Ino] = true
			}
		}
	}
	return inodes
}

func deviceOf(m *mountinfo.Info) uint64 { return unix.Mkdev(uint32(m.Major), uint32(m.Minor)) }

// localTypes are the file systems that fullDisks examines besides the root. A server's could block it.
var localTypes = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "vfat", "tmpfs"}

// fullDisks returns the mount points of the host's writable file systems that have no space or no inodes left.
func fullDisks() (full []string) {
	mounts, _ := mountinfo.GetMounts(nil) // the result is only a hint
	seen := map[uint64]bool{}
	for _, m := range mounts {
		isHosts := m.Mountpoint == "/" || slices.Contains(localTypes, m.FSType) && !strings.Contains(m.Mountpoint, "/pods/")
		var st unix.Statfs_t
		if !isHosts || seen[deviceOf(m)] || unix.Statfs(m.Mountpoint, &st) != nil || st.Flags&unix.ST_RDONLY != 0 {
			continue
		}
		seen[deviceOf(m)] = true
		// A file system returns some blocks that it had set aside when a write fails.
		nearlyNothing := min(4<<20/uint64(max(st.Bsize, 1)), st.Blocks/100)
		if st.Blocks > 0 && st.Bavail <= nearlyNothing || st.Files > 0 && st.Ffree == 0 {
			full = append(full, m.Mountpoint)
		}
	}
	return full
}
