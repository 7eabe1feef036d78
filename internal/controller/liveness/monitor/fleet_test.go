package monitor

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/tier"
)

func name(i int) string { return fmt.Sprintf("n%04d", i) }

// populate adds the given number of agents, each with a reported Host and a Lease.
func (r *fixture) populate(agents int) {
	for i := range agents {
		r.leases.handler.OnAdd(r.renew(name(i)), false)
		r.hosts.handler.OnAdd(reportedHost(name(i)), false)
	}
	synctest.Wait()
}

func reportedHost(node string) *fettlev1alpha1.Host {
	return &fettlev1alpha1.Host{
		Name: node, UID: types.UID("host-" + node),
		Status: fettlev1alpha1.HostStatus{Agent: &fettlev1alpha1.HostAgent{}},
	}
}

// runAgents advances time while the given agents renew their Leases every ten seconds, staggered like real agents.
func (r *fixture) runAgents(d time.Duration, agents ...int) {
	const step = 500 * time.Millisecond
	for passed := time.Duration(0); passed < d; passed += step {
		r.tick++
		for k := r.tick % 20; k < len(agents); k += 20 {
			r.leases.handler.OnAdd(r.renew(name(agents[k])), false)
		}
		r.advance(step)
	}
}

func agentRange(from, to int) []int {
	var out []int
	for i := from; i < to; i++ {
		out = append(out, i)
	}
	return out
}

func (r *fixture) expectVerdict(want breaker.Verdict, reason string) {
	r.Helper()
	if got := r.Fleet(); got.Verdict != want || got.Reason != reason {
		r.Errorf("fleet verdict = %s with reason %s (%s), want %s with reason %s: %+v", got.Verdict, got.Reason, got.Message, want, reason, got)
	}
}

func (r *fixture) expectSilent(want int) {
	r.Helper()
	if got := r.Counts()[liveness.Silent]; got != want {
		r.Errorf("%d agents are silent, want %d: %v", got, want, r.Counts())
	}
}

func TestMassOutageSuspendsAndRecovers(t *testing.T) {
	tier.Integration(t)
	for _, tc := range []struct {
		name        string
		agents, die int
	}{
		{"60 % of 1,000 agents", 1000, 600},
		{"all of 1,000 agents", 1000, 1000},
		{"31 % of 100 agents", 100, 31},
		{"three of four agents", 4, 3},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withFakeTime(t, func(r *fixture) {
				r.populate(tc.agents)
				r.runAgents(20*time.Second, agentRange(0, tc.agents)...)
				r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
				r.runAgents(15*time.Minute, agentRange(tc.die, tc.agents)...)
				r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
				r.expectSilent(0) // all Leases expired before the first grace period did
				if report := r.Fleet(); report.Stale != tc.die || report.Waiting != tc.die || report.Agents != tc.agents {
					t.Errorf("unexpected counts: %+v", report)
				}
				if reads := r.reads(); reads > 0 {
					t.Errorf("got %d live reads while suspended, want 0", reads)
				}
				r.runAgents(time.Minute, agentRange(0, tc.agents)...)
				r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
				r.runAgents(2*time.Minute, agentRange(0, tc.agents)...)
				r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
				r.expectSilent(0)
				r.runAgents(52*time.Second, agentRange(1, tc.agents)...)
				r.expectSilent(1) // a single failure is marked again
			})
		})
	}
}

func TestTimersResetWhenSuspensionEnds(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(100)
		r.runAgents(5*time.Minute, agentRange(60, 100)...)
		r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
		r.runAgents(2*time.Minute+30*time.Second, agentRange(5, 100)...)
		r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
		r.expectSilent(0)
		r.runAgents(time.Minute, agentRange(5, 100)...)
		r.expectSilent(5)
	})
}

func TestSilencesBeyondTheLimitWait(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(100)
		r.runAgents(20*time.Second, agentRange(0, 100)...)
		r.runAgents(61*time.Second, agentRange(25, 100)...)
		r.expectVerdict(breaker.Partial, breaker.ReasonLimitReached)
		r.expectSilent(10) // 10% of 100
		r.runAgents(30*time.Second, agentRange(25, 100)...)
		r.expectSilent(10)
		r.runAgents(20*time.Second, agentRange(25, 100)...)
		r.expectSilent(10 + 9) // 10% of the remaining agents
		r.runAgents(time.Minute, agentRange(25, 100)...)
		r.expectSilent(25)
		r.deliverLease(r.renew(name(0)))
		r.expectState(name(0), liveness.Alive) // recovery is never delayed
		r.runAgents(3*time.Minute, agentRange(25, 100)...)
		r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
	})
}

func TestAlreadyUnknownAgentsDoNotCountAgainstLimit(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(100)
		for i := range 50 { // marked by a previous leader
			host := reportedHost(name(i))
			host.UID += "-again"
			host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown}}
			r.hosts.handler.OnAdd(host, false)
		}
		r.runAgents(55*time.Second, agentRange(50, 100)...)
		r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
		r.expectSilent(50)
		if report := r.Fleet(); report.Agents != 50 || report.Silent != 50 || report.RecentlyMarked != 0 {
			t.Errorf("unexpected counts: %+v", report)
		}
		r.runAgents(70*time.Second, agentRange(60, 100)...)
		r.expectVerdict(breaker.Partial, breaker.ReasonLimitReached) // 10 of the remaining 50
	})
}

func TestBlindVerdict(t *testing.T) {
	deleted := apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, fettlev1alpha1.LeaseNamespace)
	forbidden := apierrors.NewForbidden(schema.GroupResource{Resource: "leases"}, "", errors.New("permission denied"))
	terminating := apierrors.NewForbidden(schema.GroupResource{Resource: "leases"}, "", errors.New("because it is being terminated"))
	terminating.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
	for _, tc := range []struct {
		name   string
		reason string
		blind  func(*fakeAPIServer)
	}{
		{"while the API server is down", breaker.ReasonAPIUnreachable, func(s *fakeAPIServer) { s.requestErr, s.stalled = errors.New("connection refused"), true }},
		{"while the API server hangs", breaker.ReasonAPIUnreachable, func(s *fakeAPIServer) { s.hangs, s.stalled = true, true }},
		{"while its watch is stalled", breaker.ReasonWatchStalled, func(s *fakeAPIServer) { s.stalled = true }},
		{"while listing Leases is forbidden", breaker.ReasonLeasesForbidden, func(s *fakeAPIServer) { s.listErr, s.stalled = forbidden, true }},
		{"while reading Leases is forbidden", breaker.ReasonLeasesForbidden, func(s *fakeAPIServer) { s.requestErr, s.stalled = forbidden, true }},
		{"while the Lease namespace is being deleted", breaker.ReasonLeasesMissing, func(s *fakeAPIServer) { s.requestErr = terminating }},
		{"while the Lease namespace is missing", breaker.ReasonLeasesMissing, func(s *fakeAPIServer) { s.requestErr = deleted }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withFakeTime(t, func(r *fixture) {
				r.populate(20)
				r.runAgents(20*time.Second, agentRange(0, 20)...)
				set := func(change func(*fakeAPIServer)) {
					r.server.mu.Lock()
					defer r.server.mu.Unlock()
					change(r.server)
				}
				set(tc.blind)
				if tc.reason == breaker.ReasonLeasesMissing {
					for i := range 20 {
						r.leases.handler.OnDelete(&coordinationv1.Lease{Name: name(i)})
					}
				}
				r.advance(40 * time.Second)
				r.expectVerdict(breaker.Blind, tc.reason)
				r.advance(5 * time.Minute)
				r.expectVerdict(breaker.Blind, tc.reason)
				r.expectSilent(0)
				if reads := r.reads(); reads > 0 {
					t.Errorf("got %d live reads while Blind, want 0", reads)
				}
				unseen := tc.reason == breaker.ReasonAPIUnreachable || tc.reason == breaker.ReasonWatchStalled // problems that affect only Leases do not update LastBlind
				if now := time.Since(r.LastBlind()) <= time.Second; now != unseen {
					t.Errorf("LastBlind is current = %v, want %v", now, unseen)
				}

				set(func(s *fakeAPIServer) { s.requestErr, s.listErr, s.hangs, s.stalled = nil, nil, false, false })
				r.runAgents(2*time.Minute+10*time.Second, agentRange(1, 20)...)
				r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
				r.expectSilent(0)
				r.runAgents(time.Minute, agentRange(1, 20)...)
				r.expectSilent(1)
				if ago := time.Since(r.LastBlind()); ago < time.Minute {
					t.Errorf("LastBlind was %s ago, want at least 1m", ago)
				}
			})
		})
	}
}

// An outage that is too short to change the fleet verdict still updates LastBlind, so that reporters are not penalized
// for it.
func TestShortOutageUpdatesLastBlind(t *testing.T) {
	for name, gap := range map[string]func(*fakeAPIServer){
		"the API server is down":             func(s *fakeAPIServer) { s.requestErr, s.stalled = errors.New("connection refused"), true },
		"the API server hangs":               func(s *fakeAPIServer) { s.hangs, s.stalled = true, true },
		"the watch is stalled":               func(s *fakeAPIServer) { s.stalled = true },
		"the API server fails every request": func(s *fakeAPIServer) { s.requestErr = apierrors.NewInternalError(errors.New("no leader")) },
		"the API server throttles requests":  func(s *fakeAPIServer) { s.requestErr = apierrors.NewTooManyRequestsError("busy") },
	} {
		t.Run(name, func(t *testing.T) {
			withFakeTime(t, func(r *fixture) {
				r.populate(20)
				set := func(change func(*fakeAPIServer)) {
					r.server.mu.Lock()
					defer r.server.mu.Unlock()
					change(r.server)
				}
				r.runAgents(20*time.Second, agentRange(0, 20)...)
				if at := r.LastBlind(); !at.IsZero() {
					t.Errorf("LastBlind was %s ago, want never", time.Since(at))
				}
				set(gap)
				r.runAgents(15*time.Second, agentRange(0, 20)...)
				r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
				if ago := time.Since(r.LastBlind()); ago > time.Second {
					t.Errorf("LastBlind was %s ago, want at most 1s", ago)
				}
				set(func(s *fakeAPIServer) { s.requestErr, s.hangs, s.stalled = nil, false, false })
				r.runAgents(time.Minute, agentRange(0, 20)...)
				r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
				if ago := time.Since(r.LastBlind()); ago < 50*time.Second {
					t.Errorf("LastBlind was %s ago after recovery, want at least 50s", ago)
				}
			})
		})
	}
}

func TestLeaderWithStalledWatchMarksNoAgents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeAPIServer()
		s.stalled = true
		runLeader(t, s, func(r *fixture) {
			r.populate(20)
			r.advance(20 * time.Second)
			if report := r.Fleet(); report.Verdict != breaker.Normal {
				t.Errorf("verdict is not Normal at watchdog age %s: %+v", report.WatchdogAge, report)
			}
			r.advance(10 * time.Minute)
			r.expectVerdict(breaker.Blind, breaker.ReasonWatchStalled)
			r.expectSilent(0)
		})
	})
}

func TestPlannedDowntime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		admitted := map[string]time.Time{}
		runLeader(t, newFakeAPIServer(), func(r *fixture) {
			r.populate(10)
			for i := range 5 {
				admitted[name(i)] = time.Now().Add(5 * time.Minute)
			}
			r.runAgents(4*time.Minute, agentRange(5, 10)...)
			r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
			r.expectSilent(0)
			if report := r.Fleet(); report.Agents != 5 || report.PlannedDowntime != 5 || report.Stale != 0 {
				t.Errorf("unexpected counts: %+v", report)
			}
			r.deliverLease(r.renew(name(0)))
			r.runAgents(30*time.Second, 5, 6, 7, 8, 9, 0)
			r.runAgents(time.Minute, 5, 6, 7, 8, 9, 0, 1, 2, 3)
			r.expectSilent(1) // its planned downtime has ended
			r.expectState(name(4), liveness.Silent)
		}, func(o *Options) { o.PlannedDowntime = func(node string) time.Time { return admitted[node] } })
	})
}

func TestOverride(t *testing.T) {
	override := func(r *fixture, verdict breaker.Verdict, d time.Duration) {
		r.SetPolicy(breaker.Policy{Limits: breaker.DefaultLimits(), Override: breaker.Override{Verdict: verdict, Until: time.Now().Add(d), Reason: "test"}})
	}
	t.Run("Normal marks every confirmed silent agent", func(t *testing.T) {
		withFakeTime(t, func(r *fixture) {
			r.populate(100)
			r.runAgents(5*time.Minute, agentRange(60, 100)...)
			r.expectSilent(0)
			for i := range 10 { // recovered, but the watch has not delivered the renewal
				r.renew(name(i))
			}
			override(r, breaker.Normal, 10*time.Minute)
			r.runAgents(10*time.Second, agentRange(60, 100)...)
			r.expectSilent(50)
			if report := r.Fleet(); report.Verdict != breaker.Normal || report.Computed != breaker.Suspended || report.Override.Reason != "test" {
				t.Errorf("unexpected report: %+v", report)
			}
			r.runAgents(11*time.Minute, agentRange(50, 100)...) // the override expires
			if report := r.Fleet(); report.Override != (breaker.Override{}) || report.Verdict != report.Computed {
				t.Errorf("unexpected report: %+v", report)
			}
		})
	})
	t.Run("Partial marks agents up to the limit", func(t *testing.T) {
		withFakeTime(t, func(r *fixture) {
			r.populate(100)
			r.runAgents(5*time.Minute, agentRange(60, 100)...)
			override(r, breaker.Partial, 10*time.Minute)
			r.runAgents(30*time.Second, agentRange(60, 100)...)
			r.expectSilent(10)
		})
	})
	t.Run("Suspended stops marking and resets timers when it expires", func(t *testing.T) {
		withFakeTime(t, func(r *fixture) {
			r.populate(100)
			override(r, breaker.Suspended, 10*time.Minute)
			r.runAgents(9*time.Minute, agentRange(1, 100)...)
			r.expectSilent(0)
			r.runAgents(105*time.Second, agentRange(1, 100)...)
			r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
			r.expectSilent(0)
			r.runAgents(10*time.Second, agentRange(1, 100)...)
			r.expectSilent(1)
		})
	})
}

func TestLeaderChange(t *testing.T) {
	tier.Integration(t)
	t.Run("a new leader resumes a timer that is about to expire", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeAPIServer()
			runLeader(t, s, func(r *fixture) {
				r.populate(3)
				r.runAgents(49*time.Second, 1, 2)
				r.expectSilent(0)
			})
			runLeader(t, s, func(r *fixture) {
				r.replayExisting(3)
				r.runAgents(3*time.Second, 1, 2)
				r.expectSilent(0) // time after the last checkpoint does not count
				r.runAgents(5*time.Second, 1, 2)
				r.expectSilent(1)
				r.expectState(name(0), liveness.Silent)
			})
		})
	})
	t.Run("a heartbeat between leaders resets the timer", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeAPIServer()
			runLeader(t, s, func(r *fixture) {
				r.populate(3)
				r.runAgents(49*time.Second, 1, 2)
				r.renew(name(0))
			})
			runLeader(t, s, func(r *fixture) {
				r.replayExisting(3)
				r.runAgents(45*time.Second, 1, 2)
				r.expectSilent(0)
			})
		})
	})
	t.Run("restarts every 20 s for 10 minutes do not hide a dead agent", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeAPIServer()
			found := 0
			for round := range 30 {
				runLeader(t, s, func(r *fixture) {
					if round == 0 {
						r.populate(300)
					} else {
						r.replayExisting(300)
					}
					r.runAgents(20*time.Second, agentRange(1, 300)...)
					if r.Counts()[liveness.Silent] > 0 {
						found++
						r.expectState(name(0), liveness.Silent)
						r.expectSilent(1)
					}
				})
			}
			if found == 0 {
				t.Error("the dead agent was never detected")
			}
		})
	})
	t.Run("a suspension survives a leader change", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeAPIServer()
			runLeader(t, s, func(r *fixture) {
				r.populate(1000)
				r.runAgents(2*time.Minute, agentRange(600, 1000)...)
				r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
			})
			runLeader(t, s, func(r *fixture) {
				r.replayExisting(1000)
				r.runAgents(10*time.Minute, agentRange(600, 1000)...)
				r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
				r.expectSilent(0)
			})
		})
	})
}

// runWithQuarterDead runs 75 of 100 agents. The other 25 exceed the limit for one window.
func (r *fixture) runWithQuarterDead(d time.Duration) { r.runAgents(d, agentRange(25, 100)...) }

func TestLimitHoldsAcrossLeaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeAPIServer()
		var silent []time.Time
		marked := map[string]bool{}
		take := func(r *fixture) {
			silent = append(silent, r.silent...)
			for _, change := range r.changes {
				if node, is := strings.CutSuffix(change, " "+string(liveness.Silent)); is {
					marked[node] = true
				}
			}
		}
		runLeader(t, s, func(r *fixture) {
			r.populate(100)
			r.runAgents(20*time.Second, agentRange(0, 100)...)
			r.runWithQuarterDead(51 * time.Second) // the leader stops after marking some of them
			take(r)
		})
		known := len(silent)
		if known == 0 || known > 10 {
			t.Fatalf("the first leader marked %d agents, want 1 to 10", known)
		}
		for range 8 {
			runLeader(t, s, func(r *fixture) {
				r.replayExisting(100)
				for node := range marked {
					host := reportedHost(node)
					host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown}}
					host.UID += "-marked" // a new UID, so that the Host is first seen as Unknown
					r.hosts.handler.OnAdd(host, false)
				}
				r.runWithQuarterDead(20 * time.Second)
				if report := r.Fleet(); !report.Verdict.AllowsMarking() {
					t.Errorf("a new leader has verdict %s, which stops marking: %s", report.Verdict, report.Message)
				}
				take(r)
			}, delayHostSync)
		}
		if len(silent) == known {
			t.Error("no later leader marked a dead agent")
		}
		for i, at := range silent {
			n := 0
			for _, other := range silent[:i+1] {
				if at.Sub(other) < time.Minute {
					n++
				}
			}
			if n > 10 {
				t.Errorf("%d agents marked within a minute, want at most 10", n)
			}
		}
	})
}

// The default window is shorter than the configured one, so using it would expire earlier marks too soon.
func TestNoAgentIsMarkedBeforePolicyIsRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeAPIServer()
		policy := breaker.Policy{Limits: breaker.DefaultLimits()}
		policy.Limits.Window, policy.Limits.MaxMarked = 10*time.Minute, 1
		runLeader(t, s, func(r *fixture) {
			r.SetPolicy(policy)
			r.populate(10)
			r.runAgents(20*time.Second, agentRange(0, 10)...)
			r.runAgents(90*time.Second, agentRange(2, 10)...) // two agents stop
			r.expectSilent(1)
		})
		unread := func(test func(*fixture)) {
			(&fixture{T: t, server: s, settle: synctest.Wait, noPolicy: true}).runLeader(func(r *fixture) {
				r.replayExisting(10)
				r.runAgents(2*time.Minute, agentRange(2, 10)...)
				r.expectSilent(0)
				r.expectVerdict(breaker.Blind, breaker.ReasonWatchStalled)
				test(r)
			})
		}
		unread(func(*fixture) {})
		unread(func(r *fixture) {
			r.SetPolicy(policy)
			r.runAgents(5*time.Minute, agentRange(2, 10)...) // less than the rest of the window
			r.expectSilent(0)
			if report := r.Fleet(); report.RecentlyMarked != 1 || report.Waiting == 0 {
				t.Errorf("the first leader's mark was not inherited: %+v", report)
			}
			r.runAgents(10*time.Minute, agentRange(2, 10)...)
			r.expectSilent(1)
		})
	})
}

func TestUnreadableCheckpointBlocksMarkingForOneWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeAPIServer()
		runLeader(t, s, func(r *fixture) {
			r.populate(10)
			r.runAgents(20*time.Second, agentRange(0, 10)...)
		})
		lease := s.leases[fettlev1alpha1.CanaryLease]
		lease.Annotations = map[string]string{checkpointAnnotation: "{"}
		runLeader(t, s, func(r *fixture) {
			r.replayExisting(10)
			r.runAgents(57*time.Second, agentRange(1, 10)...)
			r.expectSilent(0)
			r.runAgents(10*time.Second, agentRange(1, 10)...)
			r.expectSilent(1)
		})
	})
}

func TestUnreadableCheckpointAlsoBlocksNextLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeAPIServer()
		runLeader(t, s, func(r *fixture) {
			r.populate(10)
			r.runAgents(20*time.Second, agentRange(0, 10)...)
		})
		s.leases[fettlev1alpha1.CanaryLease].Annotations = map[string]string{checkpointAnnotation: "{"}
		runLeader(t, s, func(r *fixture) {
			r.replayExisting(10)
			r.runAgents(20*time.Second, agentRange(1, 10)...)
		})
		runLeader(t, s, func(r *fixture) {
			r.replayExisting(10)
			r.runAgents(35*time.Second, agentRange(1, 10)...)
			r.expectSilent(0)
			r.runAgents(12*time.Second, agentRange(1, 10)...)
			r.expectSilent(1)
		})
	})
}

func TestMarkIsPublishedOnlyAfterCheckpointIsStored(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		writable := func(err error) {
			r.server.mu.Lock()
			defer r.server.mu.Unlock()
			r.server.writeErr = err
		}
		r.populate(10)
		r.runAgents(51*time.Second, agentRange(1, 10)...)
		writable(errors.New("etcd is out of space"))
		r.runAgents(5*time.Second, agentRange(1, 10)...)
		r.expectSilent(0)
		writable(nil)
		r.runAgents(7*time.Second, agentRange(1, 10)...)
		r.expectSilent(1)
		if report := r.Fleet(); report.RecentlyMarked != 1 || report.Verdict != breaker.Normal {
			t.Errorf("unexpected counts: %+v", report)
		}
	})
}

// An agent that writes arbitrary data to its Lease affects only itself.
func TestOversizedLeaseDoesNotAffectOtherAgents(t *testing.T) {
	tier.Integration(t)
	withFakeTime(t, func(r *fixture) {
		r.populate(100)
		for i := range 5000 {
			lease := r.renew(name(0))
			lease.Spec.HolderIdentity = new(strings.Repeat("x", 1<<16) + fmt.Sprint(i))
			lease.Spec.LeaseDurationSeconds = new(int32(1<<31 - 1 - i))
			lease.Annotations = map[string]string{fettlev1alpha1.HeartbeatIntervalAnnotation: fmt.Sprintf("%dms", i+1), "more": strings.Repeat("y", 1<<10)}
			r.leases.handler.OnAdd(lease, false)
		}
		r.runAgents(20*time.Second, agentRange(1, 100)...)
		if n := len(r.warned); n > 1 {
			t.Errorf("%d durations are tracked, want at most 1", n)
		}
		r.runAgents(time.Hour, agentRange(1, 100)...)
		r.expectState(name(0), liveness.Silent) // a Lease can request at most one hour
		r.expectVerdict(breaker.Normal, breaker.ReasonAgentsHeard)
	})
}

func TestTrimLease(t *testing.T) {
	lease := &coordinationv1.Lease{
		Namespace: "ns", Name: "n", ResourceVersion: "7", Labels: map[string]string{"a": "b"},
		Annotations: map[string]string{fettlev1alpha1.HeartbeatIntervalAnnotation: "10s", "more": strings.Repeat("y", 1<<10)}}
	lease.Spec.HolderIdentity, lease.Spec.LeaseDurationSeconds = new(strings.Repeat("x", 1<<16)), new(int32(40))
	obj, err := TrimLease(lease)
	trimmed, ok := obj.(*coordinationv1.Lease)
	if err != nil || !ok {
		t.Fatal(obj, err)
	}
	if progressOf(trimmed) != progressOf(lease) || requestedGraceOf(trimmed) != requestedGraceOf(lease) || trimmed.Name != "n" || trimmed.ResourceVersion != "7" {
		t.Errorf("trimming changed a field that is read: %+v", trimmed)
	}
	if size := trimmed.Size(); size > 300 {
		t.Errorf("trimmed size = %d bytes, want at most 300", size)
	}
}

// replayExisting delivers the existing Leases and Hosts to a new leader.
func (r *fixture) replayExisting(agents int) {
	for i := range agents {
		r.server.mu.Lock()
		lease := r.server.leases[name(i)]
		r.server.mu.Unlock()
		r.leases.handler.OnAdd(lease, true)
		r.hosts.handler.OnAdd(reportedHost(name(i)), true)
	}
	r.hosts.unsynced.Store(false)
	synctest.Wait()
}

// delayHostSync keeps the Host informer unsynced until replayExisting is called.
func delayHostSync(o *Options) { o.Hosts.(*fakeInformer).unsynced.Store(true) }

func TestCheckpoint(t *testing.T) {
	saved := func(r *fixture) string {
		r.server.mu.Lock()
		defer r.server.mu.Unlock()
		return r.server.leases[fettlev1alpha1.CanaryLease].Annotations[checkpointAnnotation]
	}
	withFakeTime(t, func(r *fixture) {
		r.populate(1000)
		r.runAgents(time.Minute, agentRange(0, 1000)...)
		if text := saved(r); text != "" {
			t.Errorf("unexpected checkpoint for a healthy fleet: %s", text)
		}
		r.runAgents(30*time.Second, agentRange(1, 1000)...)
		if text := saved(r); strings.Count(text, `"host"`) != 1 || !strings.Contains(text, "host-n0000") {
			t.Errorf("checkpoint = %s, want only host-n0000", text)
		}
		r.runAgents(time.Minute, agentRange(1, 1000)...)
		if text := saved(r); strings.Contains(text, `"host"`) || !strings.Contains(text, `"silences":1`) {
			t.Errorf("checkpoint = %s, want one spent entry and no agents", text)
		}
		r.runAgents(30*time.Second, agentRange(1, 1000)...)
		if text := saved(r); text != "" {
			t.Errorf("checkpoint = %s, want none after the window", text)
		}
		r.runAgents(time.Minute, agentRange(600, 1000)...)
		if text := saved(r); strings.Count(text, `"host"`) != maxCheckpointAgents || len(text) > 32<<10 {
			t.Errorf("unexpected checkpoint size: %d bytes, %d agents", len(text), strings.Count(text, `"host"`))
		}
		r.runAgents(4*time.Minute, agentRange(0, 1000)...)
		if text := saved(r); text != "" {
			t.Errorf("unexpected checkpoint after all agents recovered: %s", text)
		}
	})
}

// TestCheckpointSize checks that the largest checkpoint fits the annotation size limit, with holders of any length.
func TestCheckpointSize(t *testing.T) {
	var c checkpoint
	for range maxCheckpointAgents {
		c.Agents = append(c.Agents, lateAgent{
			Host: strings.Repeat("u", 36), Digest: digest(liveness.Progress{RenewTime: "2026-05-01T12:00:00.123456Z", Holder: strings.Repeat("n", 1<<20)}),
			Stale: metav1.Duration{Duration: 1234567 * time.Millisecond},
		})
	}
	for range 40 {
		c.Spent = append(c.Spent, spentEntry{metav1.Duration{Duration: 1234567 * time.Millisecond}, 1_000_000})
	}
	text, err := c.encode()
	if err != nil || len(text) > 32<<10 {
		t.Errorf("got %d bytes and error %v, want at most 32 KiB", len(text), err)
	}
}

func TestLabelAndStatusUpdatesAreNotHeartbeats(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(5)
		lease := r.renew(name(0))
		r.deliverLease(lease)
		for i := range 6 {
			labelled := lease.DeepCopy()
			labelled.Labels = map[string]string{"foreign": fmt.Sprint(i)}
			labelled.ResourceVersion = fmt.Sprint(1000 + i)
			r.deliverLease(labelled)
			host := reportedHost(name(1)) // this agent can write its status but not its Lease
			host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue, Message: fmt.Sprint(i)}}
			r.hosts.handler.OnAdd(host, false)
			r.runAgents(10*time.Second, 2, 3, 4)
		}
		r.expectState(name(0), liveness.Silent)
		r.runAgents(time.Minute, 2, 3, 4)
		r.expectState(name(1), liveness.Silent)
		r.changes = nil
		for i := range 6 {
			host := reportedHost(name(1))
			host.Status.Conditions = []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: metav1.ConditionTrue, Message: fmt.Sprint("again", i)}}
			r.hosts.handler.OnAdd(host, false)
			r.runAgents(10*time.Second, 2, 3, 4)
		}
		if len(r.changes) > 0 {
			t.Errorf("unexpected verdict changes: %v", r.changes)
		}
	})
}

func TestAgentClockSkewIsIgnored(t *testing.T) {
	for _, tc := range []struct {
		name  string
		clock func(renewal int) time.Time
	}{
		{"an hour behind", func(int) time.Time { return time.Now().Add(-time.Hour) }},
		{"an hour ahead", func(int) time.Time { return time.Now().Add(time.Hour) }},
		{"stepping back an hour", func(i int) time.Time { return time.Now().Add(-time.Duration(i) * time.Hour) }},
		{"stepping ahead an hour", func(i int) time.Time { return time.Now().Add(time.Duration(i) * time.Hour) }},
		{"frozen, with the agent adding a microsecond per renewal", func(i int) time.Time { return time.Unix(1, 0).Add(time.Duration(i) * time.Microsecond) }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			withFakeTime(t, func(r *fixture) {
				r.deliverHost("a", true)
				for i := range 30 {
					lease := r.renew("a")
					lease.Spec.RenewTime = &metav1.MicroTime{Time: tc.clock(i)}
					r.deliverLease(lease)
					r.advance(10 * time.Second)
					r.expectState("a", liveness.Alive)
				}
				r.advance(time.Minute)
				r.expectState("a", liveness.Silent)
			})
		})
	}
}

func TestWatchdogIgnoresOtherControllers(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(3)
		r.server.mu.Lock()
		r.server.stalled = true
		r.server.mu.Unlock()
		for range 60 {
			foreign := &coordinationv1.Lease{Name: fettlev1alpha1.CanaryLease, Spec: coordinationv1.LeaseSpec{HolderIdentity: new("another"), RenewTime: new(metav1.NowMicro())}}
			r.leases.handler.OnAdd(foreign, false)
			r.advance(time.Second)
		}
		r.expectVerdict(breaker.Blind, breaker.ReasonWatchStalled)
		if len(r.agents) != 3 {
			t.Errorf("got %d agents, want 3: the watchdog Lease is not an agent", len(r.agents))
		}
	})
}
