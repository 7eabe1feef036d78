package agent

import (
	"context"
	"io"
	"log/slog"
	"runtime"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
)

const (
	// watchdogInterval is how often the watchdog checks for progress.
	watchdogInterval = 10 * time.Second
	// watchdogStallLimit is how long the checks may make no progress before the agent exits. It is longer than the
	// unit's one-minute watchdog, so that systemd acts first. In a pod, nothing else stops a stalled agent.
	watchdogStallLimit = 2 * time.Minute
	// stackDumpTimeout limits how long a stalled agent takes to exit, because the stall may be caused by a blocked
	// stderr.
	stackDumpTimeout = 5 * time.Second
	// maxStackDumpBytes limits the size of the goroutine dump.
	maxStackDumpBytes = 1 << 20
)

// StatusStalled is the exit status of an agent whose checks stopped making progress. It is EX_SOFTWARE from sysexits.h.
const StatusStalled = 70

// watchdog calls onStall when progress has not changed for watchdogStallLimit. It counts its own polls instead of
// elapsed time, so that a frozen process or a suspended host does not count as a stall.
type watchdog struct {
	progress func() uint64
	onStall  func()
}

func (w watchdog) run(ctx context.Context) {
	seen, stalledFor := w.progress(), time.Duration(0)
	for backoff.SleepAligned(ctx, watchdogInterval) {
		now := w.progress()
		if now != seen {
			seen, stalledFor = now, 0
			continue
		}
		if stalledFor += watchdogInterval; stalledFor >= watchdogStallLimit {
			w.onStall()
			return
		}
	}
}

// exitStalled dumps all goroutine stacks and exits, so that the supervisor restarts the agent.
func exitStalled(log *slog.Logger, stderr io.Writer, exit func(status int)) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		log.Error("checks make no progress, exiting; please report this with the stacks below", "for", watchdogStallLimit.String())
		stacks := make([]byte, maxStackDumpBytes)
		_, _ = stderr.Write(stacks[:runtime.Stack(stacks, true)]) // there is nowhere else to write them
	}()
	select {
	case <-done:
	case <-time.After(stackDumpTimeout):
	}
	exit(StatusStalled)
}
