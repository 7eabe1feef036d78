package work

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/statefile"
)

const (
	// baselineFile, in the state directory, stores the verdicts from before an interrupt.
	baselineFile   = "settling.json"
	baselineFormat = 1
	// sinceFile, in the same directory, stores when each NodeWright started to wait.
	sinceFile   = "settling-since.json"
	sinceFormat = 1
	// undecidedLimit is how long after the agent's start an interrupt waits for all checks to have a verdict.
	undecidedLimit = time.Minute
)

// healthGate keeps a NodeWright incomplete after an interrupt until no check is worse than it was before.
type healthGate struct {
	file string
	// wake requests a reconcile pass, and runChecks early runs of checks. Neither blocks.
	wake      func()
	runChecks func(checks []string)
	log       *slog.Logger
	started   time.Time

	mu sync.Mutex
	// baselines has, by NodeWright, the verdicts from before the first interrupt that the host has not recovered from.
	// It matches the file on disk. Guarded by mu.
	baselines map[string]map[string]health.Verdict
	// report is the latest health report. Guarded by mu.
	report health.Report
	// waits has the NodeWrights that have finished all stages and wait for the host to recover, by name. Guarded by mu.
	waits map[string]wait
	// samples has the last run of each check. Runs are recorded even while nothing waits, because the first runs after
	// a restart can end before load has restored the waits. Guarded by mu.
	samples map[string]checkSample
}

// checkSample is the result of one check run, before thresholds are applied.
type checkSample struct {
	started time.Time
	verdict health.Verdict
}

// wait is the state of a NodeWright that waits for the host's health to recover.
type wait struct {
	since time.Time
	why   string
	late  bool
}

func newHealthGate(file string, wake func(), again func(checks []string), log *slog.Logger) *healthGate {
	return &healthGate{file: file, wake: wake, runChecks: again, log: log, started: time.Now(), baselines: map[string]map[string]health.Verdict{}, waits: map[string]wait{}, samples: map[string]checkSample{}}
}

// load reads the state of an earlier process. If the baselines are unreadable, the gate does not wait.
func (s *healthGate) load() {
	s.mu.Lock()
	defer s.mu.Unlock()
	var before map[string]map[string]health.Verdict
	switch err := statefile.Read(s.file, baselineFormat, &before); {
	case err == nil:
		s.baselines = before
	case !statefile.IsNotExist(err):
		s.log.Warn("cannot read health baseline, skipping health gate", "error", err)
	}
	var since map[string]time.Time
	if err := statefile.Read(s.sincePath(), sinceFormat, &since); err != nil && !statefile.IsNotExist(err) {
		s.log.Warn("cannot read health gate start, restarting its timeout", "error", err)
	}
	for nodeWright := range s.baselines {
		if started, waits := since[nodeWright]; waits {
			s.waits[nodeWright] = wait{since: started, why: notEvaluated}
		}
	}
}

// notEvaluated is the message for an interrupted host whose health has not been evaluated yet.
const notEvaluated = "host health has not been checked since the interrupt"

func (s *healthGate) sincePath() string { return filepath.Join(filepath.Dir(s.file), sinceFile) }

// saveWaits stores when each NodeWright started to wait, so that an agent restart does not reset the timeout. The
// caller holds mu.
func (s *healthGate) saveWaits() {
	since := make(map[string]time.Time, len(s.waits))
	for nodeWright, cur := range s.waits {
		since[nodeWright] = cur.since
	}
	if err := statefile.Write(s.sincePath(), sinceFormat, since); err != nil {
		s.log.Warn("cannot save health gate start, an agent restart resets its timeout", "error", err)
	}
}

// stopWaiting ends the wait of a NodeWright. The caller holds mu.
func (s *healthGate) stopWaiting(nodeWright string) {
	if _, waits := s.waits[nodeWright]; waits {
		delete(s.waits, nodeWright)
		s.saveWaits()
	}
}

// setReport records the latest health report. It does not block.
func (s *healthGate) setReport(r health.Report) {
	s.mu.Lock()
	s.report = r
	waiting := len(s.baselines) > 0
	s.mu.Unlock()
	if waiting {
		s.wake()
	}
}

// recordRun records the result of one check run. It does not block.
func (s *healthGate) recordRun(check string, verdict health.Verdict, started time.Time) {
	s.mu.Lock()
	waiting := len(s.waits) > 0
	s.samples[check] = checkSample{started: started, verdict: verdict}
	s.mu.Unlock()
	if waiting {
		s.wake()
	}
}

// errUndecided postpones an interrupt.
var errUndecided = errors.New("health checks have no verdict yet")

// saveBaseline stores the current verdicts on disk before an interrupt.
// They are compared check by check afterwards, because a reboot does not have to fix an existing fault.
func (s *healthGate) saveBaseline(nodeWright string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, noted := s.baselines[nodeWright]; noted { // the host has not recovered from an earlier interrupt
		return nil
	}
	if !s.report.Decided && time.Since(s.started) < undecidedLimit {
		return errUndecided
	}
	verdicts := map[string]health.Verdict{}
	for _, c := range s.report.Checks {
		verdicts[c.Name] = c.Verdict
	}
	next := maps.Clone(s.baselines)
	next[nodeWright] = verdicts
	return s.store(next)
}

// store writes next to disk and then makes it the baselines. The caller holds mu.
func (s *healthGate) store(next map[string]map[string]health.Verdict) error {
	if err := statefile.Write(s.file, baselineFormat, next); err != nil {
		return fmt.Errorf("write health baseline: %w", err)
	}
	s.baselines = next
	return nil
}

// evaluate compares the host's health with the baseline of a NodeWright. done is true if all its stages have finished.
// It returns why the host has not recovered, or "" if there is nothing to wait for.
func (s *healthGate) evaluate(nodeWright string, done bool, limit time.Duration, ignore []string, now time.Time) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	before, interrupted := s.baselines[nodeWright]
	if !interrupted || !done {
		s.stopWaiting(nodeWright)
		return ""
	}
	cur, waiting := s.waits[nodeWright]
	switch {
	case !waiting && limit > 0:
		cur = wait{since: now}
		s.waits[nodeWright] = cur
		s.saveWaits()
		s.startWaiting(nodeWright, ignore, limit)
	case cur.since.After(now): // the clock was set back
		cur.since = now
	}
	worse := s.regressions(before, ignore, cur.since)
	if limit == 0 || len(worse) == 0 {
		s.markRecovered(nodeWright)
		return ""
	}
	cur.why = strings.Join(worse, "; ")
	if !cur.late && now.Sub(cur.since) >= limit {
		cur.late = true
		s.log.Error("host health not restored after interrupt", "nodewright", nodeWright, "limit", limit.String(), "detail", cur.why)
	}
	s.waits[nodeWright] = cur
	return cur.why
}

// startWaiting runs all relevant checks again, because results from before the interrupt are stale. The caller holds
// mu.
func (s *healthGate) startWaiting(nodeWright string, ignore []string, limit time.Duration) {
	s.log.Info("waiting for host health after interrupt", "nodewright", nodeWright, "limit", limit.String())
	var relevant []string
	for _, c := range s.report.Checks {
		if isRelevant(c, ignore) {
			relevant = append(relevant, c.Name)
		}
	}
	s.runChecks(relevant)
}

// markRecovered removes the baseline of a NodeWright and ends its wait. The caller holds mu.
func (s *healthGate) markRecovered(nodeWright string) {
	next := maps.Clone(s.baselines)
	delete(next, nodeWright)
	if err := s.store(next); err != nil {
		s.log.Warn("cannot remove health baseline", "nodewright", nodeWright, "error", err)
		s.baselines = next // it is evaluated again after a restart
	}
	s.stopWaiting(nodeWright)
	s.log.Info("host health restored after interrupt", "nodewright", nodeWright)
}

// waiting returns why a NodeWright that has finished its stages still waits, or "" if it does not. late is true if the
// timeout has passed.
func (s *healthGate) waiting(nodeWright string) (why string, late bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	cur, waits := s.waits[nodeWright]
	if _, interrupted := s.baselines[nodeWright]; interrupted && !waits {
		return notEvaluated, false
	}
	return cur.why, cur.late
}

// untilDeadline returns the time until the next wait times out, at most one hour.
func (s *healthGate) untilDeadline(limit time.Duration, now time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := time.Hour
	for _, cur := range s.waits {
		if !cur.late {
			next = min(next, max(cur.since.Add(limit).Sub(now), 0))
		}
	}
	return next
}

// verdictRank orders verdicts from best to worst.
var verdictRank = map[health.Verdict]int{health.OK: 0, health.NotApplicable: 0, health.Degraded: 1, health.Unknown: 2, health.Fatal: 3}

// isWorse reports whether the verdict cur is worse than prev. An unknown prev is no evidence of an earlier problem, so
// it counts as healthy. A verdict that stays unknown is not worse.
func isWorse(cur, prev health.Verdict) bool {
	if prev == health.Unknown {
		return cur == health.Degraded || cur == health.Fatal
	}
	return verdictRank[cur] > verdictRank[prev]
}

// isRelevant reports whether the health gate considers a check.
func isRelevant(c health.CheckState, ignore []string) bool {
	return !c.DryRun && !slices.Contains(ignore, c.Name)
}

// regressions describes the checks that are worse than their baseline or have not run since the given time. Both the
// verdict and a run that started since then must be no worse: one bad run does not change the verdict yet, and an
// earlier run is stale. A check without a baseline counts as having been ok. The caller holds mu.
func (s *healthGate) regressions(before map[string]health.Verdict, ignore []string, since time.Time) (worse []string) {
	if !s.report.Decided {
		return []string{"some checks have no verdict yet"}
	}
	var unseen []string
	for _, c := range s.report.Checks {
		prev := cmp.Or(before[c.Name], health.OK)
		last, seen := s.samples[c.Name]
		switch {
		case !isRelevant(c, ignore):
		case isWorse(c.Verdict, prev):
			worse = append(worse, fmt.Sprintf("%s is %s (%s), was %s", c.Name, c.Verdict, c.Reason, prev))
		case !seen, last.started.Before(since):
			unseen = append(unseen, c.Name)
		case isWorse(last.verdict, prev):
			worse = append(worse, fmt.Sprintf("%s was %s in its last run, %s before the interrupt", c.Name, last.verdict, prev))
		}
	}
	if len(unseen) > 0 {
		worse = append(worse, "not run since the interrupt: "+strings.Join(unseen, ", "))
	}
	return worse
}
