package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// TestEventsDetectFaults sets the intervals to an hour, so that only an event can start a run.
func TestEventsDetectFaults(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), sharedStack(t)
	config := "checks:\n"
	for _, check := range []string{"cni-config", "systemd-units", "filesystems"} {
		config += fmt.Sprintf("- {name: %s, interval: 1h, flapping: {changes: 0}}\n", check)
	}
	n := s.NodeForTest(t, stack.NodeOptions{AgentConfig: config})
	must.NoError(t, n.PrepareFaults(ctx))
	for _, f := range stack.Faults {
		for _, step := range []struct {
			command string
			want    corev1.ConditionStatus
		}{{"true", corev1.ConditionTrue}, {f.Break, corev1.ConditionFalse}, {f.Repair, corev1.ConditionTrue}} {
			_, err := n.Machine.Exec(ctx, "sh", "-euc", step.command)
			must.NoError(t, err)
			await.For(t, f.Name+": "+step.command, s.Says(n.Name, f.Condition, step.want, ""))
		}
	}
}

// TestOrdinaryChangesAreNoFaults uses the default settings.
func TestOrdinaryChangesAreNoFaults(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s, n := healthyNode(t)
	must.NoError(t, n.PrepareFaults(ctx))
	healthy := await.All(networkHealthy(s, n), s.Says(n.Name, stack.ConditionRuntimeReady, corev1.ConditionTrue, ""))
	await.For(t, "the node to be healthy", healthy)
	await.For(t, "the agent to see the units", journalContains(n.Machine, "healthy units: containerd.service, kubelet.service"))
	cursor := journalCursor(t, n.Machine)
	_, err := n.Machine.Exec(ctx, "sh", "-euc", strings.ReplaceAll(`
systemctl restart containerd kubelet
{ head -c 20 /root/conflist; sleep 4; tail -c +21 /root/conflist; } > FILE
systemctl kill --signal=SIGKILL kubelet
rm FILE; cp /root/conflist FILE
sleep 4
systemctl is-active kubelet || sleep 4`, "FILE", stack.CNIConfigPath))
	must.NoError(t, err)
	must.NoError(t, stack.Holds(ctx, 3*time.Second, healthy))
	for _, reason := range []string{"CNIConfig", "UnitNotActive", "UnitFailed"} {
		if journalContains(n.Machine, reason, cursor)(ctx) == nil {
			t.Errorf("the agent reported %s", reason)
		}
	}
}
