// Package pace lets a simulation skip the heartbeats and the loops that check them, so that months take minutes. The
// controller's binary has no Skipper, and then every function here keeps the ordinary interval.
package pace

import (
	"context"
	"time"

	"github.com/fettle-dev/fettle/internal/backoff"
)

// Skipper knows when a poll would find no change. It must be safe for concurrent use.
type Skipper interface {
	// Rest blocks while the polls of the whole fleet are needless, or until ctx is done.
	Rest(ctx context.Context)
	// LastHeartbeat returns the last time at which a node's agent would have renewed its Lease.
	LastHeartbeat(node string) time.Time
}

type contextKey struct{}

// NewContext returns a context with a Skipper, which may be nil.
func NewContext(ctx context.Context, s Skipper) context.Context {
	return context.WithValue(ctx, contextKey{}, s)
}

// From returns the Skipper of a context, or nil.
func From(ctx context.Context) Skipper {
	s, _ := ctx.Value(contextKey{}).(Skipper)
	return s
}

// Sleep waits for the next poll of the whole fleet. It returns false if ctx is done.
func Sleep(ctx context.Context, interval time.Duration) bool {
	if s := From(ctx); s != nil {
		s.Rest(ctx)
	}
	return backoff.Sleep(ctx, interval)
}

// Tick is time.Tick for a poll of the whole fleet.
func Tick(ctx context.Context, interval time.Duration) <-chan time.Time {
	if From(ctx) == nil {
		return time.Tick(interval)
	}
	ticks := make(chan time.Time, 1)
	go func() {
		for Sleep(ctx, interval) {
			select {
			case ticks <- time.Now():
			default:
			}
		}
	}()
	return ticks
}

// QueueName returns the name of a work queue, or "" if s is not nil. A queue with a name updates its metrics twice a second.
func QueueName(s Skipper, name string) string {
	if s != nil {
		return ""
	}
	return name
}
