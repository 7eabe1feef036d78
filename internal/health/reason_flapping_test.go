package health_test

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

func TestAlternatingReasonIsReportedAsFlapping(t *testing.T) {
	rule := health.Flapping{Changes: 3, Within: time.Minute}
	for _, tc := range []struct {
		name  string
		check health.Check
		// runs has one letter per run, one second apart. A capital letter is a fatal result with that reason, "d" is
		// degraded, "o" is ok, and "_" is 30 seconds without a run.
		runs string
		want string // reported reasons, with "!" for Flapping
	}{
		{name: "a reason change is reported", check: health.Check{Flapping: rule}, runs: "ABB", want: "ABB"},
		{name: "too many changes are reported as Flapping", check: health.Check{Flapping: rule}, runs: "ABABABBB", want: "ABA!!!!!"},
		{name: "flapping ends when the changes stop", check: health.Check{Flapping: rule}, runs: "ABABB_B_BB", want: "ABA!!!BB"},
		{name: "recovery is immediate", check: health.Check{Flapping: rule}, runs: "ABABo", want: "ABA!o"},
		{name: "changes outside the window do not count", check: health.Check{Flapping: rule}, runs: "A_B_A_B", want: "ABAB"},
		{name: "the reason of a latched check is also dampened", check: health.Check{Flapping: rule, Clearing: health.ClearByReboot}, runs: "ABABABoo", want: "ABA!!!!!"},
		{name: "every change is reported without flap detection", runs: "ABABA", want: "ABABA"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			tc.check.Name, tc.check.Condition, tc.check.Thresholds = "a", "x/A", once
			engine := health.NewEngine([]health.Check{tc.check})
			engine.Restore(health.Snapshot{}, health.Boot{ID: "boot"}, start)
			at, got, shown := start, "", health.CheckState{}
			for _, letter := range tc.runs {
				at = at.Add(time.Second)
				switch letter {
				case '_':
					at = at.Add(30 * time.Second)
					continue
				case 'o', 'd':
					engine.Observe("a", resultFor(byte(letter)), at)
				default:
					engine.Observe("a", health.Result{Verdict: health.Fatal, Reason: string(letter), Message: "is " + string(letter)}, at)
				}
				before := shown
				shown = engine.Report().Checks[0]
				switch shown.Reason {
				case health.ReasonFlapping:
					got += "!"
					if before.Reason == shown.Reason && before.Since != shown.Since {
						t.Errorf("Since changed while flapping:\nfrom %+v\nto   %+v", before, shown)
					}
					if shown.Verdict != health.Fatal || !strings.HasSuffix(shown.Message, "reason changed at least 3 times within 1m0s: A, B") {
						t.Errorf("unexpected state %+v", shown)
					}
				case health.ReasonOK:
					got += "o"
				default:
					got += shown.Reason
				}
			}
			if got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

// The bound is the flapping threshold, plus the change that ended the previous flapping period.
func TestReasonChangesAreBounded(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		rule := health.Flapping{Changes: rapid.IntRange(3, 6).Draw(t, "changes"), Within: time.Minute}
		most := rule.Changes + 1
		engine := health.NewEngine([]health.Check{{Name: "a", Condition: "x/A", Thresholds: once, Flapping: rule}})
		engine.Restore(health.Snapshot{}, health.Boot{ID: "boot"}, start)
		at, shown := start, ""
		var changes []time.Time
		for range rapid.IntRange(1, 200).Draw(t, "runs") {
			at = at.Add(time.Duration(rapid.SampledFrom([]int{1, 1, 1, 1, 10, 59, 60}).Draw(t, "seconds")) * time.Second)
			engine.Observe("a", health.Result{Verdict: health.Fatal, Reason: rapid.SampledFrom([]string{"A", "A", "B", "C"}).Draw(t, "reason")}, at)
			now := engine.Report().Checks[0]
			if now.Verdict != health.Fatal {
				t.Fatalf("unexpected state %+v", now)
			}
			if shown != "" && now.Reason != shown {
				changes = append(changes, at)
				if first := len(changes) - 1 - most; first >= 0 && at.Sub(changes[first]) < rule.Within {
					t.Fatalf("%d reason changes within %s exceed the bound", most+1, at.Sub(changes[first]))
				}
			}
			shown = now.Reason
		}
	})
}

func TestFlappingNamesTheFailure(t *testing.T) {
	for want, other := range map[string]health.Result{
		"worst was degraded (Slow)":     {Verdict: health.Degraded, Reason: "Slow"},
		"between ok and not applicable": {Verdict: health.NotApplicable, Reason: health.ReasonNotApplicable},
	} {
		engine := health.NewEngine([]health.Check{{Name: "a", Condition: "x/A", Thresholds: once, Flapping: health.Flapping{Changes: 4, Within: time.Minute}}})
		engine.Restore(health.Snapshot{}, health.Boot{ID: "boot"}, start)
		for i := range 5 {
			results := []health.Result{{Verdict: health.OK, Reason: health.ReasonOK}, other}
			engine.Observe("a", results[i%2], start.Add(time.Duration(i)*time.Second))
		}
		if got := engine.Report().Checks[0]; !strings.Contains(got.Message, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}
