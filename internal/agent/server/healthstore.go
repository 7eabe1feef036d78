package server

import (
	"slices"
	"sync"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/health"
)

// verdicts lists all verdicts in display order.
var verdicts = []health.Verdict{health.OK, health.Degraded, health.Fatal, health.Unknown, health.NotApplicable}

// durationBuckets are the upper bounds of the check duration histogram, in seconds. A check reads files or queries a
// service, and has a timeout of a few seconds.
var durationBuckets = [...]float64{0.001, 0.01, 0.1, 1, 5, 30}

// HealthStore holds the host's latest health report and statistics about each check. Its methods are safe for
// concurrent use and do not block.
type HealthStore struct {
	changed chan struct{} // signals a change to the status file writer

	mu     sync.Mutex
	report health.Report
	// conditions maps each check name to its condition type.
	conditions map[string]string
	stats      map[string]*checkStats
}

// checkStats holds the statistics of one check since the process started.
type checkStats struct {
	runs          map[health.Verdict]uint64
	lastRun       time.Time
	lastDuration  time.Duration
	totalDuration time.Duration
	buckets       [len(durationBuckets)]uint64
	transitions   uint64
	verdict       health.Verdict // last reported verdict; empty before the first report
}

// histogram returns the distribution of run durations.
func (t *checkStats) histogram() Histogram {
	s := Histogram{Bounds: durationBuckets[:], Cumulative: t.buckets[:], Sum: t.totalDuration}
	for _, n := range t.runs {
		s.Count += n
	}
	return s
}

// NewHealthStore returns an empty HealthStore.
func NewHealthStore() *HealthStore {
	return &HealthStore{changed: make(chan struct{}, 1), conditions: map[string]string{}, stats: map[string]*checkStats{}}
}

// SetChecks sets the configured checks, and drops the statistics of all others.
func (hs *HealthStore) SetChecks(checks []health.Check) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	stats := map[string]*checkStats{}
	hs.conditions = map[string]string{}
	for _, c := range checks {
		hs.conditions[c.Name] = c.Condition
		if stats[c.Name] = hs.stats[c.Name]; stats[c.Name] == nil {
			stats[c.Name] = &checkStats{runs: map[health.Verdict]uint64{}}
		}
	}
	hs.stats = stats
	hs.Changed()
}

// SetReport replaces the stored report.
func (hs *HealthStore) SetReport(r health.Report) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	for _, s := range r.Checks {
		t := hs.stats[s.Name]
		if t == nil {
			continue
		}
		if t.verdict != "" && t.verdict != s.Verdict {
			t.transitions++
		}
		t.verdict = s.Verdict
	}
	hs.report = r
	hs.Changed()
}

// RecordRun records the result, end time and duration of one check run. It ignores checks that are not configured.
func (hs *HealthStore) RecordRun(check string, r health.Result, at time.Time, took time.Duration) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	t := hs.stats[check]
	if t == nil {
		return
	}
	t.runs[r.Verdict]++
	t.lastRun, t.lastDuration = at, took
	t.totalDuration += took
	for i, bound := range durationBuckets {
		if took.Seconds() <= bound {
			t.buckets[i]++
		}
	}
}

// Changed triggers an update of the status file. Call it also when the Source changes.
func (hs *HealthStore) Changed() {
	select {
	case hs.changed <- struct{}{}:
	default:
	}
}

// Health returns the host's current health.
func (hs *HealthStore) Health() api.Health {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	r := hs.report
	h := api.Health{
		Decided: r.Decided, Status: overallStatus(r), Reason: r.Summary.Reason, Since: displayTime(r.Summary.Since),
		Counts: api.Counts(r.Counts), Pending: slices.Clone(r.Pending), Faults: slices.Clone(r.Faults),
		Conditions: make([]api.Condition, 0, len(r.Conditions)), Checks: make([]api.Check, 0, len(r.Checks)),
	}
	for _, c := range r.Conditions {
		h.Conditions = append(h.Conditions, api.Condition{Type: c.Type, Status: string(c.Status), Reason: c.Reason, Message: c.Message})
	}
	for _, s := range r.Checks {
		c := api.Check{
			Name: s.Name, Condition: hs.conditions[s.Name], Verdict: string(s.Verdict), Reason: s.Reason, Message: s.Message,
			Since: displayTime(s.Since), DryRun: s.DryRun, Subjects: s.Subjects.List(), Class: s.Class,
		}
		if t := hs.stats[s.Name]; t != nil {
			c.LastRun, c.TookSeconds = displayTime(t.lastRun), t.lastDuration.Round(time.Microsecond).Seconds()
		}
		h.Checks = append(h.Checks, c)
	}
	return h
}

// forEachCheck calls visit for each check in name order, while holding the mutex.
func (hs *HealthStore) forEachCheck(visit func(check string, t *checkStats)) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	names := make([]string, 0, len(hs.stats))
	for name := range hs.stats {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		visit(name, hs.stats[name])
	}
}

// displayTime converts t to UTC with millisecond precision.
func displayTime(t time.Time) time.Time { return t.UTC().Truncate(time.Millisecond) }

// overallStatus summarizes the report in one word. Without checks, it is Unknown.
func overallStatus(r health.Report) string {
	if len(r.Checks) == 0 {
		return "Unknown"
	}
	switch r.Summary.Verdict {
	case health.OK, health.NotApplicable:
		return "Healthy"
	case health.Degraded:
		return "Degraded"
	case health.Fatal:
		return "Unhealthy"
	default:
		return "Unknown"
	}
}
