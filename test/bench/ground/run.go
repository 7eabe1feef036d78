package ground

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fettle-dev/fettle/test/controlplane"
)

// Workers is the number of concurrent writes of a bare loop. It equals the controller's default.
const Workers = 16

// Main runs a benchmark until it finishes or is interrupted. It exits with status 1 if the benchmark fails.
func Main(run func(ctx context.Context, out io.Writer) error) {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, os.Stdout)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// RestartIfExited returns running if it is nil or still alive. Otherwise it prints a message to out and starts a new
// controller, as the kubelet would. On an overloaded host, a controller can lose its Lease and exit.
func (g *Env) RestartIfExited(ctx context.Context, out io.Writer, running *Controller) (*Controller, error) {
	if running == nil {
		return nil, nil
	}
	failure := running.Failure()
	if failure == nil {
		return running, nil
	}
	fmt.Fprintf(out, "controller exited unexpectedly, restarting: %v\n", failure)
	running.StopWith(func() {})
	return g.StartController(ctx)
}

// Until polls missing at the given interval until it returns "". It calls meanwhile between polls. limit only stops a
// run that would otherwise hang.
func Until(ctx context.Context, limit, every time.Duration, missing func() string, meanwhile func(context.Context) error) error {
	for end := time.Now().Add(limit); ; {
		what := missing()
		if what == "" {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("timed out after %s: %s", limit, what)
		}
		if err := meanwhile(ctx); err != nil {
			return err
		}
		if err := Wait(ctx, every); err != nil {
			return err
		}
	}
}

// quietPeriod is longer than the controller may delay a status write. The longest delay is 2 s, for a RepairPolicy.
const quietPeriod = 3 * time.Second

// WaitQuiet waits until counts returns zero for the requests of a whole quietPeriod.
func (g *Env) WaitQuiet(ctx context.Context, counts func(controlplane.Requests) int) error {
	for {
		mark, err := g.Mark(ctx)
		if err != nil {
			return err
		}
		if err := Wait(ctx, quietPeriod); err != nil {
			return err
		}
		since, err := g.RequestsSince(ctx, mark)
		if err != nil || counts(since) == 0 {
			return err
		}
	}
}

// Mark calls ControlPlane.Mark unless ctx is done.
func (g *Env) Mark(ctx context.Context) (controlplane.Mark, error) {
	if err := ctx.Err(); err != nil {
		return controlplane.Mark{}, err
	}
	return g.ControlPlane.Mark() //nolint:contextcheck // it has its own timeout
}

// RequestsSince calls ControlPlane.RequestsSince unless ctx is done.
func (g *Env) RequestsSince(ctx context.Context, mark controlplane.Mark) (controlplane.Requests, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return g.ControlPlane.RequestsSince(mark) //nolint:contextcheck // it has its own timeout
}
