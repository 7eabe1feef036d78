package runner

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/interrupts"
	"github.com/fettle-dev/fettle/internal/packages/adopt"
	"github.com/fettle-dev/fettle/internal/packages/execute"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Options configure a Runner.
type Options struct {
	execute.Environment
	// Userspace is the value for interrupts.Host.Userspace.
	Userspace string
	// IgnoreInhibitors requests a reboot even while another program blocks shutdowns.
	IgnoreInhibitors bool
	// ReapplyOnReboot applies all packages again after a reboot that the runner did not request.
	ReapplyOnReboot bool
	// OnChange is called whenever the progress of a NodeWright may have changed. It must not block.
	OnChange func(nodeWright string)
	// BeforeInterrupt, if set, is called before the host is interrupted. An error postpones the interrupt. It must
	// return quickly.
	BeforeInterrupt func(nodeWright string) error
	// BeforeReboot, if set, is called when the progress shows a reboot, and delays its request until it returns.
	BeforeReboot func(ctx context.Context, nodeWright, admission string)
	// OnTaskStart, if set, is called before a stage or interrupt runs. The function that it returns is called
	// afterwards.
	OnTaskStart func(ctx context.Context, nodeWright string, task stages.Task) (done func())
	// OnTaskEnd, if set, is called with the result of each attempt. It must not block.
	OnTaskEnd func(nodeWright string, task stages.Task, result stages.Result)
}

// Runner applies the packages of NodeWrights to the host.
type Runner struct {
	Options
	store    *stateStore
	executor *execute.Executor
	wake     chan struct{}
	gate     interruptGate
	// prefetches are the images that are pulled before a drain.
	prefetches prefetches

	mu sync.Mutex
	// works holds the desired state, by NodeWright name. Guarded by mu.
	works map[string]execute.Work
	// running holds the cancel function of each task that has a goroutine. Guarded by mu.
	running map[taskID]context.CancelCauseFunc
	// cleanedUp holds the NodeWrights for which this process has run its initial garbage collection. Only Start's
	// goroutine uses it.
	cleanedUp map[string]bool
	// rebootsConfirmed is true once reboots from before this process started have been evaluated. Only Start's
	// goroutine uses it.
	rebootsConfirmed bool
	// swept is when old images and logs were last removed. Only Start's goroutine uses it.
	swept time.Time
	// unstored holds the failures that could not be stored yet. Guarded by mu.
	unstored []ending
	// stopBackoffs holds the backoff of each package whose last attempt was stopped. Guarded by mu.
	stopBackoffs map[stopKey]stopBackoff
	// shuttingDown is true while the host is shutting down. Guarded by mu.
	shuttingDown bool
	// storeErr is the error that blocks new work, or nil. Guarded by mu.
	storeErr error
	// rechecks holds the cancel function of each running recheck, by NodeWright name. Guarded by mu.
	rechecks map[string]context.CancelCauseFunc
	// checking holds the NodeWrights whose packages are being checked for a new Node, with the last error. Guarded by mu.
	checking map[string]error
	done     sync.WaitGroup
}

// taskID identifies a task across all NodeWrights.
type taskID struct {
	nodeWright, name, version string
	stage                     stages.Stage
	epoch                     int
}

func idOf(nodeWright string, t stages.Task) taskID {
	return taskID{nodeWright, t.Name, t.Version, t.Stage, t.Epoch}
}

// New returns a Runner that continues from the state of the previous one. It returns an error if that state is lost.
func New(o Options) (*Runner, error) {
	m, err := openStore(o.StateDir)
	if err != nil {
		return nil, err
	}
	if o.ReapplyOnReboot {
		for _, name := range m.reapplyAfterReboot(o.Boot) {
			o.Log.Info("reapplying packages after a reboot", "nodewright", name)
		}
	}
	r := &Runner{
		Options:      o,
		store:        m,
		wake:         make(chan struct{}, 1),
		gate:         newInterruptGate(),
		works:        map[string]execute.Work{},
		running:      map[taskID]context.CancelCauseFunc{},
		cleanedUp:    map[string]bool{},
		rechecks:     map[string]context.CancelCauseFunc{},
		checking:     map[string]error{},
		stopBackoffs: map[stopKey]stopBackoff{},
	}
	r.executor = execute.NewExecutor(&r.Environment, m, scheduler{r})
	if err := r.executor.RemoveStaleStepFiles(); err != nil {
		o.Log.Warn("cannot remove stale step files", "error", err)
	}
	return r, nil
}

// SetWork replaces the desired state of a NodeWright.
func (r *Runner) SetWork(w execute.Work) {
	w.Plan.Packages = slices.Clone(w.Plan.Packages)
	for i, p := range w.Plan.Packages {
		w.Plan.Packages[i].Timeout = w.Packages[p.Name].StageTimeout
	}
	r.mu.Lock()
	r.works[w.NodeWright] = w
	r.mu.Unlock()
	r.wakeUp()
}

// Wake makes the runner try a postponed interrupt again. It does not block.
func (r *Runner) Wake() { r.wakeUp() }

// Progress is the current state of a NodeWright's packages.
type Progress struct {
	// UID is the UID of the work.
	UID   string
	Host  stages.Host
	Waits []stages.Wait
	Notes map[string]execute.Note
	// Adopted describes what was taken over from another agent. Adoption happens only once.
	Adopted []adopt.Finding
	// Running lists the running tasks.
	Running []stages.Task
	// Reboot is the record of the most recent reboot request.
	Reboot   interrupts.Reboot
	Complete bool
	// ShuttingDown is true while the host is shutting down, so that nothing starts.
	ShuttingDown bool
	// Pulls are the images that the host still needs before it may be drained.
	Pulls []Pull

	copies      map[string]execute.PackageCopy
	transitions map[string]time.Time
}

// Digest returns the digest of the image that a package version was copied from, or "" if it has not been copied.
func (p Progress) Digest(name, version string) string {
	return p.copies[versionKey(name, version)].Digest
}

// CopiedFromOther reports whether a package version is known to have come from another repository.
func (p Progress) CopiedFromOther(name, version, repository string) bool {
	from := p.copies[versionKey(name, version)].Repository
	return from != "" && from != repository
}

// Since returns when a package version entered its current stage and state, or zero if it has no record.
func (p Progress) Since(name, version string) time.Time {
	return p.transitions[versionKey(name, version)]
}

// Progress returns the progress of a NodeWright.
func (r *Runner) Progress(nodeWright string) Progress {
	w, k := r.work(nodeWright), r.store.get(nodeWright)
	if k = k.inheritedBy(w); w.UID == "" { // SetWork was not called yet
		k = nodeWrightState{}
	}
	host, rebooted := k.current(w, r.Boot, time.Now())
	k.Reboot = k.withExternalReboot(w, rebooted)
	if w.Policy().RunOnce && k.Reboot.Admission != w.Admission {
		k.Reboot = interrupts.Reboot{} // that of an earlier attempt
	}
	host, notes := r.reportUnsupportedUninstalls(w, k, host)
	decision := stages.Next(w.PlanAfter(k.Reboot), host, time.Now())
	return Progress{
		UID: w.UID, Host: host, Waits: slices.Concat(decision.Waits, r.stopWaits(nodeWright, host), r.gateWaits(nodeWright, decision)), Notes: notes, Adopted: k.Adopted,
		Running: r.runningTasks(nodeWright), Reboot: k.Reboot, Complete: stages.IsComplete(w.Plan, host), ShuttingDown: r.isShuttingDown(), copies: k.Copies, transitions: k.TransitionTimes,
		Pulls: r.prefetches.pending(w, host, decision),
	}
}

// StateOf returns the packages and the last reboot of the NodeWright with a UID. Unlike Progress it needs no earlier
// call of SetWork, so an agent that has just started can plan from what it stored.
func (r *Runner) StateOf(nodeWright, uid string) (stages.Host, interrupts.Reboot) {
	w, k := r.work(nodeWright), r.store.get(nodeWright)
	switch uid {
	case w.UID:
		p := r.Progress(nodeWright)
		return p.Host, p.Reboot
	case k.UID:
		return k.Host, k.Reboot
	}
	return stages.Host{}, interrupts.Reboot{}
}

// runningTasks returns the running tasks of a NodeWright.
func (r *Runner) runningTasks(nodeWright string) []stages.Task {
	r.mu.Lock()
	defer r.mu.Unlock()
	var all []stages.Task
	for id := range r.running {
		if id.nodeWright == nodeWright {
			all = append(all, stages.Task{Name: id.name, Version: id.version, Stage: id.stage, Epoch: id.epoch})
		}
	}
	return all
}

// HasState reports whether the runner has stored state for any NodeWright.
func (r *Runner) HasState() bool {
	r.store.mu.Lock()
	defer r.store.mu.Unlock()
	for name, k := range r.store.states {
		if name != maintenance || k.UID != "" {
			return true
		}
	}
	return false
}

func (r *Runner) work(nodeWright string) execute.Work {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.works[nodeWright]
}

func (r *Runner) wakeUp() {
	select {
	case r.wake <- struct{}{}:
	default: // a pass is already pending
	}
}

const (
	// maxPassInterval is the longest time between two reconcile passes.
	maxPassInterval = time.Minute
	// storeRetryInterval is the time between passes while the state cannot be stored.
	storeRetryInterval = 10 * time.Second
)

// Start runs tasks until the context is done. Steps that are running then keep running, and the next runner waits for
// them. While the state cannot be stored, no new work starts.
func (r *Runner) Start(ctx context.Context) error {
	defer r.done.Wait()
	r.done.Go(func() { r.Units.FollowShutdown(ctx, r.setShuttingDown) })
	for {
		next, err := r.reconcile(ctx)
		r.setStoreError(err)
		timer := time.NewTimer(next)
		select {
		case <-ctx.Done():
			timer.Stop()
			return nil
		case <-r.wake:
			timer.Stop()
		case <-timer.C:
		}
	}
}

// setStoreError sets or clears the error that blocks new work, and logs each change once.
func (r *Runner) setStoreError(err error) {
	r.mu.Lock()
	prev := r.storeErr
	r.storeErr = err
	r.mu.Unlock()
	switch {
	case err != nil && (prev == nil || prev.Error() != err.Error()):
		r.Log.Error("cannot store package state, pausing work", "error", err)
	case err == nil && prev != nil:
		r.Log.Info("package state stored, resuming work")
	}
}

// StoreError returns the error that blocks new work, or nil.
func (r *Runner) StoreError() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.storeErr
}

// reconcile runs one pass: it cancels tasks that are no longer scheduled and starts those that may start.
func (r *Runner) reconcile(ctx context.Context) (again time.Duration, err error) {
	r.mu.Lock()
	works := maps.Clone(r.works)
	r.mu.Unlock()
	again = maxPassInterval
	runningIDs := r.runningIDs() // read before the state: a task that finishes in between counts as running, and triggers the next pass
	if !r.rebootsConfirmed {
		if err := r.confirmReboots(); err != nil {
			return storeRetryInterval, err
		}
		r.rebootsConfirmed = true
	}
	if current, err := r.discardMaintenance(ctx, works[maintenance]); err != nil {
		return storeRetryInterval, err
	} else if !current || works[maintenance].UID == "" {
		delete(works, maintenance)
	}
	if err := r.storeFailures(); err != nil {
		return storeRetryInterval, err
	}
	if err := r.markRemoved(works, time.Now()); err != nil {
		return storeRetryInterval, err
	}
	var all []scheduledWork
	for _, name := range slices.Sorted(maps.Keys(works)) {
		w, now := r.withoutUnsupportedUninstalls(works[name]), time.Now()
		if err := r.applyPlan(w, now); err != nil {
			return storeRetryInterval, err
		}
		if !r.cleanedUp[w.NodeWright] {
			r.cleanedUp[w.NodeWright] = true
			r.collectGarbage(w)
		}
		k := r.store.get(w.NodeWright)
		decision := stages.Next(w.PlanAfter(k.Reboot), k.Host, now)
		r.prefetch(ctx, w, k.Host, decision)
		r.startChecks(ctx, w)
		all = append(all, scheduledWork{work: w, host: k.Host, tasks: decision.Tasks})
		decision.Waits = append(decision.Waits, r.stopWaits(w.NodeWright, k.Host)...)
		if wake := decision.NextWakeup(); !wake.IsZero() {
			again = min(again, max(wake.Sub(now), 0))
		}
	}
	if err := r.dispatch(ctx, all, runningIDs); err != nil {
		return storeRetryInterval, err
	}
	r.done.Go(func() { r.executor.StopOrphans(ctx) })
	if now := time.Now(); r.swept.IsZero() || now.Sub(r.swept) >= sweepInterval {
		r.swept = now
		r.done.Go(func() { r.sweep(now) })
	}
	return again, nil
}

// runningIDs returns the IDs of the tasks that have a goroutine. Only Start's goroutine adds tasks.
func (r *Runner) runningIDs() map[taskID]bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := make(map[taskID]bool, len(r.running))
	for id := range r.running {
		all[id] = true
	}
	return all
}

// scheduledWork holds the tasks that may run for one NodeWright.
type scheduledWork struct {
	work  execute.Work
	host  stages.Host
	tasks []stages.Task
}

// dispatch starts the scheduled tasks. A running task that is not scheduled is canceled, and nothing new starts for its
// NodeWright until it has stopped, so two steps of a package never run at once. Interrupts that an earlier process
// started are resumed first. New interrupts start last, when the running stages are known.
//
// runningIDs are the tasks that were running before the schedule was calculated. They are not started, because the
// schedule is stale for any that have finished since.
func (r *Runner) dispatch(ctx context.Context, all []scheduledWork, runningIDs map[taskID]bool) error {
	var free []scheduledWork
	for _, c := range all {
		cleared, err := r.stopUnwanted(c)
		if err != nil {
			return err
		}
		if cleared {
			r.resumeInterrupt(c, runningIDs)
			free = append(free, c)
		}
	}
	for _, interrupts := range []bool{false, true} {
		for _, c := range free {
			for _, task := range c.tasks {
				id := idOf(c.work.NodeWright, task)
				if disrupts(task) != interrupts || runningIDs[id] {
					continue
				}
				if err := r.startTask(ctx, c, task, id); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// stopUnwanted cancels everything of a NodeWright that is not scheduled. It returns false while some of that is still
// running. Its exit triggers the next pass.
func (r *Runner) stopUnwanted(c scheduledWork) (bool, error) {
	nodeWright, wanted := c.work.NodeWright, map[taskID]bool{}
	for _, task := range c.tasks {
		wanted[idOf(nodeWright, task)] = true
	}
	if r.cancelUnwanted(nodeWright, wanted) || len(c.tasks) > 0 && r.cancelRecheck(nodeWright) {
		return false, nil
	}
	if !slices.ContainsFunc(c.tasks, disrupts) {
		r.gate.finishInterrupt(nodeWright)
	}
	return true, r.abandonAttempts(nodeWright, wanted)
}

// cancelUnwanted cancels the running tasks of a NodeWright that are not in wanted, and reports whether there were any.
func (r *Runner) cancelUnwanted(nodeWright string, wanted map[taskID]bool) (any bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, cancel := range r.running {
		if id.nodeWright == nodeWright && !wanted[id] {
			cancel(execute.ErrCanceled)
			any = true
		}
	}
	return any
}

// abandonAttempts removes the attempts that an earlier process started and that are no longer scheduled. Their steps
// may still be running, and are stopped as orphans.
func (r *Runner) abandonAttempts(nodeWright string, wanted map[taskID]bool) error {
	stale := func(_ string, a execute.Attempt) bool { return !wanted[idOf(nodeWright, a.Task)] }
	if !anyAttempt(r.store.get(nodeWright).Attempts, stale) {
		return nil
	}
	r.executor.RequestOrphanScan()
	return r.store.update(nodeWright, func(k nodeWrightState) nodeWrightState {
		maps.DeleteFunc(k.Attempts, stale)
		return k
	})
}

func anyAttempt(all map[string]execute.Attempt, match func(string, execute.Attempt) bool) bool {
	for name, a := range all {
		if match(name, a) {
			return true
		}
	}
	return false
}

// applyPlan applies changes of the plan to the stored state.
func (r *Runner) applyPlan(w execute.Work, now time.Time) error {
	k := r.store.get(w.NodeWright)
	sameIdentity := k.UID == w.UID && k.Node == w.Node && k.Boot == r.Boot
	if sameIdentity && reflect.DeepEqual(stages.Reconcile(w.Plan, k.hostFor(w.Node), now), k.Host) {
		return nil
	}
	point, recreated := execute.Reconciled, k.UID != "" && k.UID != w.UID
	defer func() { r.Reach(point) }()
	var rebooted []stages.Task
	err := r.store.update(w.NodeWright, func(k nodeWrightState) nodeWrightState {
		k.Unchecked = !w.Policy().RunOnce && k.uncheckedFor(w.UID, w.Node)
		if k.UID != w.UID {
			known := k.UID != ""
			r.executor.RequestOrphanScan()
			k = k.inheritedBy(w)
			if !known && w.Adopt != nil && !w.Policy().InheritNothing {
				k.Host, k.Adopted = adoptPackages(w, r.Host, r.Dirs(w))
				k.Unchecked = w.Node != "" && w.Adopt.NodeState == "" && hasProgress(k.Host) // files can be cloned, the annotation cannot
				point = execute.Adopted
			}
		}
		k.Host, rebooted = k.current(w, r.Boot, now) // again, because a task may have ended since the comparison above
		k.Reboot = k.withExternalReboot(w, rebooted)
		k.Node = w.Node
		k.Boot = r.Boot
		return k
	})
	if err != nil {
		return err
	}
	if recreated || len(rebooted) > 0 {
		r.notifyChange(w) // the state may be complete, so that no task reports a change
	}
	for _, task := range rebooted {
		r.TaskLog(w, task).Info("reboot not needed, the host has rebooted since it became due")
		r.executor.WriteInterruptFlag(w, task, rebootFlag)
	}
	return nil
}

// current returns the state of the packages in this boot and under the work's plan, and the reboots that this boot completed.
func (k nodeWrightState) current(w execute.Work, boot string, now time.Time) (host stages.Host, rebooted []stages.Task) {
	host = k.hostFor(w.Node)
	if k.Boot != "" && k.Boot != boot || k.rebootedFor(w, boot) {
		host, rebooted = stages.CompletePendingReboots(w.Plan, host)
	}
	return stages.Reconcile(w.Plan, host, now), rebooted
}

// hostFor returns the state of the packages for a Node UID. If the Node was replaced, tasks that run for the old one
// are canceled.
func (k nodeWrightState) hostFor(node string) stages.Host {
	if k.Node == "" || node == "" || k.Node == node {
		return k.Host
	}
	return stages.CancelRunning(k.Host)
}

// startTask starts a goroutine for a task that has none, unless the task must wait.
func (r *Runner) startTask(ctx context.Context, c scheduledWork, task stages.Task, id taskID) error {
	select {
	case <-ctx.Done(): // the task may have just ended for this reason, and must not start again
		return nil
	default:
	}
	w := c.work
	if r.blockedByShutdown(task) || r.inStopBackoff(id) {
		return nil
	}
	if disrupts(task) && !r.mayInterrupt(w.NodeWright, c.host) {
		return nil
	}
	if !r.mayStart(w, task) {
		return nil
	}
	err := r.store.update(w.NodeWright, func(k nodeWrightState) nodeWrightState {
		k.Host = stages.Start(w.Plan, k.Host, task).WithDeadline(r.Boot, r.Uptime(), interrupts.DefaultLimit, time.Now())
		return k
	})
	if err != nil {
		return err
	}
	r.Reach(execute.TaskStarted)
	if a, started := r.store.get(w.NodeWright).Attempts[task.Name]; started && a.BelongsTo(task) && !disrupts(task) {
		r.gate.resumeStage(id)
	}
	r.TaskLog(w, task).Info("stage started")
	taskCtx, cancel := context.WithCancelCause(ctx)
	r.mu.Lock()
	r.running[id] = cancel
	r.mu.Unlock()
	r.notifyChange(w)
	r.done.Go(func() {
		result, note := r.runTask(taskCtx, w, task)
		cancel(nil)
		r.finishTask(ctx, w, task, id, result, note)
	})
	return nil
}

// runTask runs a stage or an interrupt.
func (r *Runner) runTask(ctx context.Context, w execute.Work, task stages.Task) (stages.Result, execute.Note) {
	if r.OnTaskStart != nil {
		defer r.OnTaskStart(ctx, w.NodeWright, task)()
	}
	if task.Members != nil {
		return r.runInterrupt(ctx, w, task)
	}
	return r.executor.RunStage(ctx, w, task)
}
