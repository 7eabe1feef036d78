package reporter

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/fettle-dev/fettle/internal/health"
)

func TestNext(t *testing.T) {
	all := State{
		Lease: Held, Decided: true, NodeKnown: true, NodeCurrent: true, AgentCurrent: true,
		HostDecided: true, HostMatchesNode: true, RuntimeKnown: true, HostCurrent: true,
	}
	with := func(change func(*State)) State {
		f := all
		change(&f)
		return f
	}
	for _, tc := range []struct {
		name string
		f    State
		want Step
	}{
		{name: "everything is up to date", f: all, want: Idle},
		{name: "initial state", f: State{}, want: Idle},
		{name: "no write before a verdict", f: State{Lease: Held, HostMatchesNode: true, RuntimeKnown: true}, want: Idle},
		{name: "no write without the Lease", f: State{Decided: true, HostMatchesNode: true, RuntimeKnown: true}, want: Idle},
		{name: "an unknown Node is read first", f: with(func(f *State) { f.NodeKnown, f.NodeCurrent, f.HostCurrent = false, false, false }), want: ReadNode},
		{name: "an unknown Node is read even if it seemed current", f: with(func(f *State) { f.NodeKnown = false }), want: ReadNode},
		{name: "the Node is written before the Host", f: with(func(f *State) { f.NodeCurrent, f.HostCurrent = false, false }), want: ApplyNode},
		{name: "kept conditions are reread before a write", f: with(func(f *State) { f.NodeCurrent, f.NeedsFreshRead = false, true }), want: ReadNode},
		{name: "kept conditions are written after the read", f: with(func(f *State) { f.NodeCurrent, f.NeedsFreshRead, f.NodeFresh = false, true, true }), want: ApplyNode},
		{name: "kept conditions do not cause a read of a current Node", f: with(func(f *State) { f.NeedsFreshRead = true }), want: Idle},
		{name: "leftovers are removed before the apply", f: with(func(f *State) { f.NodeCurrent, f.NodeFresh, f.Leftovers = false, true, true }), want: RemoveLeftovers},
		{name: "leftovers are removed from an otherwise current Node", f: with(func(f *State) { f.NodeFresh, f.Leftovers = true, true }), want: RemoveLeftovers},
		{name: "leftovers are not removed based on a stale read", f: with(func(f *State) { f.Leftovers = true }), want: Idle},
		{name: "the Host is written last", f: with(func(f *State) { f.HostCurrent = false }), want: ApplyHost},
		{name: "the Host waits for pending verdicts", f: with(func(f *State) { f.HostCurrent, f.HostDecided = false, false }), want: Idle},
		{name: "the Host of another Node is not written", f: with(func(f *State) { f.HostCurrent, f.HostMatchesNode = false, false }), want: Idle},
		{name: "the Host waits for the runtime state", f: with(func(f *State) { f.HostCurrent, f.RuntimeKnown = false, false }), want: Idle},
		{name: "impaired Lease: other conditions are not written", f: with(func(f *State) { f.Lease, f.NodeCurrent, f.HostCurrent = Impaired, false, false }), want: Idle},
		{name: "impaired Lease: the Node is read before AgentReady is written", f: with(func(f *State) { f.Lease, f.AgentCurrent = Impaired, false }), want: ReadNode},
		{name: "abandoned Lease: dry run", f: with(func(f *State) { f.Lease, f.NodeFresh, f.NodeCurrent = Abandoned, true, false }), want: DryRunNode},
		{name: "abandoned Lease: dry run even if the Node seems current", f: with(func(f *State) { f.Lease, f.NodeFresh = Abandoned, true }), want: DryRunNode},
		{name: "abandoned Lease: the Node is read before the dry run", f: with(func(f *State) { f.Lease, f.NodeCurrent = Abandoned, false }), want: ReadNode},
		{name: "abandoned Lease: scan for rejected types", f: with(func(f *State) { f.Lease, f.NodeFresh, f.NeedsRejectionScan = Abandoned, true, true }), want: FindRejected},
		{name: "abandoned Lease: wait for the Lease once writes are accepted", f: with(func(f *State) { f.Lease, f.WritesAccepted, f.NodeFresh, f.NodeCurrent = Abandoned, true, true, false }), want: Idle},
		{name: "abandoned Lease: no dry run without a verdict", f: with(func(f *State) { f.Lease, f.Decided, f.NodeFresh = Abandoned, false, true }), want: Idle},
		{name: "impaired Lease: only AgentReady is written", f: with(func(f *State) { f.Lease, f.AgentCurrent, f.NodeFresh, f.Leftovers = Impaired, false, true, true }), want: ApplyAgent},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := Next(tc.f); got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

func TestFlushTime(t *testing.T) {
	for _, tc := range []struct {
		name        string
		first, last time.Duration
		want        time.Duration
	}{
		{name: "a single change is debounced", want: time.Second},
		{name: "each change restarts the delay", last: 3 * time.Second, want: 4 * time.Second},
		{name: "the total delay is limited", first: 0, last: 9500 * time.Millisecond, want: 10 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := flushTime(now.Add(tc.first), now.Add(tc.last)).Sub(now); got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

func TestBackoff(t *testing.T) {
	for _, tc := range []struct {
		name     string
		failures int
		asked    time.Duration
		chance   float64
		want     time.Duration
	}{
		{name: "starts at up to a second", failures: 1, chance: 1, want: time.Second},
		{name: "jitter halves it at most", failures: 1, chance: 0, want: 500 * time.Millisecond},
		{name: "doubles", failures: 4, chance: 1, want: 8 * time.Second},
		{name: "is capped at 30 seconds", failures: 1000, chance: 1, want: 30 * time.Second},
		{name: "is never below the server's delay", failures: 1, asked: 42 * time.Second, chance: 1, want: 42 * time.Second},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if got := retryDelay(tc.failures, tc.asked, tc.chance); got != tc.want {
				t.Errorf("got %s, want %s", got, tc.want)
			}
		})
	}
}

func reportOf(reason string) health.Report {
	r := healthyReport(before)
	r.Summary.Reason = reason
	return r
}

func TestInbox(t *testing.T) {
	t.Run("the first report is not delayed", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		if got, _ := b.take(now); got.report == nil {
			t.Error("got no report")
		}
	})
	t.Run("an identical report is ignored", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(reportOf("first"), now.Add(time.Minute))
		if got, wait := b.take(now.Add(time.Hour)); got.report != nil || wait != 0 {
			t.Errorf("got %+v, wait %s", got, wait)
		}
	})
	t.Run("a partial report is debounced, the complete one is not", func(t *testing.T) {
		b := newInbox()
		b.setReport(health.Report{}, now)
		b.take(now)
		part := reportOf("part")
		part.Decided = false
		b.setReport(part, now)
		if got, wait := b.take(now); got.report != nil || wait != debounceDelay {
			t.Fatalf("got %+v, wait %s", got, wait)
		}
		b.setReport(reportOf("whole"), now)
		if got, _ := b.take(now); got.report == nil || got.report.Summary.Reason != "whole" {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("a change of the pending types is delivered", func(t *testing.T) {
		b := newInbox()
		first := reportOf("first")
		first.Pending = []string{"x"}
		b.setReport(first, now)
		b.take(now)
		b.setReport(reportOf("first"), now)
		if got, _ := b.take(now.Add(debounceDelay)); got.report == nil {
			t.Error("got no report")
		}
	})
	t.Run("a reset is immediate, and the previous report is delivered again after it", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(reportOf("second"), now.Add(time.Minute))
		b.setReport(health.Report{}, now.Add(time.Minute))
		if got, _ := b.take(now.Add(time.Minute)); got.report == nil || got.report.Decided {
			t.Fatalf("got %+v", got)
		}
		b.setReport(reportOf("first"), now.Add(time.Hour))
		if got, _ := b.take(now.Add(time.Hour)); got.report == nil || got.report.Summary.Reason != "first" {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("a report right after a reset does not delay it", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(health.Report{}, now.Add(time.Minute))
		part := reportOf("part")
		part.Decided = false
		b.setReport(part, now.Add(time.Minute))
		if got, _ := b.take(now.Add(time.Minute)); got.report == nil || got.report.Summary.Reason != "part" {
			t.Fatalf("got %+v", got)
		}
	})
	t.Run("the first runtime state is not delayed by a later one", func(t *testing.T) {
		b := newInbox()
		b.setRuntime(Runtime{}, now)
		b.setRuntime(Runtime{Reachable: true}, now)
		if got, _ := b.take(now); got.runtime == nil || !got.runtime.Reachable {
			t.Fatalf("got %+v", got)
		}
	})
	t.Run("a reset of one type is immediate", func(t *testing.T) {
		b := newInbox()
		first := reportOf("first")
		first.Conditions, first.Pending = []health.Condition{{Type: "a"}, {Type: "b"}}, []string{"c"}
		first.Decided = false
		b.setReport(first, now)
		b.take(now)
		second := first
		second.Conditions, second.Pending = first.Conditions[:1], []string{"b", "c"}
		b.setReport(second, now.Add(time.Minute))
		if got, _ := b.take(now.Add(time.Minute)); got.report == nil {
			t.Error("got no report")
		}
	})
	t.Run("a new status is immediate, and a new reason is not", func(t *testing.T) {
		b := newInbox()
		for i, step := range []struct {
			status    health.Status
			reason    string
			immediate bool
		}{{health.StatusTrue, "OK", true}, {health.StatusFalse, "A", true}, {health.StatusFalse, "B", false}, {health.StatusTrue, "OK", true}} {
			b.setReport(health.Report{Decided: true, Conditions: []health.Condition{{Type: "a", Status: step.status, Reason: step.reason}}}, now)
			if got, _ := b.take(now); (got.report != nil) != step.immediate {
				t.Errorf("step %d: got %+v", i, got)
			}
		}
	})
	t.Run("changes are debounced and the last one wins", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(reportOf("second"), now.Add(time.Minute))
		b.setReport(reportOf("third"), now.Add(time.Minute+900*time.Millisecond))
		if got, wait := b.take(now.Add(time.Minute + time.Second)); got.report != nil || wait != 900*time.Millisecond {
			t.Fatalf("got %+v, wait %s", got, wait)
		}
		if got, _ := b.take(now.Add(time.Minute + 1900*time.Millisecond)); got.report == nil || got.report.Summary.Reason != "third" {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("a Host update is immediate and keeps the pending report", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(reportOf("second"), now.Add(time.Minute))
		b.setHost(nil)
		if got, _ := b.take(now.Add(time.Minute)); !got.hostSeen || got.report != nil {
			t.Fatalf("got %+v", got)
		}
		if got, _ := b.take(now.Add(time.Minute + time.Second)); got.report == nil || got.hostSeen {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("reapply flushes the pending report", func(t *testing.T) {
		b := newInbox()
		b.setReport(reportOf("first"), now)
		b.take(now)
		b.setReport(reportOf("second"), now.Add(time.Minute))
		b.reapply("because")
		if got, _ := b.take(now.Add(time.Minute)); got.reapplyCause == "" || got.report == nil {
			t.Errorf("got %+v", got)
		}
	})
	t.Run("a sleeping reader is woken", func(t *testing.T) {
		synctest.Test(t, func(*testing.T) {
			b := newInbox()
			go func() {
				time.Sleep(time.Second)
				b.reapply("because")
			}()
			<-b.wake
		})
	})
}

func TestResolvedLeaseLossIsNotPublished(t *testing.T) {
	for _, reason := range []string{ReasonIdentityConflict, ReasonUnheard} {
		t.Run(reason, func(t *testing.T) { assertNotPublishedOnceResolved(t, reason) })
	}
}

func assertNotPublishedOnceResolved(t *testing.T, reason string) {
	conflict := health.Report{Decided: true, Conditions: []health.Condition{
		{Type: "fettle.dev/AgentReady", Status: health.StatusFalse, Reason: reason},
	}}
	lease := Lost
	r := New(nil, Options{Lease: func() Lease { return lease }})
	next := func(after time.Duration) (Step, time.Duration) {
		f, wait := r.currentState(now.Add(after))
		return Next(f), wait
	}
	r.report = conflict
	if step, _ := next(0); step != Idle {
		t.Errorf("during the conflict: %s", step)
	}
	lease = Held
	if step, wait := next(time.Hour); step != Idle || wait != decisionWait {
		t.Errorf("after acquiring the Lease: got %s, wait %s", step, wait)
	}
	r.report = health.Report{Decided: true, Conditions: []health.Condition{{Type: "fettle.dev/AgentReady", Status: health.StatusTrue, Reason: health.ReasonOK}}}
	if step, _ := next(time.Hour + time.Millisecond); step != ReadNode {
		t.Errorf("after the check ran again: got %s", step)
	}
	r.report = conflict
	next(2 * time.Hour)
	if step, _ := next(2*time.Hour + decisionWait); step != ReadNode {
		t.Errorf("after the wait with an unchanged report: got %s", step)
	}
}
