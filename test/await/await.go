// Package await polls in tests until a condition holds.
package await

import (
	"testing"
	"time"
)

// limit only ends a test that would wait forever. It is generous because the host may be very busy.
const limit = 4 * time.Minute

// That waits until holds returns true, and fails the test if it never does.
func That(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for start := time.Now(); !holds(); time.Sleep(Interval(start)) {
		if time.Since(start) > limit {
			t.Fatalf("timed out after %s waiting until: %s", limit, what)
		}
	}
}

// Interval returns how long to sleep before the next poll of a wait that began at start: a tenth of the time waited so far,
// from 10 ms to 1 s. Short waits end promptly, and long waits leave the CPU to other tests.
func Interval(start time.Time) time.Duration {
	return min(max(time.Since(start)/10, 10*time.Millisecond), time.Second)
}
