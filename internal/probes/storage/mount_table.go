package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// table is the host's mount table, with mount points as host paths.
type table struct {
	mounts []*mountinfo.Info
	// file is the path that the table was read from, as seen by this process.
	file string
	// selfNamespace is true for the table of this process's mount namespace. Mounts there may be read-only just for the agent, as in a
	// container, so "ro" counts only as an option of the filesystem.
	selfNamespace bool
}

// initialPIDNamespace is the inode of the first PID namespace, PROC_PID_INIT_INO in the kernel's proc_ns.h.
const initialPIDNamespace = "pid:[4026531836]"

// hostMountTable returns the first of these tables that is readable and whose root device is the host's. It accesses no mount except
// the root.
//
//   - /proc/1/mountinfo under the host root, which is the view of the host's init. It is available in a container that
//     mounts the host's root recursively.
//   - This process's /proc/1/mountinfo, if the process is in the host's PID namespace (hostPID).
//   - This process's table.
func hostMountTable(host *hostfs.Root) (table, error) {
	const initTable, ownTable = "/proc/1/mountinfo", "/proc/self/mountinfo"
	t, failed := readTable(host.Path(initTable), func() ([]byte, error) { return host.ReadFile(initTable) })
	if failed == nil && t.belongsTo(host) {
		return t, nil
	}
	if ns, err := os.Readlink("/proc/self/ns/pid"); err == nil && ns == initialPIDNamespace && !host.IsProcessRoot() {
		t, err := readTable(initTable, func() ([]byte, error) { return os.ReadFile(initTable) })
		if err == nil && t.belongsTo(host) {
			return t, nil
		}
	}
	t, err := readTable(ownTable, func() ([]byte, error) { return os.ReadFile(ownTable) })
	if err != nil {
		return table{}, fmt.Errorf("no mount table can be read: %w", errors.Join(failed, err))
	}
	t.selfNamespace = true
	if root := host.Path("/"); root != "/" {
		t.mounts = slices.DeleteFunc(t.mounts, func(m *mountinfo.Info) bool {
			inside := blockdev.IsWithin(m.Mountpoint, root)
			m.Mountpoint = path.Join("/", strings.TrimPrefix(m.Mountpoint, root))
			return !inside
		})
	}
	return t, nil
}

func readTable(file string, read func() ([]byte, error)) (table, error) {
	content, err := read()
	if err != nil {
		return table{}, err
	}
	mounts, err := mountinfo.GetMountsFromReader(bytes.NewReader(content), nil)
	if err != nil {
		return table{}, fmt.Errorf("read mount table %s: %w", file, err)
	}
	return table{mounts: mounts, file: file}, nil
}

// belongsTo reports whether the table's root is the host's root.
func (t table) belongsTo(host *hostfs.Root) bool {
	root := t.at("/")
	var st unix.Stat_t
	return root != nil && unix.Stat(host.Path("/"), &st) == nil && hasDevice(root, st.Dev)
}

// hasDevice reports whether the files of a mount can have a device number. Subvolumes of Btrfs have numbers that mount tables do not
// show.
func hasDevice(m *mountinfo.Info, device uint64) bool {
	return unix.Mkdev(uint32(m.Major), uint32(m.Minor)) == device || m.FSType == "btrfs"
}

// at returns the mount at a mount point, or nil. Of several, it returns the last, which hides the others.
func (t table) at(mountpoint string) *mountinfo.Info {
	for _, m := range slices.Backward(t.mounts) {
		if m.Mountpoint == mountpoint {
			return m
		}
	}
	return nil
}

// readOnlyOptions lists the mount options of a filesystem that rejects writes.
var readOnlyOptions = []string{"ro", "emergency_ro", "shutdown"}

// readOnlyOption returns the option that prevents writes to a mount, or "" if there is none. It is "ro" only without another.
func (t table) readOnlyOption(m *mountinfo.Info) string {
	options := strings.Split(m.VFSOptions, ",")
	if !t.selfNamespace {
		options = append(options, strings.Split(m.Options, ",")...)
	}
	for _, o := range slices.Backward(readOnlyOptions) {
		if slices.Contains(options, o) {
			return o
		}
	}
	return ""
}

// optionsOf returns the options of the mount and of its filesystem.
func optionsOf(m *mountinfo.Info) []string {
	return append(strings.Split(m.Options, ","), strings.Split(m.VFSOptions, ",")...)
}

// onDisk lists the types of disk filesystems, which an error may make read-only.
var onDisk = []string{"ext2", "ext3", "ext4", "xfs", "btrfs", "f2fs", "zfs", "bcachefs", "jfs", "reiserfs", "vfat", "exfat", "ntfs3", "nilfs2", "ocfs2", "gfs2"}

// mayHang reports whether calls on a filesystem of this type depend on a server or a userspace process.
func mayHang(fsType string) bool {
	return blockdev.IsNetworkFilesystem(fsType) || slices.Contains([]string{"virtiofs", "autofs", "fuse", "fuseblk"}, fsType) || strings.HasPrefix(fsType, "fuse.")
}

// cause strips the path from a PathError, because the agent's view of the path would confuse the user.
func cause(err error) error {
	if at := pathError(err); at != nil {
		return at.Err
	}
	return err
}

func pathError(err error) *fs.PathError {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		return at
	}
	return nil
}
