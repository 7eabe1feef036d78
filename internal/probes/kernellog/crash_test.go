package kernellog

import (
	"log/slog"
	"path/filepath"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/probes/baselines"
)

func TestOnlyABootThatEndsUnexpectedlyIsACrash(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for name, tc := range map[string]struct {
		expected bool
		// boots has the boot of each later agent.
		boots []string
		after time.Duration
		want  string
	}{
		"a crash":                            {boots: []string{"second"}, want: HostCrashed},
		"the agent restarts after the crash": {boots: []string{"second", "second"}, want: HostCrashed},
		"an hour after the crash":            {boots: []string{"second"}, after: time.Hour},
		"a shutdown":                         {expected: true, boots: []string{"second"}},
		"the agent is killed":                {boots: []string{"first"}},
	} {
		file := filepath.Join(t.TempDir(), "baselines.json")
		var store *baselines.Store
		for _, boot := range append([]string{"first"}, tc.boots...) {
			store = baselines.Open(file, boot, slog.New(slog.DiscardHandler))
			NoteStart(store, now)
			ExpectShutdown(store, tc.expected)
			store.Close()
		}
		if got := recentCrash(store, now.Add(tc.after)).Reason; got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}
