package systemd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// Result describes how a transient unit finished.
type Result struct {
	// Succeeded is true if the command ran and exited with status 0.
	Succeeded bool
	// Reason is systemd's result, such as success, exit-code, signal, timeout, oom-kill or resources.
	Reason string
	// ExitCode is the command's exit status, or the number of the signal that killed it when Reason is signal.
	ExitCode int
}

// Timeouts that apply after a unit's own time limit.
const (
	// stopLimit is the time between SIGTERM and SIGKILL.
	stopLimit = 5 * time.Second
	// cleanupTimeout limits the calls that clean up a unit whose caller no longer waits.
	cleanupTimeout = 5 * time.Second
)

// Try checks that systemd can execute a short command: it launches argv as the service name, waits until the service has
// stopped, and removes it. ctx must have a deadline. systemd enforces it too, so the command stops even if this process dies.
//
// A command that fails is a Result, not an error. A command that another client stops counts as successful.
func (b *Bus) Try(ctx context.Context, name string, argv ...string) (Result, error) {
	deadline, ok := ctx.Deadline()
	if !ok || len(argv) == 0 {
		return Result{}, fmt.Errorf("run unit %s: a deadline and a command are required", name)
	}
	_, err := b.Launch(ctx, Service{
		Name: name, Argv: argv, Description: "Fettle: " + name, Limit: time.Until(deadline) + stopLimit, StopLimit: stopLimit,
	})
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) { // systemd may have the request
		b.abandon(context.WithoutCancel(ctx), name)
	}
	if err != nil && !errors.Is(err, errStartJobFailed) { // after a failed start job, the unit has the exit status
		return Result{}, err
	}
	run, waitErr := b.waitStopped(ctx, name)
	switch {
	case waitErr != nil:
		b.abandon(context.WithoutCancel(ctx), name)
		return Result{}, fmt.Errorf("run unit %s: %w", name, waitErr)
	case run.Active == "failed":
		return Result{Reason: run.Result, ExitCode: run.ExitStatus}, b.Clear(context.WithoutCancel(ctx), name)
	case err != nil:
		return Result{}, err
	}
	return Result{Succeeded: true, Reason: "success"}, nil
}

// waitStopped polls until the unit has stopped. It polls less often the longer that takes, because a command can run for hours.
func (b *Bus) waitStopped(ctx context.Context, name string) (Run, error) {
	delays := backoff.Doubling(time.Millisecond, 50*time.Millisecond)
	for start := time.Now(); ; {
		run, err := b.Run(ctx, name)
		if err != nil || run.Finished() {
			return run, err
		}
		if !backoff.Sleep(ctx, max(delays.Step(), min(time.Since(start)/20, time.Second))) {
			return Run{}, ctx.Err()
		}
	}
}

// abandon stops and removes a unit whose caller no longer waits. Errors are ignored, because the unit has its own time limit.
func (b *Bus) abandon(ctx context.Context, name string) {
	ctx, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	_ = b.Stop(ctx, name)
	_ = b.Clear(ctx, name)
}
