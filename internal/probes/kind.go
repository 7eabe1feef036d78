package probes

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/gputest"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/ipmi"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/host/nvidia"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/host/unixgrpc"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// Probe performs the test behind one check.
//
// Run must return before ctx is done, or shortly after. The probe decides what an expired ctx means: a connection
// timeout, for example, is a verdict. Run is never called concurrently.
type Probe interface {
	Run(ctx context.Context) health.Result
}

// Func adapts a function to the Probe interface.
type Func func(ctx context.Context) health.Result

// Run calls f.
func (f Func) Run(ctx context.Context) health.Result { return f(ctx) }

// Watcher is a Probe that also detects changes between runs, for example through a netlink or D-Bus subscription.
type Watcher interface {
	Probe
	// Watch calls trigger to request an early run, and returns when ctx is done. The scheduler calls Watch once, in a
	// separate goroutine, and rate-limits the triggered runs. If the subscription fails or is lost, Watch retries with
	// backoff. Regular runs continue in the meantime.
	Watch(ctx context.Context, trigger func())
}

// Files makes file system calls that can hang. It runs them in a child process, so that a hang does not block the
// agent. Its methods return when ctx is done at the latest. Unless a method takes a host, paths refer to the agent's
// file system (see hostfs.Root.Path).
type Files interface {
	// Statfs calls statfs(2).
	Statfs(ctx context.Context, path string) (unix.Statfs_t, error)
	// WriteCheck creates a temporary file in dir, writes it, syncs it, and reads it back from the disk.
	WriteCheck(ctx context.Context, dir string) error
	// Read stats a host path and reads up to limit bytes if it is a regular file. Symlinks are resolved relative to the
	// host root.
	Read(ctx context.Context, host *hostfs.Root, path string, limit int) (File, error)
	// NVMeHealth returns the "SMART / Health Information" log page of an NVMe controller.
	NVMeHealth(ctx context.Context, device string) ([]byte, error)
	// MapperStatus queries the device mapper's control device for the type and status of a device's first target, in
	// the format of dmsetup status. It returns an empty string if the device has no target.
	MapperStatus(ctx context.Context, control, name string) (string, error)
}

// File is the result of Files.Read. Path is the host path with all symlinks resolved. Content holds the start of a
// regular file, up to the requested limit. Size is in bytes, and ModTime uses the file system's clock.
type File struct {
	Path    string
	Mode    fs.FileMode
	Size    int64
	ModTime time.Time
	Content []byte
}

// ErrHung is returned by Files when a call does not return in time. Further calls on the same path fail with it until
// the first call returns.
var ErrHung = errors.New("system call hangs")

// Env holds the dependencies that probes use to inspect the host.
type Env struct {
	// Host is the host's file system.
	Host *hostfs.Root
	// NodeName is the name of this host's Node object.
	NodeName string
	// Getenv reads the agent's environment.
	Getenv func(name string) string
	// Files makes file system calls that can hang.
	Files Files
	// Sockets holds the connections to gRPC servers on the host.
	Sockets *unixgrpc.Connections
	// Systemd is the connection to the host's systemd, or nil if there is none.
	Systemd *systemd.Bus
	// RecordedUnits replaces Systemd while a recording is made or replayed. It is nil if the host has no systemd.
	RecordedUnits UnitLister
	// NVIDIA provides access to the host's NVIDIA devices and driver.
	NVIDIA *nvidia.System
	// GPUTests starts CUDA, and has the results of load tests. It is nil in a recording or a replay.
	GPUTests *gputest.Tester
	// BMC reads the host's fan and power sensors. It may be nil.
	BMC ipmi.Source
	// Scheduled is true if the checks run repeatedly, so that a probe can leave a slow result to a later run.
	Scheduled bool
	// KernelLog is the host's kernel log, or nil if the agent does not read it.
	KernelLog *kmsg.Log
	// Baselines persists what checks have observed across agent restarts. If it is nil, nothing is persisted.
	Baselines *baselines.Store
	// Inventory holds the hardware that earlier boots had. It may be nil.
	Inventory *inventory.Store
	// StateDir is the agent's state directory, or "". In a container, it may be the only writable path on its filesystem.
	StateDir string
	// NamedStorage may be nil.
	NamedStorage *NamedStorage
	// Replacements is nil outside the running agent.
	Replacements *Replacements
	// APIServerOutage implements InOutage. It may be nil.
	APIServerOutage func(ctx context.Context) bool
	// Agent exposes the agent's internal state.
	Agent Agent
}

// UnitLister returns the states of systemd units; see systemd.Bus.Units.
type UnitLister interface {
	Units(ctx context.Context, names ...string) ([]systemd.Unit, error)
}

// Agent exposes the agent's internal state to its self-checks. Only the Watch functions block. A nil function means
// that there is no problem.
type Agent struct {
	// ConfigError returns why the latest configuration is invalid, or nil if it is active.
	ConfigError func() error
	// WatchConfig calls trigger whenever the result of ConfigError may have changed. It returns when ctx is done.
	WatchConfig func(ctx context.Context, trigger func())
	// RejectedConditions describes which condition types the API server does not allow the agent to write, and why. It
	// returns an empty string if all are accepted. WatchConfig also triggers when this changes.
	RejectedConditions func() string
	// Heartbeat returns the state of the agent's Lease.
	Heartbeat func() Heartbeat
	// WatchHeartbeat calls trigger whenever the result of Heartbeat may have changed. It returns when ctx is done.
	WatchHeartbeat func(ctx context.Context, trigger func())
	// Work returns the state of package work on the host.
	Work func() Work
	// WatchWork calls trigger whenever the result of Work may have changed. It returns when ctx is done.
	WatchWork func(ctx context.Context, trigger func())
}

// Work is the state of package work on the host, for the agent's self-check. Each field is a message, empty if there is
// nothing to report. The messages contain no numbers that change between runs.
type Work struct {
	// Off explains why the agent does no package work.
	Off string
	// StateLost describes state that was lost, Blocked what prevents progress, Invalid which manifests are invalid,
	// Failed what failed permanently, and Drifted what has changed since it was applied.
	StateLost, Blocked, Invalid, Failed, Drifted string
}

// Heartbeat is the state of the agent's Lease, for the agent's self-check.
type Heartbeat struct {
	// Joined is false if the agent runs without a cluster.
	Joined bool
	// Conflict is true if another running agent holds the Lease.
	Conflict bool
	// WritesRejected is true if the API server has rejected all node status writes for so long that the agent has
	// stopped renewing the Lease.
	WritesRejected bool
	// Impaired is true if Lease renewal has failed for at least two intervals.
	Impaired bool
	// TokenRejected is true if the API server has rejected the agent's token for at least two intervals.
	TokenRejected bool
	// Detail explains the problem. It contains no numbers that change between runs.
	Detail string
}

// Kind declares a kind of check.
type Kind struct {
	// Name identifies the kind in the configuration, e.g. "cni-config".
	Name string
	// Condition is the type of the Node condition it feeds.
	Condition string
	// Description states in one sentence what the check tests.
	Description string
	// Reads lists the files, calls and sockets that the check uses. Needs lists the privileges and host resources that
	// it requires. Costs describes the cost of one run.
	Reads, Needs, Costs string
	// Reasons lists the reasons that the probe can report in addition to Common.
	Reasons reasons.Table
	// Interval is the default time between runs, and Timeout the default time limit of one run.
	Interval, Timeout time.Duration
	Thresholds        health.Thresholds
	// FailureSpacing is the delay between the failing runs that turn a healthy check unhealthy. A longer delay
	// tolerates a service that is briefly down while it restarts. It is capped at the interval. Zero means one second.
	FailureSpacing time.Duration
	// PollWhileFatal makes a check run every second while it is fatal. It is for cheap checks whose repair sends no event.
	PollWhileFatal bool
	// NeverSkip keeps a regular run that closely follows an early one, so that runs are at most one interval apart.
	NeverSkip bool
	// Replayable is true if the check can evaluate a saved kernel log without the host that wrote it.
	Replayable bool
	// Template is true if the kind has no default instance. Each configuration entry that refers to the kind creates a
	// separately named check, e.g. an "exec" check named "raid-state".
	Template bool
	// Severity is the default limit of the verdict. If it is empty, there is none.
	Severity health.Severity
	// Replaceable is true if a check from a template may have this kind's name, and then replaces it. Set it for a new kind whose
	// name users may already have given to their own check.
	Replaceable bool
	// DependsOn lists the checks that must pass for this one to have a result; see health.Check.
	DependsOn []string
	// OffWith names a check. Where that check is disabled, this one is disabled by default.
	OffWith string
	// Clearing determines how a fatal verdict is cleared. If it is empty, passing runs clear it.
	Clearing health.Clearing
	// Profiles maps a profile name to settings that override the defaults on hosts with that profile. Each value is a
	// YAML mapping, such as {interval: 30s}.
	Profiles map[string]string

	options func() any
	build   func(env Env, options any) Probe
}

// Define completes a Kind with its options and its probe constructor. Options is a struct with strictyaml tags, and
// defaults returns its default value.
func Define[Options any](kind Kind, defaults func() Options, build func(Env, Options) Probe) Kind {
	kind.options = func() any { o := defaults(); return &o }
	kind.build = func(env Env, options any) Probe { return build(env, *options.(*Options)) }
	return kind
}

// NewOptions returns a pointer to the kind's options struct, filled with the defaults.
func (k Kind) NewOptions() any { return k.options() }

// ReasonProvider is implemented by options that add reasons to those of their kind, such as a user-defined reason.
type ReasonProvider interface{ CustomReasons() reasons.Table }

// Build creates a probe from options returned by NewOptions. Each result is validated against the kind's reasons. The
// returned probe is a Watcher if the underlying probe is one.
func (k Kind) Build(env Env, options any) Probe {
	if provider, ok := options.(ReasonProvider); ok {
		k.Reasons = slices.Concat(k.Reasons, provider.CustomReasons())
	}
	d := validatingProbe{kind: k, probe: k.build(env, options)}
	if w, ok := d.probe.(Watcher); ok {
		return validatingWatcher{validatingProbe: d, watcher: w}
	}
	return d
}

// validatingWatcher is a validatingProbe that also implements Watcher.
type validatingWatcher struct {
	validatingProbe
	watcher Watcher
}

func (w validatingWatcher) Watch(ctx context.Context, trigger func()) { w.watcher.Watch(ctx, trigger) }

// validatingProbe wraps a probe and replaces results that fail Kind.ValidateResult with an Unknown result.
type validatingProbe struct {
	kind  Kind
	probe Probe
}

func (d validatingProbe) Run(ctx context.Context) health.Result {
	r := d.probe.Run(ctx)
	if err := d.kind.ValidateResult(r); err != nil {
		return health.Result{Verdict: health.Unknown, Reason: ReasonUndeclared, Message: err.Error()}
	}
	return r
}

// ValidateResult returns an error unless the result's reason is in the kind's table or in Common, and its verdict
// matches the reason's severity.
func (k Kind) ValidateResult(r health.Result) error {
	if r.Verdict == health.OK && k.Reasons.Has(r.Reason) && k.Reasons.Find(r.Reason).Severity == reasons.Info {
		return nil
	}
	switch r.Verdict {
	case health.OK, health.NotApplicable:
		if r.Reason != map[health.Verdict]string{health.OK: health.ReasonOK, health.NotApplicable: health.ReasonNotApplicable}[r.Verdict] {
			return fmt.Errorf("check %s returned verdict %s with reason %q", k.Name, r.Verdict, r.Reason)
		}
		return nil
	}
	table := k.Reasons
	if !table.Has(r.Reason) {
		table = Common
	}
	if !table.Has(r.Reason) {
		return fmt.Errorf("check %s returned undeclared reason %q", k.Name, r.Reason)
	}
	if want := verdictOf(table.Find(r.Reason).Severity); want != r.Verdict {
		return fmt.Errorf("check %s returned reason %q with verdict %s, expected %s", k.Name, r.Reason, r.Verdict, want)
	}
	return nil
}
