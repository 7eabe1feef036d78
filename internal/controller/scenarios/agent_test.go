package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// grace is how long an agent may be silent.
var grace = controller.DefaultOptions().HostLifecycleGracePeriod

// agent is a fleet of one node, which reports its health only when the test says so.
type agent struct {
	*fleet.Fleet
	node *corev1.Node
}

// firstBoot is the boot ID with which an agent starts.
const firstBoot = "boot-1"

// startAgent starts the agent of an existing node, and lets it report. If work is nil, it ignores its HostWork.
func (f *fixture) startAgent(t *testing.T, node *corev1.Node, work *fleet.Work) *agent {
	t.Helper()
	f.waitForHost(t, node)
	a := &agent{node: node, Fleet: f.startFleet(t, fleet.Options{
		Nodes:        1,
		Customize:    func(_ int, n *corev1.Node) { n.Name = node.Name },
		Conditions:   []fleet.Condition{{Type: fettlev1alpha1.ConditionHealthy, Status: corev1.ConditionTrue}},
		IgnoresHosts: true,
		// The clock runs backwards, to show that it does not matter.
		LeaseClock: func() time.Time { return time.Unix(1<<32-time.Now().Unix(), 0) },
		Work:       work,
	})}
	a.reportBoot(t, firstBoot)
	return a
}

// startAgents creates a pool of nodes, each with an agent that has reported.
func (f *fixture) startAgents(t *testing.T, pool string, count int) (agents []*agent) {
	t.Helper()
	for i := range count {
		agents = append(agents, f.startAgent(t, f.addNode(t, fmt.Sprintf("%s-%02d", pool, i), pool), nil))
	}
	return agents
}

// startFleet starts agents on either kind of API server.
func (f *fixture) startFleet(t *testing.T, options fleet.Options) *fleet.Fleet {
	t.Helper()
	if f.sim == nil {
		return fleet.ForTest(t, f.plane, options)
	}
	return f.sim.StartFleet(options)
}

// kill lets the agent's Lease expire.
func (a *agent) kill() { a.RestLeases(true) }

// revive makes the agent report and renew its Lease.
func (a *agent) revive(t *testing.T) {
	t.Helper()
	must.NoError(t, a.Report(t.Context(), 0))
	a.RestLeases(false)
	a.Revive(0)
}

// reportBoot makes the agent report with a boot ID, regardless of the kubelet's.
func (a *agent) reportBoot(t *testing.T, id string) {
	t.Helper()
	a.SetBootID(0, id)
	must.NoError(t, a.Report(t.Context(), 0))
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
