package storage

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/fstab"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// mountReasons is part of the public API.
var mountReasons = slices.Concat(reasons.Table{
	missing,
	{Name: WrongSource, Severity: reasons.Fatal, Description: "the mount has a different source than expected", Action: "see the message; correct the mount or the check's options"},
	{Name: WrongFSType, Severity: reasons.Fatal, Description: "the mount has a different filesystem type than expected", Action: "see the message; correct the mount or the check's options"},
	readOnly,
	{Name: WrongOptions, Severity: reasons.Fatal, Description: "the mount has different options than expected", Action: "see the message; correct the mount or the check's options"},
	hung,
	{Name: Failing, Severity: reasons.Fatal, Description: "statfs fails on the filesystem", Action: "check whether the server, process or device behind the mount is gone; unmount it and mount it again"},
	{Name: Frozen, Severity: reasons.Fatal, Description: "statfs succeeds, but writes to the filesystem hang", Action: "check whether it was frozen for a snapshot and not thawed, or whether its device blocks writes"},
	{Name: NotWritable, Severity: reasons.Fatal, Description: "a test file could not be created, written, synced and read back", Action: "see the message, and search the kernel log for I/O errors"},
}, usageReasons, reasons.Table{
	unreadable,
	{Name: NotCheckable, Severity: reasons.Unknown, Description: "the agent sees a different filesystem at the path than the host does, or is not allowed to write to it", Action: "mount the path into the agent's container, writable if writeCheck is set; or check the sandboxing options of the agent's systemd unit"},
})

// Values of the access option.
const (
	accessReadWrite = "readWrite"
	accessReadOnly  = "readOnly"
	accessAny       = "any"
)

// MountOptions configures a mount check. A threshold of 0 is disabled.
type MountOptions struct {
	Path       string   `key:"path" doc:"the mount point as it appears in the mount table, without symbolic links" is:"abspath"`
	Optional   bool     `key:"optional" doc:"do not fail if nothing is mounted at the path"`
	Source     string   `key:"source" doc:"the expected source: as it appears in the mount table, as a link in /dev/disk, or as UUID=, LABEL=, PARTUUID= or PARTLABEL= with a value; empty accepts any source"`
	FSType     string   `key:"fsType" doc:"the expected filesystem type; empty accepts any type"`
	Access     string   `key:"access" doc:"the access that the mount must allow; readWrite detects a filesystem that became read-only after an error" oneof:"readWrite,readOnly,any"`
	Options    []string `key:"options" doc:"options that the mount must have, as they appear in the mount table, e.g. nodev"`
	WriteCheck bool     `key:"writeCheck" doc:"write, sync and read back a small temporary file, unless the host has kernel.hung_task_panic"`
	UsageOptions
}

// NamedStorage implements probes.StorageNamer.
func (o MountOptions) NamedStorage() []string { return []string{o.Path, o.Source} }

// Validate reports missing, malformed and contradictory options.
func (o MountOptions) Validate(report func(detail, allowed string, keys ...string)) {
	if o.Path == "" {
		report("is missing", `an absolute path without ".."`, "path")
	} else if path.Clean(o.Path) != o.Path {
		report(fmt.Sprintf("%q is not a clean path", o.Path), path.Clean(o.Path), "path")
	}
	if o.WriteCheck && o.Access == accessReadOnly {
		report("cannot succeed on a mount that must be read-only", "false with access: readOnly", "writeCheck", "access")
	}
	for i, option := range o.Options {
		if option == "" || strings.ContainsAny(option, ", ") {
			report(fmt.Sprintf("%q is not a single option", option), "e.g. nodev", fmt.Sprintf("options[%d]", i))
		}
		if o.Access == accessReadWrite && option == "ro" {
			report(`"ro" contradicts access: readWrite`, "access: readOnly", fmt.Sprintf("options[%d]", i), "access")
		}
	}
	o.UsageOptions.Validate(report)
}

// Mount is the "mount" kind. It verifies that a filesystem is mounted as expected, responds, is writable, and has free
// space and inodes.
//
// The mount's properties come from the host's mount table; see hostMountTable. The mount itself is accessed only from
// the prober child process, with statfs and the optional write check. A call that does not return within the timeout is
// reported as a failure of the mount.
var Mount = probes.Define(probes.Kind{
	Name:        "mount",
	Condition:   "fettle.dev/StorageReady",
	Description: "Checks that a filesystem is mounted as expected, responds, accepts writes, and has free space and inodes.",
	Reads:       "the mount table, statfs(2), and a test file if writeCheck is set",
	Needs:       "the path, writable for writeCheck",
	Costs:       "one read of the mount table, and calls in the long-lived prober child process",
	Reasons:     mountReasons,
	Interval:    60 * time.Second,
	Timeout:     10 * time.Second,
	Thresholds:  health.Thresholds{Failure: 2, Success: 1},
	Template:    true,
}, func() MountOptions {
	return MountOptions{
		Access:       accessReadWrite,
		UsageOptions: defaultUsageOptions,
	}
}, func(env probes.Env, o MountOptions) probes.Probe {
	p := &mountProbe{host: env.Host, files: env.Files, MountOptions: o}
	p.watch.follow(o.Path)
	return p
})

type mountProbe struct {
	host  *hostfs.Root
	files probes.Files
	MountOptions
	usageLevels
	watch mountWatch
}

// Watch triggers a run when a filesystem is mounted or unmounted.
func (p *mountProbe) Watch(ctx context.Context, trigger func()) { p.watch.run(ctx, p.host, trigger) }

func (p *mountProbe) Run(ctx context.Context) health.Result {
	t, err := hostMountTable(p.host)
	if err != nil {
		return probes.ResultFor(mountReasons, Unreadable, "%v", err)
	}
	at := t.at(p.Path)
	if at != nil && at.FSType == "autofs" {
		// Access the path to trigger the automount. The checks below evaluate the outcome.
		_, _ = p.statfs(ctx)
		if t, err = hostMountTable(p.host); err != nil {
			return probes.ResultFor(mountReasons, Unreadable, "%v", err)
		}
		at = t.at(p.Path)
	}
	switch {
	case at == nil && p.Optional:
		return probes.NotApplicable("nothing is mounted at %s", p.Path)
	case at == nil:
		return probes.ResultFor(mountReasons, Missing, "nothing is mounted at %s", p.Path).About(p.Path)
	}
	wrong := p.compareMount(t, at, fstab.Device(p.host, p.Source))
	mayWrite := wrong.Reason != WrongSource && wrong.Reason != WrongFSType
	return health.First(wrong, p.checkAccess(ctx, at, mayWrite))
}

// checkAccess tests that a mount responds, and has free space.
func (p *mountProbe) checkAccess(ctx context.Context, at *mountinfo.Info, mayWrite bool) health.Result {
	if p.files == nil {
		return probes.ResultFor(mountReasons, NotCheckable, "%s cannot be checked: no prober process is available", p.Path).About(p.Path)
	}
	st, err := p.statfs(ctx)
	if reason, detail := evaluateStatfs(at.FSType, st, err); reason != "" {
		return probes.ResultFor(mountReasons, reason, "%s: %s", p.Path, detail).About(p.Path)
	}
	var write health.Result
	if p.WriteCheck && mayWrite && !panicsForHungTasks(p.host) {
		if reason, detail := p.evaluateWrite(p.files.WriteCheck(ctx, p.host.Path(p.Path))); reason != "" {
			write = probes.ResultFor(mountReasons, reason, "%s: %s", p.Path, detail).About(p.Path)
		}
	}
	if slices.Contains(neverWritable, at.FSType) {
		return health.First(write, probes.OK("%s is mounted as expected", p.Path))
	}
	full := p.evaluate(mountReasons, p.Path, p.UsageOptions, usageFrom(st))
	return health.First(write, full, probes.OK("%s is mounted as expected and has free space and inodes", p.Path))
}

// statfs uses at most half of the run's remaining time, and leaves the rest for the later steps.
func (p *mountProbe) statfs(ctx context.Context) (unix.Statfs_t, error) {
	if deadline, has := ctx.Deadline(); has {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	return p.files.Statfs(ctx, p.host.Path(p.Path))
}

// compareMount returns how a mount table entry differs from the options, or the zero Result. device is the resolved path of a
// source that is a symlink.
func (o MountOptions) compareMount(t table, at *mountinfo.Info, device string) (all health.Result) {
	differs := func(applies bool, reason, detail string) {
		if applies {
			all = health.First(all, probes.ResultFor(mountReasons, reason, "%s %s", o.Path, detail).About(o.Path))
		}
	}
	readOnlyOption := t.readOnlyOption(at)
	differs(o.Source != "" && at.Source != o.Source && at.Source != device, WrongSource, "is "+at.Source+", not "+o.Source)
	differs(o.FSType != "" && at.FSType != o.FSType, WrongFSType, "is of type "+at.FSType+", not "+o.FSType)
	differs(o.Access == accessReadWrite && readOnlyOption != "", ReadOnly, "is mounted with the option "+readOnlyOption)
	differs(o.Access == accessReadOnly && readOnlyOption == "", WrongOptions, "is writable, but must be read-only")
	for _, option := range o.Options {
		differs(!slices.Contains(optionsOf(at), option), WrongOptions, "is mounted without the option "+option)
	}
	return all
}

// backendErrors lists the errors of a filesystem that has lost its server, process or device.
var backendErrors = []error{unix.ENOTCONN, unix.ESTALE, unix.EIO, unix.ESHUTDOWN, unix.EHOSTDOWN, unix.ENXIO, unix.ENODEV, unix.ECONNABORTED, unix.ETIMEDOUT, unix.EUCLEAN}

// evaluateStatfs returns the problem that a statfs result indicates, if any. A sandboxed agent may see an empty tmpfs
// in place of the host's filesystem.
func evaluateStatfs(fsType string, st unix.Statfs_t, err error) (reason, detail string) {
	switch {
	case err == nil && st.Type == unix.TMPFS_MAGIC && fsType != "tmpfs" && fsType != "devtmpfs":
		return NotCheckable, "the agent sees a tmpfs, but the host has " + fsType
	case err == nil:
		return "", ""
	case errors.Is(err, probes.ErrHung):
		return Hung, "statfs hangs"
	case isAny(err, backendErrors...):
		return Failing, fmt.Sprintf("statfs: %v", cause(err))
	default:
		return Unreadable, fmt.Sprintf("statfs: %v", cause(err))
	}
}

// evaluateWrite distinguishes write failures of the filesystem from restrictions that apply only to the agent.
func (p *mountProbe) evaluateWrite(err error) (reason, detail string) {
	var step string
	if at := pathError(err); at != nil {
		step = at.Op + " it: "
	}
	switch {
	case err == nil:
		return "", ""
	case errors.Is(err, probes.ErrHung):
		return Frozen, "statfs succeeds, but writes hang"
	case errors.Is(err, unix.EACCES), errors.Is(err, unix.EPERM), errors.Is(err, unix.EROFS) && !p.host.IsProcessRoot():
		return NotCheckable, "the agent may not write there: " + step + cause(err).Error()
	case pathError(err) == nil:
		return Unreadable, err.Error()
	default:
		return NotWritable, step + cause(err).Error()
	}
}
