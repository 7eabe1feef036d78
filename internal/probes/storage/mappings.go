package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/profile"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the device-mapper check.
const (
	MultipathDead       = "MultipathNoPath"
	MappingSuspended    = "DeviceSuspended"
	MultipathDegraded   = "MultipathPathsLost"
	MultipathVolumeDead = "MultipathVolumeNoPath"
	MappingUnreadable   = "DeviceMapperUnreadable"
)

// mappingsReasons is part of the public API.
var mappingsReasons = reasons.Table{
	{Name: MultipathDead, Severity: reasons.Fatal, StaysOpen: reasons.AnyStorage, Description: "a multipath device with one of the node's own filesystems has no working path", Action: "run multipath -ll, and check that the fabric and the storage are up"},
	{Name: MappingSuspended, Severity: reasons.Fatal, StaysOpen: reasons.AnyStorage, Description: "a device mapper device (LVM, multipath, encryption) has been suspended for more than a minute, which blocks its I/O", Action: "find what suspended it, usually an LVM command that was killed, then run dmsetup resume"},
	{Name: MultipathVolumeDead, External: true, Severity: reasons.Degraded, Description: "a multipath device has no working path, but it contains only pod volumes or is not mounted", Action: "check the storage server and the fabric (multipath -ll); only the pods that use the device are affected"},
	{Name: MultipathDegraded, Severity: reasons.Degraded, Description: "a multipath device has fewer working paths than expected", Action: "find the failed path with multipath -ll, then check its cable, switch port and controller"},
	{Name: MappingUnreadable, Severity: reasons.Unknown, Description: "the state of the device mapper could not be read", Action: "see the message; the agent needs the host's /sys"},
}

// MappingsOptions configures the device-mapper check.
type MappingsOptions struct {
	MinPaths int `key:"minPaths" doc:"number of working paths per multipath device below which the check is degraded; 0 uses the highest number of paths seen since boot" min:"0" max:"64"`
}

// Mappings is the "device-mapper" check. It verifies that logical volumes and multipath devices accept I/O.
//
// It reads dm/{name,uuid,suspended} of each device mapper device in /sys/block. For multipath devices it also reads the
// state of the SCSI disks that are their paths (slaves/*/device/state). A path that multipath disabled because of
// errors appears only in the kernel log, and is reported by storage-log.
//
// The highest number of paths since boot persists across agent restarts. If a path was removed permanently, set
// minPaths to the expected number.
var Mappings = probes.Define(probes.Kind{
	Name:        "device-mapper",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that no logical volume or other device mapper device is suspended, and that the paths of multipath devices work.",
	Reads:       "name, uuid and suspended in /sys/block/dm-*/dm, and the states of paths",
	Needs:       "the host's /sys",
	Costs:       "one directory listing, three small files per device and one per path",
	Reasons:     mappingsReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Profiles:    map[string]string{profile.Storage: "{interval: 30s, minPaths: 2}"},
}, func() MappingsOptions { return MappingsOptions{} }, func(env probes.Env, o MappingsOptions) probes.Probe {
	l := &mappingsProbe{host: env.Host, storage: env.Storage, baselines: env.Baselines, MappingsOptions: o, now: time.Now, suspended: map[string]time.Time{}, paths: map[string]int{}}
	l.baselines.Load(mappingsBaseline, &l.paths)
	return l
})

// maxSuspension is how long a device may stay suspended. Reconfiguring a device suspends it briefly.
const maxSuspension = time.Minute

// mappingsBaseline is the key of the path counts in the baselines store.
const mappingsBaseline = "device-mapper"

type mappingsProbe struct {
	host      *hostfs.Root
	storage   func([]*mountinfo.Info) blockdev.Storage
	baselines *baselines.Store
	MappingsOptions
	now func() time.Time
	// State from earlier runs, by device name.
	suspended map[string]time.Time // when the suspension was first observed
	paths     map[string]int       // the highest number of paths observed
}

// mapping is the sysfs state of a device mapper device.
type mapping struct {
	name      string
	multipath bool
	suspended bool
	// Path counts, for multipath devices only.
	working, all int
}

func (p *mappingsProbe) Run(context.Context) health.Result {
	names, err := blockDevices(p.host, "dm-")
	if err != nil {
		return probes.ResultFor(mappingsReasons, MappingUnreadable, "%v", err)
	}
	found, now := findings{}, p.now()
	present := map[string]bool{}
	for _, name := range names {
		m, err := p.read(name)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			continue // removed since the listing
		case err != nil:
			return probes.ResultFor(mappingsReasons, MappingUnreadable, "%v", err)
		}
		present[m.name] = true
		reason, detail := p.evaluate(m, now)
		if reason == MultipathDead && p.holdsOnlyPodVolumes(name) {
			reason = MultipathVolumeDead
		}
		found.add(reason, m.name, detail)
	}
	p.prune(present)
	p.baselines.Save(mappingsBaseline, p.paths)
	if len(present) == 0 {
		return probes.NotApplicable("the host has no device mapper devices")
	}
	return found.result(mappingsReasons, "all device mapper devices accept I/O")
}

// holdsOnlyPodVolumes reports whether the mount table shows that the node itself does not use a device.
func (p *mappingsProbe) holdsOnlyPodVolumes(device string) bool {
	mounts, err := blockdev.Mounts(p.host)
	return err == nil && p.storage(mounts).OwnerOfDisk(device) != blockdev.Node
}

func (p *mappingsProbe) prune(present map[string]bool) {
	for name := range p.suspended {
		if !present[name] {
			delete(p.suspended, name)
		}
	}
	for name := range p.paths {
		if !present[name] {
			delete(p.paths, name)
		}
	}
}

func (p *mappingsProbe) evaluate(m mapping, now time.Time) (reason, detail string) {
	if !m.suspended {
		delete(p.suspended, m.name)
	} else if _, before := p.suspended[m.name]; !before {
		p.suspended[m.name] = now
	}
	if m.multipath {
		p.paths[m.name] = max(p.paths[m.name], m.all)
	}
	wanted := p.paths[m.name]
	if p.MinPaths > 0 {
		wanted = p.MinPaths
	}
	switch {
	case m.multipath && m.working == 0:
		return MultipathDead, "no path of " + m.name + " works"
	case m.suspended && now.Sub(p.suspended[m.name]) >= maxSuspension:
		return MappingSuspended, m.name + " is suspended"
	case m.multipath && m.working < wanted:
		return MultipathDegraded, fmt.Sprintf("%d of %d paths of %s work", m.working, wanted, m.name)
	}
	return "", ""
}

func (p *mappingsProbe) read(device string) (mapping, error) {
	at := path.Join(blockPath, device, "dm")
	name, err := readSysfs(p.host, at+"/name")
	if err != nil {
		return mapping{}, err
	}
	uuid, err := readSysfs(p.host, at+"/uuid")
	if err != nil {
		return mapping{}, err
	}
	suspended, err := readSysfs(p.host, at+"/suspended")
	if err != nil {
		return mapping{}, err
	}
	if suspended != "0" && suspended != "1" {
		return mapping{}, fmt.Errorf("%s/suspended: %q is neither 0 nor 1", at, suspended)
	}
	m := mapping{name: name, suspended: suspended == "1", multipath: strings.HasPrefix(uuid, "mpath-")}
	if m.multipath {
		m.working, m.all, err = p.readPaths(device)
	}
	return m, err
}

// readPaths counts a device's underlying disks. A disk that reports no state, because it is not a SCSI disk, counts as
// working.
func (p *mappingsProbe) readPaths(device string) (working, all int, err error) {
	at := path.Join(blockPath, device, "slaves")
	disks, err := p.host.ReadDir(at)
	if err != nil {
		return 0, 0, err
	}
	for _, d := range disks {
		all++
		state, err := readSysfs(p.host, path.Join(at, d.Name(), "device/state"))
		switch {
		case errors.Is(err, fs.ErrNotExist), err == nil && (state == scsiRunning || state == nvmeLive):
			working++
		case err != nil:
			return 0, 0, err
		}
	}
	return working, all, nil
}
