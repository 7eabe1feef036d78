package reporter

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"pgregory.net/rapid"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/property"
)

func TestRejectionTracker(t *testing.T) {
	type attempt struct {
		after time.Duration // delay after the previous attempt
		a     writeOutcome
	}
	no := func(after time.Duration) attempt { return attempt{after, outcomeRejected} }
	for _, tc := range []struct {
		name     string
		attempts []attempt
		want     time.Duration
	}{
		{name: "a single rejection counts no time", attempts: []attempt{no(0)}},
		{name: "time between consecutive rejections is summed", attempts: []attempt{no(0), no(30 * time.Second), no(20 * time.Second)}, want: 50 * time.Second},
		{name: "an accepted write resets the time", attempts: []attempt{no(0), no(30 * time.Second), {time.Second, outcomeAccepted}}},
		{name: "counting restarts after an accepted write", attempts: []attempt{no(0), no(30 * time.Second), {time.Second, outcomeAccepted}, no(30 * time.Second)}},
		{name: "inconclusive attempts count no time", attempts: []attempt{no(0), {time.Hour, outcomeInconclusive}, no(time.Hour)}},
		{name: "inconclusive attempts do not reset the time", attempts: []attempt{no(0), no(30 * time.Second), {time.Second, outcomeInconclusive}, no(time.Second), no(10 * time.Second)}, want: 40 * time.Second},
		{name: "the gap after a freeze is capped", attempts: []attempt{no(0), no(time.Hour)}, want: maxRejectionGap},
		{name: "a missing Node resets the time", attempts: []attempt{no(0), no(30 * time.Second), {time.Second, outcomeNoNode}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var h rejectionTracker
			at := now
			for _, step := range tc.attempts {
				at = at.Add(step.after)
				h = h.record(step.a, "forbidden", at)
			}
			if h.rejectedFor != tc.want {
				t.Errorf("rejected for %s, want %s", h.rejectedFor, tc.want)
			}
			if tc.want > 0 && (h.causeIfExceeded(tc.want) != "forbidden" || h.causeIfExceeded(tc.want+1) != "") {
				t.Errorf("got cause %q at the limit and %q with a longer limit", h.causeIfExceeded(tc.want), h.causeIfExceeded(tc.want+1))
			}
		})
	}
}

// For any sequence of outcomes, the timeout expires only if no write was accepted within the limit and rejections
// lasted that long. Continuous rejections always make it expire.
func TestOnlyRejectionsCountTowardTimeout(t *testing.T) {
	const limit = 5 * time.Minute
	property.Check(t, func(t *rapid.T) {
		var h rejectionTracker
		at, acceptedAt, rejected := now, now, time.Duration(0)
		before := outcomeInconclusive
		for range rapid.IntRange(1, 80).Draw(t, "answers") {
			gap := time.Duration(rapid.IntRange(0, 90).Draw(t, "seconds")) * time.Second
			at = at.Add(gap)
			a := rapid.SampledFrom([]writeOutcome{outcomeRejected, outcomeRejected, outcomeRejected, outcomeRejected, outcomeInconclusive, outcomeAccepted, outcomeNoNode}).Draw(t, "answer")
			h = h.record(a, "forbidden", at)
			switch {
			case a == outcomeAccepted || a == outcomeNoNode:
				acceptedAt, rejected = at, 0
			case a == outcomeRejected && before == outcomeRejected:
				rejected += gap
			}
			before = a
			if h.causeIfExceeded(limit) != "" && (at.Sub(acceptedAt) < limit || rejected < limit) {
				t.Fatalf("timeout expired %s after an accepted write, with rejections for %s", at.Sub(acceptedAt), rejected)
			}
		}
		for range limit/maxRejectionGap + 2 {
			at = at.Add(maxRejectionGap)
			h = h.record(outcomeRejected, "forbidden", at)
		}
		if h.causeIfExceeded(limit) == "" {
			t.Fatal("timeout did not expire despite continuous rejections")
		}
	})
}

// faultyServer is a strictServer with injected faults.
type faultyServer struct {
	*strictServer
	fault func(step Step, dry bool) error // nil for no faults
	calls int
}

func (s *faultyServer) injectFault(step Step, dry bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.calls++
	if s.fault == nil {
		return nil
	}
	return s.fault(step, dry)
}

func (s *faultyServer) Node(ctx context.Context, name string) (kubeclient.Node, error) {
	if err := s.injectFault(ReadNode, false); err != nil {
		return kubeclient.Node{}, err
	}
	return s.strictServer.Node(ctx, name)
}

func (s *faultyServer) ApplyNodeStatus(ctx context.Context, name string, body []byte, o kubeclient.ApplyOptions) error {
	if err := s.injectFault(ApplyNode, o.DryRun); err != nil {
		return err
	}
	return s.strictServer.ApplyNodeStatus(ctx, name, body, o)
}

func (s *faultyServer) ApplyHostStatus(ctx context.Context, name string, body []byte, o kubeclient.ApplyOptions) (string, error) {
	if err := s.injectFault(ApplyHost, o.DryRun); err != nil {
		return "", err
	}
	return s.strictServer.ApplyHostStatus(ctx, name, body, o)
}

// runWithFakeHeartbeat runs a reporter whose Lease is abandoned while writes are rejected, and held again as soon as
// one is accepted.
func runWithFakeHeartbeat(t *testing.T, s *faultyServer, hostExists bool) *Reporter {
	t.Helper()
	var r *Reporter
	r = New(s, Options{
		Node: "n", OnNodeSuspect: func() {}, Log: slog.New(slog.DiscardHandler),
		Lease: func() Lease {
			if r.WritesRejected() != "" {
				return Abandoned
			}
			return Held
		},
		OnAccepted: func() { r.Reapply("writes are accepted") },
	})
	r.SetRuntime(Runtime{Reachable: true})
	if hostExists {
		r.SetHost(&fettlev1alpha1.Host{UID: "h", Spec: fettlev1alpha1.HostSpec{NodeUID: "u"}})
	}
	ctx, end := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { r.Run(ctx); close(done) }()
	t.Cleanup(func() { end(); <-done })
	return r
}

// failSteps returns a fault function that fails the given steps with err, including their dry runs.
func failSteps(err error, steps ...Step) func(Step, bool) error {
	return func(step Step, _ bool) error {
		if slices.Contains(steps, step) {
			return err
		}
		return nil
	}
}

func TestWhichErrorsAbandonLease(t *testing.T) {
	injected := 0
	for _, tc := range []struct {
		name   string
		inject func(*faultyServer)
		noHost bool
		idle   bool // the report does not change
		want   bool // whether the Lease is abandoned
		status Status
	}{
		{name: "all writes accepted", inject: func(*faultyServer) {}, status: Published},
		{name: "permission to write the Node status is lost", inject: func(s *faultyServer) { s.statusForbidden = true }, want: true, status: Failing},
		{name: "permission to read the Node is lost too", inject: func(s *faultyServer) {
			s.fault = failSteps(forbidden("missing permission"), ReadNode, ApplyNode, ApplyHost)
		}, want: true, status: Failing},
		{name: "a policy rejects every type", inject: func(s *faultyServer) { s.nodePrefixes = nil }, want: true, status: Failing},
		{name: "a policy rejects one type", inject: func(s *faultyServer) { s.nodePrefixes = []string{"fettle.dev/"} }, status: Published},
		{name: "only Host writes are rejected", inject: func(s *faultyServer) { s.fault = failSteps(forbidden("missing permission"), ApplyHost) }, status: Failing},
		{name: "Host CRD is not installed", inject: func(*faultyServer) {}, noHost: true, status: Published},
		{name: "an idle agent does not notice lost permissions", inject: func(s *faultyServer) { s.statusForbidden = true }, idle: true, status: Published},
		{name: "the node does not exist", inject: func(s *faultyServer) {
			s.fault = failSteps(apierrors.NewNotFound(schema.GroupResource{Resource: "nodes"}, "n"), ReadNode, ApplyNode)
		}, status: NoNode},
		{name: "throttled", inject: func(s *faultyServer) { s.fault = failSteps(apierrors.NewTooManyRequests("later", 1), ApplyNode) }, status: Failing},
		{name: "timeout", inject: func(s *faultyServer) { s.fault = failSteps(context.DeadlineExceeded, ApplyNode) }, status: Failing},
		{name: "internal server error", inject: func(s *faultyServer) { s.fault = failSteps(apierrors.NewInternalError(errors.New("etcd")), ApplyNode) }, status: Failing},
		{name: "invalid token, which also stops Lease renewals", inject: func(s *faultyServer) {
			s.fault = failSteps(apierrors.NewUnauthorized("expired"), ReadNode, ApplyNode)
		}, status: Failing},
		{name: "rejections alternate with timeouts, as during API server startup", inject: func(s *faultyServer) {
			s.fault = func(step Step, _ bool) error {
				injected++
				if step != ApplyNode || injected%2 == 0 {
					return context.DeadlineExceeded
				}
				return forbidden("not yet")
			}
		}, status: Failing},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &faultyServer{strictServer: &strictServer{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{""}, hostPrefixes: []string{""}}}
				r := runWithFakeHeartbeat(t, s, !tc.noHost)
				r.SetReport(uniformReport(health.StatusTrue, "fettle.dev/A", raid))
				s.advance(time.Minute, func() { tc.inject(s) })
				if !tc.idle {
					r.SetReport(uniformReport(health.StatusFalse, "fettle.dev/A", raid))
				}
				calls := 0
				s.advance(DefaultRejectionTimeout-time.Minute, func() {
					calls = s.calls
					if r.WritesRejected() != "" {
						t.Error("Lease abandoned before the timeout")
					}
				})
				s.advance(15*time.Minute, func() {
					if (r.WritesRejected() != "") != tc.want || r.Status() != tc.status {
						t.Errorf("got rejection %q, want one: %t; got status %s, want %s", r.WritesRejected(), tc.want, r.Status(), tc.status)
					}
					if s.calls-calls > 200 || tc.idle && s.calls > calls {
						t.Errorf("%d calls in 15 minutes", s.calls-calls)
					}
					writes := s.writes
					s.nodePrefixes, s.hostPrefixes, s.statusForbidden, s.fault = []string{""}, []string{""}, false, func(step Step, dry bool) error {
						if step != ReadNode && !dry && r.WritesRejected() != "" {
							t.Error("got a write before the Lease was reacquired")
						}
						return nil
					}
					if tc.want && writes != 1 {
						t.Errorf("%d writes", writes)
					}
				})
				s.advance(rescanInterval+time.Minute, func() {
					want := "example.com/Raid=False fettle.dev/A=False"
					if tc.idle {
						want = "example.com/Raid=True fettle.dev/A=True"
					}
					if r.WritesRejected() != "" || r.Status() != Published || s.conditions() != want {
						t.Errorf("after recovery: rejection %q, status %s, conditions %s", r.WritesRejected(), r.Status(), s.conditions())
					}
				})
			})
		})
	}
}

// The reporter recovers within about 30 seconds after the cause is fixed, using only dry runs.
func TestRecoveryFromRejectedWrites(t *testing.T) {
	noDryRun := apierrors.NewBadRequest(`admission webhook "strict.example.com" does not support dry run`)
	for _, tc := range []struct {
		name   string
		fix    func(*faultyServer)
		within time.Duration
		want   string
	}{
		{name: "permission is restored", fix: func(s *faultyServer) { s.statusForbidden = false }, within: maxBackoff + 2*time.Second, want: "example.com/Raid=False fettle.dev/A=False"},
		{name: "permission is restored but one type is rejected", fix: func(s *faultyServer) { s.statusForbidden, s.nodePrefixes = false, []string{"fettle.dev/"} },
			within: 2*maxBackoff + 2*time.Second, want: "example.com/Raid=True fettle.dev/A=False"},
		{name: "Node is recreated", fix: func(s *faultyServer) { s.statusForbidden, s.node = false, kubeclient.Node{Name: "n", UID: "u2"} },
			within: maxBackoff + 2*time.Second, want: "example.com/Raid=False fettle.dev/A=False"},
		{name: "a webhook does not support dry runs", fix: func(s *faultyServer) {
			s.statusForbidden = false
			s.fault = func(step Step, dry bool) error {
				if step == ApplyNode && dry {
					return noDryRun
				}
				return nil
			}
		}, within: 2*maxBackoff + 2*time.Second, want: "example.com/Raid=False fettle.dev/A=False"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &faultyServer{strictServer: &strictServer{node: kubeclient.Node{Name: "n", UID: "u"}, nodePrefixes: []string{""}, hostPrefixes: []string{""}}}
				r := runWithFakeHeartbeat(t, s, true)
				r.SetReport(uniformReport(health.StatusTrue, "fettle.dev/A", raid))
				s.advance(time.Minute, func() { s.statusForbidden = true })
				r.SetReport(uniformReport(health.StatusFalse, "fettle.dev/A", raid))
				s.advance(time.Hour, func() {
					if r.WritesRejected() == "" {
						t.Error("writes are accepted")
					}
					tc.fix(s)
				})
				s.advance(tc.within, func() {
					if r.WritesRejected() != "" || r.Status() != Published || s.conditions() != tc.want {
						t.Errorf("got rejection %q, status %s, conditions %s; want conditions %s", r.WritesRejected(), r.Status(), s.conditions(), tc.want)
					}
				})
			})
		})
	}
}

// Another address of the same API server rejects the same writes, so the next reporter must keep the state.
func TestRejectionStateIsInherited(t *testing.T) {
	first, next := New(nil, Options{}), New(nil, Options{})
	for at := now; at.Before(now.Add(2 * DefaultRejectionTimeout)); at = at.Add(30 * time.Second) {
		first.recordOutcome(outcomeRejected, forbidden("missing permission"), at)
	}
	next.InheritFrom(first)
	if next.WritesRejected() == "" || next.WritesRejected() != first.WritesRejected() {
		t.Errorf("got rejection %q, want %q as in the first reporter", next.WritesRejected(), first.WritesRejected())
	}
}
