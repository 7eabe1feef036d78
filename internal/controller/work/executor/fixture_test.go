package executor

import (
	"cmp"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/controller/work/worktest"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// fixture is a client for an API with the node n0. The tests of a running controller are in package scenarios.
type fixture struct{ client.Client }

func newFixture(t *testing.T, config *rest.Config) *fixture {
	t.Helper()
	c, err := client.New(config, client.Options{Scheme: memapi.NewScheme()})
	if err != nil {
		t.Fatal(err)
	}
	f := &fixture{c}
	f.create(t, &corev1.Node{Name: "n0"})
	return f
}

func (f *fixture) create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, o := range objects {
		if err := f.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
}

// work returns a node's HostWork, or an empty one if it does not exist.
func (f *fixture) work(t *testing.T, node string) *fettlev1alpha1.HostWork {
	t.Helper()
	work := &fettlev1alpha1.HostWork{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: node}, work); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return work
}

func (f *fixture) node(t *testing.T, name string) *corev1.Node {
	t.Helper()
	n := &corev1.Node{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, n); err != nil {
		t.Fatal(err)
	}
	return n
}

// newReconciler returns a reconcile of a new Executor for fake.Node, or else for a node n0.
func newReconciler(t *testing.T, api env.API, fake *worktest.Env) *nodeReconciler {
	state := ledger.New()
	e := New(Options{
		API: api, Ledger: state, HostWorks: &ledger.HostWorks{Live: api.Live}, Triggers: worktest.Triggers(t), Leadership: fake, Agents: fake, Nodes: fake,
		Status: nodewrights.NewStatus(nodewrights.StatusOptions{Ledger: state}),
	})
	node := cmp.Or(fake.Node.DeepCopy(), &corev1.Node{Name: "n0"})
	return &nodeReconciler{o: &e.o, executor: e, snapshot: &view.Snapshot{}, node: node, now: time.Now()}
}

// grant gives the node a grant as a pass would.
func grant(r *nodeReconciler, nodeWright string, g *ledger.Grant) {
	r.o.Ledger.Observe(r.node.Name, nodeWright, ledger.Observation{Compiled: g.Compiled}, nil)
	r.o.Ledger.Grant(r.keyOf(nodeWright), g)
}
