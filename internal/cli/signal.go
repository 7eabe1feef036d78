package cli

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"
)

// How long a command has to return after SIGINT or SIGTERM.
const (
	// NoGrace suits a command that has nothing to clean up.
	NoGrace = time.Duration(0)
	// DefaultGrace is enough to stop child processes and to remove temporary files.
	DefaultGrace = 2 * time.Second
	// ShutdownGrace suits a command that runs an agent or a controller.
	ShutdownGrace = time.Minute
)

// repeatAfter separates a second Ctrl-C from a copy of the first. Wrappers such as timeout send a signal twice.
const repeatAfter = time.Second

type graceKey struct{}

// SignalContext returns a context that SIGINT or SIGTERM cancels. If the process still runs after its grace period, or at
// a second Ctrl-C, it exits with 128 plus the number of the signal. So no blocked read or long computation outlasts a
// signal. Only main calls it.
func SignalContext() context.Context {
	grace := new(atomic.Int64)
	grace.Store(int64(DefaultGrace))
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), graceKey{}, grace))
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	go func() {
		first, _ := (<-signals).(syscall.Signal)
		cancel()
		awaitGrace(signals, time.Duration(grace.Load()))
		os.Exit(128 + int(first))
	}()
	return ctx
}

// awaitGrace returns after grace, or when the user presses Ctrl-C again.
func awaitGrace(signals <-chan os.Signal, grace time.Duration) {
	start, expired := time.Now(), time.After(grace)
	for {
		select {
		case <-expired:
			return
		case s := <-signals:
			if s == syscall.SIGINT && time.Since(start) >= repeatAfter {
				return
			}
		}
	}
}

// SetGrace sets the grace period for a later signal. It has no effect unless ctx comes from SignalContext.
func SetGrace(ctx context.Context, grace time.Duration) {
	if stored, ok := ctx.Value(graceKey{}).(*atomic.Int64); ok {
		stored.Store(int64(grace))
	}
}
