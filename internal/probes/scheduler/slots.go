package scheduler

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// commandsAtOnce is how many commands run together, not counting slow ones. They share the memory limit of the agent's pod.
	commandsAtOnce = 4
	// maxSlotTime is how long a command can keep another one waiting.
	maxSlotTime = 5 * time.Second
	// maxWait is the time within which all commands start. With the default timeout of 10 s, their first verdicts arrive within
	// the 30 s after which the agent reports a pending condition as Unknown.
	maxWait = 15 * time.Second
)

// slots limits the commands that run at once. It is safe for concurrent use.
type slots struct {
	taken chan struct{}
	// length is the duration after which a command that still runs frees its slot.
	length atomic.Int64
}

func newSlots(checks []Check) *slots {
	s := &slots{taken: make(chan struct{}, commandsAtOnce)}
	s.fit(checks)
	return s
}

// fit makes the slots so short that the checks can start all runs for their first verdicts within maxWait.
func (s *slots) fit(checks []Check) {
	runs := 0
	for _, c := range checks {
		runs += c.CommandRuns
	}
	roundsBeforeLast := max((runs-1)/commandsAtOnce, 1)
	s.length.Store(int64(min(maxWait/time.Duration(roundsBeforeLast), maxSlotTime)))
}

// take waits for a slot, for at most its longestWait. The slot is taken until end is called, or its length has passed.
func (s *slots) take(ctx context.Context, c Check) (end func()) {
	if c.CommandRuns == 0 {
		return func() {}
	}
	select {
	case s.taken <- struct{}{}:
	case <-time.After(c.longestWait()):
		return func() {}
	case <-ctx.Done():
		return func() {}
	}
	pass := func() { <-s.taken }
	expiry := time.AfterFunc(time.Duration(s.length.Load()), pass)
	return func() {
		if expiry.Stop() {
			pass()
		}
	}
}

// longestWait returns how long a run may wait for a slot. It is at most the interval, so that the verdict does not become stale.
func (c Check) longestWait() time.Duration {
	if c.CommandRuns == 0 {
		return 0
	}
	return min(c.Interval, maxWait+startupJitter)
}
