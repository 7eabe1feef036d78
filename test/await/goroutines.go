package await

import (
	"runtime"
	"testing"
	"time"
)

// Goroutines waits until no more than so many goroutines are left, and ends the test with the stacks of all when more stay. A single
// count says nothing of a leak: a goroutine that has told its waiter that it is done still counts until it is scheduled again.
func Goroutines(t testing.TB, most int) {
	t.Helper()
	for end := time.Now().Add(limit); runtime.NumGoroutine() > most; time.Sleep(10 * time.Millisecond) {
		runtime.GC() // what nobody holds any more is closed
		if time.Now().After(end) {
			stacks := make([]byte, 1<<20)
			t.Fatalf("%d goroutines stay, at most %d were expected:\n%s", runtime.NumGoroutine(), most, stacks[:runtime.Stack(stacks, true)])
		}
	}
}
