package scheduler

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// commandsAtOnce is how many commands run together, not counting slow ones. They share the memory limit of the agent's pod.
	commandsAtOnce = 4
	// maxTurn is how long a command can keep another one waiting.
	maxTurn = 5 * time.Second
	// maxWait is the time within which all commands start. With the default timeout of 10 s, their first verdicts arrive within
	// the 30 s after which the agent reports a pending condition as Unknown.
	maxWait = 15 * time.Second
)

// turns limits the commands that run at once. It is safe for concurrent use.
type turns struct {
	taken chan struct{}
	// length is the duration after which a command that still runs passes its turn on.
	length atomic.Int64
}

func newTurns(checks []Check) *turns {
	t := &turns{taken: make(chan struct{}, commandsAtOnce)}
	t.fit(checks)
	return t
}

// fit makes the turns so short that the checks can start all runs for their first verdicts within maxWait.
func (t *turns) fit(checks []Check) {
	runs := 0
	for _, c := range checks {
		runs += c.CommandRuns
	}
	roundsBeforeLast := max((runs-1)/commandsAtOnce, 1)
	t.length.Store(int64(min(maxWait/time.Duration(roundsBeforeLast), maxTurn)))
}

// take waits for a check's turn, for at most its longestWait. The turn lasts until end is called, or its length has passed.
func (t *turns) take(ctx context.Context, c Check) (end func()) {
	if c.CommandRuns == 0 {
		return func() {}
	}
	select {
	case t.taken <- struct{}{}:
	case <-time.After(c.longestWait()):
		return func() {}
	case <-ctx.Done():
		return func() {}
	}
	pass := func() { <-t.taken }
	expiry := time.AfterFunc(time.Duration(t.length.Load()), pass)
	return func() {
		if expiry.Stop() {
			pass()
		}
	}
}

// longestWait returns how long a run may wait for its turn. It is at most the interval, so that the verdict does not become stale.
func (c Check) longestWait() time.Duration {
	if c.CommandRuns == 0 {
		return 0
	}
	return min(c.Interval, maxWait+startupJitter)
}
