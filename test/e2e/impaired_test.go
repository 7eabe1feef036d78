package e2e

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestImpairedHeartbeat checks that an agent without permission to write its Lease is marked silent, and that a
// condition gives the cause.
func TestImpairedHeartbeat(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{
		Nodes: []string{"one"}, ControllerArgs: []string{"--host-lifecycle-grace-period=10s"},
		AgentConfig: "heartbeat: {interval: 1s, leaseDuration: 4s, statusTimeout: 500ms}\nchecks:\n" + steadyHeartbeat,
	})
	healthy := await.All(
		s.Says("one", agentReady, corev1.ConditionTrue, "OK"),
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
		s.HostReady("one", metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
	)
	await.For(t, "the node to be healthy", healthy)

	_, err := s.ControlPlane.Kubectl(ctx, "delete", "rolebinding", "nodeagent", "--namespace="+fettlev1alpha1.LeaseNamespace)
	must.NoError(t, err)
	impaired := await.All(
		s.Says("one", agentReady, corev1.ConditionFalse, fettlev1alpha1.ReasonHeartbeatImpaired),
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
		s.HostReady("one", metav1.ConditionUnknown, fettlev1alpha1.ReasonHostStatusUnknown),
	)
	await.For(t, "a condition to report why the agent is silent", impaired)
	must.NoError(t, stack.Holds(ctx, 15*time.Second, impaired))

	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/daemonset/10-rights.yaml")))
	await.For(t, "the node to be healthy", healthy)
}
