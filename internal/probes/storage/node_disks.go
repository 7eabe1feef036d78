package storage

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
)

// diskFacts are the inputs of rememberDisks besides the mounts.
type diskFacts struct {
	bootID string
	// ioErrors has a line of the kernel log for each block device that has failed reads or writes since it last worked.
	ioErrors map[string]health.LogLine
	// present and fstab are read only if a known filesystem is not mounted. fstab includes mount units.
	present []blockdev.Member
	fstab   []fstab.Entry
}

// rememberDisks returns the node's filesystems with their disks. One that is no longer in use stays only if it or a disk has failed,
// or if it has failed to mount.
func rememberDisks(known []inventory.Filesystem, mounted []ownMount, facts diskFacts) (all []inventory.Filesystem) {
	for _, m := range mounted {
		var last inventory.Filesystem
		if i := slices.IndexFunc(known, func(f inventory.Filesystem) bool { return f.Mountpoint == m.Mountpoint }); i >= 0 {
			last = known[i]
		}
		now := inventory.Filesystem{Mountpoint: m.Mountpoint, HoldsData: m.holdsData, BootID: facts.bootID, Disks: facts.disksUnder(m, last.Disks)}
		now.Failed = m.state == dead && isMountedWritable(m.Info) && !slices.ContainsFunc(now.Disks, hasFailed)
		switch {
		case m.state == pending, m.state == untested:
			all = append(all, last)
		case !m.isFormer, m.state == dead, slices.ContainsFunc(now.Disks, hasFailed):
			all = append(all, now)
		}
	}
	for _, f := range known {
		if findMount(mounted, f.Mountpoint) == nil {
			failed := facts.failedDisksOf(f)
			isMissingSinceBoot := f.HoldsData && f.BootID != facts.bootID && facts.expects(f) && !slices.ContainsFunc(f.Disks, hasFailed)
			if len(failed) > 0 || !isMissingSinceBoot {
				f.Disks = failed
			}
			f.Failed = f.Failed && len(failed) == 0
			all = append(all, f)
		}
	}
	all = slices.DeleteFunc(all, func(f inventory.Filesystem) bool { return len(f.Disks) == 0 && !f.Failed })
	slices.SortFunc(all, func(a, b inventory.Filesystem) int { return cmp.Compare(a.Mountpoint, b.Mountpoint) })
	return all
}

func hasFailed(d inventory.Disk) bool { return d.Failure != "" }

// disksUnder returns the disks of a mount. last are those of the run before.
func (facts diskFacts) disksUnder(m ownMount, last []inventory.Disk) (disks []inventory.Disk) {
	for _, member := range m.disks {
		d := inventory.Disk{Disk: member.Disk}
		var before inventory.Disk
		if i := slices.IndexFunc(last, func(k inventory.Disk) bool { return isMember(k, member) }); i >= 0 {
			before = last[i]
		}
		switch {
		case member.State != blockdev.Online && member.Redundant && m.state != dead:
			continue // the filesystem works without it
		case member.State == blockdev.Gone:
			d = inventory.Disk{Disk: cmp.Or(before.Disk, member.Disk), Failure: inventory.Vanished}
		case member.State == blockdev.Offline:
			d.Failure = inventory.Offline
		case m.state != dead:
		case member.State == blockdev.WriteProtected, facts.hasIOErrors(member.Disk), hasFailed(before):
			d.Failure = inventory.WritesFailed
		}
		disks = append(disks, d)
	}
	return disks
}

func isMember(known inventory.Disk, member blockdev.Member) bool {
	if member.State == blockdev.Gone {
		return known.Has(member.Name) || member.Name == "root" // a root that the kernel has mounted is /dev/root
	}
	return known.Address == member.Address && known.Is(member.Disk)
}

// failedDisksOf returns the failed disks of a filesystem that is not mounted.
//
// A disk that worked until then has failed if it has left use with errors, or if a reboot has lost it while fstab expects it.
// A failed one is forgotten when an array or a volume group is built on its successor.
func (facts diskFacts) failedDisksOf(f inventory.Filesystem) (failed []inventory.Disk) {
	isExpected := facts.expects(f)
	for _, d := range f.Disks {
		isPresent := slices.ContainsFunc(facts.present, func(p blockdev.Member) bool { return p.Is(d.Disk) })
		successor := slices.IndexFunc(facts.present, func(p blockdev.Member) bool { return p.Address == d.Address })
		switch {
		case hasFailed(d):
		case f.BootID == facts.bootID && facts.hasIOErrors(d.Disk):
			d.Failure = inventory.WritesFailed
		case f.BootID != facts.bootID && isExpected && !isPresent && successor < 0:
			d.Failure = inventory.Vanished
		default:
			continue
		}
		switch {
		case isPresent:
		case successor >= 0 && facts.present[successor].Held:
			continue
		default:
			d.Failure = inventory.Vanished
		}
		failed = append(failed, d)
	}
	return failed
}

// expects reports whether fstab has a filesystem mounted at boot.
func (facts diskFacts) expects(f inventory.Filesystem) bool {
	return slices.ContainsFunc(facts.fstab, func(e fstab.Entry) bool { return e.Mountpoint == f.Mountpoint && !e.Has("noauto") })
}

func (facts diskFacts) hasIOErrors(d blockdev.Disk) bool {
	return len(linesAbout(d, facts.ioErrors)) > 0
}

func linesAbout(d blockdev.Disk, byDevice map[string]health.LogLine) (lines []health.LogLine) {
	for _, device := range slices.Sorted(maps.Keys(byDevice)) {
		if d.Has(device) {
			lines = append(lines, byDevice[device])
		}
	}
	return lines
}

var failureTexts = map[inventory.Failure]string{inventory.Vanished: "is missing", inventory.Offline: "is offline", inventory.WritesFailed: "has failed reads or writes"}

// evaluateNode returns the result of the node-storage check. A failed disk stands for its filesystem.
func evaluateNode(known []inventory.Filesystem, mounted []ownMount, ioErrors map[string]health.LogLine) health.Result {
	const hint = "; mount the filesystem again, or run: " + health.ClearFaultsCommand + " " + nodeCheck
	found := findings{}
	lines := map[string][]health.LogLine{}
	isObserved := map[string]bool{}
	isExplained := map[string]bool{}
	for _, f := range known {
		diskReason, ownReason := SystemDiskFailed, SystemFilesystemFailed
		if f.HoldsData {
			diskReason, ownReason = DataDiskFailed, DataFilesystemFailed
		}
		isMounted := findMount(mounted, f.Mountpoint) != nil
		switch {
		case isMounted:
		case f.Failed:
			found.add(ownReason, f.Mountpoint, f.Mountpoint+" has rejected writes, and is no longer in use"+hint)
		case !slices.ContainsFunc(f.Disks, hasFailed):
			found.add(DataFilesystemMissing, f.Mountpoint, f.Mountpoint+" has not been mounted since the boot"+hint)
		}
		for _, d := range f.Disks {
			if !hasFailed(d) {
				continue
			}
			detail := fmt.Sprintf("%s under %s %s", describeDisk(d.Disk), f.Mountpoint, failureTexts[d.Failure])
			if !isMounted {
				detail += hint
			}
			found.add(diskReason, d.Address, detail)
			lines[diskReason] = append(lines[diskReason], linesAbout(d.Disk, ioErrors)...)
			isObserved[diskReason] = isObserved[diskReason] || isMounted
			isExplained[f.Mountpoint] = true
		}
	}
	for _, m := range mounted {
		if !isExplained[m.Mountpoint] {
			found.add(m.reason(), m.Mountpoint, m.Mountpoint+" "+m.detail)
			isObserved[m.reason()] = true
		}
	}
	all := found.result(nodeReasons, "the node's own filesystems accept writes").All()
	for i, r := range all {
		all[i].Remembered = r.Verdict == health.Fatal && !isObserved[r.Reason]
		all[i].KernelLog = health.NewKernelLog(lines[r.Reason]...)
	}
	return health.First(all...)
}

// reason returns the reason for the state of a mount, or "".
func (m ownMount) reason() string {
	switch {
	case m.state == dead && m.holdsData:
		return DataFilesystemFailed
	case m.state == dead, m.state == hanging:
		return SystemFilesystemFailed
	case m.state == full && !m.holdsData, m.state == starved:
		return SystemFilesystemFull
	case m.state == untested:
		return Unreadable
	}
	return ""
}

// describeDisk leaves out the serial number, which only root may read on a host.
func describeDisk(d blockdev.Disk) string {
	var place []string
	if d.Address != d.Name {
		place = append(place, d.Address)
	}
	if d.Slot != "" {
		place = append(place, "slot "+d.Slot)
	}
	if len(place) == 0 {
		return "disk " + d.Name
	}
	return fmt.Sprintf("disk %s (%s)", d.Name, strings.Join(place, ", "))
}
