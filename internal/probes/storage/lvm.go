package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the lvm check.
const (
	PoolFailed       = "ThinPoolFailed"
	PoolFull         = "ThinPoolFull"
	VolumeUnreadable = "LogicalVolumesUnreadable"
	VolumeDegraded   = "LogicalVolumeDegraded"
	PoolLow          = "ThinPoolLow"
)

// lvmReasons is part of the public API. Earlier reasons take precedence.
var lvmReasons = reasons.Table{
	{Name: PoolFailed, Severity: reasons.Fatal, Description: "a thin pool has failed, has become read-only or has damaged metadata", Action: "check the kernel log; deactivate the pool and repair it (lvconvert --repair)"},
	{Name: PoolFull, Severity: reasons.Fatal, Description: "a thin pool is full, so writes block or fail even if its filesystems show free space", Action: "extend the pool (lvextend), remove volumes or run fstrim"},
	{Name: VolumeUnreadable, Severity: reasons.Unknown, Description: "the state of a logical volume could not be read", Action: "see the message; the agent needs CAP_SYS_ADMIN and access to /dev/mapper/control"},
	{Name: VolumeDegraded, Severity: reasons.Degraded, Class: reasons.NeedsVisit, Description: "a RAID volume has lost a disk, or a snapshot is no longer usable", Action: "run lvs -a -o+lv_health_status; replace the disk (lvconvert --repair), or remove the snapshot"},
	{Name: PoolLow, Severity: reasons.Degraded, Description: "a thin pool is low on data or metadata space", Action: "extend the pool (lvextend, with --poolmetadatasize for metadata) before it is full"},
}

// LVMOptions configures an lvm check.
type LVMOptions struct {
	SpaceDegradedPercent int `key:"spaceDegradedPercent" doc:"percentage of a thin pool's free data or metadata space below which the check is degraded; 0 disables it" min:"0" max:"97"`
}

// LVM is the "lvm" kind. It verifies that thin pools have free space and that RAID volumes and snapshots are intact.
//
// It queries the device mapper for the status of each device with an LVM UUID. The query runs in the prober child
// process, because a thin pool may block on its disk. It requires CAP_SYS_ADMIN, so the check exists only if it is
// configured. Suspended volumes are reported by the device-mapper check, which does not need that capability.
var LVM = probes.Define(probes.Kind{
	Name:        "lvm",
	Condition:   "fettle.dev/StorageReady",
	Description: "Queries the device mapper to check that LVM thin pools work and have free space, and that RAID volumes and snapshots are intact.",
	Reads:       "name and uuid in /sys/block/dm-*/dm, and the status of each volume",
	Needs:       "CAP_SYS_ADMIN and /dev/mapper/control, which the agent does not have by default",
	Costs:       "per volume, two small files and one call in the long-lived prober child process",
	Reasons:     lvmReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Template:    true,
}, func() LVMOptions { return LVMOptions{SpaceDegradedPercent: 10} }, func(env probes.Env, o LVMOptions) probes.Probe {
	return &lvmProbe{env: env, LVMOptions: o}
})

type lvmProbe struct {
	env probes.Env
	LVMOptions
	pools map[string]poolLevels // from the previous run, by pool name
}

// poolLevels holds a thin pool's levels for metadata and data, in that order.
type poolLevels [2]level

func (l *lvmProbe) Run(ctx context.Context) health.Result {
	names, err := l.volumes()
	if err != nil {
		return probes.ResultFor(lvmReasons, VolumeUnreadable, "%v", err)
	}
	if len(names) == 0 {
		return probes.NotApplicable("the host has no logical volumes")
	}
	found, pools := findings{}, map[string]poolLevels{}
	var lostDisk bool
	for _, name := range names {
		status, err := l.env.Files.MapperStatus(ctx, l.env.Host.Path("/dev/mapper/control"), name)
		// The status formats are described in the kernel's Documentation/admin-guide/device-mapper.
		target, status, _ := strings.Cut(status, " ")
		switch fields := strings.Fields(status); {
		case errors.Is(err, unix.ENXIO): // removed since the listing
		case err != nil && len(found[VolumeUnreadable].details) == 0: // later volumes usually fail with the same error
			found.add(VolumeUnreadable, name, describeQueryError(name, err))
		case target == "thin-pool":
			pools[name] = l.evaluatePool(found, name, fields, l.pools[name])
		case target == "raid" && len(fields) < 3:
			found.add(VolumeUnreadable, name, name+" has an unrecognized status")
		case target == "raid" && strings.Contains(fields[2], "D"):
			found.add(VolumeDegraded, name, name+" has lost a disk")
			lostDisk = true
		case target == "snapshot" && (status == "Invalid" || status == "Overflow"):
			found.add(VolumeDegraded, name, name+" is an invalid or overflowed snapshot")
		}
	}
	l.pools = pools
	all := found.result(lvmReasons, "all logical volumes are intact and have free space").All()
	for i := range all {
		all[i].NoVisit = all[i].Reason == VolumeDegraded && !lostDisk
	}
	return health.First(all...)
}

// volumes returns the sorted names of LVM's device mapper devices.
func (l *lvmProbe) volumes() (names []string, err error) {
	uuids, err := readAttributes(l.env.Host, blockPath, "dm/uuid", "dm-")
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(uuids, func(_, uuid string) bool { return !strings.HasPrefix(uuid, "LVM-") })
	for device := range uuids {
		switch name, err := readSysfs(l.env.Host, path.Join(blockPath, device, "dm/name")); {
		case err == nil:
			names = append(names, name)
		case !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	slices.Sort(names)
	return names, nil
}

// evaluatePool evaluates a thin pool's status fields: TRANSACTION USED/TOTAL USED/TOTAL ROOT MODE OPTION... The first
// pair is for metadata, the second for data.
func (o LVMOptions) evaluatePool(found findings, name string, fields []string, previous poolLevels) (current poolLevels) {
	switch {
	case slices.Contains(fields, "Fail"), slices.Contains(fields, "Error"):
		found.add(PoolFailed, name, name+" has failed")
		return previous
	case len(fields) < 5:
		found.add(VolumeUnreadable, name, name+" has an unrecognized status")
		return previous
	case slices.Contains(fields, "needs_check"):
		found.add(PoolFailed, name, name+" needs a metadata check")
	case fields[4] == "ro":
		found.add(PoolFailed, name, name+" is read-only")
	}
	for i, detail := range []string{"metadata", "data"} {
		blocks, ok := parseBlocks(fields[1+i])
		current[i] = thresholds{{level: degraded, percent: o.SpaceDegradedPercent}}.evaluate(previous[i], blocks)
		switch {
		case !ok:
			found.add(VolumeUnreadable, name, name+" reports invalid block counts for "+detail)
		case blocks.free == 0, detail == "data" && fields[4] == "out_of_data_space":
			found.add(PoolFull, name, name+" has no space left for "+detail)
		case current[i] == degraded:
			found.add(PoolLow, name, fmt.Sprintf("%s: %s of the space for %s is free", name, lessThan(o.SpaceDegradedPercent, 0), detail))
		}
	}
	return current
}

// parseBlocks parses a USED/TOTAL field.
func parseBlocks(field string) (amount, bool) {
	first, second, _ := strings.Cut(field, "/")
	used, usedErr := strconv.ParseUint(first, 10, 64)
	all, allErr := strconv.ParseUint(second, 10, 64)
	return amount{free: all - min(used, all), total: all}, usedErr == nil && allErr == nil
}
