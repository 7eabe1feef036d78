package storage

import (
	"errors"
	"io/fs"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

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
	// isFormer is true if it is only remembered. A runtime that has stopped no longer shows its directories.
	isFormer bool
	testResult
}

func findMount(mounts []ownMount, mountpoint string) *ownMount {
	if i := slices.IndexFunc(mounts, func(m ownMount) bool { return m.Mountpoint == mountpoint }); i >= 0 {
		return &mounts[i]
	}
	return nil
}

// findOwnMounts returns the node's own local mounts, and those of known that are still there.
//
// A root with the option "ro" counts only if it is known to hold data, or if an error has made it read-only since it was in use.
// Otherwise the root-filesystem check decides whether that is intended.
func findOwnMounts(host *hostfs.Root, t table, known []inventory.Filesystem) (own []ownMount) {
	dataDevices := map[string]bool{}
	add := func(m *mountinfo.Info, holdsData, isCertain bool) {
		if m == nil || mayHang(m.FSType) || m.Mountpoint == "/" && !isCertain && t.readOnlyOption(m) == "ro" {
			return
		}
		dataDevices[deviceOf(m)] = dataDevices[deviceOf(m)] || holdsData
		if findMount(own, m.Mountpoint) == nil {
			own = append(own, ownMount{Info: m, readOnly: t.readOnlyOption(m)})
		}
	}
	dirs := hostlayout.ReadDirs(host)
	for _, dir := range append([]string{dirs.Kubelet}, dirs.Images...) {
		add(t.holding(host, dir), true, true)
	}
	for _, dir := range dirs.GuessedImages {
		add(t.holding(host, dir), true, false)
	}
	for _, dir := range append([]string{"/", dirs.PodLogs}, dirs.State...) {
		add(t.holding(host, dir), false, false)
	}
	current := len(own)
	for _, f := range known {
		if m := t.at(f.Mountpoint); m != nil && findMount(own, f.Mountpoint) == nil {
			add(m, f.HoldsData, slices.Contains(strings.Split(m.Options, ","), "rw"))
		}
	}
	for i := range own {
		own[i].holdsData = dataDevices[deviceOf(own[i].Info)]
		own[i].isFormer = i >= current
	}
	return own
}

// holding returns the mount that holds a directory, or nil if that is empty or does not exist. A filesystem that is shut down
// fails every lookup, so links are then not followed.
func (t table) holding(host *hostfs.Root, dir string) (holder *mountinfo.Info) {
	if _, err := host.Stat(dir); dir == "" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if resolved, err := host.Resolve(dir); err == nil {
		dir = resolved
	}
	return innermost(t.mounts, dir)
}
