package work

import (
	"cmp"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

// report returns a health report with the given verdicts. An empty verdict means pending.
func report(verdicts map[string]health.Verdict) health.Report {
	r := health.Report{Decided: true}
	for name, v := range verdicts {
		c := health.CheckState{Name: name, Verdict: v, Reason: "Because"}
		if v == "" {
			r.Decided = false
			c.Verdict, c.Reason = health.Unknown, health.ReasonPending
		}
		r.Checks = append(r.Checks, c)
	}
	return r
}

type verdicts = map[string]health.Verdict

func TestRegressions(t *testing.T) {
	for _, tc := range []struct {
		name        string
		before, now verdicts
		samples     verdicts // last runs; defaults to the verdict in now
		unseen      string   // the check that has not run since the interrupt
		ignore      []string
		worse       []string
	}{
		{name: "unchanged", before: verdicts{"a": health.OK, "b": health.Fatal}, now: verdicts{"a": health.OK, "b": health.Fatal}},
		{name: "better", before: verdicts{"a": health.Fatal}, now: verdicts{"a": health.Degraded}},
		{name: "worse", before: verdicts{"a": health.Degraded}, now: verdicts{"a": health.Unknown}, worse: []string{"a is unknown (Because), was degraded"}},
		{name: "unknown stays unknown", before: verdicts{"a": health.Unknown}, now: verdicts{"a": health.Unknown}},
		{name: "unknown becomes ok", before: verdicts{"a": health.Unknown}, now: verdicts{"a": health.OK}},
		{name: "unknown becomes degraded", before: verdicts{"a": health.Unknown}, now: verdicts{"a": health.Degraded}, worse: []string{"a is degraded (Because), was unknown"}},
		{name: "new check has the baseline ok", now: verdicts{"a": health.Degraded}, worse: []string{"a is degraded (Because), was ok"}},
		{name: "not applicable is not worse", before: verdicts{"a": health.OK}, now: verdicts{"a": health.NotApplicable}},
		{name: "ignored check", before: verdicts{"a": health.OK}, now: verdicts{"a": health.Fatal}, ignore: []string{"a"}},
		{name: "pending check", before: verdicts{"a": health.OK}, now: verdicts{"a": ""}, worse: []string{"some checks have no verdict yet"}},
		{name: "check has not run since", before: verdicts{"a": health.OK}, now: verdicts{"a": health.OK}, unseen: "a", worse: []string{"not run since the interrupt: a"}},
		{name: "failed run below the threshold", before: verdicts{"a": health.OK}, now: verdicts{"a": health.OK}, samples: verdicts{"a": health.Fatal}, worse: []string{"a was fatal in its last run, ok before the interrupt"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newTestHealthGate(t, t.TempDir())
			s.report = report(tc.now)
			for _, c := range s.report.Checks {
				s.samples[c.Name] = checkSample{started: noon, verdict: cmp.Or(tc.samples[c.Name], c.Verdict)}
				if c.Name == tc.unseen {
					s.samples[c.Name] = checkSample{started: noon.Add(-1), verdict: c.Verdict}
				}
			}
			if worse := s.regressions(tc.before, tc.ignore, noon); !slices.Equal(worse, tc.worse) {
				t.Errorf("got %q", worse)
			}
		})
	}
}

func newTestHealthGate(t *testing.T, dir string) *healthGate {
	t.Helper()
	s := newHealthGate(filepath.Join(dir, baselineFile), func() {}, func([]string) {}, slog.New(slog.DiscardHandler))
	s.load()
	return s
}

func TestHealthGatePassesWhenHealthIsRestored(t *testing.T) {
	dir := t.TempDir()
	s := newTestHealthGate(t, dir)
	s.setReport(report(verdicts{"disk": health.Degraded, "net": health.OK}))
	if err := s.saveBaseline("gpu"); err != nil {
		t.Fatal(err)
	}
	s.setReport(report(verdicts{"disk": health.Degraded, "net": health.Fatal}))
	if err := s.saveBaseline("gpu"); err != nil { // a second interrupt must not replace the baseline
		t.Fatal(err)
	}
	s = newTestHealthGate(t, dir) // after a reboot
	if why := s.evaluate("gpu", true, time.Minute, nil, noon); !strings.HasPrefix(why, "some checks have no verdict yet") {
		t.Errorf("before the first report: %q", why)
	}
	s.setReport(report(verdicts{"disk": health.Degraded, "net": health.Fatal}))
	if why := s.evaluate("gpu", false, time.Minute, nil, noon); why != "" {
		t.Errorf("while stages run: %q", why)
	}
	if why := s.evaluate("gpu", true, time.Minute, nil, noon); !strings.HasPrefix(why, "net is fatal") {
		t.Errorf("worse than before: %q", why)
	}
	if due := s.untilDeadline(time.Minute, noon.Add(20*time.Second)); due != 40*time.Second {
		t.Errorf("got deadline in %s", due)
	}
	s.evaluate("gpu", true, time.Minute, nil, noon.Add(time.Minute))
	if why, late := s.waiting("gpu"); !late || why == "" {
		t.Errorf("after the limit: %q %v", why, late)
	}
	s.setReport(report(verdicts{"disk": health.Degraded, "net": health.OK}))
	if why := s.evaluate("gpu", true, time.Minute, nil, noon.Add(time.Hour)); why != "not run since the interrupt: disk, net" && why != "not run since the interrupt: net, disk" {
		t.Errorf("with only stale runs: %q", why)
	}
	s.recordRun("disk", health.Degraded, noon.Add(time.Minute))
	s.recordRun("net", health.OK, noon.Add(time.Minute))
	if why := s.evaluate("gpu", true, time.Minute, nil, noon.Add(time.Hour)); why != "" {
		t.Errorf("after health is restored: %q", why)
	}
	if why, late := s.waiting("gpu"); late || why != "" {
		t.Errorf("still waiting after recovery: %q %v", why, late)
	}
	s = newTestHealthGate(t, dir)
	s.setReport(report(verdicts{"net": health.Fatal}))
	if why := s.evaluate("gpu", true, time.Minute, nil, noon); why != "" {
		t.Errorf("waiting again after a restart: %q", why)
	}
}

// A check with a long interval would otherwise keep the gate closed until its second run.
func TestHealthGateCountsRunsThatEndBeforeItLoads(t *testing.T) {
	dir := t.TempDir()
	s := newTestHealthGate(t, dir)
	s.setReport(report(verdicts{"net": health.OK}))
	if err := s.saveBaseline("gpu"); err != nil {
		t.Fatal(err)
	}
	s.evaluate("gpu", true, time.Hour, nil, noon)

	s = newHealthGate(filepath.Join(dir, baselineFile), func() {}, func([]string) {}, slog.New(slog.DiscardHandler))
	s.recordRun("net", health.OK, noon.Add(time.Second))
	s.setReport(report(verdicts{"net": health.OK}))
	s.load()
	if why := s.evaluate("gpu", true, time.Hour, nil, noon.Add(time.Minute)); why != "" {
		t.Errorf("still waiting: %q", why)
	}
}

// An agent restart does not extend the timeout. A new interrupt does.
func TestHealthGateTimeoutSurvivesRestart(t *testing.T) {
	dir := t.TempDir()
	s := newTestHealthGate(t, dir)
	s.setReport(report(verdicts{"net": health.OK}))
	if err := s.saveBaseline("gpu"); err != nil {
		t.Fatal(err)
	}
	s.setReport(report(verdicts{"net": health.Fatal}))
	s.evaluate("gpu", true, time.Minute, nil, noon)
	for again := range 3 {
		s = newTestHealthGate(t, dir)
		if why, _ := s.waiting("gpu"); why == "" {
			t.Fatal("the gate passed before it was evaluated")
		}
		s.setReport(report(verdicts{"net": health.Fatal}))
		now := noon.Add(time.Duration(again) * 30 * time.Second)
		s.evaluate("gpu", true, time.Minute, nil, now)
		if _, late := s.waiting("gpu"); late != (again == 2) {
			t.Errorf("late after %s: %t", now.Sub(noon), late)
		}
	}
	s.evaluate("gpu", false, time.Minute, nil, noon.Add(time.Hour))
	s = newTestHealthGate(t, dir)
	s.setReport(report(verdicts{"net": health.Fatal}))
	s.evaluate("gpu", true, time.Minute, nil, noon.Add(time.Hour))
	if _, late := s.waiting("gpu"); late {
		t.Error("a second interrupt did not restart the timeout")
	}
	s.evaluate("gpu", true, time.Minute, nil, noon) // the clock is set back
	if due := s.untilDeadline(time.Minute, noon); due != time.Minute {
		t.Errorf("got deadline in %s", due)
	}
}

func TestInterruptWaitsForVerdicts(t *testing.T) {
	s := newTestHealthGate(t, t.TempDir())
	s.setReport(report(verdicts{"net": ""}))
	if err := s.saveBaseline("gpu"); err == nil {
		t.Error("the interrupt was not postponed")
	}
	s.started = time.Now().Add(-undecidedLimit)
	if err := s.saveBaseline("gpu"); err != nil {
		t.Errorf("the interrupt is still postponed after the limit: %v", err)
	}
}

func TestInterruptIsPostponedIfBaselineCannotBeSaved(t *testing.T) {
	s := newTestHealthGate(t, filepath.Join(t.TempDir(), "none"))
	s.setReport(report(verdicts{"net": health.OK}))
	if err := s.saveBaseline("gpu"); err == nil {
		t.Error("the interrupt is allowed although the baseline was not saved")
	}
}

func TestDamagedBaselineSkipsHealthGate(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, baselineFile), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newTestHealthGate(t, dir)
	if why := s.evaluate("gpu", true, time.Minute, nil, noon); why != "" {
		t.Error(why)
	}
}
