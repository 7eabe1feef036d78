package health_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

func TestSubjectsAreASortedBoundedSet(t *testing.T) {
	if got := health.NewSubjects("b", "", "/mnt/a\nb\x1b", "b").List(); !slices.Equal(got, []string{"/mnt/a b", "b"}) {
		t.Errorf("got %q", got)
	}
	many := append(strings.Split("abcdefghijklmnopqrstuvwxyz", ""), strings.Repeat("/", 1000))
	if got := health.NewSubjects(many...).List(); len(got) != health.MaxSubjects || len(got[0]) > health.MaxSubject {
		t.Errorf("got %q", got)
	}
}

func TestHeldVerdictsKeepTheirSubjectsAcrossARestart(t *testing.T) {
	fault, ok := resultFor('f').About("0000:17:00.0"), resultFor('o')
	for name, tc := range map[string]struct {
		check health.Check
		runs  []health.Result
	}{
		"failing":  {runs: []health.Result{fault}},
		"latched":  {health.Check{Clearing: health.ClearByReboot}, []health.Result{fault, ok}},
		"flapping": {health.Check{Flapping: health.Flapping{Changes: 3, Within: time.Hour}}, []health.Result{ok, fault, ok, fault, ok}},
	} {
		tc.check.Name, tc.check.Condition, tc.check.Thresholds = "a", "x/A", once
		var saved health.Snapshot
		for _, runs := range [][]health.Result{tc.runs, nil} {
			engine := health.NewEngine([]health.Check{tc.check})
			engine.Restore(saved, health.Boot{ID: "boot"}, start)
			for _, r := range runs {
				engine.Observe("a", r, start)
			}
			if got := engine.Report().Checks[0]; got.Subjects != fault.Subjects {
				t.Errorf("%s: got %+v", name, got)
			}
			encoded, err := json.Marshal(engine.Snapshot())
			if err != nil || json.Unmarshal(encoded, &saved) != nil {
				t.Fatalf("cannot encode or decode the snapshot: %v", err)
			}
		}
	}
}
