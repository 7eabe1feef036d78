// Package backoff provides the retry delays and the cancellable sleep that the agent and the controller share.
package backoff

import (
	"context"
	"math"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// Doubling returns a backoff whose Step method yields first, then twice the previous delay, up to limit.
func Doubling(first, limit time.Duration) wait.Backoff {
	return wait.Backoff{Duration: min(first, limit), Factor: 2, Cap: limit, Steps: math.MaxInt}
}

// After returns the delay of Doubling(first, limit) after the given number of doublings.
func After(doublings int, first, limit time.Duration) time.Duration {
	delays := Doubling(first, limit)
	for ; doublings > 0 && delays.Duration < limit; doublings-- {
		delays.Step()
	}
	return delays.Duration
}

// Sleep waits for d. It returns false as soon as ctx is done.
func Sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// SleepAligned waits until the clock shows the next multiple of d, which takes about d if it is called in a loop. Loops whose
// periods are multiples of each other then wake the process together, and a wakeup costs more than most polls do.
func SleepAligned(ctx context.Context, d time.Duration) bool { return Sleep(ctx, UntilAligned(d)) }

// UntilAligned returns how long SleepAligned waits. It skips a multiple that is imminent, because a timer can fire just before it.
func UntilAligned(d time.Duration) time.Duration {
	now := time.Now()
	return now.Add(d / 10).Truncate(d).Add(d).Sub(now)
}
