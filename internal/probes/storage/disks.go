package storage

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/profile"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Reasons reported by the disks check.
const (
	DiskMissing    = "DiskMissing"
	DiskOffline    = "DiskOffline"
	DiskUnreadable = "DisksUnreadable"
)

// disksReasons is part of the public API.
var disksReasons = reasons.Table{
	{Name: DiskMissing, Severity: reasons.Fatal, Class: reasons.Broken, Description: "a required disk is missing", Diagnosis: "check whether the disk is detected (lsblk, nvme list)", Action: "check the disk's cables and slot, or replace the disk"},
	{Name: DiskOffline, Severity: reasons.Degraded, Class: reasons.ForInformation, Description: "the kernel has taken a disk or its controller offline, or is waiting for it", Diagnosis: "find the cause in the kernel log", Action: "replace the disk, or bring it online (echo running > /sys/block/NAME/device/state)"},
	{Name: DiskUnreadable, Severity: reasons.Unknown, Description: "the state of the host's disks could not be read", Action: "see the message; the agent needs the host's /sys and /dev"},
}

// DisksOptions configures the disks check.
type DisksOptions struct {
	Required []string `key:"required" doc:"paths of required disks, usually symlinks in /dev/disk/by-id or by-path" is:"abspath"`
}

// NamedStorage implements probes.StorageNamer.
func (o DisksOptions) NamedStorage() []string { return o.Required }

// Disks is the "disks" check. It verifies that the host's disks are present and online.
//
// It reads the state of NVMe controllers (/sys/class/nvme/*/state) and SCSI disks (/sys/block/sd*/device/state), and
// resolves the configured paths. The paths of multipath devices are covered by the device-mapper check. Other virtual
// disks report no state.
var Disks = probes.Define(probes.Kind{
	Name:        "disks",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that the required disks are present and that the kernel has not taken any disk offline.",
	Reads:       "disk states in /sys/class/nvme and /sys/block, and the required paths",
	Needs:       "the host's /sys and /dev",
	Costs:       "two directory listings, and a few small files per disk",
	Reasons:     disksReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 3, Success: 1},
	Profiles:    map[string]string{profile.Storage: "{interval: 30s}", profile.BareMetal: "{interval: 30s}"},
}, func() DisksOptions { return DisksOptions{} }, func(env probes.Env, o DisksOptions) probes.Probe {
	return disksProbe{host: env.Host, DisksOptions: o}
})

// The sysfs states of healthy disks.
const (
	scsiRunning = "running"
	nvmeLive    = "live"
)

type disksProbe struct {
	host *hostfs.Root
	DisksOptions
}

func (p disksProbe) Run(context.Context) health.Result {
	found, seen := findings{}, 0
	for _, disk := range p.Required {
		seen++
		st, err := p.host.Stat(disk)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			found.add(DiskMissing, disk, disk+" does not exist")
		case err != nil:
			return probes.ResultFor(disksReasons, DiskUnreadable, "%v", err)
		case st.Mode()&fs.ModeDevice == 0 || st.Mode()&fs.ModeCharDevice != 0:
			found.add(DiskMissing, disk, disk+" is not a block device")
		}
	}
	for _, bus := range []struct {
		states  func() (map[string]string, error)
		healthy string
	}{{p.nvmeStates, nvmeLive}, {p.scsiStates, scsiRunning}} {
		states, err := bus.states()
		if err != nil {
			return probes.ResultFor(disksReasons, DiskUnreadable, "%v", err)
		}
		for _, name := range slices.Sorted(maps.Keys(states)) {
			seen++
			if state := states[name]; state != bus.healthy {
				found.add(DiskOffline, name, fmt.Sprintf("%s is %s", name, state))
			}
		}
	}
	if seen == 0 {
		return probes.NotApplicable("no disk on this host reports its state")
	}
	return found.result(disksReasons, "all disks are present and online")
}

// nvmeStates returns the state of each NVMe controller.
func (p disksProbe) nvmeStates() (map[string]string, error) {
	return readAttributes(p.host, "/sys/class/nvme", "state", "nvme")
}

// scsiStates returns the state of each SCSI disk that is not a path of a multipath device.
func (p disksProbe) scsiStates() (map[string]string, error) {
	all, err := readAttributes(p.host, blockPath, "device/state", "sd")
	for name := range all {
		if p.isMultipathMember(name) {
			delete(all, name)
		}
	}
	return all, err
}

func (p disksProbe) isMultipathMember(disk string) bool {
	holders, err := p.host.ReadDir(path.Join(blockPath, disk, "holders"))
	if err != nil {
		return false
	}
	for _, h := range holders {
		if uuid, err := readSysfs(p.host, path.Join(blockPath, h.Name(), "dm/uuid")); err == nil && strings.HasPrefix(uuid, "mpath-") {
			return true
		}
	}
	return false
}

// readAttributes reads file in each entry of dir whose name starts with prefix, and returns the values by entry name. A
// missing directory is not an error.
func readAttributes(host *hostfs.Root, dir, file, prefix string) (map[string]string, error) {
	entries, err := host.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	found := map[string]string{}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), prefix) {
			continue
		}
		state, err := readSysfs(host, path.Join(dir, e.Name(), file))
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return nil, err
		default:
			found[e.Name()] = state
		}
	}
	return found, nil
}
