package storage

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// ownMount is a mount that the node needs to run pods.
type ownMount struct {
	*mountinfo.Info
	// readOnly is the option in the mount table that prevents writes, or "".
	readOnly string
	// holdsData is true if its filesystem holds the kubelet's directory or the images. The kubelet then manages its space.
	holdsData bool
	// isFormer is true if it is only remembered.
	isFormer bool
	// hasFailed is true if it is remembered with a failed disk.
	hasFailed bool
	testResult
}

func findMount(mounts []ownMount, mountpoint string) *ownMount {
	if i := slices.IndexFunc(mounts, func(m ownMount) bool { return m.Mountpoint == mountpoint }); i >= 0 {
		return &mounts[i]
	}
	return nil
}

// findOwnMounts returns the node's own local mounts. While a directory cannot be located, it adds those of known that are still
// there: a runtime that has stopped no longer shows its directories, and a filesystem that is shut down fails every lookup.
// paths are the resolved directories.
func findOwnMounts(host *hostfs.Root, t table, dirs hostlayout.Dirs, known []inventory.Filesystem) (own []ownMount, paths []string) {
	f := mountFinder{host: host, table: t, known: known, dataDevices: map[string]bool{}}
	for _, dir := range append([]string{dirs.Kubelet}, dirs.Images...) {
		f.add(f.holding(dir), true)
	}
	for _, dir := range dirs.GuessedImages {
		f.addUnlessReadOnly(f.holding(dir), true)
	}
	for _, dir := range append([]string{"/", dirs.PodLogs}, dirs.State...) {
		f.addUnlessReadOnly(f.holding(dir), false)
	}
	current := len(f.own)
	for _, last := range known {
		f.paths = append(f.paths, last.Mountpoint)
		if m := t.at(last.Mountpoint); m != nil && isMountedWritable(m) && (f.hasFailed || len(dirs.Images) == 0) {
			f.add(m, last.HoldsData && findMount(f.own, m.Mountpoint) == nil)
		}
	}
	for i := range f.own {
		f.own[i].holdsData = f.dataDevices[blockdev.NumberOf(f.own[i].Info)]
		f.own[i].isFormer = i >= current
		f.own[i].hasFailed = slices.ContainsFunc(known, func(k inventory.Filesystem) bool {
			return k.Mountpoint == f.own[i].Mountpoint && slices.ContainsFunc(k.Disks, hasFailed)
		})
	}
	return f.own, f.paths
}

// mountFinder collects the node's own mounts.
type mountFinder struct {
	host  *hostfs.Root
	table table
	known []inventory.Filesystem

	own         []ownMount
	paths       []string
	dataDevices map[string]bool
	// hasFailed is true if the links in a directory could not be followed.
	hasFailed bool
}

// holding returns the mount that holds a directory, or nil if that is empty or does not exist.
func (f *mountFinder) holding(dir string) *mountinfo.Info {
	if _, err := f.host.Stat(dir); dir == "" || errors.Is(err, fs.ErrNotExist) {
		f.paths = append(f.paths, dir)
		return nil
	}
	resolved, err := f.host.Resolve(dir)
	f.hasFailed = f.hasFailed || err != nil
	f.paths = append(f.paths, cmp.Or(resolved, dir))
	return blockdev.Innermost(f.table.mounts, cmp.Or(resolved, dir))
}

// add adds a mount, which may be nil.
func (f *mountFinder) add(m *mountinfo.Info, holdsData bool) {
	if m == nil || mayHang(m.FSType) {
		return
	}
	f.dataDevices[blockdev.NumberOf(m)] = f.dataDevices[blockdev.NumberOf(m)] || holdsData
	if findMount(f.own, m.Mountpoint) == nil {
		f.own = append(f.own, ownMount{Info: m, readOnly: f.table.readOnlyOption(m)})
	}
}

// addUnlessReadOnly is add for a mount that may be read-only on purpose. With the option "ro", it counts only if it has been in
// use. A root must also still be mounted as writable, as after an error; otherwise the root-filesystem check decides.
func (f *mountFinder) addUnlessReadOnly(m *mountinfo.Info, holdsData bool) {
	if m == nil {
		return
	}
	wasInUse := slices.ContainsFunc(f.known, func(k inventory.Filesystem) bool { return k.Mountpoint == m.Mountpoint })
	hasStopped := wasInUse && (m.Mountpoint != "/" || isMountedWritable(m))
	if f.table.readOnlyOption(m) != "ro" || hasStopped {
		f.add(m, holdsData)
	}
}

// isMountedWritable reports whether a mount has the option rw, whatever the state of its filesystem.
func isMountedWritable(m *mountinfo.Info) bool {
	return slices.Contains(strings.Split(m.Options, ","), "rw")
}
