package fleet

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/work/plan"
	"github.com/fettle-dev/fettle/internal/packages/runner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// Work configures how the simulated hosts run their work. With the zero value, every task succeeds immediately.
type Work struct {
	// Namespace contains the packages' ConfigMaps. The default is "fettle-system".
	Namespace string
	// Takes returns the duration of a task on node i. For a reboot, this is the node's downtime. If nil, tasks take no
	// time.
	Takes func(i int, task stages.Task) time.Duration
	// Fails reports whether a task fails on node i. If nil, no task fails. If the reboot of a Maintenance fails, the node
	// stays up.
	Fails func(i int, task stages.Task) bool
	// Cures returns the names of the checks that pass after a task has succeeded on node i; see Fleet.SetCheck. It may be nil.
	//
	// In a Maintenance, a reboot or restart is one task of stage interrupt, and its Disruption has the type and the units. A
	// package has the tasks apply and config.
	Cures func(i int, task stages.Task) []string
	// CheckTime returns how long the checks of node i take to run again after a task has succeeded. The agent reports them as
	// Pending meanwhile. If nil, they take no time.
	CheckTime func(i int) time.Duration
	// UnderLoad is called near the end of a load test on node i. A GPU on which a check finds a new fault of hardware during the test
	// fails it. It may block, and may be nil.
	UnderLoad func(i int)
	// Starts is called when a task starts on node i. It may be nil.
	Starts func(i int, run Run)
	// Resolves returns the digest of a version's tag in the registry of node i. If nil, the agents report no digests. A task
	// fails without running if another node has reported a different digest; a real agent would keep pulling.
	Resolves func(i int, version string) string
	// EditsStatus may change the status that node i is about to report for a plan. It does not change what runs, and may be nil.
	EditsStatus func(i int, spec *fettlev1alpha1.HostWorkSpec, status *fettlev1alpha1.HostWorkStatus)
	// KeepsPackages keeps the state of work that leaves the plan, as a real host does. A NodeWright that is created again then
	// inherits the complete stages.
	KeepsPackages bool
	// Limits configures retries. With the zero value, the first failure of a stage is permanent.
	Limits stages.Limits
}

const (
	// statusDelay is how long a non-urgent status change may wait, so that several changes share one write.
	statusDelay = 10 * time.Second
	// retryInterval is the delay before a failed request is retried.
	retryInterval = time.Second
	// idleInterval is the timer duration when nothing is due.
	idleInterval = 30 * 24 * time.Hour
)

// worker runs the work of one host. It keeps its state as long as the fleet runs, like a host's state directory.
type worker struct {
	agent *agent
	index int
	opts  *Work
	wake  chan struct{}

	mu          sync.Mutex
	seen        *fettlev1alpha1.HostWork // latest version from the watch; nil if there is none
	specChanged bool                     // seen has not been loaded yet

	// Only the run goroutine accesses the following fields.
	spec       plan.CachedSpec
	boot       string                // the boot that states describes
	states     map[string]*workState // by NodeWright name
	retired    map[string]*workState // the last state of each NodeWright that has left the spec
	gpuTest    *gpuTestRun           // the latest load test, or nil
	target     *fettlev1alpha1.HostWork
	reported   fettlev1alpha1.HostWorkStatus
	reportedAt time.Time // time of the last status write
	checked    time.Time // when the checks have new results after the last task
	urgent     bool      // the controller is waiting for a status that is not written yet
}

// observe records the latest HostWork, or nil if it was deleted, and wakes the worker.
func (w *worker) observe(work *fettlev1alpha1.HostWork) {
	w.mu.Lock()
	w.seen, w.specChanged = work, true
	w.mu.Unlock()
	w.wakeUp()
}

// wakeUp requests a pass. It does nothing on a nil worker.
func (w *worker) wakeUp() {
	if w == nil {
		return
	}
	select {
	case w.wake <- struct{}{}:
	default: // a wakeup is already pending
	}
}

// run reconciles until ctx is done.
func (w *worker) run(ctx context.Context) {
	timer := time.NewTimer(idleInterval)
	defer timer.Stop()
	for ctx.Err() == nil {
		timer.Reset(max(time.Until(w.reconcile(ctx)), 0))
		select {
		case <-ctx.Done():
		case <-w.wake:
		case <-timer.C:
		}
	}
}

// reconcile advances the work, reports the status, and returns the time of the next pass.
func (w *worker) reconcile(ctx context.Context) time.Time {
	next := time.Now().Add(idleInterval)
	if w.agent.isDown() { // the boot wakes the worker
		return next
	}
	outcome := func(task stages.Task, mayFail bool) stages.Result { return w.outcome(ctx, task, mayFail) }
	w.noticeBoot(outcome)
	if err := w.loadSpec(ctx); err != nil {
		next = time.Now().Add(retryInterval)
	}
	now := time.Now()
	hostPlan := w.compile(now)
	for w.advance(hostPlan, outcome, now) {
		hostPlan = w.compile(now)
	}
	w.spec = w.spec.MarkComplete(hostPlan)
	next = earliest(next, w.syncGPUTest(ctx, now))
	next = earliest(next, w.reportStatus(ctx, hostPlan, now), w.spec.NextExpiry(now))
	if w.checked.After(now) {
		next = earliest(next, w.checked)
	}
	for _, d := range w.states {
		next = earliest(next, d.due, d.choice.NextWakeup())
	}
	if d := w.rebooting(); d != nil && !w.urgent { // an urgent status must be written before the reboot
		w.agent.reboot(ctx, time.Until(d.jobs[slices.IndexFunc(d.jobs, job.reboots)].due), func() { w.noticeBoot(outcome) })
		return time.Now()
	}
	return next
}

// noticeBoot updates the work if the host has rebooted.
func (w *worker) noticeBoot(outcome outcomeFunc) {
	before := w.boot
	if w.boot = w.agent.bootID(); w.boot == before {
		return
	}
	for _, d := range w.states {
		d.finishReboot(before, outcome, time.Now())
	}
}

// loadSpec loads the HostWork spec and its ConfigMaps if the HostWork has changed.
func (w *worker) loadSpec(ctx context.Context) error {
	w.mu.Lock()
	seen, fresh := w.seen, w.specChanged
	w.specChanged = false
	w.mu.Unlock()
	if !fresh {
		return nil
	}
	d := plan.Snapshot{Node: w.agent.nodeUID(), Configs: map[string]plan.Config{}}
	if seen != nil && w.target != nil && seen.UID != w.target.UID {
		w.reported = fettlev1alpha1.HostWorkStatus{}
	}
	if w.target = seen; seen != nil {
		d.Spec = &seen.Spec
	}
	var readErr error
	for _, missing := range w.spec.MissingConfigs(d.Spec) {
		found, err := w.agent.fleet.clients.CoreV1().ConfigMaps(w.opts.Namespace).Get(ctx, missing.ConfigMap, metav1.GetOptions{})
		if err != nil {
			readErr = fmt.Errorf("read package ConfigMap for %s: %w", w.agent.name, err)
			continue
		}
		d.Configs[missing.ConfigMap] = plan.Config{Data: found.Data}
	}
	w.spec = w.spec.Update(d)
	if slices.ContainsFunc(w.spec.Work, func(o plan.WorkItem) bool { return o.Rejection != (plan.Rejection{}) }) {
		w.mu.Lock()
		w.specChanged = true
		w.mu.Unlock()
		return readErr
	}
	return nil
}

// compile builds the host's plan from the cached spec.
func (w *worker) compile(now time.Time) plan.Plan {
	progress := map[string]plan.Progress{}
	w.dropStates()
	for name, d := range w.states {
		progress[name] = plan.Progress{Host: d.host, Reboot: d.reboot}
	}
	w.spec = w.spec.Advance(progress)
	w.dropStates()
	options := plan.DefaultOptions()
	options.Limits, options.Agent = w.opts.Limits, "simulated"
	return w.spec.Compile(plan.Facts{Node: w.agent.name}, options, progress, now)
}

// dropStates removes the state of work that has left the spec or was replaced.
func (w *worker) dropStates() {
	maps.DeleteFunc(w.states, func(name string, d *workState) bool {
		planned := slices.ContainsFunc(w.spec.Work, func(o plan.WorkItem) bool {
			return o.Planned.NodeWright == name && string(o.Planned.UID) == d.work.UID
		})
		if !planned && w.opts.KeepsPackages {
			w.retired[name] = d
		}
		return !planned
	})
}

// advance finishes and starts the tasks that the plan allows, and reports whether anything changed.
func (w *worker) advance(hostPlan plan.Plan, outcome outcomeFunc, now time.Time) (moved bool) {
	for _, n := range hostPlan.NodeWrights {
		if n.State == plan.Refused {
			continue
		}
		d := w.states[n.Name]
		if d == nil {
			d = w.newState(n.Work)
			w.states[n.Name] = d
		}
		d.work = n.Work
		moved = d.finishDue(outcome, now) || d.startTasks(w, now) || moved
	}
	return moved
}

// rebooting returns the work that has a running reboot task, or nil.
func (w *worker) rebooting() *workState {
	for _, d := range w.states {
		if slices.ContainsFunc(d.jobs, job.reboots) {
			return d
		}
	}
	return nil
}

func (w *worker) taskDuration(task stages.Task) time.Duration {
	if w.opts.Takes == nil {
		return 0
	}
	return w.opts.Takes(w.index, task)
}

func (w *worker) fails(task stages.Task) bool {
	return w.opts.Fails != nil && w.opts.Fails(w.index, task)
}

// outcome returns the result of a task that has ended, and clears the checks that it cures.
func (w *worker) outcome(ctx context.Context, task stages.Task, mayFail bool) stages.Result {
	if mayFail && w.fails(task) {
		return stages.Failed
	}
	if w.opts.Cures != nil {
		_ = w.agent.clearChecks(ctx, w.opts.Cures(w.index, task)...) // the heartbeat retries a failed write
	}
	if w.opts.CheckTime != nil {
		w.checked = time.Now().Add(w.opts.CheckTime(w.index))
	}
	return stages.Succeeded
}

// reportStatus writes the status unless it is unchanged or can be delayed. It returns when to try again, or zero.
func (w *worker) reportStatus(ctx context.Context, hostPlan plan.Plan, now time.Time) time.Time {
	if w.target == nil || w.target.Spec.NodeUID != w.agent.nodeUID() {
		w.reported = fettlev1alpha1.HostWorkStatus{}
		return time.Time{}
	}
	progress := map[string]runner.Progress{}
	for name, d := range w.states {
		progress[name] = d.progress()
	}
	status := w.spec.Status(plan.HostStatus{BootID: w.boot}, hostPlan, progress, w.reported, now)
	w.reportGPUTest(status.Work)
	status.Summary = w.spec.Summary(status)
	w.addEvidence(status.Work)
	w.addDigests(status.Work)
	if w.opts.EditsStatus != nil {
		w.opts.EditsStatus(w.index, &w.target.Spec, &status)
	}
	status = plan.WithConditions(status, w.reported, w.target, now)
	w.urgent = plan.IsUrgent(w.reported, status)
	switch {
	case plan.SameStatus(w.reported, status):
		return time.Time{}
	case !w.urgent && now.Sub(w.reportedAt) < statusDelay:
		return w.reportedAt.Add(statusDelay)
	}
	if err := w.agent.writeWork(ctx, w.target.UID, status); err != nil {
		return now.Add(retryInterval)
	}
	w.reported, w.reportedAt, w.urgent = status, now, false
	return time.Time{}
}

// addEvidence adds the conditions and checks that do not pass, and the missing devices, to work that is being verified.
func (w *worker) addEvidence(work []fettlev1alpha1.WorkProgress) {
	for i, p := range work {
		if w.spec.AwaitsVerification(p) {
			work[i].Unverified, work[i].Failing = w.agent.evidence()
			work[i].Shortages = w.agent.currentShortages()
			if time.Now().Before(w.checked) {
				work[i].Unverified = w.agent.pendingConditions()
			}
		}
	}
}

// earliest returns the earliest of the times, ignoring zero values in others.
func earliest(first time.Time, others ...time.Time) time.Time {
	for _, t := range others {
		if !t.IsZero() && t.Before(first) {
			first = t
		}
	}
	return first
}
