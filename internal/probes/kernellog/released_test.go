package kernellog

import (
	"log/slog"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/probes/baselines"
	"github.com/fettle-dev/fettle/test/stored"
)

// The stored agent noticed a crash at 17:53, and was still running.
func TestCrashUnderAReleaseIsReported(t *testing.T) {
	for name, tc := range map[string]struct {
		boot string
		now  time.Time
	}{
		"it has noticed the crash":     {stored.BootID, time.Date(2027, 1, 9, 18, 0, 0, 0, time.UTC)},
		"its own boot ends in a crash": {"next", time.Date(2027, 1, 10, 0, 0, 0, 0, time.UTC)},
	} {
		t.Run(name, func(t *testing.T) {
			store := baselines.Open(stored.AgentState(t, "d2062c16")+"/baselines.json", tc.boot, slog.New(slog.DiscardHandler))
			defer store.Close()
			NoteStart(store, tc.now)
			if got := recentCrash(store, tc.now); got.Reason != HostCrashed {
				t.Errorf("got %+v, want %s", got, HostCrashed)
			}
		})
	}
}
