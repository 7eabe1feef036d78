package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/host/hostfs"
)

// mount holds the properties of a mount that the root-filesystem check uses.
type mount struct {
	fsType string
	// readOnly is the option that prevents writes, or "" if there is none.
	readOnly string
	// writableMount is true if the mount has the option rw, regardless of its filesystem's state.
	writableMount bool
	device        uint64
}

// initialPIDNamespace is the inode of the first PID namespace, PROC_PID_INIT_INO in the kernel's proc_ns.h.
const initialPIDNamespace = "pid:[4026531836]"

// mountView is a mount table in which to search for a path.
type mountView struct {
	read func() ([]byte, error)
	// path is the checked path as it appears in this table.
	path string
	// selfNamespace is true for the table of this process's mount namespace. Mounts there may be read-only just for the
	// agent, for example in a container or a unit with ProtectSystem, so only the filesystem's options count.
	selfNamespace bool
}

// mountOf returns the mount that contains a resolved host path. It uses the first of these tables that shows it:
//
//   - /proc/1/mountinfo under the host root, which is the view of the host's init. It is available in a container that
//     mounts the host's root recursively.
//   - This process's /proc/1/mountinfo, if the process is in the host's PID namespace (hostPID).
//   - This process's table. Here "ro" counts only as a filesystem option, which is set by a kernel error or `mount -o
//     remount,ro`, but not by a read-only bind mount.
//
// The mount's device must match the path's device. This rejects a table that belongs to a different root.
func mountOf(host *hostfs.Root, path string) (mount, error) {
	real := host.Path(path)
	var st unix.Stat_t
	if err := unix.Stat(real, &st); err != nil {
		return mount{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	views := []mountView{{read: func() ([]byte, error) { return host.ReadFile("/proc/1/mountinfo") }, path: path}}
	if ns, err := os.Readlink("/proc/self/ns/pid"); err == nil && ns == initialPIDNamespace && !host.IsProcessRoot() {
		views = append(views, mountView{read: func() ([]byte, error) { return os.ReadFile("/proc/1/mountinfo") }, path: path})
	}
	views = append(views, mountView{read: func() ([]byte, error) { return os.ReadFile("/proc/self/mountinfo") }, path: real, selfNamespace: true})
	var failed error
	for _, v := range views {
		m, err := v.find(st.Dev)
		if err == nil {
			return m, nil
		}
		failed = errors.Join(failed, err)
	}
	return mount{}, fmt.Errorf("no mount table shows %s: %w", path, failed)
}

var errOtherDevice = errors.New("the mount's device differs from the path's")

func (v mountView) find(device uint64) (mount, error) {
	table, err := v.read()
	if err != nil {
		return mount{}, err
	}
	at, err := containingMount(table, v.path)
	if err != nil {
		return mount{}, err
	}
	// Btrfs subvolumes have separate device numbers that mount tables do not show.
	if unix.Mkdev(uint32(at.Major), uint32(at.Minor)) != device && at.FSType != "btrfs" {
		return mount{}, errOtherDevice
	}
	options := strings.Split(at.VFSOptions, ",")
	if !v.selfNamespace {
		options = append(options, strings.Split(at.Options, ",")...)
	}
	m := mount{fsType: at.FSType, device: device, writableMount: slices.Contains(strings.Split(at.Options, ","), "rw")}
	for _, o := range options {
		if slices.Contains(readOnlyOptions, o) {
			m.readOnly = o
			if o != "ro" { // emergency_ro and shutdown take precedence over ro
				break
			}
		}
	}
	return m, nil
}

// readOnlyOptions lists the mount options of a filesystem that rejects writes.
var readOnlyOptions = []string{"ro", "emergency_ro", "shutdown"}

// containingMount returns the innermost mount of a table that contains path.
func containingMount(table []byte, path string) (*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMountsFromReader(bytes.NewReader(table), func(m *mountinfo.Info) (skip, stop bool) {
		return !within(path, m.Mountpoint), false
	})
	if err != nil {
		return nil, err
	}
	if best := innermost(mounts, path); best != nil {
		return best, nil
	}
	return nil, errors.New("no mount point contains the path")
}

// innermost returns the mount with the longest mount point that contains path, or nil. Of several mounts at that point, it
// returns the last, which hides the others.
func innermost(mounts []*mountinfo.Info, path string) (best *mountinfo.Info) {
	for _, m := range mounts {
		if within(path, m.Mountpoint) && (best == nil || len(m.Mountpoint) >= len(best.Mountpoint)) {
			best = m
		}
	}
	return best
}

func within(path, mountpoint string) bool {
	return mountpoint == "/" || path == mountpoint || strings.HasPrefix(path, mountpoint+"/")
}
