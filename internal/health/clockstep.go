package health

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// minClockStep is the smallest step of the wall clock that times follow. The start of a fault is part of the names of its repair and
// its ticket, so a time service's usual corrections must not move it.
const minClockStep = time.Minute

// ClockStep is a change of the host's wall clock.
type ClockStep struct {
	// From and To are the boot and the time of the step, by the clock as it was before.
	From, To time.Time
	// By is positive if the clock was set forward. It has whole seconds.
	By time.Duration
}

// Move returns what a time from before the step is on the clock after it. A time from an earlier boot stays, because the clock of
// that boot did not have this error. The result has no monotonic reading.
func (s *ClockStep) Move(t time.Time) time.Time {
	t = t.Round(0)
	if t.Before(s.From.Truncate(time.Second)) || t.After(s.To.Add(time.Second)) {
		return t
	}
	return t.Add(s.By)
}

// takeStep returns the step of the wall clock since the last one, or nil.
func (b *boot) takeStep(at time.Time) *ClockStep {
	if b.startedAt.IsZero() {
		return nil
	}
	expected := b.wallStart.Add(at.Sub(b.startedAt))
	step := ClockStep{From: b.wallStart, To: expected, By: at.Sub(expected).Round(time.Second)}
	if step.By.Abs() < minClockStep {
		return nil
	}
	b.wallStart = b.wallStart.Add(step.By)
	return new(step)
}

// followClock keeps the ages of all verdicts and faults if the wall clock was set. It must precede any use of at.
func (e *Engine) followClock(at time.Time) {
	step := e.boot.takeStep(at)
	if step == nil {
		return
	}
	e.clockStep = step
	e.record.follow(step)
	move := func(t *time.Time) {
		if !t.IsZero() {
			*t = at.Add(min(step.Move(*t).Sub(at), 0)) // keeps a monotonic reading
		}
	}
	move(&e.summary.Since)
	for i := range e.trackers {
		s := &e.trackers[i]
		for _, t := range []*time.Time{&s.since, &s.worsened, &s.blockedSince, &s.runs.since} {
			move(t)
		}
		for j := range s.changes {
			move(&s.changes[j].At)
		}
	}
}

// follow moves the times of the record.
func (r *Record) follow(step *ClockStep) {
	moved := func(t *metav1.Time) *metav1.Time {
		if t == nil {
			return nil
		}
		return &metav1.Time{Time: step.Move(t.Time)}
	}
	r.since = step.Move(r.since)
	for i := range r.faults {
		f := &r.faults[i]
		f.Start = *moved(&f.Start)
		f.FaultySince = moved(f.FaultySince)
		f.FirstStart = moved(f.FirstStart)
		f.End = moved(f.End)
		f.Confirmed = step.Move(f.Confirmed)
	}
	r.revision++
}
