package scheduler

import (
	"context"
	"sync"
	"time"
)

// taskQueue holds functions that other goroutines want to run on Run's goroutine.
type taskQueue struct {
	mu      sync.Mutex
	pending []func(ctx context.Context)
}

// Do queues f to run on the goroutine that calls Observe, between two Observe calls. It does not block and may be
// called from any goroutine, including from Observe. f is not called after Run has returned.
func (s *Scheduler) Do(f func()) { s.enqueue(func(context.Context) { f() }) }

func (s *Scheduler) enqueue(f func(ctx context.Context)) {
	s.tasks.mu.Lock()
	s.tasks.pending = append(s.tasks.pending, f)
	s.tasks.mu.Unlock()
	s.wake()
}

func (s *Scheduler) wake() {
	select {
	case s.wakeup <- struct{}{}:
	default:
	}
}

// runTasks runs the queued tasks. Tasks that they queue run in the next loop iteration.
func (s *Scheduler) runTasks(ctx context.Context) {
	s.tasks.mu.Lock()
	pending := s.tasks.pending
	s.tasks.pending = nil
	s.tasks.mu.Unlock()
	for _, f := range pending {
		f(ctx)
	}
}

// Replace changes the set of scheduled checks. If then is not nil, it is called after the change and before any further
// Observe, on the same goroutine. Replace does not block and may be called from any goroutine, before or during Run.
//
// A check with the same name and definition keeps its probe, its schedule and any run in progress. A new interval or
// timeout applies from its next run. For all other checks, a run in progress is cancelled, its result is dropped and
// the watch is stopped. A new check with the same name does not run until the old run has returned.
func (s *Scheduler) Replace(checks []Check, then func()) {
	s.enqueue(func(ctx context.Context) {
		s.replace(ctx, checks)
		if then != nil {
			then()
		}
	})
}

func (s *Scheduler) replace(ctx context.Context, checks []Check) {
	s.slots.fit(checks)
	now := time.Now()
	old := make(map[string]*plan, len(s.plans))
	for _, p := range s.plans {
		old[p.Name] = p
	}
	s.plans = make([]*plan, 0, len(checks))
	for _, c := range checks {
		p, ok := old[c.Name]
		if ok && c.Definition != "" && p.Definition == c.Definition {
			delete(old, c.Name)
			p.update(c, s.seed, now)
			s.plans = append(s.plans, p)
			continue
		}
		p = s.newPlan(c)
		s.add(ctx, p, now)
		s.plans = append(s.plans, p)
	}
	for _, p := range old {
		s.remove(p)
	}
}

// update applies the new interval and timeout of an otherwise unchanged check.
func (p *plan) update(c Check, seed string, now time.Time) {
	intervalChanged := c.Interval != p.Interval
	p.Interval, p.Timeout, p.Group = c.Interval, c.Timeout, c.Group
	if intervalChanged {
		p.rephase(seed, now)
	}
}

// Reseed changes the seed once a better host identifier is known; see New. It never delays a run. It does not block and
// may be called from any goroutine.
func (s *Scheduler) Reseed(seed string) {
	s.enqueue(func(context.Context) {
		if seed == s.seed {
			return
		}
		s.seed = seed
		now := time.Now()
		for _, p := range s.plans {
			p.rephase(seed, now)
		}
	})
}

// rephase recomputes the check's phase and next run from the seed and its interval.
func (p *plan) rephase(seed string, now time.Time) {
	p.phase = phaseOf(seed, p.Check)
	due := p.due
	p.scheduleNext(now, false, 0)
	p.due = earlier(p.due, due) // keep an earlier due time, such as that of an early run
}

// remove takes a check off the schedule and cancels its watch and any run in progress.
func (s *Scheduler) remove(p *plan) {
	p.removed = true
	if p.unwatch != nil {
		p.unwatch()
	}
	if p.running {
		p.cancel()
		s.removed[p.Name] = p
	}
}

func (s *Scheduler) find(name string) *plan {
	for _, p := range s.plans {
		if p.Name == name {
			return p
		}
	}
	return nil
}
