package publish

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/controller/liveness/monitor"
	"github.com/fettle-dev/fettle/test/property"
	"github.com/fettle-dev/fettle/test/wallclock"
)

func TestOutageTracker(t *testing.T) {
	const grace = 50 * time.Second
	start := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	at := start.Add

	t.Run("a new silence is marked immediately", func(t *testing.T) {
		var s outageTracker
		if wait := s.markDelay("n", start, true, true, grace, at(0)); wait != 0 {
			t.Errorf("unexpected delay %s", wait)
		}
	})
	t.Run("a failed write is retried immediately", func(t *testing.T) {
		var s outageTracker
		s.markDelay("n", start, true, true, grace, at(0))
		if wait := s.markDelay("n", start, true, true, grace, at(time.Second)); wait != 0 {
			t.Errorf("unexpected delay %s", wait)
		}
	})
	t.Run("an agent that overwrites the mark gets a grace period to renew its Lease", func(t *testing.T) {
		var s outageTracker
		s.markDelay("n", start, true, true, grace, at(0))
		s.recordNodeMarked("n")
		s.recordHostMarked("n")
		if wait := s.markDelay("n", start, true, false, grace, at(time.Hour)); wait != grace {
			t.Errorf("unexpected delay %s", wait)
		}
		if wait := s.markDelay("n", start, true, true, grace, at(time.Hour+20*time.Second)); wait != 30*time.Second {
			t.Errorf("unexpected delay %s", wait)
		}
		if wait := s.markDelay("n", start, true, true, grace, at(time.Hour+grace)); wait != 0 {
			t.Errorf("unexpected delay %s", wait)
		}
		if wait := s.markDelay("n", start, true, true, grace, at(time.Hour+grace+time.Second)); wait != 0 {
			t.Errorf("retry after the grace period: got delay %s, want 0", wait)
		}
	})
	t.Run("a mark from the previous leader counts", func(t *testing.T) {
		var s outageTracker
		s.markDelay("n", start, false, false, grace, at(0))
		if wait := s.markDelay("n", start, true, false, grace, at(time.Minute)); wait != grace {
			t.Errorf("unexpected delay %s", wait)
		}
	})
	t.Run("a second silence is marked again", func(t *testing.T) {
		var s outageTracker
		s.markDelay("n", start, false, false, grace, at(0))
		if wait := s.markDelay("n", at(time.Minute), true, true, grace, at(2*time.Minute)); wait != 0 {
			t.Errorf("unexpected delay %s", wait)
		}
	})
	t.Run("recovery is reported once, and only if there was an agent", func(t *testing.T) {
		var s outageTracker
		if s.finish("n") {
			t.Error("recovery reported without a silence")
		}
		s.markDelay("n", start, true, true, grace, at(0))
		s.recordHadAgent("n")
		if s.finish("n") {
			t.Error("recovery reported although the node was never marked")
		}
		s.markDelay("n", start, true, true, grace, at(0))
		s.recordHadAgent("n")
		s.recordNodeMarked("n")
		if !s.finish("n") || s.finish("n") {
			t.Error("recovery was not reported exactly once")
		}
		s.markDelay("n", start, false, true, grace, at(0))
		if s.finish("n") {
			t.Error("recovery reported for an agent that never existed")
		}
	})
	t.Run("a live agent with a marked node is nudged periodically", func(t *testing.T) {
		var s outageTracker
		for _, tc := range []struct{ at, want time.Duration }{
			{0, nudgeAfter}, {time.Second, nudgeAfter - time.Second}, {nudgeAfter, 0}, {nudgeAfter + time.Second, nudgeAfter - time.Second}, {2 * nudgeAfter, 0},
		} {
			if wait := s.nudgeDelay("n", true, at(tc.at)); wait != tc.want {
				t.Errorf("at %s: got delay %s, want %s", tc.at, wait, tc.want)
			}
		}
		if wait := s.nudgeDelay("n", false, at(time.Hour)); wait >= 0 {
			t.Errorf("got delay %s for an unmarked node, want a negative value", wait)
		}
		if len(s.byNode) != 0 {
			t.Error("the state of a live agent was not dropped")
		}
	})
}

// The controller's wall clock can jump at any time and by any amount.
func TestClockJumpsDoNotChangeDelays(t *testing.T) {
	const grace = 5 * time.Second
	startedAt := time.Now()
	property.Check(t, func(t *rapid.T) {
		var steady, jumping outageTracker
		at, set := startedAt, time.Duration(0)
		since, jumped := at, at
		for range rapid.IntRange(1, 15).Draw(t, "steps") {
			at = at.Add(time.Duration(rapid.IntRange(0, 40).Draw(t, "seconds")) * time.Second)
			set += time.Duration(rapid.IntRange(-1000, 1000).Draw(t, "clock jump")) * time.Hour
			now := wallclock.Set(at, set)
			if rapid.IntRange(0, 5).Draw(t, "new silence") == 0 {
				since, jumped = at, now
			}
			nodeNeedsMark, hostNeedsMark, stale := rapid.Bool().Draw(t, "node needs mark"), rapid.Bool().Draw(t, "host needs mark"), rapid.Bool().Draw(t, "stale")
			var want, got time.Duration
			if rapid.Bool().Draw(t, "silent") {
				want, got = steady.markDelay("n", since, nodeNeedsMark, hostNeedsMark, grace, at), jumping.markDelay("n", jumped, nodeNeedsMark, hostNeedsMark, grace, now)
				steady.recordNodeMarked("n")
				jumping.recordNodeMarked("n")
			} else {
				want, got = steady.nudgeDelay("n", stale, at), jumping.nudgeDelay("n", stale, now)
			}
			if got != want {
				t.Fatalf("got delay %s with clock jumps, want %s", got, want)
			}
			process := monitor.Process{Holder: "one", HeartbeatDeadline: startedAt.Add(time.Minute)}
			if got, want := processStateOf(&fettlev1alpha1.HostAgent{ID: "one"}, process, now), processStateOf(&fettlev1alpha1.HostAgent{ID: "one"}, process, at); got != want {
				t.Fatalf("got process state %v with clock jumps, want %v", got, want)
			}
		}
	})
}

func TestProcessStateOf(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	soon, past := now.Add(time.Second), now.Add(-time.Second)
	reported := &fettlev1alpha1.HostAgent{ID: "one"}
	for _, tc := range []struct {
		name    string
		agent   *fettlev1alpha1.HostAgent
		process monitor.Process
		want    liveness.ProcessState
	}{
		{"no agent has reported", nil, monitor.Process{Holder: "one", HeartbeatSeen: true}, liveness.ProcessUnknown},
		{"no Lease was observed", reported, monitor.Process{}, liveness.ProcessUnknown},
		{"another process holds the lease", reported, monitor.Process{Holder: "two", HeartbeatDeadline: soon}, liveness.ProcessGone},
		{"another process renews the lease", reported, monitor.Process{Holder: "two", HeartbeatSeen: true, HeartbeatDeadline: soon}, liveness.ProcessGone},
		{"the same process renews the lease", reported, monitor.Process{Holder: "one", HeartbeatSeen: true, HeartbeatDeadline: past}, liveness.ProcessAlive},
		{"the next renewal is not due yet", reported, monitor.Process{Holder: "one", HeartbeatDeadline: soon}, liveness.ProcessUnknown},
		{"the process missed a renewal", reported, monitor.Process{Holder: "one", HeartbeatDeadline: past}, liveness.ProcessGone},
		{"the lease was deleted", reported, monitor.Process{HeartbeatDeadline: past}, liveness.ProcessGone},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := processStateOf(tc.agent, tc.process, now); got != tc.want {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}
