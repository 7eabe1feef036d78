package storage

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// fsReasons is part of the public API.
var fsReasons = reasons.Table{readOnly, missing, remoteMissing, unreadable}

// FSOptions configures the filesystems check.
type FSOptions struct {
	Fstab  string   `key:"fstab" doc:"file that lists the expected mounts; a missing file is treated as empty" is:"abspath"`
	Ignore []string `key:"ignore" doc:"mount points to skip" is:"abspath"`
}

// Filesystems is the "filesystems" check. It verifies that no disk or network filesystem has become read-only, and that
// everything in fstab is mounted.
//
// It reads the mount table and fstab, and does not access any mount. After an error, the kernel sets "ro",
// "emergency_ro" or "shutdown" on the filesystem while the mount keeps "rw". This distinguishes an error from a
// deliberate read-only mount. The check also reports filesystems that are "ro" although fstab wants them writable. If a
// filesystem has several mounts, the message names the first. The root filesystem has a separate check, and pod volumes
// are not checked.
var Filesystems = probes.Define(probes.Kind{
	Name:        "filesystems",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that no filesystem has become read-only and that everything in fstab is mounted.",
	Reads:       "the mount table and fstab",
	Needs:       "the host's root and /proc",
	Costs:       "one read of the mount table, also when a mount of the node changes",
	Reasons:     fsReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() FSOptions { return FSOptions{Fstab: "/etc/fstab"} },
	func(env probes.Env, o FSOptions) probes.Probe {
		return fsProbe{host: env.Host, storage: env.Storage, watch: &mountWatch{matters: isOwnStorage}, FSOptions: o}
	})

type fsProbe struct {
	host    *hostfs.Root
	storage func([]*mountinfo.Info) blockdev.Storage
	watch   *mountWatch
	FSOptions
}

// Watch triggers a run when a filesystem is mounted, unmounted or remounted.
func (p fsProbe) Watch(ctx context.Context, trigger func()) { p.watch.run(ctx, p.host, trigger) }

// isOwnStorage reports whether a mount can become read-only, and is not a pod's volume.
func isOwnStorage(mountpoint, fsType string) bool {
	return (slices.Contains(onDisk, fsType) || blockdev.IsNetworkFilesystem(fsType)) && !hostlayout.IsPodVolume(mountpoint)
}

func (p fsProbe) Run(context.Context) health.Result {
	t, err := hostMountTable(p.host)
	if err != nil {
		return probes.ResultFor(fsReasons, Unreadable, "%v", err)
	}
	if len(t.mounts) == 0 {
		return probes.ResultFor(fsReasons, Unreadable, "no mount table shows a filesystem of the host")
	}
	content, err := p.host.ReadFile(p.Fstab)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return probes.ResultFor(fsReasons, Unreadable, "%v", err)
	}
	entries := fstab.Parse(string(content))
	if p.inContainer() {
		// A system container mounts no disks, even if the fstab in its image lists some.
		entries = slices.DeleteFunc(entries, fstab.Entry.OnDevice)
	}
	var expected []string
	for _, e := range entries {
		expected = append(expected, e.Mountpoint)
	}
	p.watch.follow(expected...)
	ok := probes.OK("no filesystem is unexpectedly read-only, and everything in %s is mounted", p.Fstab)
	return health.Worst(append(slices.Concat(p.findReadOnly(t, entries), p.findMissing(t, entries)), ok)...)
}

// inContainer reports whether the host is a system container, based on a file that systemd creates.
func (p fsProbe) inContainer() bool {
	_, err := p.host.Stat("/run/systemd/container")
	return err == nil
}

// findReadOnly returns a result for each filesystem that is unexpectedly read-only.
func (p fsProbe) findReadOnly(t table, entries []fstab.Entry) (faults []health.Result) {
	seen := map[string]bool{}
	if root := t.at("/"); root != nil {
		seen[blockdev.NumberOf(root)] = true
	}
	for _, m := range t.mounts {
		if seen[blockdev.NumberOf(m)] || slices.Contains(p.Ignore, m.Mountpoint) || !isOwnStorage(m.Mountpoint, m.FSType) {
			continue
		}
		if option := unexpectedReadOnlyOption(m, entries); option != "" && p.storage(t.mounts).OwnerOf(m) == blockdev.Node {
			seen[blockdev.NumberOf(m)] = true
			faults = append(faults, probes.ResultFor(fsReasons, ReadOnly, "%s has the option %s", m.Mountpoint, option).About(m.Mountpoint))
		}
	}
	return faults
}

// unexpectedReadOnlyOption returns the option that prevents writes to a mount that should be writable, or "" if there
// is none. The mount options show what was requested, and the filesystem options show the current state.
func unexpectedReadOnlyOption(m *mountinfo.Info, entries []fstab.Entry) string {
	mountOptions, fsOptions := strings.Split(m.Options, ","), strings.Split(m.VFSOptions, ",")
	for _, option := range []string{"emergency_ro", "shutdown"} {
		if slices.Contains(fsOptions, option) {
			return option
		}
	}
	if !slices.Contains(fsOptions, "ro") {
		return ""
	}
	intended := slices.Contains(mountOptions, "ro")
	for _, e := range entries {
		if e.Mountpoint == m.Mountpoint && e.MustBeMounted() {
			intended = e.Has("ro")
		}
	}
	if intended {
		return ""
	}
	return "ro"
}

// findMissing returns a result for each fstab entry that should be mounted but is not.
func (p fsProbe) findMissing(t table, entries []fstab.Entry) (faults []health.Result) {
	for _, e := range entries {
		if !e.MustBeMounted() || slices.Contains(p.Ignore, e.Mountpoint) || t.at(e.Mountpoint) != nil {
			continue
		}
		// fstab may name a mount point through symlinks, but the mount table shows the resolved path.
		if resolved, err := p.host.Resolve(e.Mountpoint); err == nil && t.at(resolved) != nil {
			continue
		}
		reason := Missing
		if needsServer(e) {
			reason = RemoteMissing
		}
		faults = append(faults, probes.ResultFor(fsReasons, reason, "nothing is mounted at %s, but %s expects %s", e.Mountpoint, p.Fstab, e.Source).About(e.Mountpoint))
	}
	return faults
}

// needsServer reports whether mounting an entry depends on a server, which other nodes may share.
func needsServer(e fstab.Entry) bool {
	namesServer := !e.OnDevice() && strings.Contains(e.Source, ":/")
	return namesServer || e.Has("_netdev") || blockdev.IsNetworkFilesystem(strings.TrimPrefix(e.FSType, "fuse."))
}
