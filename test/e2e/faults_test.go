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
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestAPIServerOutage checks that the agent keeps running its checks without an API server and catches up afterwards.
func TestAPIServerOutage(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{Nodes: []string{"one"}})
	must.NoError(t, s.ControlPlane.Apply(ctx, s.Path("deploy/examples")))
	one := s.Node("one")
	await.For(t, "the node to be healthy", networkHealthy(s, one))

	t.Run("the node breaks during the outage", func(t *testing.T) {
		s.ControlPlane.StopAPIServer()
		must.NoError(t, one.BreakCNI(ctx))
		await.For(t, "the agent to detect the fault", journalContains(one.Machine, "CNIConfigInvalid"))
		time.Sleep(tier.Scale(15*time.Second, 5*time.Minute)) // the length of the outage is the subject
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		must.NoError(t, s.ControlPlane.StartAPIServer(ctx))
		await.For(t, "the taint", networkBroken(s, one))
		must.NoError(t, one.RepairCNI(ctx))
		await.For(t, "the node to be healthy", networkHealthy(s, one))
	})
}

// TestUnusableKubeconfig checks that the agent names the file, keeps running its checks, and joins once the file is fixed.
func TestUnusableKubeconfig(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]string{
		"missing":     "rm " + stack.KubeconfigPath,
		"a directory": "rm " + stack.KubeconfigPath + " && mkdir " + stack.KubeconfigPath,
		"not YAML":    "printf '{' > " + stack.KubeconfigPath,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx := t.Context()
			s, one := healthyNode(t)
			good, err := one.Machine.ReadFile(ctx, stack.KubeconfigPath)
			must.NoError(t, err)
			must.NoError(t, one.StopAgent(ctx))
			_, err = one.Machine.Exec(ctx, "sh", "-c", damage)
			must.NoError(t, err)
			cursor := journalCursor(t, one.Machine)
			must.NoError(t, one.BreakCNI(ctx))
			must.NoError(t, one.StartAgent(ctx))
			await.For(t, "the agent to name the file", journalContains(one.Machine, stack.KubeconfigPath, cursor))
			await.For(t, "the checks to run", journalContains(one.Machine, "CNIConfigInvalid", cursor))
			_, err = one.Machine.Exec(ctx, "rm", "-rf", stack.KubeconfigPath)
			must.NoError(t, err)
			must.NoError(t, one.Machine.WriteFile(ctx, stack.KubeconfigPath, good, 0o600))
			await.For(t, "the taint", networkBroken(s, one))
			must.NoError(t, neverRestarted(one.Machine)(ctx))
			must.NoError(t, one.RepairCNI(ctx))
			await.For(t, "the node to be healthy", networkHealthy(s, one))
		})
	}
}

// TestRecreatedNode checks that a Node that is deleted and created again gets its conditions and taints again.
func TestRecreatedNode(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s, one := healthyNode(t)
	must.NoError(t, one.BreakCNI(ctx))
	await.For(t, "the taint", networkBroken(s, one))
	old, err := s.GetNode(ctx, one.Name)
	must.NoError(t, err)
	must.NoError(t, one.StopKubelet())
	must.NoError(t, s.Client.Delete(ctx, old))
	await.For(t, "the Host to be deleted", func(ctx context.Context) error {
		_, err := s.GetHost(ctx, one.Name)
		if err == nil {
			return errors.New("the Host still exists")
		}
		return client.IgnoreNotFound(err)
	})
	must.NoError(t, one.StartKubelet(t.Context()))
	node, err := one.Join(ctx)
	must.NoError(t, err)
	if node.UID == old.UID {
		t.Fatal("the node was not recreated")
	}
	// The old token became invalid when its Node was deleted.
	kubeconfig, err := one.NewKubeconfig(ctx, node)
	must.NoError(t, err)
	must.NoError(t, one.Machine.WriteFile(ctx, stack.KubeconfigPath, kubeconfig, 0o600))
	await.For(t, "the taint on the new node", networkBroken(s, one))
	must.NoError(t, one.RepairCNI(ctx))
	await.For(t, "the node to be healthy", networkHealthy(s, one))
	must.NoError(t, neverRestarted(one.Machine)(ctx))
}

// TestAgentBeforeNode checks that an agent waits for a Node that does not exist yet. It reports once the Node exists
// and it has a token that is bound to it.
func TestAgentBeforeNode(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s, one := healthyNode(t)
	must.NoError(t, one.StopAgent(ctx))
	must.NoError(t, one.StopKubelet())
	node, err := s.GetNode(ctx, one.Name)
	must.NoError(t, err)
	must.NoError(t, s.Client.Delete(ctx, node))

	// The token is not bound, because there is no Node. It lets the agent read but not write.
	path, err := s.ControlPlane.ServiceAccountKubeconfig(ctx, "fettle-system", "nodeagent", nil)
	must.NoError(t, err)
	must.NoError(t, one.Machine.CopyIn(ctx, path, stack.KubeconfigPath))
	cursor := journalCursor(t, one.Machine)
	must.NoError(t, one.StartAgent(ctx))
	await.For(t, "the agent to wait", journalContains(one.Machine, "waiting for the node", cursor))
	must.NoError(t, one.StartKubelet(t.Context()))
	node, err = one.Join(ctx)
	must.NoError(t, err)
	kubeconfig, err := one.NewKubeconfig(ctx, node)
	must.NoError(t, err)
	must.NoError(t, one.Machine.WriteFile(ctx, stack.KubeconfigPath, kubeconfig, 0o600))
	await.For(t, "the report",
		s.Says(one.Name, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
		s.HostReady(one.Name, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
	)
	must.NoError(t, neverRestarted(one.Machine)(ctx))
}

// journalContains checks that the agent's journal contains text, after the cursor if one is given.
func journalContains(m *machines.Machine, text string, after ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		args := []string{"journalctl", "--no-pager", "--output=export", "--unit=" + stack.AgentUnit}
		for _, cursor := range after {
			args = append(args, "--after-cursor="+cursor)
		}
		out, err := m.Exec(ctx, args...)
		if err != nil {
			return err
		}
		if !strings.Contains(out, text) {
			return fmt.Errorf("the agent's journal does not contain %q", text)
		}
		return nil
	}
}

func journalCursor(t *testing.T, m *machines.Machine) string {
	t.Helper()
	out, err := m.Exec(t.Context(), "journalctl", "--no-pager", "--lines=0", "--show-cursor")
	must.NoError(t, err)
	_, cursor, found := strings.Cut(strings.TrimSpace(out), "-- cursor: ")
	if !found {
		t.Fatalf("no cursor in %q", out)
	}
	return cursor
}

// neverRestarted checks that systemd has not restarted the agent since it was last started manually.
func neverRestarted(m *machines.Machine) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := m.Exec(ctx, "systemctl", "show", "--property=NRestarts", "--value", stack.AgentUnit)
		if err != nil {
			return err
		}
		if n := strings.TrimSpace(out); n != "0" {
			return fmt.Errorf("the agent was restarted %s times", n)
		}
		return nil
	}
}
