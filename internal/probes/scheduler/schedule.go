package scheduler

import (
	"context"
	"hash/fnv"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

const (
	// retryDelay is the delay before an unsettled check runs again. It is capped at the check's interval.
	retryDelay = time.Second
	// maxEarlyRuns limits consecutive early runs, so that a check that never settles does not run every second forever.
	// It is greater than the sum of any two thresholds that the configuration allows.
	maxEarlyRuns = 24
	// startupJitter is the period over which the first runs are spread, to avoid a burst at agent start.
	startupJitter = 500 * time.Millisecond
	// tick is the maximum time between two iterations of a working scheduler loop.
	tick = 5 * time.Second
	// shutdownTimeout is how long Run waits for cancelled runs before it returns.
	shutdownTimeout = time.Second
)

// Observe receives the result of a run and the time at which it finished. Returning true requests another run soon.
// Calls come from one goroutine and never overlap. Observe must not block, because that stalls all checks and Progress.
type Observe func(name string, r health.Result, at time.Time) (unsettled bool)

// Scheduler runs checks periodically.
type Scheduler struct {
	// OnResume is optional and must be set before Run. It is called when the scheduler detects that the process was
	// frozen, before any further Observe and on the same goroutine.
	OnResume func()
	// OnResult is optional and must be set before Run. It receives the duration and result of every run, before Observe
	// and on the same goroutine. For a hung run, it is called with the hang timeout each time that expires.
	OnResult func(name string, took time.Duration, r health.Result)

	seed    string
	plans   []*plan
	removed map[string]*plan // removed checks whose run has not returned, by name
	slots   *slots
	observe Observe
	log     *slog.Logger

	wakeup        chan struct{} // signals a queued task or a triggered run
	tasks         taskQueue
	results       chan runResult
	done          chan struct{} // closed when Run stops receiving from results
	progress      atomic.Uint64
	lastIteration atomic.Pointer[time.Time] // start of the latest iteration of Run's loop
}

// plan is the scheduling state of one check. Only Run's goroutine accesses it.
type plan struct {
	Check
	first time.Duration // offset from start to the first run
	phase time.Duration // offset from start to the grid of regular runs
	start time.Time

	due       time.Time
	deadline  time.Time // when the current run counts as hung; zero if no result is awaited
	lastStart time.Time // start of the latest run
	running   bool      // a run has started and not returned
	hung      bool      // the current run was reported as timed out
	cancel    context.CancelFunc
	earlyRuns int  // consecutive early runs
	healthy   bool // the last settled result was ok or degraded
	spaced    bool // the next run waits for FailureSpacing, even if it is triggered
	removed   bool // the check is no longer scheduled

	triggered atomic.Bool        // an early run was requested; set from any goroutine
	unwatch   context.CancelFunc // stops the watch; nil if there is none
}

// runResult is sent by a run's goroutine when the probe returns.
type runResult struct {
	plan   *plan
	result health.Result
	took   time.Duration
}

// New creates a scheduler. seed identifies the host, for example by its node UID. It determines each check's phase, so
// that hosts that start together do not run checks and write results at the same time. Intervals and timeouts must be
// positive.
func New(checks []Check, seed string, observe Observe, log *slog.Logger) *Scheduler {
	s := &Scheduler{
		seed: seed, observe: observe, log: log, removed: map[string]*plan{}, slots: newSlots(checks),
		wakeup: make(chan struct{}, 1), results: make(chan runResult), done: make(chan struct{}),
	}
	for _, c := range checks {
		s.plans = append(s.plans, s.newPlan(c))
	}
	return s
}

func (s *Scheduler) newPlan(c Check) *plan {
	return &plan{
		Check: c,
		first: spread(s.seed+"/first/"+c.Name, min(startupJitter, c.Interval/10)),
		phase: phaseOf(s.seed, c),
	}
}

// phaseOf returns the offset from a check's start to the grid of its regular runs. If the interval is long enough, a
// host's checks are whole ticks apart, so that runs coincide with ticks. Waking the process costs more than most runs
// do.
func phaseOf(seed string, c Check) time.Duration {
	phase := spread(seed+"/phase/"+c.Name, c.Interval)
	if c.Interval < 3*tick {
		return phase
	}
	return (phase.Truncate(tick) + spread(seed+"/phase", tick)) % c.Interval
}

// spread picks a duration in [0, within) from a seed.
func spread(seed string, within time.Duration) time.Duration {
	if within <= 0 {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(seed))
	// Mix once more: the high bits of FNV hardly differ between seeds that differ in their last bytes.
	x := h.Sum64()
	x ^= x >> 33
	x *= 0xff51afd7ed558ccd
	x ^= x >> 33
	return time.Duration(x % uint64(within))
}

// Progress returns a counter that increases between any two calls while the scheduler can start runs and deliver results.
// Hung runs do not stop it, but a blocked Observe does.
func (s *Scheduler) Progress() uint64 {
	progress := s.progress.Load()
	s.wake()
	return progress
}

// Run schedules checks until ctx is done, and returns nil. It then cancels the runs in progress, waits up to a second
// for them and drops their results. It must be called only once.
func (s *Scheduler) Run(ctx context.Context) error {
	defer close(s.done)
	start := time.Now()
	for _, p := range s.plans {
		s.add(ctx, p, start)
	}
	s.lastIteration.Store(&start)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var e *runResult
		select {
		case <-ctx.Done():
			s.drain()
			return nil
		case finished := <-s.results:
			e = &finished
		case <-s.wakeup:
		case <-timer.C:
		}
		iterationStart := time.Now()
		s.detectFreeze(e, iterationStart)
		s.lastIteration.Store(&iterationStart) // store the start, so that the next iteration detects a freeze during this one
		if ctx.Err() == nil {
			s.runTasks(ctx)
		}
		if e != nil {
			s.finishRun(ctx, *e)
		}
		now := time.Now()
		next := now.Add(tick)
		for _, p := range s.plans {
			if ctx.Err() != nil {
				break
			}
			if at := s.advance(ctx, p, now); at.Before(next) {
				next = at
			}
		}
		s.progress.Add(1)
		timer.Reset(max(time.Until(next), 0))
	}
}

// freezeThreshold is the gap between loop iterations above which the process or its host counts as having been frozen.
// The loop normally iterates at least once per tick.
const freezeThreshold = tick + 9*time.Second

// Awake reports whether the scheduler loop has run recently. If it has not, earlier results may be out of date.
func (s *Scheduler) Awake() bool {
	last := s.lastIteration.Load()
	return last == nil || time.Since(*last) <= freezeThreshold
}

// detectFreeze checks whether the process was frozen. If so, it reruns all checks and discards the runs in progress,
// whose results predate the freeze.
func (s *Scheduler) detectFreeze(e *runResult, now time.Time) {
	gap := now.Sub(*s.lastIteration.Load())
	if gap <= freezeThreshold {
		return
	}
	s.log.Warn("agent was frozen, rerunning all checks", "gap", gap.Round(time.Second).String())
	for _, p := range s.plans {
		p.forgetRuns()
		p.due = now
		p.hung, p.deadline = p.running, time.Time{} // a run in progress has its result dropped when it returns
	}
	if e != nil {
		e.plan.hung = true
	}
	if s.OnResume != nil {
		s.OnResume()
	}
}

// forgetRuns removes the effect of earlier results on the times of the next runs.
func (p *plan) forgetRuns() {
	p.earlyRuns = 0
	p.healthy = false
	p.spaced = false
}

// add puts a check on the schedule and starts its watch.
func (s *Scheduler) add(ctx context.Context, p *plan, now time.Time) {
	p.start, p.due = now, now.Add(p.first)
	s.watch(ctx, p)
}

// advance handles a check's timeout or starts its run if either is due. It returns when the check next needs attention.
func (s *Scheduler) advance(ctx context.Context, p *plan, now time.Time) time.Time {
	if !p.deadline.IsZero() && !now.Before(p.deadline) {
		if p.running && !p.hung {
			s.log.Warn("check hangs", "check", p.Name, "timeout", p.Timeout)
		}
		p.hung, p.deadline = p.running, time.Time{}
		s.report(p, p.timedOut(), p.hangTimeout(), now)
	}
	// Never start a second run next to a hung one, even if that belongs to a removed check with the same name. The
	// skipped run still times out, so that the check's thresholds keep counting.
	free := !p.running && s.removed[p.Name] == nil
	if p.deadline.IsZero() && free && !p.spaced && p.triggered.Load() {
		p.due = earlier(p.due, p.lastStart.Add(minTriggerInterval))
	}
	if p.deadline.IsZero() && !now.Before(p.due) {
		p.deadline = now.Add(p.hangTimeout())
		if free {
			p.deadline = p.deadline.Add(p.longestWait())
			s.startRun(ctx, p, now)
		}
	}
	if p.deadline.IsZero() {
		return p.due
	}
	return p.deadline
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

// report delivers a result and schedules the next run.
func (s *Scheduler) report(p *plan, r health.Result, took time.Duration, now time.Time) {
	if s.OnResult != nil {
		s.OnResult(p.Name, took, r)
	}
	unsettled, delay := s.observe(p.Name, r, now), retryDelay
	p.spaced = unsettled && p.healthy && r.Verdict != health.OK && p.FailureSpacing > 0
	switch {
	case !unsettled:
		p.healthy = r.Verdict == health.OK || r.Verdict == health.Degraded
	case p.spaced:
		delay = max(delay, p.FailureSpacing)
	}
	p.scheduleNext(now, unsettled, delay)
	if p.PollWhileFatal && !unsettled && r.Verdict == health.Fatal {
		p.due = earlier(p.due, now.Add(retryDelay))
	}
}

func (s *Scheduler) startRun(ctx context.Context, p *plan, now time.Time) {
	runCtx, cancel := context.WithCancel(ctx)
	p.running, p.cancel, p.lastStart = true, cancel, now
	p.triggered.Store(false) // this run may miss later changes, so they need a new trigger
	c := p.Check             // copy, because the plan may be updated during the run
	go func() {
		release := s.slots.take(runCtx, c)
		start := time.Now()
		r := c.run(runCtx, s.log)
		release()
		select {
		case s.results <- runResult{plan: p, result: r, took: time.Since(start)}:
		case <-s.done:
		}
	}()
}

// finishRun handles a run that returned. If the run had timed out, its result is dropped and the check runs again
// immediately. If the check was removed, its successor with the same name runs immediately.
func (s *Scheduler) finishRun(ctx context.Context, e runResult) {
	p, now := e.plan, time.Now()
	p.cancel()
	p.running = false
	if p.removed {
		delete(s.removed, p.Name)
		if successor := s.find(p.Name); successor != nil && !successor.running {
			successor.deadline, successor.due = time.Time{}, earlier(successor.due, now)
		}
		return
	}
	if p.hung {
		s.log.Info("hung check returned", "check", p.Name)
		p.hung, p.deadline, p.due = false, time.Time{}, now
		return
	}
	p.deadline = time.Time{}
	if ctx.Err() == nil {
		s.report(p, e.result, e.took, now)
	}
}

// scheduleNext sets the time of the next run: after delay if the check is unsettled, and otherwise on its regular grid.
func (p *plan) scheduleNext(now time.Time, unsettled bool, delay time.Duration) {
	if unsettled && p.earlyRuns < maxEarlyRuns {
		p.earlyRuns++
		p.due = now.Add(min(delay, p.Interval))
		return
	}
	if !unsettled {
		p.earlyRuns = 0
	}
	// Use the first grid point that is far enough away.
	gap := p.Interval / 2
	if p.NeverSkip {
		gap = 0
	}
	after := now.Add(gap).Sub(p.start) - p.phase
	steps := after/p.Interval + 1
	if after < 0 {
		steps = 0
	}
	p.due = p.start.Add(p.phase + steps*p.Interval)
}

func (s *Scheduler) drain() {
	timer := time.NewTimer(shutdownTimeout)
	defer timer.Stop()
	for {
		waiting := false
		for _, p := range s.plans {
			waiting = waiting || (p.running && !p.hung)
		}
		for _, p := range s.removed {
			waiting = waiting || !p.hung
		}
		if !waiting {
			return
		}
		select {
		case e := <-s.results:
			e.plan.cancel()
			e.plan.running = false
			if e.plan.removed {
				delete(s.removed, e.plan.Name)
			}
		case <-timer.C:
			return
		}
	}
}
