package agent

import (
	"context"
	"io"
	"log/slog"
	"runtime"
	"time"
)

const (
	// watchEvery is how often the watchdog looks.
	watchEvery = 10 * time.Second
	// stalledAtMost is how long an agent lives on whose checks make no progress. It is behind the minute of the unit's
	// watchdog: there systemd ends it first, in a pod nothing else does.
	stalledAtMost = 2 * time.Minute
	// lastWords bounds how long the end of a stalled agent takes: what hangs may be who reads its stderr.
	lastWords = 5 * time.Second
	// maxStacks is how much is written of the stacks of its goroutines, in bytes.
	maxStacks = 1 << 20
)

// StatusStalled is the exit status of an agent that ended itself because its checks made no progress: EX_SOFTWARE of
// sysexits.h.
const StatusStalled = 70

// watchdog calls end once progress has not moved for stalledAtMost. It counts its own looks, not time that passes: a
// process that was frozen, or whose machine was, has made no progress either and is not to blame.
type watchdog struct {
	progress func() uint64
	end      func()
}

func (w watchdog) run(ctx context.Context) {
	seen, still := w.progress(), time.Duration(0)
	for pause(ctx, watchEvery) {
		now := w.progress()
		if now != seen {
			seen, still = now, 0
			continue
		}
		if still += watchEvery; still >= stalledAtMost {
			w.end()
			return
		}
	}
}

// endStalled ends the process, so that who started it starts it again, and leaves the stacks of all goroutines behind.
func endStalled(log *slog.Logger, stderr io.Writer, exit func(status int)) {
	told := make(chan struct{})
	go func() {
		defer close(told)
		log.Error("the agent ends itself: its checks make no progress; report it with the stacks that follow", "for", stalledAtMost.String())
		stacks := make([]byte, maxStacks)
		_, _ = stderr.Write(stacks[:runtime.Stack(stacks, true)]) // there is nowhere else to write them
	}()
	select {
	case <-told:
	case <-time.After(lastWords):
	}
	exit(StatusStalled)
}
