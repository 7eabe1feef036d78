package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// steadyHeartbeat is an entry of checks for tests that shorten the heartbeat's timeouts. A busy host misses those now and
// then, and flap detection would keep AgentReady False for half an hour.
const steadyHeartbeat = "- {name: agent-heartbeat, flapping: {changes: 0}}\n"

// TestAgentWithRejectedWritesIsMarkedSilent revokes an agent's permission to write its Node, so that it cannot report a
// fault. The agent must be marked silent, stay so across a kill, and report the fault once the permission is restored.
func TestAgentWithRejectedWritesIsMarkedSilent(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{
		Nodes: []string{"one"}, ControllerArgs: []string{"--host-lifecycle-grace-period=10s"},
		AgentConfig: "heartbeat: {interval: 1s, leaseDuration: 4s, statusTimeout: 500ms, unheardAfter: 10s}\nchecks:\n" + steadyHeartbeat,
	})
	one := s.Node("one")
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples")))
	await.For(t, "the node to be healthy",
		s.Says("one", agentReady, corev1.ConditionTrue, "OK"),
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
		s.HostReady("one", metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		s.Tainted("one", networkTaint, false),
	)

	_, err := s.ControlPlane.Kubectl(ctx, "delete", "clusterrolebinding", "fettle-nodeagent")
	must.NoError(t, err)
	await.For(t, "the API server to enforce the change", func(ctx context.Context) error {
		out, err := s.ControlPlane.Kubectl(ctx, "auth", "can-i", "patch", "nodes", "--subresource=status", "--as=system:serviceaccount:fettle-system:nodeagent")
		if strings.TrimSpace(out) == "no" { // with exit status 1
			return nil
		}
		return errors.Join(fmt.Errorf("kubectl auth can-i printed %q", out), err)
	})
	must.NoError(t, one.BreakCNI(ctx))
	silent := await.All(
		s.Says("one", agentReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
		s.HostReady("one", metav1.ConditionUnknown, fettlev1alpha1.ReasonHostStatusUnknown),
		s.Tainted("one", networkTaint, true),
	)
	await.For(t, "the agent to be marked silent", silent)
	must.NoError(t, one.KillAgent(ctx))
	must.NoError(t, stack.Holds(ctx, 15*time.Second, silent))

	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/daemonset/10-rights.yaml")))
	await.For(t, "the fault to be reported",
		s.Says("one", agentReady, corev1.ConditionTrue, "OK"),
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"),
		s.HostReady("one", metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		s.Tainted("one", networkTaint, true),
	)
	must.NoError(t, one.RepairCNI(ctx))
	await.For(t, "the node to be healthy",
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"), s.Tainted("one", networkTaint, false),
	)
}
