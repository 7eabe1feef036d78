package e2e

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// Taints of the example rules.
const (
	networkTaint = "readiness.k8s.io/network"
	storageTaint = "readiness.k8s.io/storage"
)

// shared is nil until a test calls sharedStack.
var shared *stack.Stack

func TestMain(m *testing.M) {
	code := m.Run()
	if shared != nil {
		if err := shared.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

var startShared = sync.OnceValue(func() (err error) {
	ctx := context.Background()
	if shared, err = stack.Start(ctx, stack.Options{}); err != nil {
		return err
	}
	if err := shared.ControlPlane.Apply(ctx, shared.Path("deploy/examples")); err != nil {
		return err
	}
	return liftTaintLimit(ctx, shared)
})

// sharedStack returns a control plane with the controller and the example rules, to which tests add their own nodes.
// A test needs its own stack if it changes anything but its nodes. It also needs one if it waits for an agent to be marked
// silent, because the controller limits that across the cluster.
func sharedStack(t *testing.T) *stack.Stack {
	t.Helper()
	tier.Root(t)
	must.NoError(t, startShared())
	return shared
}

// healthyNode adds a node with the default configuration to the shared stack and waits until it is healthy.
func healthyNode(t *testing.T) (*stack.Stack, *stack.Node) {
	t.Helper()
	s := sharedStack(t)
	n := s.NodeForTest(t, stack.NodeOptions{})
	await.For(t, "the node to be healthy", networkHealthy(s, n))
	return s, n
}

// networkHealthy checks that the node's agent reports a working network, and that the node has no network taint.
func networkHealthy(s *stack.Stack, n *stack.Node) func(context.Context) error {
	return await.All(
		s.Says(n.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
		s.HostReady(n.Name, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		s.Tainted(n.Name, networkTaint, false),
	)
}

// networkBroken checks for the condition and the taint that follow BreakCNI.
func networkBroken(s *stack.Stack, n *stack.Node) func(context.Context) error {
	return await.All(
		s.Says(n.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"),
		s.Tainted(n.Name, networkTaint, true),
	)
}

// liftTaintLimit lets the rule network-ready taint every node, for tests that break most nodes of a stack at once.
func liftTaintLimit(ctx context.Context, s *stack.Stack) error {
	_, err := s.ControlPlane.Kubectl(ctx, "patch", "nodereadinessrule", "network-ready", "--type=merge", `--patch={"spec":{"limitPerFault":null}}`)
	return err
}
