package agent

import (
	"context"
	"log/slog"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes/scheduler"
)

// healthLoop feeds check results into the health engine, logs transitions, and passes on the health reports.
//
// Unless stated otherwise, methods run on the scheduler's goroutine. start is called before the scheduler
// runs, and stop after it has returned. There is therefore no mutex, and no callback may block, except waitSaved for a
// short time.
type healthLoop struct {
	engine    *health.Engine
	scheduler *scheduler.Scheduler
	opts      healthLoopOptions

	lost     []health.LostLatch // latched faults lost at startup; reported by start
	last     health.Report
	reported map[string]health.CheckState // last reported state that was not pending, by check name
	revision uint64
	timer    *time.Timer // fires when the engine's next tick is due
	timerAt  time.Time
	// dra is Report.DRA.
	dra health.DRA
}

// healthLoopOptions holds the inputs and callbacks of a healthLoop.
type healthLoopOptions struct {
	// scheduled and checks describe the same checks in the same order, as returned by catalogue.Build.
	scheduled []scheduler.Check
	checks    []health.Check
	// seed spreads check runs across hosts until the Node's UID is known. See scheduler.New.
	seed string
	// saved is the state that the previous process saved. boot identifies the current boot.
	saved health.Snapshot
	boot  health.Boot

	// shortages, if set, returns the devices that the checks miss.
	shortages func() []health.Shortage
	// gpuTest, if set, returns Report.GPUTest. It must return the same pointer until that changes.
	gpuTest func() *fettlev1alpha1.HostGPUTest

	log *slog.Logger
	// onReport is called with each report that differs from the previous one.
	onReport func(health.Report)
	// onGPUFaults, if set, is called after each update with the faults whose pods are wanted.
	onGPUFaults func([]health.GPUFault)
	// onRun, if set, is called after each check run, and after the onReport call that the run caused. settled is true
	// if the check's verdict reflects that run.
	onRun func(name string, settled bool)
	// onTransition, if set, is called when the verdict or reason of a check changes. Pending states, for example after
	// a restart, are skipped: the next verdict is compared with the last reported one. before has no verdict if the
	// check has not been reported yet.
	onTransition func(before, after health.CheckState, condition string)
	// onLatchLost, if set, is called for each latched fault that a configuration change discarded.
	onLatchLost func(health.LostLatch)
	// save, if set, is called with the state to persist whenever that may have changed. urgent is true if more than
	// counters changed.
	save func(s health.Snapshot, urgent bool)
	// waitSaved, if set, blocks until the state passed to save is on disk, or until a short timeout. It is called
	// before a fault is reported, so that a crash cannot undo a reported fault.
	waitSaved func()
}

// newHealthLoop creates a healthLoop and its scheduler. Call start, then run the scheduler, then call stop.
func newHealthLoop(opts healthLoopOptions) *healthLoop {
	d := &healthLoop{engine: health.NewEngine(opts.checks), opts: opts, reported: map[string]health.CheckState{}}
	d.engine.ExpectPods()
	d.lost = d.engine.Restore(opts.saved, opts.boot, time.Now())
	d.scheduler = scheduler.New(opts.scheduled, opts.seed, d.observe, opts.log)
	d.scheduler.OnResume = d.reset
	return d
}

// start emits the first report, which is the only one if no check is configured. Restored faults do not count as
// transitions.
func (d *healthLoop) start() {
	d.last = d.engine.Report()
	d.reportLostLatches(d.lost)
	d.lost = nil
	for _, s := range d.last.Checks {
		if s.Reason == health.ReasonPending {
			continue
		}
		d.reported[s.Name] = s
		d.opts.log.Warn("restored saved check state", "check", s.Name, "condition", d.conditionOf(s.Name),
			"verdict", string(s.Verdict), "reason", s.Reason, "detail", s.Message, "since", s.Since.UTC().Format(time.RFC3339))
	}
	d.saveState(true)
	d.opts.onReport(d.last)
	d.resetTimer()
}

// stop stops the timer. Call it after the scheduler has returned.
func (d *healthLoop) stop() {
	if d.timer != nil {
		d.timer.Stop()
	}
}

// reconfigure replaces the checks. Unchanged checks keep their state. It returns immediately and may be called from any
// goroutine. then, if set, is called once the new checks are active.
func (d *healthLoop) reconfigure(scheduled []scheduler.Check, checks []health.Check, then func()) {
	d.scheduler.Replace(scheduled, func() {
		d.opts.scheduled, d.opts.checks = scheduled, checks
		d.reportLostLatches(d.engine.Reconfigure(checks, time.Now()))
		for name := range d.reported {
			if d.conditionOf(name) == "" {
				delete(d.reported, name)
			}
		}
		d.afterUpdate(true)
		d.rerunSilenced()
		if then != nil {
			then()
		}
	})
}

// reset is called after the agent was frozen for a while. It discards earlier results because they may be out of date.
func (d *healthLoop) reset() {
	d.engine.Reset(time.Now())
	d.afterUpdate(true)
}

func (d *healthLoop) observe(name string, r health.Result, at time.Time) (unsettled bool) {
	d.afterUpdate(d.engine.Observe(name, r, at))
	unsettled = d.engine.Unsettled(name)
	if d.opts.onRun != nil {
		// A verdict that only tolerates a run without a result is no evidence of health.
		tolerated := !r.Conclusive() && d.reported[name].Verdict == health.Degraded && d.canFail(name)
		d.opts.onRun(name, !unsettled && !tolerated)
	}
	return unsettled
}

// canFail reports whether the severity of a check lets it change the status of its condition.
func (d *healthLoop) canFail(name string) bool {
	return slices.ContainsFunc(d.opts.checks, func(c health.Check) bool { return c.Name == name && c.Severity != health.SeverityDegraded })
}

// clearFlapping calls Engine.ClearFlapping. It may be called from any goroutine.
func (d *healthLoop) clearFlapping(ctx context.Context, names []string) ([]string, error) {
	var cleared []string
	var rejection error
	if err := d.update(ctx, func() { cleared, rejection = d.engine.ClearFlapping(names, time.Now()) }); err != nil {
		return nil, err
	}
	return cleared, rejection
}

// expectRecovery calls Engine.ExpectRecovery. It may be called from any goroutine.
func (d *healthLoop) expectRecovery(ctx context.Context, reboot bool) {
	_ = d.update(ctx, func() { d.engine.ExpectRecovery(reboot, time.Now()) }) // it fails only if the work is canceled
}

// update changes the engine on the scheduler's goroutine, and waits until the new state is saved.
func (d *healthLoop) update(ctx context.Context, change func()) error {
	done := make(chan struct{})
	d.scheduler.Do(func() { //nolint:contextcheck // the update outlasts a caller that stops waiting
		defer close(done)
		change()
		d.afterUpdate(true)
		if d.opts.waitSaved != nil {
			d.opts.waitSaved()
		}
	})
	select {
	case <-done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// tick applies time-based changes, such as an expired minHold or a verdict that became stale.
func (d *healthLoop) tick() {
	d.timerAt = time.Time{}
	d.afterUpdate(d.engine.Tick(time.Now()))
}

// afterUpdate saves the state, reports any changes and resets the timer. It must follow every update of the engine.
func (d *healthLoop) afterUpdate(changed bool) {
	if d.opts.onGPUFaults != nil {
		d.opts.onGPUFaults(d.engine.GPUFaults())
	}
	d.saveState(changed)
	var shortages []health.Shortage
	if d.opts.shortages != nil {
		shortages = slices.DeleteFunc(health.Effective(d.opts.shortages(), d.opts.checks), d.engine.SilencesShortage)
	}
	var gpuTest *fettlev1alpha1.HostGPUTest
	if d.opts.gpuTest != nil {
		gpuTest = d.opts.gpuTest()
	}
	if changed || !slices.Equal(shortages, d.last.Shortages) || gpuTest != d.last.GPUTest {
		before := d.last
		d.last = d.engine.Report()
		d.last.Shortages = shortages
		d.last.DRA = d.dra
		d.last.GPUTest = gpuTest
		if d.opts.waitSaved != nil && slices.ContainsFunc(d.last.Checks, d.isNewFault) {
			d.opts.waitSaved()
		}
		for i, s := range d.last.Checks {
			d.reportTransition(s)
			// A check that was blocked by its prerequisite needs a verdict soon. Until then, the Node shows the old fault.
			if s.Reason == health.ReasonPending && stateOf(before.Checks, i, s.Name).Reason == health.ReasonPrerequisite {
				d.scheduler.Restart(s.Name)
			}
		}
		d.opts.onReport(d.last)
	}
	d.resetTimer()
}

// isNewFault reports whether s is a fault that has not been reported yet.
func (d *healthLoop) isNewFault(s health.CheckState) bool {
	return (s.Verdict == health.Fatal || s.Verdict == health.Degraded) && d.isTransition(s)
}

// isTransition reports whether s is not pending and differs from the check's last reported verdict or reason.
func (d *healthLoop) isTransition(s health.CheckState) bool {
	before := d.reported[s.Name]
	return s.Reason != health.ReasonPending && (before.Verdict != s.Verdict || before.Reason != s.Reason)
}

// reportTransition logs s and calls onTransition, if s is a transition.
func (d *healthLoop) reportTransition(s health.CheckState) {
	if !d.isTransition(s) {
		return
	}
	before := d.reported[s.Name]
	d.reported[s.Name] = s
	if before.Verdict != "" && before.Verdict != s.Verdict && !showsLoad(before) && !showsLoad(s) {
		// A message in the kernel log or a stopped unit is often the only event of a fault that another check detects.
		d.scheduler.TriggerGroup(s.Name)
	}
	condition := d.conditionOf(s.Name)
	level := slog.LevelInfo
	if s.Verdict != health.OK && s.Verdict != health.NotApplicable {
		level = slog.LevelWarn
	}
	fields := []any{"check", s.Name, "condition", condition, "verdict", string(s.Verdict), "reason", s.Reason, "detail", s.Message}
	if s.DryRun {
		fields = append(fields, "dryRun", true)
	}
	d.opts.log.Log(context.Background(), level, "check changed", fields...)
	if d.opts.onTransition != nil {
		d.opts.onTransition(before, s, condition)
	}
}

// showsLoad reports whether a state suggests a busy host, on which further runs would not help.
func showsLoad(s health.CheckState) bool {
	return s.Reason == health.ReasonTimeout || s.Reason == health.ReasonSlow
}

// reportLostLatches reports latched faults that a configuration change discarded, because such a change repairs
// nothing.
func (d *healthLoop) reportLostLatches(lost []health.LostLatch) {
	for _, l := range lost {
		d.opts.log.Warn("configuration change discarded a latched fault, which may still exist",
			"check", l.Check, "condition", l.Condition, "reason", l.Reason, "detail", l.Message)
		if d.opts.onLatchLost != nil {
			d.opts.onLatchLost(l)
		}
	}
}

// conditionOf returns the condition type that a check feeds, or "" if the check does not exist.
func (d *healthLoop) conditionOf(name string) string {
	if i := slices.IndexFunc(d.opts.checks, func(c health.Check) bool { return c.Name == name }); i >= 0 {
		return d.opts.checks[i].Condition
	}
	return ""
}

// stateOf returns the state of the named check. i is its likely index in states.
func stateOf(states []health.CheckState, i int, name string) health.CheckState {
	if i < len(states) && states[i].Name == name {
		return states[i]
	}
	if i = slices.IndexFunc(states, func(s health.CheckState) bool { return s.Name == name }); i >= 0 {
		return states[i]
	}
	return health.CheckState{}
}

func (d *healthLoop) saveState(urgent bool) {
	if revision := d.engine.Revision(); revision != d.revision && d.opts.save != nil {
		d.revision = revision
		d.opts.save(d.engine.Snapshot(), urgent)
	}
}

// resetTimer schedules the engine's next tick. The tick runs on the scheduler's goroutine, so that a process that was
// frozen detects the freeze before it applies the elapsed time.
func (d *healthLoop) resetTimer() {
	at, due := d.engine.NextTick()
	switch {
	case at.Equal(d.timerAt):
	case !due:
		d.timer.Stop()
	case d.timer == nil:
		d.timer = time.AfterFunc(time.Until(at), func() { d.scheduler.Do(d.tick) })
	default:
		d.timer.Reset(time.Until(at))
	}
	d.timerAt = at
}
