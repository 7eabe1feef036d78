package work

import (
	"context"
	"log/slog"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/systemd"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/logs"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Options configures a Worker.
type Options struct {
	Config config.Work
	// Node is the host's name, Version the agent's version, and Boot the current boot ID.
	Node, Version, Boot string
	Host                *hostfs.Root
	// Systemd is the connection to the host's systemd, or nil if the host has none.
	Systemd *systemd.Bus
	// Joined is true if a cluster manages the host's work. The desired state then arrives through SetHostWork.
	Joined bool
	// APIServer returns the address of the cluster's API server, or empty strings if it is unknown. It may be nil.
	APIServer func() (host, port string)
	// Key decrypts values that are sealed to this agent. It may be nil.
	Key plan.Opener
	// OnStatusChange is called when the result of Status changes. It must not block.
	OnStatusChange func()
	// IgnoredChecks are excluded from the health gate after an interrupt, for example the check of host work itself.
	IgnoredChecks []string
	// RunCheck requests an early run of a check. It must not block.
	RunCheck func(check string)
	// DropSamples discards cached measurements, so that the next check runs see the host as it is now. It may be nil.
	DropSamples func()
	// TestGPUs runs the load test of an attempt of a Maintenance. It returns when the GPUs are free again.
	TestGPUs func(ctx context.Context, id string, duration time.Duration) fettlev1alpha1.GPUTestResult
	// CheckLag returns how far the input of a check can lag behind the host. It may be nil.
	CheckLag func() time.Duration
	// OnTaskStart is passed to runner.Options.
	OnTaskStart func(ctx context.Context, nodeWright string, task stages.Task) (done func())
	// OnChange is called when the result of Work changes. It must not block.
	OnChange func()
	Log      *slog.Logger
}

// Worker applies packages to this host. It implements server.Worker.
type Worker struct {
	o Options
	// wake requests a reconcile pass.
	wake chan struct{}
	// requests are run between two passes.
	requests chan func()
	// done is closed when Run returns.
	done chan struct{}

	gate     *healthGate
	verifier verifier
	counts   stageCounters

	announcement announcement
	// wakeRunner is true if a postponed interrupt may start.
	wakeRunner atomic.Bool

	mu sync.Mutex
	// published is the value that Work returns. changed is closed and replaced when it changes.
	published api.Work
	changed   chan struct{}
	// revisions is incremented on each change of published.
	revisions int64
	// nextConfig is the configuration to apply before the next pass, or nil.
	nextConfig *config.Work
	// healthLimit is the HealthLimit of the active configuration.
	healthLimit time.Duration
	// snapshot is the HostWork as last read. storedStatus is its status from before the worker computed one, and status
	// is the one to write.
	snapshot     *plan.Snapshot
	storedStatus fettlev1alpha1.HostWorkStatus
	status       *fettlev1alpha1.HostWorkStatus
	// activeSpec is a copy of the cached spec for MissingConfigs.
	activeSpec plan.CachedSpec

	// Only the goroutine of Run uses the following fields.

	cause stopCause
	// reachedSystemd is true once systemd has responded.
	reachedSystemd bool
	env            *runnerEnv
	plan           plan.Plan
	drift          driftTracker
	// gpuTest is the latest load test, or nil.
	gpuTest *gpuTestRun
	// replies are sent after the next pass, for the requests that have run.
	replies []func()
}

// New returns a Worker. Call Run to start it.
func New(o Options) *Worker {
	w := &Worker{
		o: o, wake: make(chan struct{}, 1), requests: make(chan func()), done: make(chan struct{}), changed: make(chan struct{}),
		revisions: time.Now().UnixNano(), // avoids reusing a revision of an earlier process
	}
	w.gate = newHealthGate(filepath.Join(o.Config.StateDir, baselineFile), w.trigger, w.runChecksAfresh, o.Log)
	w.cause = stopCause{api.WorkIdle, Starting, "the agent has not read its plan yet"}
	if off, ok := w.offCause(context.Background()); ok {
		w.cause = off
	}
	w.publish()
	return w
}

// retryInterval is the delay before retrying a resource that could not be opened or written.
const retryInterval = 10 * time.Second

// Run reconciles until ctx is done. Running steps then continue, and the next agent waits for them.
func (w *Worker) Run(ctx context.Context) {
	defer close(w.done)
	var gpuTests sync.WaitGroup
	defer gpuTests.Wait()
	working, stopWork := context.WithCancel(ctx)
	defer stopWork()
	if err := (logs.Files{Host: w.o.Host, Logs: w.o.Config.LogRoot}).MakePrivate(); err != nil {
		w.o.Log.Warn("cannot make the logs of steps private", "error", err)
	}
	if err := execute.ProtectPackageDirs(w.o.Host, w.o.Config.PackageRoot, w.o.Log); err != nil {
		w.o.Log.Warn("cannot remove the write access of other users from package directories", "error", err)
	}
	for ctx.Err() == nil {
		w.applyConfig()
		if w.o.Config.Disabled { // only a restart enables work again
			stopWork()
			w.closeEnv(ctx)
		}
		delivered := w.latestSnapshot()
		again := w.reconcile(working)
		w.syncGPUTest(working, &gpuTests)
		w.publish()
		w.updateStatus(delivered)
		w.sendReplies()
		w.waitForEvent(ctx, again)
	}
	w.closeEnv(ctx)
}

// closeEnv releases the resources of host work. The context of reconcile must be done.
func (w *Worker) closeEnv(ctx context.Context) {
	if w.env == nil {
		return
	}
	w.env.close(ctx)
	w.env = nil
	w.plan = plan.Plan{}
}

// reconcile runs one pass and returns the maximum time until the next.
func (w *Worker) reconcile(ctx context.Context) (again time.Duration) {
	if off, ok := w.offCause(ctx); ok {
		w.setCause(off)
		return off.retryAfter()
	}
	if w.env == nil {
		w.env = newRunnerEnv(w)
	}
	if why := w.env.open(ctx); why != (stopCause{}) {
		w.setCause(why)
		if !w.reachedSystemd { // an idle agent must also find out whether it could work
			return retryInterval
		}
		return why.retryAfter()
	}
	if why := w.submitPlan(); why != (stopCause{}) {
		w.setCause(why)
		return why.retryAfter()
	}
	w.env.startRunner(ctx)
	if w.wakeRunner.Swap(false) {
		w.env.runner.Wake()
	}
	w.setCause(w.env.runningCause(w.plan))
	now := time.Now()
	again = min(w.recheck(ctx, now), w.gate.untilDeadline(w.o.Config.HealthLimit, now))
	if w.env.stepErr != nil {
		again = min(again, retryInterval)
	}
	if w.env.cache != nil {
		again = min(again, w.env.cache.untilExpiry(now))
	}
	return again
}

// waitForEvent blocks until a pass is requested, a request has run, the timeout expires or ctx is done.
func (w *Worker) waitForEvent(ctx context.Context, timeout time.Duration) {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-w.wake:
	case <-timer.C:
	case handle := <-w.requests:
		handle()
	}
}

// trigger requests a reconcile pass. It does not block.
func (w *Worker) trigger() {
	select {
	case w.wake <- struct{}{}:
	default: // a pass is already pending
	}
}

// HealthChanged passes the latest health report. It does not block.
func (w *Worker) HealthChanged(r health.Report) {
	w.gate.setReport(r)
	if w.verifier.setReport(r) {
		w.trigger()
	}
}

// SetChecks passes the configured checks. It does not block.
func (w *Worker) SetChecks(checks []health.Check) {
	w.verifier.setChecks(checks)
	w.trigger()
}

// CheckRan passes a check run after HealthChanged has passed its effect. It does not block.
func (w *Worker) CheckRan(check string, started time.Time, settled bool) {
	if w.verifier.setRun(check, checkRun{started, settled}) {
		w.trigger()
	}
}

// RecordResult passes the result and duration of one check run. It does not block.
func (w *Worker) RecordResult(check string, r health.Result, took time.Duration) {
	w.gate.recordRun(check, r.Verdict, time.Now().Add(-took))
}

// beforeInterrupt is called before a NodeWright interrupts the host. An error postpones the interrupt.
func (w *Worker) beforeInterrupt(nodeWright string) error {
	w.mu.Lock()
	waits := w.healthLimit > 0
	w.mu.Unlock()
	if !waits {
		return nil
	}
	return w.gate.saveBaseline(nodeWright)
}

// Configure applies a new configuration, except for settings that need a restart.
func (w *Worker) Configure(c config.Work) {
	w.mu.Lock()
	w.nextConfig = &c
	w.mu.Unlock()
	w.trigger()
}

func (w *Worker) applyConfig() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.nextConfig != nil {
		w.o.Config, w.nextConfig = *w.nextConfig, nil
	}
	if w.o.Joined { // in a cluster the controller runs the health gate, because the Node has more information than this agent
		w.o.Config.HealthLimit = 0
	}
	w.healthLimit = w.o.Config.HealthLimit
}
