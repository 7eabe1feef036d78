// Package await polls in tests until a condition holds. It also works in the simulated time of testing/synctest.
package await

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/must"
)

// The default limits only end a test that would wait forever. They are generous because the host may be very busy.
const (
	limit      = 4 * time.Minute
	checkLimit = 3 * time.Minute
)

// A Check returns nil if a state is reached, and otherwise describes what it found.
type Check = func(context.Context) error

// All combines checks into one that returns the first error.
func All(checks ...Check) Check {
	return func(ctx context.Context) error {
		for _, check := range checks {
			if err := check(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

// A Waiter polls until its limit. Between two polls it sleeps for a tenth of the time waited so far, so that short waits end
// promptly and long waits leave the CPU to other tests.
type Waiter struct {
	Limit time.Duration
	// MinInterval defaults to 100 ms for a condition that takes a context, which usually asks a server, and otherwise to 10 ms.
	MinInterval time.Duration
	// MaxInterval defaults to 1 s.
	MaxInterval time.Duration
}

// Within returns a Waiter with the default intervals.
func Within(limit time.Duration) Waiter { return Waiter{Limit: limit} }

// Poll waits until all checks pass in one round. On timeout, its error has what and the last failure.
func (w Waiter) Poll(ctx context.Context, what string, checks ...Check) error {
	limited, cancel := context.WithTimeout(ctx, w.Limit)
	defer cancel()
	var last error
	for start := time.Now(); ; {
		err := All(checks...)(limited)
		if err == nil {
			return nil
		}
		if last == nil || limited.Err() == nil {
			last = err // otherwise the timeout may have interrupted the check
		}
		if limited.Err() != nil {
			return fmt.Errorf("wait up to %s for %s: %w: %w", w.Limit, what, limited.Err(), last)
		}
		interval := max(time.Since(start)/10, cmp.Or(w.MinInterval, 100*time.Millisecond))
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for %s: %w: %w", what, ctx.Err(), last)
		case <-time.After(min(interval, cmp.Or(w.MaxInterval, time.Second))):
		}
	}
}

// For is Poll for a test, which fails on timeout.
func (w Waiter) For(t testing.TB, what string, checks ...Check) {
	t.Helper()
	must.NoError(t, w.Poll(t.Context(), what, checks...))
}

// Until is For with a condition that has nothing to describe.
func (w Waiter) Until(t testing.TB, what string, holds func(context.Context) bool) {
	t.Helper()
	w.For(t, what, func(ctx context.Context) error { return errorUnless(holds(ctx), "false") })
}

// Observed waits until a condition holds. On timeout, it fails the test with what was last seen. Unlike For, it also works in a
// cleanup function.
func (w Waiter) Observed(t testing.TB, what string, observe func() (holds bool, seen string)) {
	t.Helper()
	w.MinInterval = cmp.Or(w.MinInterval, 10*time.Millisecond)
	must.NoError(t, w.Poll(context.WithoutCancel(t.Context()), what, func(context.Context) error { return errorUnless(observe()) }))
}

// That is Observed with a condition that has nothing to describe.
func (w Waiter) That(t testing.TB, what string, holds func() bool) {
	t.Helper()
	w.Observed(t, what, func() (bool, string) { return holds(), "false" })
}

func errorUnless(holds bool, seen string) error {
	if holds {
		return nil
	}
	return errors.New("last observed: " + seen)
}

// Poll is Waiter.Poll with a limit of three minutes.
func Poll(ctx context.Context, what string, checks ...Check) error {
	return Within(checkLimit).Poll(ctx, what, checks...)
}

// For is Waiter.For with a limit of three minutes.
func For(t testing.TB, what string, checks ...Check) {
	t.Helper()
	Within(checkLimit).For(t, what, checks...)
}

// Observed is Waiter.Observed with a limit of four minutes.
func Observed(t testing.TB, what string, observe func() (holds bool, seen string)) {
	t.Helper()
	Within(limit).Observed(t, what, observe)
}

// That is Waiter.That with a limit of four minutes.
func That(t testing.TB, what string, holds func() bool) {
	t.Helper()
	Within(limit).That(t, what, holds)
}

// Interval returns how long a loop that cannot use a Waiter sleeps before its next poll, if it began at start.
func Interval(start time.Time) time.Duration {
	return min(max(time.Since(start)/10, 10*time.Millisecond), time.Second)
}
