package storage

import (
	"cmp"
	"path"
	"slices"

	"github.com/coreos/go-systemd/v22/unit"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// failedMounts stands for the memory of an earlier boot on a new host. It returns the filesystems in fstab that should hold the
// kubelet's directory or the images, and are not mounted although their device is there. Without it, the host may be a model that has
// no such disk.
func failedMounts(host *hostfs.Root, t table, dirs hostlayout.Dirs) (failed []inventory.Filesystem) {
	for _, e := range fstab.Read(host) {
		if t.at(e.Mountpoint) != nil || e.Has("noauto") || e.Has("x-systemd.automount") {
			continue
		}
		holds := func(dir string) bool {
			resolved, _ := host.Resolve(dir) // it may be missing without its filesystem
			return dir != "" && blockdev.IsWithin(cmp.Or(resolved, dir), e.Mountpoint)
		}
		device := fstab.Device(host, e.Source)
		if device == "" || !holds(dirs.Kubelet) && !slices.ContainsFunc(dirs.Images, holds) {
			continue
		}
		f := inventory.Filesystem{Mountpoint: e.Mountpoint, HoldsData: true}
		for _, member := range blockdev.UnderDevice(host, path.Base(device)) {
			if member.State == blockdev.Online {
				f.Disks = append(f.Disks, inventory.Disk{Disk: member.Disk})
			}
		}
		failed = append(failed, f)
	}
	return failed
}

// mountUnits returns an entry for each filesystem for which the host's administrator has a mount unit.
func mountUnits(host *hostfs.Root, filesystems []inventory.Filesystem) (entries []fstab.Entry) {
	for _, f := range filesystems {
		if info, err := host.Stat("/etc/systemd/system/" + unit.UnitNamePathEscape(f.Mountpoint) + ".mount"); err == nil && info.Mode().IsRegular() {
			entries = append(entries, fstab.Entry{Mountpoint: f.Mountpoint})
		}
	}
	return entries
}
