package health_test

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/wallclock"
)

// steppedHost runs an engine on a host whose wall clock can be wrong.
type steppedHost struct {
	*health.Engine
	bootID string
	// booted and right are on the correct clock. The host's clock is ahead of it by skew.
	booted, right time.Time
	skew          time.Duration
}

func newSteppedHost(skew time.Duration) *steppedHost {
	now := time.Now()
	h := &steppedHost{bootID: "first", booted: now.Add(-time.Minute), right: now, skew: skew}
	h.restart(health.Snapshot{})
	return h
}

func (h *steppedHost) now() time.Time { return wallclock.Set(h.right, h.skew) }

func (h *steppedHost) restart(saved health.Snapshot) {
	once := health.Thresholds{Failure: 1, Success: 1}
	h.Engine = health.NewEngine([]health.Check{{Name: "a", Condition: "x/A", Thresholds: once}})
	h.Restore(saved, health.Boot{ID: h.bootID, Age: h.right.Sub(h.booted)}, h.now())
}

func (h *steppedHost) runAfter(d time.Duration, result byte) (changed bool) {
	h.right = h.right.Add(d)
	return h.Observe("a", resultFor(result), h.now())
}

// wantAge compares the published times with the host's wall clock, as their readers do.
func (h *steppedHost) wantAge(t *testing.T, name string, of time.Time, want time.Duration) {
	t.Helper()
	if got := h.now().Round(0).Sub(of); (got - want).Abs() > time.Second {
		t.Errorf("%s is %s old, want %s", name, got, want)
	}
}

var skews = map[string]time.Duration{"decades behind": -57 * 365 * 24 * time.Hour, "hours ahead": 8 * time.Hour, "minutes ahead": 2 * time.Minute}

func TestClockStepKeepsAges(t *testing.T) {
	for name, skew := range skews {
		for _, agent := range []string{"running", "stopped"} {
			t.Run(name+", agent "+agent, func(t *testing.T) {
				h := newSteppedHost(skew)
				h.runAfter(time.Second, 'f')
				h.runAfter(time.Minute, 'o')
				h.runAfter(time.Minute, 'f')
				h.right, h.skew = h.right.Add(10*time.Minute), 0
				if agent == "stopped" {
					h.restart(h.Snapshot())
				} else if !h.runAfter(0, 'f') {
					t.Error("the report has not changed")
				}
				for range 2 { // a restart must not apply the step again
					r := h.Report()
					h.wantAge(t, "the verdict", r.Checks[0].Since, 10*time.Minute)
					h.wantAge(t, "the summary", r.Summary.Since, 10*time.Minute)
					h.wantAge(t, "the fault", r.Faults[0].Start.Time, 10*time.Minute)
					h.wantAge(t, "its first occurrence", r.Faults[0].FirstStart.Time, 12*time.Minute)
					h.wantAge(t, "the record", r.FaultsSince, 12*time.Minute+time.Second)
					h.restart(h.Snapshot())
				}
			})
		}
	}
}

func TestClockStepLeavesFaultsOfEarlierBoots(t *testing.T) {
	for name, skew := range skews {
		t.Run(name, func(t *testing.T) {
			h := newSteppedHost(0)
			h.runAfter(time.Second, 'f')
			saved := h.Snapshot()
			h.bootID, h.booted, h.right, h.skew = "second", h.right.Add(time.Hour), h.right.Add(time.Hour+time.Minute), skew
			h.restart(saved)
			h.runAfter(0, 'f')
			h.skew = 0
			h.runAfter(time.Minute, 'f')
			r := h.Report()
			h.wantAge(t, "the fault", r.Faults[0].Start.Time, time.Hour+2*time.Minute)
			h.wantAge(t, "the verdict", r.Checks[0].Since, time.Minute)
		})
	}
}

// The start of a fault identifies its repair and its ticket.
func TestFaultKeepsItsStartAfterSmallOrUndoneStep(t *testing.T) {
	h := newSteppedHost(0)
	h.runAfter(time.Second, 'f')
	want := h.Report().Faults[0].Start
	for _, skews := range [][]time.Duration{{5 * time.Second}, {-30 * time.Second}, {0, 24 * time.Hour, 0}} {
		for _, h.skew = range skews {
			h.runAfter(time.Minute, 'f')
		}
		if got := h.Report().Faults[0].Start; !got.Equal(&want) {
			t.Errorf("after the skews %v, the fault starts at %s, want %s", skews, got, want)
		}
	}
}
