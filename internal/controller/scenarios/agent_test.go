package scenarios

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/must"
)

// grace is how long an agent may be silent.
var grace = controller.DefaultOptions().HostLifecycleGracePeriod

// fakeAgent reports when the test says so, and renews its Lease. Unlike the agents of test/fleet, it does not report again when its
// Host becomes Unknown, so a test sees every needless mark.
type fakeAgent struct {
	f    *fixture
	node *corev1.Node
	boot string
	// kill stops the agent without a final report.
	kill func()

	mu sync.Mutex
	id string // the holder of the Lease; written with mu held
}

func (f *fixture) startAgent(t *testing.T, node *corev1.Node) *fakeAgent {
	t.Helper()
	a := &fakeAgent{f: f, node: node, boot: "test", id: "test"}
	a.start(t)
	return a
}

// startAgents creates a pool of nodes, each with an agent that has reported.
func (f *fixture) startAgents(t *testing.T, pool string, count int) (agents []*fakeAgent) {
	t.Helper()
	for i := range count {
		agents = append(agents, f.startAgent(t, f.addNode(t, fmt.Sprintf("%s-%02d", pool, i), pool)))
	}
	return agents
}

func (a *fakeAgent) start(t *testing.T) {
	t.Helper()
	a.f.waitForHost(t, a.node)
	a.report(t)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { wait.UntilWithContext(ctx, a.renewLease, 10*time.Second) })
	a.kill = func() {
		stop()
		running.Wait()
	}
	t.Cleanup(a.kill)
}

func (a *fakeAgent) renewLease(ctx context.Context) {
	a.mu.Lock()
	defer a.mu.Unlock()
	// The renewal time runs backwards, to show that the agent's clock does not matter.
	renewed := metav1.NewMicroTime(time.Unix(1<<32-time.Now().Unix(), 0))
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{Namespace: fettlev1alpha1.LeaseNamespace, Name: a.node.Name},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: new(a.id), LeaseDurationSeconds: new(int32(40)), RenewTime: &renewed},
	}
	if apierrors.IsNotFound(a.f.Patch(ctx, lease, client.Merge)) {
		_ = a.f.Create(ctx, lease) // after any failure, the next renewal tries again
	}
}

// report writes the agent's status to the Node and then to the Host.
func (a *fakeAgent) report(t *testing.T) {
	t.Helper()
	now := metav1.Now()
	a.f.patch(t, a.node, fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":"True","reason":"OK","message":"test","lastHeartbeatTime":%[2]q,"lastTransitionTime":%[2]q}]}}`,
		fettlev1alpha1.ConditionHealthy, now.UTC().Format(time.RFC3339)), "status")
	host := &fettlev1alpha1.Host{ObjectMeta: metav1.ObjectMeta{Name: a.node.Name}, Status: fettlev1alpha1.HostStatus{
		Conditions:     []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: "True", Reason: fettlev1alpha1.ReasonHeartbeatReceived, LastTransitionTime: now}},
		Agent:          &fettlev1alpha1.HostAgent{Version: "test", ID: a.id, Mode: "Service", BootID: a.boot, StartedAt: now},
		ConditionTypes: []string{fettlev1alpha1.ConditionHealthy, fettlev1alpha1.ConditionNetworkReady},
	}}
	must.NoError(t, a.f.Status().Patch(t.Context(), host, client.Merge))
}

// waitForHost waits for the Host of a node and returns it.
func (f *fixture) waitForHost(t *testing.T, node *corev1.Node) *fettlev1alpha1.Host {
	t.Helper()
	host := &fettlev1alpha1.Host{}
	f.waiter().Observed(t, "host of node "+node.Name, func() (bool, string) {
		err := f.Get(t.Context(), client.ObjectKeyFromObject(node), host)
		return err == nil && host.Spec.NodeUID == node.UID, fmt.Sprint(err, host.Spec.NodeUID)
	})
	return host
}

// waitForSilent waits until both Node and Host show that the agent is silent.
func (f *fixture) waitForSilent(t *testing.T, node *corev1.Node) {
	t.Helper()
	f.waitForHostReady(t, node, "Unknown", fettlev1alpha1.ReasonHostStatusUnknown)
	if c := conditionOf(f.node(t, node.Name), fettlev1alpha1.ConditionHealthy); c == nil || c.Status != "Unknown" || c.Reason != fettlev1alpha1.ReasonAgentSilent {
		t.Fatalf("the Host became Unknown before the Node: %v", c)
	}
}

func (f *fixture) waitForHostReady(t *testing.T, node *corev1.Node, status metav1.ConditionStatus, reason string) {
	t.Helper()
	f.waiter().Observed(t, fmt.Sprintf("host %s has Ready=%s %s", node.Name, status, reason), func() (bool, string) {
		c := apimeta.FindStatusCondition(f.waitForHost(t, node).Status.Conditions, fettlev1alpha1.HostReady)
		return c != nil && c.Status == status && c.Reason == reason, fmt.Sprint(c)
	})
}
