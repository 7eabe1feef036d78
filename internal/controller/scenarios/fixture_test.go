package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster"
)

const (
	namespace = controller.Namespace
	// simulatedWait and realWait end a test that would wait forever.
	simulatedWait, realWait = 2 * time.Hour, 4 * time.Minute
)

// fixture is a cluster without a controller.
type fixture struct {
	client.WithWatch
	// Either sim or plane is set.
	sim   *simcluster.Cluster
	plane *controlplane.ControlPlane
	// config is the controller's connection.
	config *rest.Config
	// agents scripts the reports of the nodes from join and createNodes.
	agents *scriptedWork
}

// simulate runs a scenario in simulated time, and skips the timers of an idle cluster.
func simulate(t *testing.T, scenario func(*testing.T, *fixture)) {
	t.Helper()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.sim.SkipIdleTimers()
		scenario(t, f)
	})
}

// simulateAllTimers is simulate for a scenario about heartbeats, outages or the cost of polls. Subtests run in parallel.
func simulateAllTimers(t *testing.T, scenario func(*testing.T, *fixture)) {
	t.Helper()
	if isSubtest := strings.Contains(t.Name(), "/"); isSubtest {
		t.Parallel()
	}
	simcluster.Run(t, 1, func(t *testing.T, c *simcluster.Cluster) {
		scenario(t, &fixture{WithWatch: c, sim: c, config: c.ControllerConn.Config()})
	})
}

// withController runs a subtest in a new cluster with a controller.
func withController(t *testing.T, name string, scenario func(*testing.T, *fixture)) {
	t.Helper()
	t.Run(name, func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			f.startController(t)
			time.Sleep(time.Second)
			scenario(t, f)
		})
	})
}

// objects returns a pool without nodes, for its methods that apply and check objects.
func (f *fixture) objects(t *testing.T) *pool {
	return &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
}

// step names one part of a scenario, which cannot have subtests.
func step(t *testing.T, name string, run func()) {
	t.Helper()
	t.Log(name)
	run()
}

// find returns the first matching item, or nil.
func find[T any](items []T, matches func(T) bool) *T {
	if i := slices.IndexFunc(items, matches); i >= 0 {
		return &items[i]
	}
	return nil
}

func (f *fixture) startController(t *testing.T, changes ...func(*controller.Options)) *simcluster.Controller {
	if f.sim == nil {
		return simcluster.StartController(t, f.config, changes...)
	}
	return f.sim.StartControllerOn(f.config, changes...)
}

// settleTime is how long a test waits to see that nothing more happens.
func (f *fixture) settleTime() time.Duration {
	if f.sim == nil {
		return 2 * time.Second
	}
	return 40 * time.Second
}

func (f *fixture) settle() { time.Sleep(f.settleTime()) }

// deliverWrites lets a simulated controller receive the earlier writes, because watches of different kinds have no order.
func (f *fixture) deliverWrites() {
	if f.sim != nil {
		synctest.Wait()
	}
}

// waiter returns the limits for the fixture's clock. Its interval has no cap, because hours of simulated time would take thousands of polls.
func (f *fixture) waiter() await.Waiter {
	limit := simulatedWait
	if f.sim == nil {
		limit = realWait
	}
	return await.Waiter{Limit: limit, MinInterval: 200 * time.Millisecond, MaxInterval: limit}
}

func (f *fixture) create(t *testing.T, objects ...client.Object) {
	t.Helper()
	for _, o := range objects {
		if err := f.Create(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
}

func (f *fixture) node(t *testing.T, name string) *corev1.Node {
	t.Helper()
	n := &corev1.Node{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, n); err != nil {
		t.Fatal(err)
	}
	return n
}

// setCondition sets a condition on a node.
func (f *fixture) setCondition(t *testing.T, node, kind string, status corev1.ConditionStatus) {
	t.Helper()
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":%q,"reason":"Test","message":""}]}}`, kind, status)
	n := &corev1.Node{Name: node}
	if err := f.Status().Patch(t.Context(), n, client.RawPatch(types.StrategicMergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

// patch applies a strategic merge patch to a node, or to its status.
func (f *fixture) patch(t *testing.T, n *corev1.Node, patch string, subresource ...string) {
	t.Helper()
	p := client.RawPatch(types.StrategicMergePatchType, []byte(patch))
	var err error
	if len(subresource) > 0 {
		err = f.Status().Patch(t.Context(), n.DeepCopy(), p)
	} else {
		err = f.Patch(t.Context(), n.DeepCopy(), p)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// addNode creates a Ready node without an agent.
func (f *fixture) addNode(t *testing.T, name, pool string, taints ...corev1.Taint) *corev1.Node {
	t.Helper()
	n := readyNode(name, pool, false)
	n.Spec.Taints = taints
	f.create(t, n)
	return n
}

// createNodes joins Ready nodes named n0, n1 and so on.
func (f *fixture) createNodes(t *testing.T, count int, changes ...func(int, *corev1.Node)) []*agent {
	t.Helper()
	nodes := make([]*corev1.Node, count)
	for i := range nodes {
		nodes[i] = readyNode(fmt.Sprintf("n%d", i), "a", false)
		for _, change := range changes {
			change(i, nodes[i])
		}
	}
	return f.join(t, nodes...)
}

// join creates nodes whose agents have reported and run scripted work. It needs no running controller.
func (f *fixture) join(t *testing.T, nodes ...*corev1.Node) (agents []*agent) {
	t.Helper()
	if f.agents == nil {
		f.agents = &scriptedWork{f: f, running: map[string]*agent{}}
	}
	for _, n := range nodes {
		f.create(t, n)
		f.patch(t, n, `{"spec":{"taints":null}}`) // a real API server taints new nodes
		host := &fettlev1alpha1.Host{Name: n.Name, Spec: fettlev1alpha1.HostSpec{NodeUID: n.UID}}
		must.NoError(t, client.IgnoreAlreadyExists(f.Create(t.Context(), host)))
		agents = append(agents, f.agents.start(t, n))
	}
	return agents
}

func conditionOf(n *corev1.Node, conditionType corev1.NodeConditionType) *corev1.NodeCondition {
	return stack.FindCondition(n, string(conditionType))
}
