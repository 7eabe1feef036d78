package reporter

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
)

// eventStore is a fake EventAPI. The tests in internal/agent use a real API server.
type eventStore struct {
	mu       sync.Mutex
	err      error
	onCreate func() // called once, during the next CreateEvent
	stored   []kubeclient.Event
	counts   map[string]int
}

func (s *eventStore) CreateEvent(_ context.Context, e kubeclient.Event) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.onCreate != nil {
		s.onCreate()
		s.onCreate = nil
	}
	if s.err != nil {
		return s.err
	}
	s.stored = append(s.stored, e)
	return nil
}

func (s *eventStore) RepeatEvent(_ context.Context, name string, count int, _ metav1.MicroTime) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	for _, e := range s.stored {
		if e.Name == name {
			s.counts[name] = count
			return nil
		}
	}
	return apierrors.NewNotFound(schema.GroupResource{Resource: "events"}, name)
}

func (s *eventStore) setErr(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
}

// summary lists the stored events, e.g. "Warning Broken x2".
func (s *eventStore) summary() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []string
	for _, e := range s.stored {
		entry := e.Type + " " + e.Reason
		if n := s.counts[e.Name]; n > 0 {
			entry += fmt.Sprintf(" x%d", n)
		}
		all = append(all, entry)
	}
	return strings.Join(all, ", ")
}

// eventFixture is a running event queue and its store.
type eventFixture struct {
	*Events
	store   *eventStore
	mu      sync.Mutex
	settled bool
	host    types.UID
}

func (q *eventFixture) setSettled(settled bool) {
	q.mu.Lock()
	q.settled = settled
	q.mu.Unlock()
	q.Wake()
}

// withEventQueue runs test with an event queue and a fake clock.
func withEventQueue(t *testing.T, test func(t *testing.T, q *eventFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		q := &eventFixture{store: &eventStore{counts: map[string]int{}}, settled: true}
		q.Events = NewEvents(EventOptions{
			Node: "n", Instance: "n_1", NodeUID: func() types.UID { return "uid-1" }, Log: slog.New(slog.DiscardHandler),
			HostUID: func() types.UID {
				q.mu.Lock()
				defer q.mu.Unlock()
				return q.host
			},
			Settled: func() bool {
				q.mu.Lock()
				defer q.mu.Unlock()
				return q.settled
			},
		})
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { q.Run(ctx, q.store); close(done) }()
		test(t, q)
		stop()
		<-done
	})
}

func state(verdict health.Verdict, reason string) health.CheckState {
	return health.CheckState{Name: "net", Verdict: verdict, Reason: reason, Message: "no file"}
}

var (
	pending = state(health.Unknown, health.ReasonPending)
	fine    = state(health.OK, health.ReasonOK)
	broken  = state(health.Fatal, "Broken")
	slow    = state(health.Degraded, "Slow")
)

func TestTransitionEvents(t *testing.T) {
	for _, tc := range []struct {
		name   string
		states []health.CheckState
		want   string
	}{
		{name: "no event for an initially healthy check", states: []health.CheckState{pending, fine}},
		{name: "event for an initially failing check", states: []health.CheckState{pending, broken}, want: "Warning Broken"},
		{name: "event for each new reason", states: []health.CheckState{fine, broken, slow, fine}, want: "Warning Broken, Warning Slow, Normal OK"},
		{name: "no event for a reset with the same result", states: []health.CheckState{fine, broken, pending, broken}, want: "Warning Broken"},
		{name: "event for a recovery after a reset", states: []health.CheckState{fine, broken, pending, fine}, want: "Warning Broken, Normal OK"},
		{name: "no event when a check becomes not applicable", states: []health.CheckState{fine, state(health.NotApplicable, health.ReasonNotApplicable)}},
		{name: "repeated events form a series", states: []health.CheckState{fine, broken, fine, broken, fine, broken}, want: "Warning Broken x3, Normal OK x2"},
		{name: "no transition event for an identity conflict", states: []health.CheckState{fine, state(health.Fatal, ReasonIdentityConflict)}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withEventQueue(t, func(t *testing.T, q *eventFixture) {
				for i, s := range tc.states[1:] {
					q.Transition(tc.states[i], s, "fettle.dev/NetworkReady")
					synctest.Wait()
					time.Sleep(time.Second)
				}
				if got := q.store.summary(); got != tc.want {
					t.Errorf("got  %s\nwant %s", got, tc.want)
				}
			})
		})
	}
}

func TestDryRunCheckEmitsNoEvent(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		dry := broken
		dry.DryRun = true
		q.Transition(fine, dry, "c")
		synctest.Wait()
		if got := q.store.summary(); got != "" {
			t.Error(got)
		}
	})
}

func TestEventFields(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		long := broken
		long.Message = strings.Repeat("é\n", 2000)
		q.Transition(fine, broken, "fettle.dev/NetworkReady")
		synctest.Wait()
		q.Transition(broken, fine, "fettle.dev/NetworkReady")
		synctest.Wait()
		q.Transition(fine, long, "fettle.dev/NetworkReady")
		synctest.Wait()
		got := q.store.stored
		if got[0].Note != "net: no file (fettle.dev/NetworkReady)" || got[1].Note != "net recovered from Broken (fettle.dev/NetworkReady)" {
			t.Errorf("notes are %q and %q", got[0].Note, got[1].Note)
		}
		if len(got[2].Note) > maxNote || strings.Contains(got[2].Note, "\n") {
			t.Errorf("a note of %d bytes", len(got[2].Note))
		}
		if e := got[0]; e.Regarding != kubeclient.NodeObject("n", "uid-1") || e.Controller != "fettle-nodeagent" || e.Instance != "n_1" || e.Action == "" || !strings.HasPrefix(e.Name, "n.") {
			t.Errorf("event is %+v", e)
		}
	})
}

func TestQueuedEventsAreMerged(t *testing.T) {
	unreachable := errors.New("connection refused")
	for _, tc := range []struct {
		name         string
		setAvailable func(q *eventFixture, available bool)
		states       []health.CheckState
		want         string
	}{
		{name: "only the final state is sent after the conditions are written", setAvailable: func(q *eventFixture, available bool) { q.setSettled(available) },
			states: []health.CheckState{fine, broken, fine, broken, slow}, want: "Warning Slow"},
		{name: "no event without a net change", setAvailable: func(q *eventFixture, available bool) { q.setSettled(available) },
			states: []health.CheckState{fine, broken, slow, fine}},
		{name: "API server unreachable", setAvailable: func(q *eventFixture, available bool) {
			if available {
				q.store.setErr(nil)
			} else {
				q.store.setErr(unreachable)
			}
		}, states: []health.CheckState{fine, broken, slow, broken, slow}, want: "Warning Slow"},
		{name: "API server throttling", setAvailable: func(q *eventFixture, available bool) {
			if available {
				q.store.setErr(nil)
			} else {
				q.store.setErr(apierrors.NewTooManyRequests("later", 7))
			}
		}, states: []health.CheckState{fine, slow, broken}, want: "Warning Broken"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withEventQueue(t, func(t *testing.T, q *eventFixture) {
				tc.setAvailable(q, false)
				for i, s := range tc.states[1:] {
					q.Transition(tc.states[i], s, "c")
					time.Sleep(time.Minute)
				}
				if got := q.store.summary(); got != "" {
					t.Errorf("sent too early: %s", got)
				}
				tc.setAvailable(q, true)
				time.Sleep(time.Minute)
				if got := q.store.summary(); got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
				if c := q.Counts(); c.Dropped != 0 {
					t.Errorf("counts are %+v", c)
				}
			})
		})
	}
}

func TestRecoveryDuringSendOfFailureEvent(t *testing.T) {
	for _, tc := range []struct {
		name        string
		sendErr     error
		want, again string
	}{
		{name: "send succeeds and the recovery follows", want: "Warning Broken, Normal OK", again: "Warning Broken x2, Normal OK"},
		{name: "send fails and both are dropped", sendErr: context.DeadlineExceeded, again: "Warning Broken"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withEventQueue(t, func(t *testing.T, q *eventFixture) {
				q.store.onCreate = func() {
					time.Sleep(time.Second)
					q.Transition(broken, fine, "c")
				}
				q.store.setErr(tc.sendErr)
				q.Transition(fine, broken, "c")
				time.Sleep(time.Minute)
				q.store.setErr(nil)
				time.Sleep(time.Minute)
				if got := q.store.summary(); got != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
				q.Transition(fine, broken, "c")
				synctest.Wait()
				if got := q.store.summary(); got != tc.again {
					t.Errorf("after the next failure: got %q, want %q", got, tc.again)
				}
			})
		})
	}
}

func TestEventLimits(t *testing.T) {
	t.Run("rate per check, latest state is sent later", func(t *testing.T) {
		withEventQueue(t, func(t *testing.T, q *eventFixture) {
			for range 50 {
				q.Transition(fine, broken, "c")
				synctest.Wait()
				q.Transition(broken, fine, "c")
				synctest.Wait()
			}
			q.Transition(fine, slow, "c")
			synctest.Wait()
			if c := q.Counts(); c.Sent != topicBurst || c.Dropped != 0 {
				t.Errorf("counts are %+v", c)
			}
			time.Sleep(time.Second) // event names contain the time
			other := broken
			other.Name, other.Reason = "disk", "Full"
			q.Transition(pending, other, "c")
			synctest.Wait()
			if got := q.store.summary(); !strings.HasSuffix(got, ", Warning Full") {
				t.Errorf("no event for another check: %s", got)
			}
			time.Sleep(topicInterval + time.Second)
			if got := q.store.summary(); !strings.HasSuffix(got, ", Warning Full, Warning Slow") {
				t.Errorf("after another %s: %s", topicInterval, got)
			}
		})
	})
	t.Run("total rate", func(t *testing.T) {
		withEventQueue(t, func(t *testing.T, q *eventFixture) {
			for i := range eventBurst + 2 {
				s := broken
				s.Name = fmt.Sprint("check-", i)
				q.Transition(fine, s, "c")
			}
			for _, want := range []uint64{eventBurst, eventBurst + 1, eventBurst + 2, eventBurst + 2} {
				synctest.Wait()
				if c := q.Counts(); c.Sent != want || c.Dropped != 0 {
					t.Errorf("counts are %+v, want %d sent", c, want)
				}
				time.Sleep(eventInterval + time.Second)
			}
		})
	})
	t.Run("queue length", func(t *testing.T) {
		withEventQueue(t, func(t *testing.T, q *eventFixture) {
			q.setSettled(false)
			for i := range maxQueuedEvents + 10 {
				s := broken
				s.Name = fmt.Sprint("check-", i)
				q.Transition(fine, s, "c")
			}
			if c := q.Counts(); c.Dropped != 10 || len(q.queue) != maxQueuedEvents {
				t.Errorf("got counts %+v and %d queued", c, len(q.queue))
			}
		})
	})
	t.Run("rejected events are dropped", func(t *testing.T) {
		withEventQueue(t, func(t *testing.T, q *eventFixture) {
			q.store.setErr(apierrors.NewForbidden(schema.GroupResource{Resource: "events"}, "", errors.New("missing permission")))
			q.Transition(fine, broken, "c")
			time.Sleep(time.Hour)
			if c := q.Counts(); c.Dropped != 1 || c.Sent != 0 {
				t.Errorf("counts are %+v", c)
			}
		})
	})
}

func TestExpiredEventIsRecreated(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		q.Transition(fine, broken, "c")
		synctest.Wait()
		q.Transition(broken, fine, "c")
		synctest.Wait()
		q.store.mu.Lock()
		q.store.stored = nil
		q.store.mu.Unlock()
		q.Transition(fine, broken, "c")
		synctest.Wait()
		if got := q.store.summary(); got != "Warning Broken" {
			t.Errorf("got %s", got)
		}
	})
}

func TestConflictEventsNeedNoLeaseAndAreRateLimited(t *testing.T) {
	withEventQueue(t, func(t *testing.T, q *eventFixture) {
		q.setSettled(false)
		q.Transition(fine, broken, "c")
		for range 25 {
			q.Conflict("lease is held by n_2", time.Now())
			time.Sleep(time.Minute)
		}
		if got := q.store.summary(); got != "Warning IdentityConflict x3" {
			t.Errorf("got %s", got)
		}
	})
}
