package kernellog

import (
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg/tally"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the storage-log check.
const (
	FilesystemShutDown = "FilesystemShutDown"
	DeviceLost         = "StorageDeviceLost"
	FilesystemDamaged  = "FilesystemDamaged"
	IOErrors           = "IOErrors"
	DeviceResets       = "StorageDeviceResets"
	ServerSilent       = "FileServerSilent"
	ClientEvicted      = "LustreClientEvicted"
	CephEvicted        = "CephClientEvicted"
	PathFailed         = "MultipathPathFailed"
	VolumeFailed       = "VolumeFailed"
	DeviceTimeouts     = "StorageDeviceTimeouts"
	DeviceInitFailed   = "StorageDeviceInitFailed"
	NoPath             = "NVMePathLost"
)

// VolumeFailedReason is shared with the check of arrays.
var VolumeFailedReason = reasons.Reason{Name: VolumeFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a disk was lost, a filesystem shut down or an array has failed, but it contains only pod volumes, is one of a mirror, or is not mounted", Action: "find what uses the device (lsblk, findmnt), and check that pod's volume or replace the mirror's disk; other pods are not affected"}

// storageReasons is part of the public API.
var storageReasons = reasons.Table{
	{Name: FilesystemShutDown, Severity: reasons.Fatal, Class: reasons.NotHardware, StaysOpen: reasons.AnyStorage, Description: "a filesystem shut down after an error and is unusable until it is remounted", Diagnosis: "search the kernel log for earlier errors of its device", Action: "unmount, check and remount the filesystem"},
	{Name: DeviceLost, Severity: reasons.Fatal, Class: reasons.Broken, Description: "the kernel took a disk offline", Diagnosis: "check whether the disk is still present (lsblk, nvme list)", Action: "replace the disk; the fault clears when the disk works again, a SCSI disk is removed, or the host reboots"},
	VolumeFailedReason,
	{Name: FilesystemDamaged, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a filesystem detected corruption in its metadata, or could not write its journal", Action: "unmount and check the filesystem (fsck, xfs_repair, btrfs check); check its device for errors"},
	{Name: IOErrors, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "reads or writes on a device failed repeatedly", Diagnosis: "check the device's health (smartctl, nvme smart-log), cables and path", Action: "replace the device before it fails"},
	{Name: DeviceResets, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "a disk or its controller repeatedly timed out and was reset", Action: "check the device's health, cables, firmware and path"},
	{Name: DeviceTimeouts, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "commands to an NVMe device repeatedly timed out", Action: "check the device's health and firmware; for a cloud or network volume, check its status and its throughput limit"},
	{Name: DeviceInitFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "an NVMe controller could not be initialised, so its disks are missing", Diagnosis: "compare nvme list with lspci", Remedy: reasons.Reboot("power-cycle the host"), Action: "replace the device"},
	{Name: NoPath, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "an NVMe namespace has no usable path, or a remote controller cannot be reconnected", Action: "list the paths with nvme list-subsys, then check the network and the storage server"},
	{Name: PathFailed, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "multipath disabled a path to a disk because of errors", Action: "find the path with multipath -ll, then check its cable, switch port and controller"},
	{Name: ServerSilent, External: true, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a file server is not responding, so processes that use its mounts are blocked", Action: "check that the server is up and reachable"},
	{Name: ClientEvicted, External: true, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a Lustre server evicted this client, so pending operations failed and unwritten data may be lost", Action: "check the jobs that used the filesystem, and search the server's log for the cause; the client reconnects by itself"},
	{Name: CephEvicted, External: true, Severity: reasons.Degraded, Class: reasons.NotHardware, Description: "a Ceph metadata server evicted this client, so its CephFS mounts fail until they are mounted again", Action: "restart the pods that use the filesystem, and search the server's log for the cause; the mount option recover_session=clean reconnects by itself"},
	UnreadableReason,
}

// ioErrorPrefix matches the text before the device name in an I/O error message.
const ioErrorPrefix = `^(?:\w+: )?(?:(?:I/O|critical [a-z ]+|timeout|recoverable transport|protection|device offline|reservation conflict|duration limit exceeded) error, dev |Buffer I/O error on dev(?:ice)? )`

// storageRules follows the conventions of kernelRules.
var storageRules = []tally.Rule{
	{
		Reason: FilesystemShutDown, Texts: []string{"Filesystem has been shut down", "Shutting down filesystem", "User initiated shutdown received", "forced readonly"},
		Pattern: tally.NewPattern(`^(?:XFS \((?P<object>[^)]+)\)|BTRFS.*\(device (?P<object>[^): ]+))`),
		Ends:    &tally.Rule{Texts: []string{"Mounting V", "Unmounting Filesystem", "first mount of filesystem", "disk space caching is enabled"}, Pattern: tally.NewPattern(`^(?:XFS \((?P<object>[^)]+)\)|BTRFS info \(device (?P<object>[^): ]+))`)},
	},
	{
		Reason: DeviceLost, Texts: []string{"Removing after probe failure", "Disabling device after reset failure", "rejecting I/O to offline device", "rejecting I/O to dead device", "Device not ready; aborting reset"},
		Pattern: tally.NewPattern(`^(?:nvme (?P<object>nvme\d+)|(?:sd|scsi) (?P<object>\d+(?::\d+)+)): `),
	},
	{
		Reason: FilesystemDamaged, Texts: []string{"EXT4-fs error (device ", "EXT3-fs error (device ", "EXT2-fs error (device ", "Corruption detected", "Metadata corruption detected", "metadata I/O error", "Metadata CRC error detected", "BTRFS error (device ", "BTRFS critical (device "},
		Pattern: tally.NewPattern(`^(?:EXT[234]-fs error \(device (?P<object>[^)]+)\)|XFS \((?P<object>[^)]+)\)|BTRFS (?:error|critical) \(device (?P<object>[^): ]+))`),
		Within:  time.Hour,
	},
	{
		Reason: IOErrors, Texts: []string{" error, dev ", "Buffer I/O error on dev"},
		Pattern: tally.NewPattern(ioErrorPrefix + `(?P<object>[\w!-]+)`),
		// Floppy and optical drives without a medium fail on every access. Disks reject optional commands that they do
		// not support.
		Except:      tally.NewPattern(ioErrorPrefix + `(?:(?:fd|sr)\d|[\w!-]+, sector \d+ op 0x[0-9a-f]+:\((?:DISCARD|WRITE_ZEROES|WRITE_SAME|SECURE_ERASE)\))`),
		ExceptTexts: []string{"fd", "sr", "DISCARD", "WRITE_", "SECURE_ERASE"},
		Count:       3, Within: 10 * time.Minute,
	},
	{
		// "Power-on or device reset occurred" is left out, because the kernel logs it whenever a SCSI device or path is
		// attached.
		Reason: DeviceResets, Texts: []string{", reset controller", "controller is down; will reset", ", completion polled", "hard resetting link", "attempting task abort"},
		Pattern: tally.NewPattern(`^(?:nvme (?P<object>nvme\d+): |(?P<object>ata\d+)[.\d]*: |(?:sd|scsi) (?P<object>\d+(?::\d+)+): )`),
		Count:   3, Within: 30 * time.Minute,
	},
	{
		Reason: PathFailed, Texts: []string{"Failing path "}, Pattern: tally.NewPattern(`^device-mapper: multipath: (?:\d+:\d+: )?Failing path (?P<object>\d+:\d+)`),
		Ends: &tally.Rule{Texts: []string{"Reinstating path "}, Pattern: tally.NewPattern(`^device-mapper: multipath: (?:\d+:\d+: )?Reinstating path (?P<object>\d+:\d+)`)},
	},
	nfsAndSMBRule,
	lustreRule,
	{
		// After an I/O error in the journal, ext4 stops writing without reporting an "EXT4-fs error".
		Reason: FilesystemDamaged, Texts: []string{"Aborting journal on device ", "Remounting filesystem read-only", "I/O error while writing superblock"},
		Pattern: tally.NewPattern(`^(?:Aborting journal on device (?P<object>\S+)-\d+\.|EXT[234]-fs \((?P<object>[^)]+)\))`),
		Within:  time.Hour,
	},
	{
		// The driver aborts a command first, and resets the controller only if that fails. Cloud volumes have single timeouts.
		Reason: DeviceTimeouts, Texts: []string{" timeout"},
		Pattern: tally.NewPattern(`^nvme (?P<object>nvme\d+): (?:I/O .*QID \d+ timeout(?:, aborting|, disable controller|$)|queue \d+: timeout |Keep Alive timeout)`),
		Count:   5, Within: 10 * time.Minute,
	},
	{
		// Native NVMe multipath has no failed path to reinstate, so the fault expires.
		Reason: NoPath, Texts: []string{"no usable path - ", "no available path - "},
		Pattern: tally.NewPattern(`^block (?P<object>nvme\d+n\d+): no (?:usable|available) path - `),
		Within:  10 * time.Minute,
	},
	{
		Reason: NoPath, Texts: []string{"Failed reconnect attempt"}, Pattern: tally.NewPattern(`^nvme (?P<object>nvme\d+): Failed reconnect attempt`),
		Count: 3, Within: 10 * time.Minute,
		Ends: &tally.Rule{Texts: []string{"Successfully reconnected"}, Pattern: tally.NewPattern(`^nvme (?P<object>nvme\d+): Successfully reconnected`)},
	},
	{
		Reason: DeviceInitFailed, Texts: []string{"nvme: probe of ", "probe with driver nvme failed"},
		Pattern: tally.NewPattern(`^nvme(?:: probe of (?P<object>` + pciAddress + `)| (?P<object>` + pciAddress + `): probe with driver nvme) failed`),
	},
	{
		// The kernel does not log the failed probe that follows. The controller's name is then reused, so the fault expires.
		Reason: DeviceInitFailed, Texts: []string{"Device not ready; aborting initialisation"},
		Pattern: tally.NewPattern(`^nvme (?P<object>nvme\d+): Device not ready`),
		Within:  24 * time.Hour,
	},
	lustreEvictionRule,
	cephEvictionRule,
}

// Storage is the "storage-log" check. It detects disk and filesystem failures in the kernel log.
//
// It reads the log in the same way as Kernel. Some faults do not expire:
//   - A filesystem shutdown stays active until the filesystem is unmounted.
//   - A lost disk stays active until /sys shows that it works. A lost SCSI disk also clears if it was removed, as with
//     a detached volume, or if it is one path of a multipath device.
//   - A failed path stays active until it is removed or the kernel reinstates it.
//   - A silent NFS or Lustre server stays active until it responds or is unmounted.
//
// Other checks report the current state, such as a read-only filesystem or a missing disk. This one reports causes and
// early warnings.
//
// A lost disk or a filesystem shutdown is only degraded if the storage is a pod's; see blockdev.Owner.
var Storage = probes.Define(probes.Kind{
	Name:        "storage-log",
	Condition:   "fettle.dev/StorageReady",
	Description: "Watches the kernel log for failing disks, controllers, filesystems and file servers.",
	Reads:       "/dev/kmsg, or syslog(2) if that is not accessible",
	Needs:       "CAP_SYSLOG",
	Costs:       "one search per log record, in a reader shared by all checks",
	Reasons:     storageReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Replayable:  true,
	Thresholds:  health.Thresholds{Failure: 1, Success: 1},
}, func() ProcessesOption { return ProcessesOption{} }, newStorageProbe)

func newStorageProbe(env probes.Env, o ProcessesOption) probes.Probe {
	log := NewLog(env.KernelLog, "storage-log", storageRules, o.FromProcesses)
	servers := &fileServers{log: log, host: env.Host}
	return builtInProbe{
		Log: log, table: storageReasons, rules: append(slices.Clone(storageRules), tally.Rule{Reason: VolumeFailed}),
		review: func(faults []tally.Fault, now time.Duration) []tally.Fault {
			return append(reviewDiskFaults(log, env, faults, now), servers.silent(now)...)
		},
	}
}

// reviewDiskFaults returns the faults of disks and filesystems that still last. Those that affect only pod volumes get
// the rule after storageRules.
func reviewDiskFaults(log *Log, env probes.Env, faults []tally.Fault, now time.Duration) (lasting []tally.Fault) {
	for _, f := range faults {
		switch reason := log.reasonOf(f); {
		case reason == ServerSilent:
			continue
		case isResolved(env.Host, f):
			if reason != DeviceInitFailed || now-f.Last > probeCleanup {
				log.Resolve(f)
			}
			continue
		case (reason == DeviceLost || reason == FilesystemShutDown) && isNonCriticalDevice(env, reason, f.Object):
			f.Rule = len(storageRules)
		}
		lasting = append(lasting, f)
	}
	return lasting
}

// isResolved reports whether /sys shows that a fault is over. It covers recoveries that the kernel does not log.
func isResolved(host *hostfs.Root, f tally.Fault) bool {
	switch reason := storageRules[f.Rule].Reason; {
	case (reason == DeviceLost || reason == DeviceInitFailed) && strings.HasPrefix(f.Object, "nvme"):
		return readAttribute(host, "/sys/class/nvme/"+f.Object+"/state") == "live"
	case reason == DeviceInitFailed:
		return !lacksDriver(host, f.Object)
	case reason == DeviceLost:
		device := scsiDevices + "/" + f.Object + "/device"
		return readAttribute(host, device+"/state") == "running" || isMissing(host, scsiDevices, f.Object) || isMultipathMember(host, device)
	case reason == CephEvicted:
		return lacksCephMount(host)
	case reason == PathFailed:
		return isMissing(host, "/sys/dev/block", f.Object)
	case reason == FilesystemShutDown && strings.HasPrefix(f.Text, "XFS"):
		return isMissing(host, "/sys/fs", "xfs/"+f.Object)
	case reason == FilesystemShutDown:
		return btrfsUnmounted(host, f.Object)
	}
	return false
}

const (
	scsiDevices = "/sys/class/scsi_device"
	pciDevices  = "/sys/bus/pci/devices"
)

// isMissing reports whether dir exists and name does not exist in it.
func isMissing(host *hostfs.Root, dir, name string) bool {
	_, dirErr := host.Stat(dir)
	_, err := host.Stat(dir + "/" + name)
	return dirErr == nil && errors.Is(err, fs.ErrNotExist)
}

// isMultipathMember reports whether a SCSI device is a path of a multipath device. The device-mapper check reports
// whether other paths remain.
func isMultipathMember(host *hostfs.Root, device string) bool {
	disks, _ := host.ReadDir(device + "/block") // a device without disks is not a path
	for _, disk := range disks {
		holders, _ := host.ReadDir("/sys/block/" + disk.Name() + "/holders")
		for _, h := range holders {
			if uuid, _ := host.ReadFile("/sys/block/" + h.Name() + "/dm/uuid"); strings.HasPrefix(string(uuid), "mpath-") {
				return true
			}
		}
	}
	return false
}

// btrfsUnmounted reports whether no mounted Btrfs filesystem uses the device. Unlike a mount table, /sys/fs covers all
// mount namespaces.
func btrfsUnmounted(host *hostfs.Root, device string) bool {
	mounted, err := host.ReadDir("/sys/fs/btrfs")
	if err != nil {
		return isMissing(host, "/sys/fs", "btrfs")
	}
	for _, m := range mounted {
		// List the symlinks without following them, because the link of a removed device is dangling.
		devices, err := host.ReadDir("/sys/fs/btrfs/" + m.Name() + "/devices")
		if err != nil && !errors.Is(err, fs.ErrNotExist) || slices.ContainsFunc(devices, func(d fs.DirEntry) bool { return d.Name() == device }) {
			return false
		}
	}
	return true
}
