package e2e

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// TestResumedAgentRunsChecksBeforePublishing suspends an agent until it is marked silent, breaks its node, and resumes
// it. The agent must not publish its stale results: no version of the Node may be healthy or untainted.
func TestResumedAgentRunsChecksBeforePublishing(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{
		Nodes: []string{"one"},
		// The Lease is short so that the agent is marked silent soon. The interval is long so that no scheduled check
		// runs by chance.
		AgentConfig: `heartbeat:
  interval: 2s
  leaseDuration: 8s
  statusTimeout: 1s
checks:
- name: cni-config
  interval: 10m
` + steadyHeartbeat,
		ControllerArgs: []string{"--host-lifecycle-grace-period=10s"},
	})
	// A slow API server can make the fleet verdict Blind. The default cooldown would then delay the marking until
	// systemd's watchdog has restarted the suspended agent.
	must.NoError(t, s.Client.Create(ctx, &fettlev1alpha1.FleetPolicy{
		Name: fettlev1alpha1.FleetPolicyName,
		Spec: fettlev1alpha1.FleetPolicySpec{Silence: &fettlev1alpha1.SilencePolicy{Cooldown: &metav1.Duration{Duration: time.Second}}},
	}))
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples")))
	await.For(t, "the node to be healthy",
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"), s.Tainted("one", networkTaint, false))

	one := s.Node("one")
	signal := func(name string) {
		t.Helper()
		_, err := one.Machine.Exec(ctx, "systemctl", "kill", "--signal="+name, stack.AgentUnit)
		must.NoError(t, err)
	}
	signal("SIGSTOP")
	await.For(t, "silence",
		s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionUnknown, fettlev1alpha1.ReasonAgentSilent), s.Tainted("one", networkTaint, true))
	time.Sleep(5 * time.Second) // long enough for the agent to detect that it was suspended
	must.NoError(t, one.BreakCNI(ctx))

	node, err := s.GetNode(ctx, "one")
	must.NoError(t, err)
	versions, err := s.Kube.CoreV1().Nodes().Watch(ctx, metav1.ListOptions{
		ResourceVersion: node.ResourceVersion, FieldSelector: fields.OneTermEqualSelector("metadata.name", "one").String(),
	})
	must.NoError(t, err)
	defer versions.Stop()
	signal("SIGCONT")
	await.For(t, "the fault to be reported", s.Says("one", fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, "CNIConfigInvalid"))
	for {
		var seen *corev1.Node
		select {
		case event := <-versions.ResultChan():
			seen, _ = event.Object.(*corev1.Node)
		case <-ctx.Done():
			t.Fatal(ctx.Err())
		}
		if seen == nil {
			t.Fatal("the watch ended early")
		}
		condition := stack.FindCondition(seen, fettlev1alpha1.ConditionNetworkReady)
		if condition == nil || condition.Status == corev1.ConditionTrue {
			t.Fatalf("the broken node has the condition %v", condition)
		}
		untainted := true
		for _, taint := range seen.Spec.Taints {
			untainted = untainted && taint.Key != networkTaint
		}
		if untainted {
			t.Fatalf("the broken node has no network taint: %v", seen.Spec.Taints)
		}
		if condition.Status == corev1.ConditionFalse {
			break
		}
	}
	must.NoError(t, one.RepairCNI(ctx))
	must.NoError(t, neverRestarted(one.Machine)(ctx))
}
