package agent

import (
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/stored"
)

func TestHealthStateOfARelease(t *testing.T) {
	for release, latched := range map[string]string{"05541c18": "FileMissing", "85d8112f": "XidFatal"} {
		t.Run(release, func(t *testing.T) { restoresReleasedHealth(t, release, latched) })
	}
}

func openReleasedHealth(t *testing.T, release string) health.Snapshot {
	t.Helper()
	store, saved := openHealthStore(stored.AgentState(t, release), slog.New(slog.DiscardHandler))
	if store.loadErr != nil {
		t.Fatal(store.loadErr)
	}
	stored.EqualState(t, store.path, saved)
	return saved
}

func restoresReleasedHealth(t *testing.T, release, latchedReason string) {
	saved := openReleasedHealth(t, release)
	faults := saved.Checks[len(saved.Checks)-2:] // a flapping check and a latched one
	var checks []health.Check
	for _, c := range faults {
		checks = append(checks, health.Check{Name: c.Check, Condition: c.Condition, Definition: c.Definition, Flapping: health.Flapping{Changes: 6, Within: 30 * time.Minute}})
	}
	checks[1].Clearing = health.ClearByReboot
	engine := health.NewEngine(checks)
	engine.Restore(saved, health.Boot{ID: saved.BootID}, faults[0].Since.Add(time.Minute))
	for i, got := range engine.Snapshot().Checks {
		want := faults[i]
		if !reflect.DeepEqual(got.Latch, want.Latch) || !reflect.DeepEqual(got.Flapping, want.Flapping) || len(got.Changes) != len(want.Changes) {
			t.Errorf("got  %+v\nwant %+v", got, want)
		}
	}
	if r := engine.Report(); r.Counts.Fatal != 2 || r.Checks[0].Reason != health.ReasonFlapping || r.Checks[1].Reason != latchedReason {
		t.Errorf("got %+v", r.Checks)
	}
}
