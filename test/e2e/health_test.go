package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// TestFromCheckToTaint follows a broken CNI configuration from the check to the taint and through its repair. It then
// stops the agent.
func TestFromCheckToTaint(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{Nodes: []string{"one", "two"}})
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples")))
	one := s.Node("one")

	t.Run("healthy nodes are reported and not tainted", func(t *testing.T) {
		for _, n := range []string{"one", "two"} {
			await.For(t, n+" to be healthy",
				s.Says(n, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
				s.Says(n, fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "OK"),
				s.Says(n, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, "OK"),
				s.HostReady(n, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
				s.Tainted(n, networkTaint, false), s.Tainted(n, storageTaint, false),
			)
		}
	})

	t.Run("a broken CNI configuration taints only its node", func(t *testing.T) {
		must.NoError(t, one.BreakCNI(ctx))
		await.For(t, "the taint",
			s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"),
			s.Says("one", fettlev1alpha1.ConditionHealthy, corev1.ConditionFalse, "CNIConfigInvalid"),
			s.Says("one", fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "OK"),
			s.Tainted("one", networkTaint, true), s.Tainted("one", storageTaint, false),
		)
		must.NoError(t, s.Tainted("two", networkTaint, false)(ctx))
		node, err := s.GetNode(ctx, "one")
		must.NoError(t, err)
		if message := stack.FindCondition(node, fettlev1alpha1.ConditionNetworkReady).Message; !strings.Contains(message, stack.CNIConfigPath) {
			t.Errorf("the message %q does not name the file %s", message, stack.CNIConfigPath)
		}
	})

	t.Run("kubectl get hosts shows the problem", func(t *testing.T) {
		out, err := s.ControlPlane.Kubectl(ctx, "get", "hosts")
		must.NoError(t, err)
		for _, want := range []string{"Unhealthy", "CNIConfigInvalid", "Healthy"} {
			if !strings.Contains(out, want) {
				t.Errorf("no %q in:\n%s", want, out)
			}
		}
	})

	t.Run("kubectl describe node shows the agent's event", func(t *testing.T) {
		await.For(t, "the event", func(context.Context) error {
			out, err := s.ControlPlane.Kubectl(ctx, "describe", "node", "one")
			if err == nil && (!strings.Contains(out, "CNIConfigInvalid") || !strings.Contains(out, "fettle-nodeagent")) {
				err = fmt.Errorf("the output has no event from the agent:\n%s", out)
			}
			return err
		})
	})

	t.Run("a repair removes the taint", func(t *testing.T) {
		must.NoError(t, one.RepairCNI(ctx))
		await.For(t, "the taint to be removed",
			s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"), s.Tainted("one", networkTaint, false))
	})

	t.Run("the node of a silent agent becomes Unknown and is tainted", func(t *testing.T) {
		must.NoError(t, one.StopAgent(ctx))
		await.For(t, "Unknown",
			s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
			s.Says("one", fettlev1alpha1.ConditionStorageReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
			s.Says("one", fettlev1alpha1.ConditionHealthy, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent),
			s.HostReady("one", metav1.ConditionUnknown, fettlev1alpha1.ReasonHostStatusUnknown),
			s.Tainted("one", networkTaint, true),
		)
		must.NoError(t, s.Tainted("one", storageTaint, false)(ctx)) // the node has passed this bootstrap-only rule
		must.NoError(t, s.HostReady("two", metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived)(ctx))
	})

	t.Run("the node recovers when the agent starts again", func(t *testing.T) {
		must.NoError(t, one.StartAgent(ctx))
		await.For(t, "the heartbeat to resume",
			s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
			s.Says("one", fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, "OK"),
			s.HostReady("one", metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
			s.Tainted("one", networkTaint, false),
		)
	})

	t.Run("a rebooted node is healthy and has a new boot ID", func(t *testing.T) {
		before, err := s.GetHost(ctx, "one")
		must.NoError(t, err)
		bootID, err := one.Machine.Reboot(ctx)
		must.NoError(t, err)
		await.For(t, "the report after the reboot", func(ctx context.Context) error {
			host, err := s.GetHost(ctx, "one")
			if err != nil {
				return err
			}
			if host.Status.Agent.BootID != bootID {
				return fmt.Errorf("host one: boot ID %s, want %s", host.Status.Agent.BootID, bootID)
			}
			return nil
		})
		if before.Status.Agent.BootID == bootID {
			t.Errorf("the boot ID is still %s", bootID)
		}
		await.For(t, "the node to be healthy",
			s.Says("one", fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, "OK"), s.Tainted("one", networkTaint, false))
	})

	t.Run("a new controller takes over when the Lease of a killed one has expired", func(t *testing.T) {
		s.KillController()
		must.NoError(t, s.Node("two").BreakCNI(ctx))
		await.For(t, "the condition", s.Says("two", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"))
		must.NoError(t, s.Tainted("two", networkTaint, false)(ctx)) // no controller is running
		must.NoError(t, s.StartController())
		await.For(t, "the taint", s.Tainted("two", networkTaint, true))
	})
}
