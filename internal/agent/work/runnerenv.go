package work

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/agent/work/plandir"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/hostlayout"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/format"
	"github.com/fettle-dev/fettle/internal/packages/image"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/space"
	"github.com/fettle-dev/fettle/internal/statefile"
)

// runnerEnv holds the resources that host work needs. They are opened one by one, and a failed one is retried in the
// next pass.
type runnerEnv struct {
	w *Worker
	// lock keeps other agents out of the state directory.
	lock *statefile.DirLock
	// plans is the source of the desired state: planDir on a standalone host, and cache in a cluster.
	plans   planSource
	planDir *plandir.Directory
	cache   *specCache
	runner  *runner.Runner
	step    installedStep
	// stepErr is why fettle-step could not be installed at the time stepTried, or nil.
	stepErr   error
	stepTried time.Time
	// watching is true once the plan source is watched, ready once steps can run, and started once the runner has been
	// started.
	watching, ready, started bool
	// submitted has the work last passed to the runner, by NodeWright.
	submitted map[string]execute.Work
	// serviceEnv has the last known address of the API server.
	serviceEnv map[string]string

	wg   sync.WaitGroup
	stop context.CancelFunc
}

// planSource provides the desired state of the host.
type planSource interface {
	// IsEmpty reports whether there is no work, and no removed work that left anything on the host.
	IsEmpty() bool
	Plan(facts plan.Facts, o plan.Options) (plan.Plan, error)
	// Faults returns the errors of manifests that were rejected.
	Faults() []plan.ManifestError
	// Run keeps the source up to date until ctx is done, and calls changed after each update.
	Run(ctx context.Context, changed func())
}

func newRunnerEnv(w *Worker) *runnerEnv {
	return &runnerEnv{w: w, stop: func() {}, submitted: map[string]execute.Work{}}
}

// open opens the resources that are not open yet. It stops early if there is no work.
func (s *runnerEnv) open(ctx context.Context) stopCause {
	if s.plans == nil {
		if why := s.lockAndLoad(); why != (stopCause{}) {
			return why
		}
	}
	if err := s.openRunner(); err != nil {
		if !s.exists(runner.StateFile) && s.plans.IsEmpty() && !s.hasWork() {
			return s.idleCause()
		}
		return readErrorCause(err)
	}
	// Watch only after the runner state is loaded: a removed manifest is kept if it left anything on the host.
	s.watch(ctx)
	if s.plans.IsEmpty() && !s.runner.HasState() {
		return s.idleCause()
	}
	if !s.ready {
		if why := s.prepareSteps(ctx); why != (stopCause{}) {
			return why
		}
	}
	if err := s.runner.StoreError(); err != nil {
		return blocked(StateUnusable, err)
	}
	return stopCause{}
}

func (s *runnerEnv) statePath(name string) string { return filepath.Join(s.w.o.Config.StateDir, name) }

func (s *runnerEnv) exists(name string) bool {
	_, err := os.Lstat(s.statePath(name))
	return err == nil
}

// lockAndLoad locks the state directory and loads the stored plan.
func (s *runnerEnv) lockAndLoad() stopCause {
	o := s.w.o
	if s.lock == nil {
		lock, err := statefile.Lock(o.Config.StateDir)
		switch {
		case errors.Is(err, statefile.ErrInUse):
			return blocked(AnotherAgent, fmt.Errorf("%w; check whether another agent is running on this host, as a service or in a pod", err))
		case err != nil && !s.hasWork():
			return s.idleCause()
		case err != nil:
			return blocked(StateUnusable, err)
		}
		s.lock = lock
	}
	if o.Joined {
		return s.loadSpecCache()
	}
	if _, err := plandir.ReadStore(o.Config.StateDir); err != nil { // Open would move a damaged file aside and start empty
		return readErrorCause(fmt.Errorf("read stored plan: %w", err))
	}
	progress := func(nodeWright string) plan.Progress { return s.progress(nodeWright, nodewright.UIDOf(nodeWright)) }
	opened, err := plandir.Open(plandir.Options{Dir: o.Config.PlanDir, StateDir: o.Config.StateDir, Progress: progress, Log: o.Log})
	if err != nil {
		return readErrorCause(err)
	}
	s.plans, s.planDir = opened, opened
	return stopCause{}
}

// loadSpecCache loads the cached HostWork spec.
func (s *runnerEnv) loadSpecCache() stopCause {
	opened := &specCache{dir: s.w.o.Config.StateDir, latest: s.w.latestSnapshot, progress: s.progress, key: s.w.o.Key}
	if opened.key == nil {
		opened.key = noKey{}
	}
	if err := opened.load(); err != nil {
		return readErrorCause(err)
	}
	s.plans, s.cache = opened, opened
	return stopCause{}
}

// idleCause returns the cause to report when there is no work, or the HostWork was rejected.
func (s *runnerEnv) idleCause() stopCause {
	if why := s.rejectionCause(); why != (stopCause{}) {
		return why
	}
	return s.w.idleCause()
}

// rejectionCause returns the cause if the whole HostWork was rejected, and the zero value otherwise.
func (s *runnerEnv) rejectionCause() stopCause {
	if s.cache == nil {
		return stopCause{}
	}
	switch rejection := s.cache.withLatest().Rejection; rejection.Reason {
	case "":
		return stopCause{}
	case plan.ForeignHostWork: // resolves without intervention
		return stopCause{api.WorkIdle, rejection.Reason, rejection.Message}
	default:
		return stopCause{api.WorkBlocked, rejection.Reason, rejection.Message}
	}
}

// hasWork reports whether there may be any work for this host.
func (s *runnerEnv) hasWork() bool {
	if s.w.o.Joined {
		d := s.w.latestSnapshot()
		return d != nil && len(plan.CachedSpec{}.Update(*d).Work) > 0
	}
	sources, _, err := plandir.Read(s.w.o.Config.PlanDir)
	return err != nil || len(sources) > 0
}

// errStateMissing means that one of the state files is missing.
var errStateMissing = errors.New("the record of work on this host is incomplete")

// readErrorCause returns the cause for an error in reading the state.
func readErrorCause(err error) stopCause {
	if errors.Is(err, statefile.ErrDamaged) || errors.Is(err, errStateMissing) {
		return stopCause{api.WorkStateLost, StateLost, err.Error()}
	}
	return blocked(StateUnusable, err)
}

// openRunner loads or creates the runner state. The plan file and the runner state are created together, so if only one
// exists, the other was lost.
func (s *runnerEnv) openRunner() error {
	if s.runner != nil {
		return nil
	}
	plan := s.planFile()
	if plan != "" && !s.exists(runner.StateFile) {
		return fmt.Errorf("%w: %s exists, but %s is missing", errStateMissing, s.statePath(plan), s.statePath(runner.StateFile))
	}
	o := s.w.o
	opened, err := runner.New(runner.Options{
		Host: o.Host, Units: o.Systemd, StateDir: o.Config.StateDir, Root: o.Config.PackageRoot, Logs: o.Config.LogRoot,
		Registry: newRegistry(o.Config.Images, o.Host, o.Systemd, o.Version, s.cache), Boot: o.Boot, Uptime: uptime, Log: o.Log,
		Reserve: int64(o.Config.Images.Reserve), WatchedDirs: func() []string { return WatchedDirs(o.Config.Images, o.Host) },
		OnChange: func(string) { s.w.trigger() }, BeforeInterrupt: s.beforeInterrupt, OnTaskEnd: s.w.counts.record, OnTaskStart: o.OnTaskStart,
		BeforeReboot: s.w.beforeReboot, IgnoreInhibitors: o.Config.IgnoreInhibitors, ReapplyOnReboot: o.Config.ReapplyOnReboot,
	})
	if err != nil {
		return err
	}
	if plan == "" && opened.HasState() {
		return fmt.Errorf("%w: %s exists, but the stored plan is missing", errStateMissing, s.statePath(runner.StateFile))
	}
	s.w.gate.load()
	s.runner = opened
	return nil
}

// WatchedDirs returns the value of space.Reserve.Watched. A reserve that the user has changed replaces the kubelet's thresholds.
func WatchedDirs(c config.Images, host *hostfs.Root) (all []string) {
	if c.Reserve != space.DefaultReserve {
		return nil
	}
	for _, dir := range hostlayout.ReadDirs(host).Watched() {
		if resolved, err := host.Resolve(dir); err == nil {
			all = append(all, host.Path(resolved))
		}
	}
	return all
}

// planFile returns the name of the stored plan file, or "" if there is none. A host that has joined a cluster may still
// have its standalone file.
func (s *runnerEnv) planFile() string {
	for _, name := range []string{SpecCacheFile, plandir.StoreFile} {
		if s.exists(name) {
			return name
		}
	}
	return ""
}

// recover starts over after the state was lost. It moves the remaining state files aside, because partial state would
// be misleading. The progress of packages is then derived from the files on the host.
func (s *runnerEnv) recover() error {
	for _, name := range []string{plandir.StoreFile, SpecCacheFile, runner.StateFile} {
		if s.exists(name) {
			backup, err := statefile.SetAside(s.statePath(name))
			if err != nil {
				return err
			}
			s.w.o.Log.Warn("moved state file aside for recovery", "file", s.statePath(name), "kept", backup)
		}
	}
	s.plans, s.planDir, s.cache = nil, nil, nil
	return nil
}

// uptime returns the time since boot, including time in suspend.
func uptime() time.Duration {
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_BOOTTIME, &now) // every kernel that Go supports has this clock
	return time.Duration(now.Nano())
}

// watch keeps the plan source up to date until close is called.
func (s *runnerEnv) watch(ctx context.Context) {
	if s.watching {
		return
	}
	s.watching = true
	ctx, s.stop = context.WithCancel(ctx)
	s.wg.Go(func() { s.plans.Run(ctx, s.w.trigger) })
}

// systemdTimeout limits a query to systemd.
const systemdTimeout = 10 * time.Second

// imagesDir, in the state directory, contains the unpacked images.
const imagesDir = "images"

// prepareSteps sets up what the runner needs to run steps: systemd, the image store and fettle-step. The reboot of a Maintenance
// does not need fettle-step.
func (s *runnerEnv) prepareSteps(ctx context.Context) stopCause {
	o := s.w.o
	if s.runner.Images == nil {
		userspace, err := queryUserspace(ctx, o.Systemd)
		if err != nil {
			return blocked(SystemdUnreachable, err)
		}
		s.w.reachedSystemd = true
		limits := image.Limits{Bytes: int64(o.Config.Images.MaxSize), Entries: o.Config.Images.MaxEntries}
		store, err := image.Open(s.statePath(imagesDir), limits)
		if err != nil {
			return blocked(StoreUnusable, err)
		}
		s.runner.Images, s.runner.Userspace = store, userspace
	}
	optional := s.runsWithoutStep()
	if !optional || s.stepErr == nil || time.Since(s.stepTried) >= retryInterval {
		s.step, s.stepErr = installStep(ctx, o)
		s.stepTried = time.Now()
	}
	switch {
	case s.stepErr == nil:
		s.runner.StepBinary, s.ready = s.step.path, true // no work that reads it has been submitted
	case !optional:
		return blocked(StepUnusable, s.stepErr)
	}
	return stopCause{}
}

// runningCause returns the cause to report after a plan was submitted. It is the zero value if the plan can run.
func (s *runnerEnv) runningCause(submitted plan.Plan) stopCause {
	if s.stepErr != nil && len(submitted.NodeWrights) == 0 && !s.plans.IsEmpty() {
		return blocked(StepUnusable, s.stepErr)
	}
	return s.rejectionCause()
}

// startRunner starts the runner. The runner must already have all work, so that it accounts for one NodeWright's
// running stages before another interrupts the host.
func (s *runnerEnv) startRunner(ctx context.Context) {
	if s.started {
		return
	}
	s.started = true
	s.wg.Go(func() {
		if err := s.runner.Start(ctx); err != nil {
			s.w.o.Log.Error("package runner stopped", "error", err)
		}
	})
}

func queryUserspace(ctx context.Context, bus *systemd.Bus) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, systemdTimeout)
	defer cancel()
	return bus.UserspaceID(ctx)
}

// facts describes the host for package plan. It keeps the API server's address while a kubeconfig is being rewritten.
func (s *runnerEnv) facts() plan.Facts {
	o := s.w.o
	if o.Joined && o.APIServer != nil {
		if env := format.ServiceEnv(o.APIServer()); env != nil {
			s.serviceEnv = env
		}
	}
	facts := Facts(o.Config, o.Node)
	facts.ServiceEnv = s.serviceEnv
	return facts
}

// progress returns the progress of a NodeWright for package plan. It is called once the plan source is watched. The
// health gate must be read last: its baseline is saved before an interrupt starts, so in the other order an interrupt
// between the two reads would count as recovered.
func (s *runnerEnv) progress(nodeWright, uid string) plan.Progress {
	unchecked := s.unchecked(nodeWright, uid)
	host, reboot := s.runner.StateOf(nodeWright, uid)
	unchecked = cmp.Or(unchecked, s.unchecked(nodeWright, uid)) // the runner may have set or cleared it since the first read
	why, _ := s.w.gate.waiting(nodeWright)
	return plan.Progress{Host: host, Reboot: reboot, Unsettled: why, Unchecked: unchecked, Running: s.runner.RunningMaintenance()}
}

// unchecked returns why the packages of a NodeWright do not count as complete on the host's Node, or "".
func (s *runnerEnv) unchecked(nodeWright, uid string) string {
	if s.cache == nil {
		return ""
	}
	return s.runner.Unchecked(nodeWright, uid, string(s.cache.withLatest().NodeUID))
}

// close waits for the background goroutines and releases all resources.
func (s *runnerEnv) close(ctx context.Context) {
	s.stop()
	s.wg.Wait()
	s.step.unmount(ctx, s.w.o)
	_ = s.lock.Close() // safe on a nil lock
}
