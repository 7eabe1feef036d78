package kernellog

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
)

// isNonCriticalDevice reports whether the node can still run pods after a disk is lost or a filesystem shuts down. That
// is the case if it contains only pod volumes, or is a disk that no mount needs, such as one of a mirror. Without a mount table, only a
// detached NVMe volume qualifies.
func isNonCriticalDevice(env probes.Env, reason, object string) bool {
	host := env.Host
	mounts, err := blockdev.Mounts(host)
	if err != nil {
		return reason == DeviceLost && strings.HasPrefix(object, "nvme") && isMissing(host, "/sys/class/nvme", object)
	}
	disks := []string{object}
	if reason == DeviceLost {
		if disks = disksOf(host, object, mounts); len(disks) == 0 {
			// An NVMe controller without disks has no data. A SCSI device always has a disk, so finding none means that
			// /sys is incomplete.
			return strings.HasPrefix(object, "nvme")
		}
	}
	storage := env.Storage(mounts)
	return !slices.ContainsFunc(disks, func(disk string) bool {
		owner := storage.OwnerOfDisk(disk)
		return owner == blockdev.Node || owner == blockdev.NotMounted && reason != DeviceLost
	})
}

// nvmeDisk matches a namespace below its controller. With native multipath, nvme0c1n2 is a path of the disk nvme0n2.
var nvmeDisk = regexp.MustCompile(`^(nvme\d+)(?:c\d+)?(n\d+)$`)

// disksOf returns the block devices of an NVMe controller or a SCSI device.
func disksOf(host *hostfs.Root, device string, mounts []*mountinfo.Info) (disks []string) {
	if !strings.HasPrefix(device, "nvme") {
		return blockdev.Entries(host, path.Join(scsiDevices, device, "device/block"))
	}
	for _, name := range blockdev.Entries(host, "/sys/class/nvme/"+device) {
		if nvmeDisk.MatchString(name) {
			disks = append(disks, nvmeDisk.ReplaceAllString(name, "$1$2"))
		}
	}
	for _, m := range mounts { // a mount outlives its disk
		if strings.HasPrefix(m.Source, "/dev/"+device+"n") {
			disks = append(disks, path.Base(m.Source))
		}
	}
	return disks
}
