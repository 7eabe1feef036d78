package scheduler

import (
	"context"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/probes"
)

// Check describes a check to schedule.
type Check struct {
	Name  string
	Probe probes.Probe
	// Definition identifies the configuration from which Probe was built, for example as a hash of its options. Replace
	// treats a check with the same name and Definition as unchanged and keeps its existing Probe. A check with an empty
	// Definition always counts as changed.
	Definition string
	// Interval is the time between runs, and Timeout the time limit of one run.
	Interval, Timeout time.Duration
	// FailureSpacing, PollWhileFatal and NeverSkip are described at probes.Kind.
	FailureSpacing time.Duration
	PollWhileFatal bool
	NeverSkip      bool
	// CommandRuns is positive if the probe runs a user's command, which waits for a slot. It is the number of runs that the check
	// needs to pass.
	CommandRuns int
	// Group is empty, or shared by checks that often fail together. See Scheduler.TriggerGroup.
	Group string
}

// Outcome is the result of one run of the named check.
type Outcome struct {
	Name string
	health.Result
}

// RunOnce runs all checks once, concurrently, and returns the outcomes in the order of checks. A hung run is
// abandoned shortly after its timeout, and reported as CheckTimedOut.
func RunOnce(ctx context.Context, checks []Check, log *slog.Logger) []Outcome {
	outcomes := make([]Outcome, len(checks))
	slots := newSlots(checks)
	var wg sync.WaitGroup
	for i, c := range checks {
		wg.Go(func() {
			defer slots.take(ctx, c)()
			outcomes[i] = Outcome{Name: c.Name, Result: c.runOnce(ctx, log)}
		})
	}
	wg.Wait()
	return outcomes
}

func (c Check) runOnce(ctx context.Context, log *slog.Logger) health.Result {
	finished := make(chan health.Result, 1)
	go func() { finished <- c.run(ctx, log) }()
	hung := time.NewTimer(c.hangTimeout())
	defer hung.Stop()
	select {
	case r := <-finished:
		r.Inconclusive = false // there is no earlier verdict to keep
		return r
	case <-hung.C:
		return c.timedOut()
	}
}

// hangTimeout returns how long a run may take before it counts as hung. It is the timeout plus a grace period in which
// the probe can return its own result for the timeout.
func (c Check) hangTimeout() time.Duration {
	return c.Timeout + min(max(c.Timeout/10, 100*time.Millisecond), time.Second)
}

func (c Check) timedOut() health.Result {
	return health.Result{Verdict: health.Unknown, Reason: health.ReasonTimeout, Message: fmt.Sprintf("no result within %s", c.Timeout)}
}

// run calls the probe, with the check's timeout. It converts a panic to an Unknown result and logs the stack trace.
func (c Check) run(ctx context.Context, log *slog.Logger) (r health.Result) {
	defer func() {
		if p := recover(); p != nil {
			log.Error("check panicked", "check", c.Name, "panic", fmt.Sprint(p), "stack", string(debug.Stack()))
			r = health.Result{Verdict: health.Unknown, Reason: health.ReasonPanicked, Message: "the check panicked; see the agent's log for the stack trace"}
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	r = c.Probe.Run(ctx)
	// A socket's deadline can expire just before the context's.
	if deadline, ok := ctx.Deadline(); ok && r.Verdict != health.OK && !time.Now().Before(deadline) {
		r.TimedOut = true
	}
	return r
}
