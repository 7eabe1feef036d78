package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/blockdev"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// rootReasons is part of the public API.
var rootReasons = slices.Concat(reasons.Table{closing(readOnly)}, usageReasons, reasons.Table{unreadable, hung, unresponsive})

// closing returns a shared reason for a filesystem without which no pod can start.
func closing(r reasons.Reason) reasons.Reason {
	r.Closes = true
	r.StaysOpen = ""
	return r
}

// RootOptions configures the root-filesystem check. A threshold of 0 is disabled. As in df, percentages exclude the
// blocks reserved for root.
type RootOptions struct {
	Path string `key:"path" doc:"a path on the filesystem to check" is:"abspath"`
	UsageOptions
	ExpectReadOnly bool `key:"expectReadOnly" doc:"the filesystem is read-only by design, as on image-based systems; while it is read-only, its space and inodes are not checked"`
}

// RootFilesystem is the "root-filesystem" check. It verifies that the host's root filesystem is writable and has free
// space and inodes.
//
// Space and inodes come from statfs. The read-only state comes from a mount table; see hostMountTable. Besides "ro", the check
// recognizes "emergency_ro" and "shutdown", which newer kernels show instead for an ext4 that stopped accepting writes
// after an error.
//
// Inherently read-only filesystems such as squashfs, erofs and iso9660 are not checked, and neither is a root that is
// read-only by design.
//
// With the default path, the check also covers space and inodes on the filesystems that hold kubelet, image and log
// data.
var RootFilesystem = probes.Define(probes.Kind{
	Name:        "root-filesystem",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that the root filesystem is writable, unless it is read-only by design. Checks space and inodes there and on the filesystems that hold kubelet, image and log data.",
	Reads:       "the mount table, and statfs(2)",
	Needs:       "the host's root and /proc",
	Costs:       "one read of the mount table; the prober child process for network filesystems",
	Reasons:     rootReasons,
	Interval:    60 * time.Second,
	Timeout:     5 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
}, func() RootOptions {
	return RootOptions{
		Path:         "/",
		UsageOptions: defaultUsageOptions,
	}
}, func(env probes.Env, o RootOptions) probes.Probe {
	return &rootProbe{host: env.Host, files: env.Files, RootOptions: o, dataLevels: map[string]*usageLevels{}, hungSince: map[string]time.Time{}}
})

// rootProbe keeps the previous space and inode levels for hysteresis.
type rootProbe struct {
	host  *hostfs.Root
	files probes.Files
	RootOptions
	usageLevels
	watch mountWatch
	// dataLevels holds the levels of the data filesystems, keyed by the first directory on each.
	dataLevels map[string]*usageLevels
	// hungSince holds, by directory, when statfs stopped returning in time.
	hungSince map[string]time.Time
}

// Watch triggers a run when a filesystem is mounted or remounted.
func (p *rootProbe) Watch(ctx context.Context, trigger func()) { p.watch.run(ctx, p.host, trigger) }

func (p *rootProbe) Run(ctx context.Context) health.Result {
	t, err := hostMountTable(p.host)
	if err != nil {
		return probes.ResultFor(rootReasons, Unreadable, "%v", err)
	}
	path, at, err := p.locate(t, p.Path)
	if err != nil {
		return probes.ResultFor(rootReasons, Unreadable, "%v", err)
	}
	paths := []string{path}
	defer func() { p.watch.follow(paths...) }()
	result := p.checkRoot(ctx, t, path, at)
	if p.Path != "/" {
		return result
	}
	seen := []uint64{at.device}
	known, guessed := hostlayout.ReadDirs(p.host).Data()
	for i, dir := range slices.Concat(known, guessed) {
		path, at, err := p.locate(t, dir)
		paths = append(paths, cmp.Or(path, dir))
		if errors.Is(err, fs.ErrNotExist) || err == nil && (slices.Contains(seen, at.device) || at.readOnly != "") {
			continue // the filesystems check reports a read-only data filesystem
		}
		data := probes.ResultFor(rootReasons, Unreadable, "%v", err)
		if err == nil {
			seen = append(seen, at.device)
			p.dataLevels[dir] = cmp.Or(p.dataLevels[dir], &usageLevels{})
			data = p.checkUsage(ctx, dir, path, at, p.dataLevels[dir])
		}
		if milder, ok := milderReasons[data.Reason]; ok && i >= len(known) {
			data = probes.ResultFor(rootReasons, milder, "%s; the runtime may not use this directory", data.Message)
		}
		if result.Verdict == health.NotApplicable {
			result = health.Result{}
		}
		result = health.Worst(result, data)
	}
	return result
}

// milderReasons replace the fatal reasons for a directory that was only guessed.
var milderReasons = map[string]string{SpaceExhausted: SpaceLow, InodesExhausted: InodesLow, Hung: Unresponsive}

// mount holds the properties of a mount that the check uses.
type mount struct {
	fsType string
	// readOnly is the option that prevents writes, or "" if there is none.
	readOnly string
	// writableMount is true if the mount has the option rw, regardless of its filesystem's state.
	writableMount bool
	device        uint64
}

// locate resolves a host path and finds its mount.
func (p *rootProbe) locate(t table, name string) (path string, at mount, err error) {
	if path, err = p.host.Resolve(name); err != nil {
		return "", mount{}, err
	}
	var st unix.Stat_t
	if err := unix.Stat(p.host.Path(path), &st); err != nil {
		return path, mount{}, &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	m := blockdev.Innermost(t.mounts, path)
	if m == nil || !hasDevice(m, st.Dev) {
		return path, mount{}, fmt.Errorf("the mount table %s does not show %s", t.file, path)
	}
	return path, mount{fsType: m.FSType, readOnly: t.readOnlyOption(m), writableMount: isMountedWritable(m), device: st.Dev}, nil
}

func (p *rootProbe) checkRoot(ctx context.Context, t table, path string, at mount) health.Result {
	switch {
	case slices.Contains(neverWritable, at.fsType):
		return probes.NotApplicable("%s is on %s, which is always read-only", p.Path, at.fsType)
	case at.readOnly == "":
		return p.checkUsage(ctx, p.Path, path, at, &p.usageLevels)
	case p.ExpectReadOnly:
		return probes.OK("%s is read-only, as expected", p.Path)
	}
	switch byDesign, err := p.readOnlyByDesign(t, at); {
	case err != nil:
		return probes.ResultFor(rootReasons, Unreadable, "%s is read-only; cannot determine whether that is intended: %v", p.Path, err)
	case byDesign:
		return probes.OK("%s is read-only by design", p.Path)
	}
	return probes.ResultFor(rootReasons, ReadOnly, "%s is mounted with the option %s", p.Path, at.readOnly).About(p.Path)
}

// readOnlyByDesign reports whether the root was mounted read-only on purpose, as on Container-Optimized OS. After an error the
// kernel changes only the filesystem's options, not the mount's. A host that is designed for it keeps its state on another
// filesystem, and its fstab does not specify a writable root.
func (p *rootProbe) readOnlyByDesign(t table, root mount) (bool, error) {
	if p.Path != "/" || root.readOnly != "ro" || root.writableMount {
		return false, nil
	}
	content, err := p.host.ReadFile("/etc/fstab")
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // such hosts often have none
		return false, err
	}
	if slices.ContainsFunc(fstab.Parse(string(content)), func(e fstab.Entry) bool { return e.Mountpoint == "/" && !e.Has("ro") }) {
		return false, nil
	}
	_, state, err := p.locate(t, "/var/lib")
	return err == nil && state.device != root.device && state.readOnly == "", nil
}

// checkUsage checks space and inodes. name is the path to show in the message.
func (p *rootProbe) checkUsage(ctx context.Context, name, path string, at mount, previous *usageLevels) health.Result {
	used, err := p.readUsage(ctx, at.fsType, p.host.Path(path))
	hangs := errors.Is(err, probes.ErrHung)
	if hangs {
		p.hungSince[name] = cmp.Or(p.hungSince[name], time.Now())
	} else {
		delete(p.hungSince, name)
	}
	remote := blockdev.IsNetworkFilesystem(strings.TrimPrefix(at.fsType, "fuse."))
	switch {
	case hangs && (remote || time.Since(p.hungSince[name]) < probes.HangLimit):
		return probes.ResultFor(rootReasons, Unresponsive, "statfs %s does not return in time", name).About(name)
	case hangs:
		return probes.ResultFor(rootReasons, Hung, "statfs %s hangs", name).About(name)
	case err != nil && remote:
		return probes.ResultFor(rootReasons, Unresponsive, "statfs %s: %v", name, cause(err)).About(name)
	case err != nil:
		return probes.ResultFor(rootReasons, Unreadable, "statfs %s: %v", name, cause(err)).About(name)
	}
	return p.evaluateUsage(name, previous, used)
}

// readUsage calls statfs directly for a local disk, and in the prober child process for a filesystem that may hang. An
// agent with an ordinary root filesystem therefore needs no child process.
func (p *rootProbe) readUsage(ctx context.Context, fsType, path string) (usage, error) {
	if p.files == nil || !mayHang(fsType) {
		return usageOf(path)
	}
	st, err := p.files.Statfs(ctx, path)
	return usageFrom(st), err
}

// neverWritable lists the filesystem types that are inherently read-only and always full.
var neverWritable = []string{"squashfs", "erofs", "iso9660", "cramfs", "romfs", "udf"}

func (p *rootProbe) evaluateUsage(name string, previous *usageLevels, u usage) health.Result {
	return health.First(previous.evaluate(rootReasons, name, p.UsageOptions, u), probes.OK("%s is writable and has free space and inodes", name))
}
