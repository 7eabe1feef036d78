package agent

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/config/reload"
	"github.com/fettle-dev/fettle/internal/agent/credential"
	"github.com/fettle-dev/fettle/internal/agent/evidence"
	"github.com/fettle-dev/fettle/internal/agent/hardware"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/server"
	"github.com/fettle-dev/fettle/internal/agent/work"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/nodewright/sealing"
	"github.com/fettle-dev/fettle/internal/probes"
	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/internal/probes/inventory"
	"github.com/fettle-dev/fettle/internal/probes/kernellog"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
)

// components holds the parts of a running agent. They are connected only through the callbacks that assemble sets.
type components struct {
	o           Options
	env         probes.Env
	closeEnv    func()
	runtime     *runtimeWatch
	hardware    *hardware.Tracker
	gpuPods     *gpuPodWatch
	tokens      *credential.Renewer
	cluster     *cluster
	health      *healthLoop
	healthStore *healthStore
	notifier    *notifier
	watchdog    watchdog
	statusStore *server.HealthStore
	server      *server.Server
	work        *work.Worker
	// configChanged fires after each read of the configuration file, and when the set of rejected condition types
	// changes. workChanged fires when the status of host work changes.
	configChanged, workChanged broadcaster
}

// assemble creates the components. run starts them, and close releases their resources. stateDir is empty if there is
// no state directory.
func assemble(o Options, host *hostfs.Root, stateDir string, self fettlev1alpha1.HostAgent, key *sealing.Key) *components {
	p := &components{
		o:           o,
		tokens:      credential.New(credential.Options{StateDir: stateDir, Node: o.NodeName, Log: o.Log}),
		statusStore: server.NewHealthStore(),
	}
	p.env, p.closeEnv = NewProbeEnv(host, o.Getenv, o.Log)
	p.env.NodeName = o.NodeName
	p.env.Scheduled = true
	p.env.Replacements = &probes.Replacements{}
	if stateDir != "" {
		p.env.KernelLog.PersistTo(filepath.Join(stateDir, "kernel-log.json"), self.BootID)
		p.env.Baselines = baselines.Open(filepath.Join(stateDir, baselinesFile), self.BootID, o.Log)
		kernellog.NoteStart(p.env.Baselines, time.Now())
		p.env.Inventory = inventory.Open(stateDir, host, o.Log)
		p.env.StateDir = stateDir
	}
	p.env.GPUTests = p.newGPUTester(stateDir)
	p.env.Agent = p.agentState()
	p.env.APIServerOutage = func(ctx context.Context) bool { return p.cluster.inOutage(ctx) }
	p.work = p.newWorker(host, self, key)
	progress := func() uint64 { return p.health.scheduler.Progress() }
	awake := func() bool { return p.health.scheduler.Awake() }
	onNodeUID := func(node types.UID) { p.health.scheduler.Reseed(string(node)) }
	var onLabels func(map[string]string, bool)
	var overlayLabels func() []string
	if o.Configuration != nil {
		onLabels = o.Configuration.SetLabels
		overlayLabels = o.Configuration.OverlayLabels
	}
	p.cluster = newCluster(clusterOptions{
		node: o.NodeName, self: self, source: kubeclient.NewSource(o.Config.Kubeconfig, o.Getenv, host.ReadFile), stateDir: stateDir, heartbeat: o.Config.Heartbeat,
		tokens: p.tokens, progress: progress, onNodeUID: onNodeUID, onLabels: onLabels, awake: awake, worker: p.work, onRejections: p.configChanged.notify, log: o.Log,
		onHost: p.obeyHost, overlayLabels: overlayLabels,
	})
	p.notifier = newNotifier(progress, p.cluster.status)
	p.watchdog = watchdog{progress: progress, onStall: func() { exitStalled(o.Log, os.Stderr, os.Exit) }}
	p.runtime = newRuntimeWatch(o, p.env, p.work.Work, p.cluster.setRuntime)
	p.hardware = p.newHardwareTracker(stateDir)
	p.gpuPods = newGPUPodWatch(p.listGPUPods, o.Log)
	store, restored := openHealthStore(stateDir, o.Log)
	p.healthStore = store
	scheduled, checks := p.buildChecks(o.Config.Checks)
	p.statusStore.SetChecks(checks)
	p.work.SetChecks(checks)
	var started time.Time    // start of the check run whose result is being processed
	var counts health.Counts // of the last report
	p.health = newHealthLoop(healthLoopOptions{
		scheduled: scheduled, checks: checks, seed: o.NodeName, saved: restored, boot: health.Boot{ID: self.BootID, Age: bootAge()}, log: o.Log,
		shortages: p.env.Inventory.Shortages, gpuTest: p.env.GPUTests.Status,
		onReport: func(r health.Report) {
			p.cluster.setReport(r)
			p.notifier.setReport(r)
			p.statusStore.SetReport(r)
			p.work.HealthChanged(r)
			if r.Counts != counts { // a device or the first NVML sample may have come or gone
				counts = r.Counts
				p.hardware.Refresh()
			}
		},
		onRun:        func(name string, settled bool) { p.work.CheckRan(name, started, settled) },
		onTransition: p.cluster.emitTransition,
		onGPUFaults:  p.gpuPods.setFaults,
		onLatchLost:  p.cluster.emitLatchLost,
		save:         store.queue,
		waitSaved:    store.waitSaved,
	})
	p.health.scheduler.OnResult = func(name string, took time.Duration, r health.Result) {
		p.statusStore.RecordRun(name, r, time.Now(), took)
		p.work.RecordResult(name, r, took)
		started = time.Now().Add(-took)
	}
	p.server = server.New(server.Options{
		Socket: o.Config.Endpoints.Socket, MetricsAddress: o.Config.Endpoints.MetricsAddress, StatusFile: o.Config.Endpoints.StatusFile,
		PprofAddress: o.Config.Endpoints.PprofAddress,
		Agent: api.Agent{
			Version: self.Version, ID: self.ID, Node: o.NodeName, Mode: self.Mode, PID: os.Getpid(),
			StartedAt: self.StartedAt.Time, BootID: self.BootID, PublicKey: self.PublicKey,
		},
		Store:         p.statusStore,
		Source:        statusSource{awake: awake, configuration: p.configuration, cluster: p.cluster.view, credential: p.credential},
		Hardware:      p.hardware.Current,
		Work:          p.work,
		GPUs:          p.env.NVIDIA,
		ClearFlapping: p.clearFlapping,
		ClearFaults:   p.clearFaults,
		Log:           o.Log,
	})
	return p
}

// buildChecks is catalogue.Build, with evidence for the faults of hardware.
func (p *components) buildChecks(configured []config.Check) ([]scheduler.Check, []health.Check) {
	p.env.GPUTests.Configure(GPUTestSettings(configured))
	scheduled, checks := catalogue.Build(configured, p.env)
	sources := evidence.Sources{Hardware: p.hardware.Current, KernelLog: p.env.KernelLog, Baselines: p.env.Baselines}
	for i, s := range scheduled {
		at := slices.IndexFunc(configured, func(c config.Check) bool { return c.Settings.Name == s.Name })
		scheduled[i].Probe = sources.Wrap(s.Name, configured[at].Kind.Reasons, s.Probe)
	}
	return scheduled, checks
}

func (p *components) newHardwareTracker(stateDir string) *hardware.Tracker {
	return hardware.NewTracker(hardware.Options{
		Host: p.env.Host, GPUs: p.env.NVIDIA, StateDir: stateDir, Acceptance: p.env.Inventory.Acceptance, Log: p.o.Log,
		Inventory: p.env.Inventory, OnReplace: p.forgetReplaced,
		OnChange: func(h *fettlev1alpha1.HostHardware) {
			p.health.setHardware(h)
			p.cluster.setHardware(hardware.Fit(h))
			p.statusStore.Changed()
		},
	})
}

// run runs all components until ctx is canceled.
func (p *components) run(ctx context.Context) (err error) {
	p.cluster.emitStarted(p.healthStore.loadErr)
	stopSaving := p.healthStore.start()
	p.health.start()
	var all sync.WaitGroup
	all.Go(func() { err = p.health.scheduler.Run(ctx) })
	all.Go(func() { p.cluster.run(ctx) })
	all.Go(func() { p.notifier.run(ctx) })
	all.Go(func() { p.watchdog.run(ctx) })
	all.Go(func() { p.runtime.run(ctx) })
	all.Go(func() { p.hardware.Run(ctx) })
	all.Go(func() { p.server.Run(ctx) })
	all.Go(func() { p.work.Run(ctx) })
	// A hung file system must not delay the shutdown.
	go p.watchDRA(ctx)
	go p.gpuPods.run(ctx, p.health.notePods)
	if watcher := p.o.Configuration; watcher != nil {
		watcher.BeforeReload = p.notifier.reloading
		watcher.AfterReload = func() {
			p.notifier.reloaded()
			p.statusStore.Changed()
			p.configChanged.notify()
			p.cluster.wakeReporter()
		}
		all.Go(func() { watcher.Run(ctx, p.o.Hangup, p.o.Log, p.apply) })
	}
	all.Wait()
	p.health.stop()
	stopSaving()
	return err
}

// apply applies the parts of a new configuration that do not need a restart.
func (p *components) apply(c config.Config) {
	if p.o.LogLevel != nil {
		_ = p.o.LogLevel.UnmarshalText([]byte(c.Log.Level)) // already validated
	}
	p.runtime.configure(c)
	p.work.Configure(c.Work)
	scheduled, checks := p.buildChecks(c.Checks)
	p.statusStore.SetChecks(checks)
	p.work.SetChecks(checks)
	p.health.reconfigure(scheduled, checks, nil)
	p.cluster.emitReconfigured(p.configuration())
}

func (p *components) close() {
	kernellog.ExpectShutdown(p.env.Baselines, true)
	p.env.Baselines.Close()
	p.closeEnv()
}

// agentState returns the accessors through which the self-checks read the agent's state.
func (p *components) agentState() probes.Agent {
	known := probes.Agent{
		Heartbeat:          func() probes.Heartbeat { return p.cluster.agentHeartbeat() },
		WatchHeartbeat:     func(ctx context.Context, trigger func()) { p.cluster.leaseChanged.watch(ctx, trigger) },
		Work:               func() probes.Work { return workState(p.work.Work()) },
		WatchWork:          p.workChanged.watch,
		WatchConfig:        p.configChanged.watch,
		RejectedConditions: func() string { return p.cluster.rejections() },
	}
	if p.o.Configuration != nil {
		known.ConfigError = p.o.Configuration.Err
	}
	return known
}

func (p *components) configuration() reload.Status {
	if p.o.Configuration == nil {
		return reload.Status{Generation: 1}
	}
	return p.o.Configuration.Status()
}

// credential returns the status of the agent's token, or nil if no cluster has been joined.
func (p *components) credential() *api.Credential {
	s := p.tokens.Status()
	if !s.Renews && s.Why == nil {
		return nil
	}
	c := &api.Credential{ExpiresAt: s.ExpiresAt, Renews: s.Renews, RenewAt: s.RenewAt, RenewedAt: s.LastRenewal, Error: cmp.Or(s.Rejected, s.NodeMismatch, s.LastError)}
	if s.Why != nil {
		c.Detail = s.Why.Error()
	}
	return c
}

// broadcaster wakes all goroutines that wait on it. The zero value is ready to use.
type broadcaster struct {
	mu   sync.Mutex
	next chan struct{}
}

func (b *broadcaster) notify() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next != nil {
		close(b.next)
		b.next = nil
	}
}

// wait returns a channel that the next call to notify closes.
func (b *broadcaster) wait() <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.next == nil {
		b.next = make(chan struct{})
	}
	return b.next
}

// watch calls onChange after each notification until ctx is canceled. Notifications that arrive during a call are
// coalesced.
func (b *broadcaster) watch(ctx context.Context, onChange func()) {
	next := b.wait()
	for {
		select {
		case <-ctx.Done():
			return
		case <-next:
			next = b.wait()
			onChange()
		}
	}
}
