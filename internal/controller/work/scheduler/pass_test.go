package scheduler

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	fakeclient "sigs.k8s.io/controller-runtime/pkg/client/fake"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/repairpolicy"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/jobs"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

type openGate struct{}

func (openGate) UnreadyReasons([]fettlev1alpha1.GateObject, []*corev1.Node) []string { return nil }

// newPass returns a pass of a new Scheduler.
func newPass(t *testing.T, cached client.Reader, fake *worktest.Env, all ...*view.NodeWright) *pass {
	leadership := &env.Leadership{Of: fake}
	s := New(Options{
		WakeWaiting: func() {},
		Host:        func(node string) *fettlev1alpha1.Host { return env.API{Cache: cached}.CachedHost(t.Context(), node) },
		Busy:        func() bool { return false },
		Cache:       cached, Ledger: ledger.New(), HostWorks: &ledger.HostWorks{Cache: cached}, Triggers: worktest.Triggers(t), NodeWrightsKnown: &atomic.Bool{},
		Policies:   repairpolicy.NewManager(repairpolicy.Options{Cache: cached, Leadership: leadership}),
		Leadership: leadership, Agents: fake, Gate: openGate{}, Jobs: &jobs.Watcher{}, NodeWrights: nodewrights.NewManager(nodewrights.Options{Cache: fakeclient.NewFakeClient(), Leadership: leadership}),
	})
	snapshot := view.NewSnapshot(&fettlev1alpha1.FleetPolicySpec{}, all)
	return &pass{o: &s.o, scheduler: s, snapshot: snapshot, cluster: view.Cluster{Snapshot: snapshot, ForeignLease: s.o.Leases.Foreign}}
}

func readyNode(name string) *corev1.Node {
	n := &corev1.Node{Name: name, UID: "uid-1"}
	n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	return n
}

// A node that is being deleted counts as unavailable until it is gone. It is not admitted, but keeps its slot while its
// work is in progress.
func TestBuildFleetWithDeletingNode(t *testing.T) {
	for _, tc := range []struct {
		name        string
		deleting    bool
		state       planner.State
		member      bool
		unavailable bool
	}{
		{"not deleting", false, planner.Idle, true, false},
		{"deleting and idle", true, planner.Idle, false, true},
		{"deleting and working", true, planner.Working, true, true},
		{"deleting and complete", true, planner.Complete, false, true},
		{"deleting and failed", true, planner.Failed, false, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			n := readyNode("n0")
			if tc.deleting {
				n.DeletionTimestamp = new(metav1.NewTime(time.Now()))
			}
			w := &view.NodeWright{Object: worktest.NodeWright("loud", worktest.WithInterrupt), NodeSelector: labels.Everything(), Disruptive: true}
			w.Layout, _ = planner.NewLayout(&w.Object.Spec, nil)
			p := newPass(t, nil, &worktest.Env{}, w)
			p.cluster.Nodes = []*corev1.Node{n}
			p.o.Ledger.Observe("n0", "loud", ledger.Observation{Compiled: w, Observed: planner.NodeSummary{State: tc.state}}, nil)
			sources, err := p.readSources(t.Context())
			if err := errors.Join(err, p.buildFleet(t.Context(), sources, nil)); err != nil {
				t.Fatal(err)
			}
			if got := p.fleet.Nodes[0].Unavailable; got != tc.unavailable {
				t.Errorf("unavailable = %v, want the opposite", got)
			}
			members := p.fleet.Rollouts[0].Members
			if got := len(members) == 1; got != tc.member || got && members[0].State != tc.state {
				t.Errorf("unexpected members %+v", members)
			}
		})
	}
}

func TestNoAdmissionBeforeTheHarmToOtherNodesIsKnown(t *testing.T) {
	joined := func(*corev1.Node, *fettlev1alpha1.HostWork) {}
	withBaseline := func(n *corev1.Node, _ *fettlev1alpha1.HostWork) {
		n.Annotations = map[string]string{nodemeta.BaselineAnnotation: `{"calm":{}}`}
	}
	admittedBy := func(name string) func(*corev1.Node, *fettlev1alpha1.HostWork) {
		return func(_ *corev1.Node, work *fettlev1alpha1.HostWork) {
			work.Spec.Work = []fettlev1alpha1.PlannedWork{{NodeWright: name, Admission: &fettlev1alpha1.Admission{}}}
		}
	}
	scheme := runtime.NewScheme()
	if err := fettlev1alpha1.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		unreconciled int
		past         func(*corev1.Node, *fettlev1alpha1.HostWork)
		admitted     int
	}{
		"recreated NodeWright":       {harm.Limit, withBaseline, 0},
		"new leader":                 {harm.Limit, admittedBy("calm"), 0},
		"too few for a halt":         {harm.Limit - 1, withBaseline, 1},
		"work of another NodeWright": {harm.Limit, admittedBy("other"), 1},
		"new nodes":                  {harm.Limit, joined, 1},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := []*corev1.Node{readyNode("untouched")}
			cache := fakeclient.NewClientBuilder().WithScheme(scheme)
			for i := range tc.unreconciled {
				n := readyNode("n" + strconv.Itoa(i))
				work := &fettlev1alpha1.HostWork{Name: n.Name}
				tc.past(n, work)
				nodes = append(nodes, n)
				cache.WithObjects(work)
			}
			w := &view.NodeWright{Object: worktest.NodeWright("calm"), NodeSelector: labels.Everything()}
			w.Layout, _ = planner.NewLayout(&w.Object.Spec, nil)
			p := newPass(t, cache.Build(), &worktest.Env{}, w)
			p.cluster.Nodes = nodes
			p.o.Ledger.Observe("untouched", "calm", ledger.Observation{Compiled: w}, nil)
			sources, err := p.readSources(t.Context())
			if err := errors.Join(err, p.buildFleet(t.Context(), sources, nil)); err != nil {
				t.Fatal(err)
			}
			if got := planner.Admit(p.fleet).Outcomes[0]; len(got.Admitted) != tc.admitted {
				t.Errorf("got %+v, want %d admitted", got, tc.admitted)
			}
		})
	}
}

// A ResetBatches Operation does not finish before the reset is written, and unwritten batch state has no effect.
func TestUnrecordedBatchStateHasNoEffect(t *testing.T) {
	fake := &worktest.Env{}
	fake.NotLeader.Store(true)
	w := &view.NodeWright{Object: worktest.NodeWright("calm"), Layout: planner.Layout{Compartments: []planner.Compartment{{Name: "c", Strategy: &planner.Strategy{Initial: 1}}}}}
	p := newPass(t, nil, fake)
	if done, err := p.resetBatches(t.Context(), &fettlev1alpha1.Operation{}, w, pendingRequests{}); done || err != nil {
		t.Errorf("resetBatches() = %v, %v; want false, nil", done, err)
	}
	if recorded, err := p.syncBatches(t.Context(), w, w.Layout.Compartments, nil, []planner.Batches{{Number: 1}}); recorded || err != nil {
		t.Errorf("syncBatches() = %v, %v; want false, nil", recorded, err)
	}
	fake.NotLeader.Store(false)
	if !p.o.Leadership.Regained() {
		t.Error("the leadership lapse was not recorded for a retry")
	}
}

// passCountingCache holds one node and counts planning passes.
type passCountingCache struct {
	client.Reader
	node   *corev1.Node
	passes atomic.Int32
}

func (o *passCountingCache) List(_ context.Context, into client.ObjectList, _ ...client.ListOption) error {
	if _, ok := into.(*fettlev1alpha1.OperationList); ok {
		o.passes.Add(1)
	}
	return nil
}

func TestSkippedWorkIsRetriedAfterLeadershipLapse(t *testing.T) {
	for _, tc := range []struct {
		name    string
		lapse   time.Duration // starts half a second after a leadership check
		queried bool
		want    bool
	}{
		{"between two checks, leadership not queried", 100 * time.Millisecond, false, false},
		{"between two checks, leadership queried", 100 * time.Millisecond, true, true},
		{"across several checks", 3 * time.Second, true, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				fake := &worktest.Env{}
				one := &passCountingCache{node: &corev1.Node{Name: "n0", UID: "uid-1"}}
				c := newPass(t, one, fake).scheduler
				nodes := toolscache.NewStore(toolscache.MetaNamespaceKeyFunc)
				if err := nodes.Add(one.node); err != nil {
					t.Fatal(err)
				}
				c.o.Ledger.SetSnapshot(&view.Snapshot{Version: 1})
				go c.Run(ctx, nodes)

				time.Sleep(1500 * time.Millisecond)
				fake.NotLeader.Store(true)
				if tc.queried {
					c.o.Leadership.IsLeader()
				}
				time.Sleep(tc.lapse)
				if c.o.Triggers.Queue.Len() > 0 || one.passes.Load() > 0 {
					t.Error("the node was enqueued or a pass ran during the lapse")
				}
				fake.NotLeader.Store(false)
				time.Sleep(time.Second)
				if enqueued := c.o.Triggers.Queue.Len() == 1; enqueued != tc.want || one.passes.Load() > 0 != tc.want {
					t.Errorf("got node enqueued = %v, passes = %d", enqueued, one.passes.Load())
				}
				cancel()
				c.o.Triggers.Queue.ShutDown()
				synctest.Wait()
			})
		})
	}
}

// operationCache has one Operation, or fails. It counts planning passes.
type operationCache struct {
	passCountingCache
	err error
}

func (o *operationCache) List(ctx context.Context, into client.ObjectList, _ ...client.ListOption) error {
	switch list := into.(type) {
	case *fettlev1alpha1.RepairPolicyList: // a pass reads them before it is counted
		return nil
	case *fettlev1alpha1.OperationList:
		list.Items = []fettlev1alpha1.Operation{{Spec: fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: "calm"}}}
	}
	return cmp.Or(o.passCountingCache.List(ctx, into), o.err)
}

func TestEventsDoNotMultiplyRepeatedPasses(t *testing.T) {
	for name, tc := range map[string]struct {
		err       error
		perMinute int32
	}{
		"an Operation waits": {perMinute: 12},
		"every pass fails":   {err: errors.New("no cache"), perMinute: 60},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				fake := &worktest.Env{}
				fake.NotLeader.Store(true) // so the reset is never written
				cache := &operationCache{err: tc.err}
				s := newPass(t, cache, fake).scheduler
				w := &view.NodeWright{Object: worktest.NodeWright("calm"), Layout: planner.Layout{Compartments: []planner.Compartment{{Name: "c", Strategy: &planner.Strategy{Initial: 1}}}}}
				s.o.NodeWrightsKnown.Store(true)
				s.o.Ledger.SetSnapshot(&view.Snapshot{Version: 1, Rollouts: true, ByName: map[string]*view.NodeWright{"calm": w}})
				go s.Run(t.Context(), toolscache.NewStore(toolscache.MetaNamespaceKeyFunc))
				for range 20 {
					s.o.Triggers.Wake()
					time.Sleep(1370 * time.Millisecond)
				}
				cache.passes.Store(0)
				time.Sleep(time.Minute)
				if got := cache.passes.Load(); got != tc.perMinute {
					t.Errorf("got %d passes in a minute without events, want %d", got, tc.perMinute)
				}
			})
		})
	}
}
