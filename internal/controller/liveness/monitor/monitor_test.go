package monitor

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

// These tests use the fake clock of synctest, and fakes that can be slow, lagging or broken on demand. The tests in
// internal/controller cover the real API server and informers.

// fakeInformer is an informer whose events come from the test.
type fakeInformer struct {
	handler cache.ResourceEventHandler
	// unsynced is true until all existing objects have been delivered.
	unsynced atomic.Bool
}

func (f *fakeInformer) AddEventHandler(h cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error) {
	f.handler = h
	return f, nil
}
func (f *fakeInformer) RemoveEventHandler(cache.ResourceEventHandlerRegistration) error { return nil }

func (f *fakeInformer) HasSynced() bool { return !f.unsynced.Load() }
func (f *fakeInformer) HasSyncedChecker() cache.DoneChecker {
	panic("not implemented")
}

// fakeAPIServer stores Leases for live reads and for the watchdog.
type fakeAPIServer struct {
	client.Client
	mu         sync.Mutex
	leases     map[string]*coordinationv1.Lease // guarded by mu
	requestErr error                            // returned for every request; guarded by mu
	listErr    error                            // guarded by mu
	writeErr   error                            // guarded by mu
	hangs      bool                             // guarded by mu
	reads      int                              // reads of agent Leases; guarded by mu
	version    int                              // guarded by mu
	// watch delivers writes to the informer, unless stalled is set. Guarded by mu.
	watch   func(*coordinationv1.Lease)
	stalled bool
}

// injectFault blocks or fails a request as configured.
func (s *fakeAPIServer) injectFault(ctx context.Context) error {
	s.mu.Lock()
	fault, hangs := s.requestErr, s.hangs
	s.mu.Unlock()
	if hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	return fault
}

func (s *fakeAPIServer) put(lease *coordinationv1.Lease) {
	s.mu.Lock()
	s.version++
	lease.ResourceVersion = fmt.Sprint(s.version)
	stored := metav1.NewMicroTime(lease.Spec.RenewTime.Truncate(time.Microsecond)) // the precision of the JSON encoding
	lease.Spec.RenewTime = &stored
	s.leases[lease.Name] = lease.DeepCopy()
	show := s.watch
	if s.stalled {
		show = nil
	}
	s.mu.Unlock()
	if show != nil {
		show(lease.DeepCopy())
	}
}

func (s *fakeAPIServer) Create(ctx context.Context, obj client.Object, _ ...client.CreateOption) error {
	if err := s.injectFault(ctx); err != nil {
		return err
	}
	s.put(obj.(*coordinationv1.Lease))
	return nil
}

func (s *fakeAPIServer) Update(ctx context.Context, obj client.Object, _ ...client.UpdateOption) error {
	if err := s.injectFault(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	had, writeErr := s.leases[obj.GetName()], s.writeErr
	s.mu.Unlock()
	if writeErr != nil {
		return writeErr
	}
	if had == nil || had.ResourceVersion != obj.GetResourceVersion() {
		return apierrors.NewConflict(schema.GroupResource{Resource: "leases"}, obj.GetName(), errors.New("resource version mismatch"))
	}
	s.put(obj.(*coordinationv1.Lease))
	return nil
}

func (s *fakeAPIServer) List(_ context.Context, _ client.ObjectList, _ ...client.ListOption) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listErr
}

func (s *fakeAPIServer) Get(ctx context.Context, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
	s.mu.Lock()
	if key.Name != fettlev1alpha1.CanaryLease {
		s.reads++
	}
	s.mu.Unlock()
	if err := s.injectFault(ctx); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	lease := s.leases[key.Name]
	if lease == nil {
		return apierrors.NewNotFound(schema.GroupResource{Resource: "leases"}, key.Name)
	}
	lease.DeepCopyInto(obj.(*coordinationv1.Lease))
	return nil
}

type fixture struct {
	*testing.T
	*Monitor
	settle        func() // waits until all goroutines are blocked
	leases, hosts fakeInformer
	server        *fakeAPIServer
	serial, tick  int
	// noPolicy starts the Monitor without calling SetPolicy.
	noPolicy bool

	mu      sync.Mutex
	changes []string    // guarded by mu
	silent  []time.Time // times at which agents became Silent; guarded by mu
}

func newFakeAPIServer() *fakeAPIServer {
	return &fakeAPIServer{leases: map[string]*coordinationv1.Lease{}}
}

// withFakeTime runs a test against a started Monitor with a fake clock.
func withFakeTime(t *testing.T, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) { runLeader(t, newFakeAPIServer(), test) })
}

// runLeader runs a Monitor against s for the duration of test. Successive calls simulate successive leaders.
func runLeader(t *testing.T, s *fakeAPIServer, test func(*fixture), changes ...func(*Options)) {
	r := &fixture{T: t, server: s, settle: synctest.Wait}
	r.runLeader(test, changes...)
}

func (r *fixture) runLeader(test func(*fixture), changes ...func(*Options)) {
	t, s := r.T, r.server
	last := map[string]liveness.State{}
	o := Options{
		Leases: &r.leases, Hosts: &r.hosts, Live: s, Client: s,
		Limits: liveness.Limits{Grace: 50 * time.Second, StartupGrace: 2 * time.Minute},
		Changed: func(node string) {
			r.mu.Lock()
			defer r.mu.Unlock()
			state := r.Monitor.Verdict(node, types.UID("host-"+node)).State
			r.changes = append(r.changes, node+" "+string(state))
			// Changed is called again for silent agents when a suspension ends. That is not a new silence.
			if state == liveness.Silent && last[node] != state {
				r.silent = append(r.silent, time.Now())
			}
			last[node] = state
		},
		Log: logr.Discard(),
	}
	for _, change := range changes {
		change(&o)
	}
	r.Monitor = New(o)
	if !r.noPolicy {
		r.SetPolicy(breaker.Policy{Limits: breaker.DefaultLimits()})
	}
	ctx, stop := context.WithCancel(t.Context())
	s.mu.Lock()
	s.watch = func(lease *coordinationv1.Lease) { r.leases.handler.OnAdd(lease, false) }
	s.mu.Unlock()
	done := make(chan error)
	go func() { done <- r.Start(ctx) }()
	r.advance(1100 * time.Millisecond) // until it watches Hosts and has observed its watchdog Lease
	test(r)
	s.mu.Lock()
	s.watch = nil
	s.mu.Unlock()
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// renew renews a Lease on the server. Use deliverLease to pass it to the informer.
func (r *fixture) renew(node string) *coordinationv1.Lease {
	r.serial++
	renewed := metav1.NewMicroTime(time.Now().Add(time.Duration(r.serial) * time.Microsecond))
	lease := &coordinationv1.Lease{
		Name: node,
		Spec: coordinationv1.LeaseSpec{HolderIdentity: new("a"), LeaseDurationSeconds: new(int32(40)), RenewTime: &renewed},
	}
	r.server.mu.Lock()
	r.server.leases[node] = lease
	r.server.mu.Unlock()
	return lease
}

func (r *fixture) deliverLease(lease *coordinationv1.Lease) {
	r.leases.handler.OnAdd(lease, false)
	r.settle()
}

func (r *fixture) deliverHost(node string, reported bool) {
	host := &fettlev1alpha1.Host{Name: node, UID: types.UID("host-" + node)}
	if reported {
		host.Status.Agent = &fettlev1alpha1.HostAgent{}
	}
	r.hosts.handler.OnAdd(host, false)
	r.settle()
}

// advance moves time forward.
func (r *fixture) advance(d time.Duration) {
	time.Sleep(d)
	r.settle()
}

func (r *fixture) expectState(node string, want liveness.State) {
	r.Helper()
	if got := r.Verdict(node, types.UID("host-"+node)).State; got != want {
		r.Errorf("%s is %s, want %s", node, got, want)
	}
}

func (r *fixture) reads() int {
	r.server.mu.Lock()
	defer r.server.mu.Unlock()
	return r.server.reads
}

func (r *fixture) fail(err error) {
	r.server.mu.Lock()
	defer r.server.mu.Unlock()
	r.server.requestErr = err
}

func TestSilenceIsConfirmedLive(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.deliverHost("a", true)
		r.deliverLease(r.renew("a"))
		r.expectState("a", liveness.Alive)
		r.advance(50 * time.Second)
		r.expectState("a", liveness.Alive)
		if reads := r.reads(); reads != 0 {
			t.Errorf("got %d live reads of a live agent, want 0", reads)
		}
		r.advance(2 * time.Second) // one second to confirm the silence and one to record it
		r.expectState("a", liveness.Silent)
		r.advance(time.Hour)
		if reads := r.reads(); reads != 1 {
			t.Errorf("got %d live reads for one silence, want 1", reads)
		}
		r.deliverLease(r.renew("a"))
		r.expectState("a", liveness.Alive)
		if want := []string{"a Starting", "a Alive", "a Silent", "a Alive"}; fmt.Sprint(r.changes) != fmt.Sprint(want) {
			t.Errorf("got notifications %v, want %v", r.changes, want)
		}
	})
}

func TestNoAgentIsMarkedWhileInformerLags(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		stall := func(yes bool) {
			r.server.mu.Lock()
			defer r.server.mu.Unlock()
			r.server.stalled = yes
		}
		for _, node := range []string{"lives", "dies"} {
			r.deliverHost(node, true)
			r.deliverLease(r.renew(node))
			r.advance(3 * time.Second)
		}
		r.advance(40 * time.Second)
		stall(true)
		r.renew("lives")
		r.advance(14 * time.Second) // too short for the watchdog to detect
		r.expectState("lives", liveness.Alive)
		r.expectState("dies", liveness.Overdue)
		stall(false)
		r.advance(8 * time.Second)
		r.expectState("dies", liveness.Silent)
	})
}

func TestBlindControllerMarksNoAgents(t *testing.T) {
	for name, blind := range map[string]func(*fixture, bool){
		"the API server rejects requests": func(r *fixture, yes bool) {
			if r.fail(nil); yes {
				r.fail(errors.New("refused"))
			}
		},
		"the API server does not respond": func(r *fixture, yes bool) {
			r.server.mu.Lock()
			defer r.server.mu.Unlock()
			r.server.hangs = yes
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFakeTime(t, func(r *fixture) {
				r.deliverHost("a", true)
				r.deliverLease(r.renew("a"))
				blind(r, true)
				r.advance(10 * time.Minute)
				r.expectState("a", liveness.Overdue)
				blind(r, false)
				r.advance(2*time.Minute + 45*time.Second) // the cooldown plus almost one grace period
				r.expectState("a", liveness.Alive)        // the timer was reset
				r.advance(15 * time.Second)
				r.expectState("a", liveness.Silent)
			})
		})
	}
}

func TestStartup(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.deliverHost("bare", false)
		r.deliverHost("known", true) // reported before this controller started
		r.expectState("bare", liveness.Starting)
		r.advance(52 * time.Second)
		r.expectState("bare", liveness.Starting)
		r.expectState("known", liveness.Silent)
		r.advance(69 * time.Second)
		r.expectState("bare", liveness.NeverReported)
		r.deliverLease(r.renew("bare"))
		r.expectState("bare", liveness.Alive)
	})
}

func TestLeaseCanExtendGracePeriod(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.deliverHost("a", true)
		lease := r.renew("a")
		lease.Spec.LeaseDurationSeconds = new(int32(100))
		r.deliverLease(lease)
		r.advance(125 * time.Second)
		r.expectState("a", liveness.Alive)
		r.advance(2 * time.Second)
		r.expectState("a", liveness.Silent)
	})
}

func TestRequestedGraceIsDurationPlusInterval(t *testing.T) {
	for interval, silence := range map[string]time.Duration{
		"39s": 79 * time.Second, "10s": 50 * time.Second, "": 50 * time.Second, "soon": 50 * time.Second, "-5s": 50 * time.Second, "3h": 50 * time.Second,
	} {
		lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{LeaseDurationSeconds: new(int32(40))}}
		lease.Annotations = map[string]string{fettlev1alpha1.HeartbeatIntervalAnnotation: interval}
		if got := requestedGraceOf(lease); got != silence {
			t.Errorf("interval %q: requested grace = %s, want %s", interval, got, silence)
		}
	}
}

func TestDeletedHostIsForgotten(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.deliverHost("a", true)
		lease := r.renew("a")
		r.deliverLease(lease)
		r.hosts.handler.OnDelete(cache.DeletedFinalStateUnknown{Obj: &fettlev1alpha1.Host{Name: "a"}})
		synctest.Wait()
		r.advance(time.Hour)
		r.expectState("a", liveness.Starting)
		r.leases.handler.OnDelete(lease)
		synctest.Wait()
		if n := len(r.agents); n != 0 {
			t.Errorf("%d agents are still tracked, want 0", n)
		}
		r.deliverHost("a", false)
		r.expectState("a", liveness.Starting)
	})
}

func TestRecreatedHostRestartsTimer(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.deliverHost("a", true)
		r.deliverLease(r.renew("a"))
		r.advance(2 * time.Minute)
		r.expectState("a", liveness.Silent)

		host := reportedHost("a") // the delete event of the old Host was missed, and its Lease still exists
		host.UID = "another"
		r.hosts.handler.OnAdd(host, false)
		r.advance(49 * time.Second)
		if got := r.Verdict("a", host.UID).State; got != liveness.Starting {
			t.Errorf("within the new grace period: got %s, want Starting", got)
		}
		r.advance(4 * time.Second)
		if got := r.Verdict("a", host.UID).State; got != liveness.Silent {
			t.Errorf("after the new grace period: got %s, want Silent", got)
		}
	})
}

func TestLargeFleetNotifiesOnlyForSilentAgent(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		const agents = 3000
		node := func(i int) string { return fmt.Sprintf("n%04d", i) }
		for i := range agents {
			r.deliverHost(node(i), true)
			r.deliverLease(r.renew(node(i)))
		}
		r.changes = nil
		for range 6 {
			r.advance(10 * time.Second)
			for i := range agents {
				if i != 7 {
					r.deliverLease(r.renew(node(i)))
				}
			}
		}
		if fmt.Sprint(r.changes) != "[n0007 Silent]" {
			t.Errorf("got notifications %v, want only n0007 Silent", r.changes)
		}
		if counts := r.Counts(); counts[liveness.Alive] != agents-1 || counts[liveness.Silent] != 1 {
			t.Errorf("unexpected counts %v", counts)
		}
	})
}

func TestProcess(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		if p := r.Process("a", "host-a"); p != (Process{}) {
			t.Errorf("unknown agent: got %+v, want the zero value", p)
		}
		met := time.Now()
		r.deliverLease(r.renew("a"))
		r.deliverHost("a", true)
		if p, want := r.Process("a", "host-a"), (Process{Holder: "a", HeartbeatDeadline: met.Add(12500 * time.Millisecond)}); p.Holder != want.Holder || p.HeartbeatSeen || !p.HeartbeatDeadline.Equal(want.HeartbeatDeadline) {
			t.Errorf("before a heartbeat: got %+v, want %+v", p, want)
		}
		r.advance(time.Second)
		lease := r.renew("a")
		lease.Spec.HolderIdentity = new("b")
		r.deliverLease(lease)
		if p := r.Process("a", "host-a"); p.Holder != "b" || !p.HeartbeatSeen {
			t.Errorf("after a heartbeat from holder b: got %+v", p)
		}
		if p := r.Process("a", "host-before"); p != (Process{}) {
			t.Errorf("different Host UID: got %+v, want the zero value", p)
		}
	})
}

// A recreated Host has no agent status, but its Node still has the agent's conditions.
func TestRecreatedHostsDoNotEndSuspension(t *testing.T) {
	withFakeTime(t, func(r *fixture) {
		r.populate(100)
		r.runAgents(2 * time.Minute)
		for i := range 100 {
			r.hosts.handler.OnDelete(reportedHost(name(i)))
			r.deliverHost(name(i), false)
		}
		r.runAgents(5 * time.Minute)
		r.expectVerdict(breaker.Suspended, breaker.ReasonManyStale)
		if counts := r.Counts(); counts[liveness.Overdue] != 100 {
			t.Errorf("got counts %v, want 100 Overdue", counts)
		}
	})
}

// The suspension also applies if the Leases are deleted too, and a new leader has only the node conditions as evidence.
func TestNodeConditionsCountAsEvidenceOfAgent(t *testing.T) {
	for _, tc := range []struct {
		name           string
		withConditions int // out of 100 nodes
		verdict        breaker.Verdict
		reason         string
		overdue        int
	}{
		{"no node has agent conditions", 0, breaker.Normal, breaker.ReasonAgentsHeard, 0},
		{"one node has agent conditions", 1, breaker.Normal, breaker.ReasonAgentsHeard, 0},
		{"every node has agent conditions", 100, breaker.Suspended, breaker.ReasonManyStale, 100},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				runLeader(t, newFakeAPIServer(), func(r *fixture) {
					for i := range 100 {
						r.deliverHost(name(i), false)
					}
					r.runAgents(5 * time.Minute)
					r.expectVerdict(tc.verdict, tc.reason)
					if counts := r.Counts(); counts[liveness.Overdue] != tc.overdue || counts[liveness.NeverReported] != 100-tc.overdue {
						t.Errorf("got %v, want %d Overdue and the rest NeverReported", counts, tc.overdue)
					}
				}, func(o *Options) {
					o.HasAgentConditions = func(node string) bool { return node < name(tc.withConditions) }
				})
			})
		})
	}
}
