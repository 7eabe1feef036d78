package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestRenamedNode gives an agent a token that is bound to a different node than its configured one. The agent must
// write to neither node, report both names and the fix, and recover once the mismatch is corrected. Renaming a Node,
// which deletes it and creates another, has the same effect.
func TestRenamedNode(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	ctx := t.Context()
	s := stack.ForTest(t, stack.Options{Audit: true})
	healthy := func(node string) func(context.Context) error {
		return await.All(
			s.Says(node, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionTrue, "OK"),
			s.Says(node, agentReady, corev1.ConditionTrue, "OK"),
			s.HostReady(node, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		)
	}
	configure := func(t *testing.T, one *stack.Node, node string) {
		t.Helper()
		must.NoError(t, one.Machine.WriteFile(ctx, stack.AgentConfigPath, "nodeName: "+node+"\nkubeconfig: "+stack.KubeconfigPath+"\n", 0o644))
		_, err := one.Machine.Exec(ctx, "systemctl", "restart", stack.AgentUnit)
		must.NoError(t, err)
	}
	deliver := func(t *testing.T, one *stack.Node, node *corev1.Node) {
		t.Helper()
		kubeconfig, err := one.NewKubeconfig(ctx, node)
		must.NoError(t, err)
		must.NoError(t, one.Machine.WriteFile(ctx, stack.KubeconfigPath, kubeconfig, 0o600))
	}
	// Each case has a new node, and they run sequentially because writesNothing counts the requests of all agents.
	start := func(t *testing.T) (*stack.Node, string) {
		t.Helper()
		n := s.NodeForTest(t, stack.NodeOptions{})
		await.For(t, "the node to be healthy", healthy(n.Name))
		return n, n.Name
	}
	two := &corev1.Node{Name: "two"}
	must.NoError(t, s.Client.Create(ctx, two))

	t.Run("the configuration names a different node than the token", func(t *testing.T) {
		one, name := start(t)
		configure(t, one, "two")
		await.For(t, "the mismatch to be reported", reportsNodeMismatch(one, name, "two"))
		writesNothing(t, s)
		out, err := one.Machine.Exec(ctx, "nodeagent", "preflight", "--config="+stack.AgentConfigPath)
		if err == nil || !strings.Contains(out, "bound to node "+name+" but the agent runs as node two") {
			t.Errorf("preflight (error %v) does not report the mismatch:\n%s", err, out)
		}
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		configure(t, one, name)
		await.For(t, "the node to be healthy", healthy(name))
		must.NoError(t, untouched(s, "two")(ctx))
	})

	t.Run("the token belongs to another node", func(t *testing.T) {
		tier.Full(t)
		one, name := start(t)
		deliver(t, one, two)
		await.For(t, "the mismatch to be reported", reportsNodeMismatch(one, "two", name))
		writesNothing(t, s)
		node, err := s.GetNode(ctx, name)
		must.NoError(t, err)
		deliver(t, one, node)
		await.For(t, "the node to be healthy", healthy(name))
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		must.NoError(t, untouched(s, "two")(ctx))
	})

	t.Run("the Node is renamed", func(t *testing.T) {
		one, name := start(t)
		must.NoError(t, one.StopKubelet())
		old, err := s.GetNode(ctx, name)
		must.NoError(t, err)
		must.NoError(t, s.Client.Delete(ctx, old))
		await.For(t, "the token to be rejected", statusContains(one, "the API server rejects the agent's token"))
		one.Name = "three"
		must.NoError(t, one.StartKubelet(t.Context()))
		three, err := one.Join(ctx)
		must.NoError(t, err)
		deliver(t, one, three)
		await.For(t, "the mismatch to be reported", reportsNodeMismatch(one, "three", name))
		await.For(t, "the old node's Lease and Host to be deleted", nodeObjectsDeleted(s, name))
		writesNothing(t, s)
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		configure(t, one, "three")
		await.For(t, "the renamed node to be healthy", healthy("three"))
		must.NoError(t, neverRestarted(one.Machine)(ctx))
		must.NoError(t, await.All(nodeObjectsDeleted(s, name), untouched(s, "two"))(ctx))
	})
}

// reportsNodeMismatch checks that the journal, `nodeagent status` and the status file all name both nodes and the fix.
func reportsNodeMismatch(n *stack.Node, bound, configured string) func(context.Context) error {
	fault := fmt.Sprintf("the agent's token is bound to node %s but the agent runs as node %s, so the API server rejects its writes; "+
		"correct nodeName and restart the agent, or provide a new token: kubectl fettle join %[2]s, or kubectl create token nodeagent --namespace=fettle-system "+
		"--bound-object-kind=Node --bound-object-name=%[2]s --duration=24h", bound, configured)
	return await.All(journalContains(n.Machine, fault), statusContains(n, fault), func(ctx context.Context) error {
		file, err := n.Machine.ReadFile(ctx, "/run/fettle/status.json")
		if err == nil && !strings.Contains(file, fault) {
			err = errors.New("the status file does not report the mismatch")
		}
		return err
	})
}

// statusContains checks that the output of `nodeagent status` on the node contains text.
func statusContains(n *stack.Node, text string) func(context.Context) error {
	return func(ctx context.Context) error {
		out, _ := n.Machine.Exec(ctx, "nodeagent", "status") // the exit status reflects the node's health
		if !strings.Contains(out, text) {
			return fmt.Errorf("nodeagent status does not contain %q:\n%s", text, out)
		}
		return nil
	}
}

// writesNothing fails the test if the API server accepts a write from an agent during one heartbeat interval, or gets
// no request from an agent at all.
func writesNothing(t *testing.T, s *stack.Stack) {
	t.Helper()
	mark, err := s.ControlPlane.Mark()
	must.NoError(t, err)
	start := time.Now()
	var requests controlplane.Requests
	await.For(t, "the agent to keep trying", func(context.Context) error {
		all, err := s.ControlPlane.RequestsSince(mark)
		requests = all.By("system:serviceaccount:fettle-system:nodeagent")
		if err == nil && (len(requests) == 0 || time.Since(start) < 15*time.Second) { // longer than the heartbeat interval
			err = fmt.Errorf("%d requests in %s", len(requests), time.Since(start))
		}
		return err
	})
	for _, r := range requests {
		if r.Verb != "get" && r.Verb != "list" && r.Verb != "watch" && r.Code < 300 {
			t.Errorf("the API server accepted %s of %s %s", r.Verb, r.Resource, r.Name)
		}
	}
}

// untouched checks that no agent has written a condition, a Host status, an event or a Lease for the node.
func untouched(s *stack.Stack, name string) func(context.Context) error {
	return func(ctx context.Context) error {
		node, err := s.GetNode(ctx, name)
		if err != nil {
			return err
		}
		for _, c := range node.Status.Conditions {
			if strings.HasPrefix(string(c.Type), fettlev1alpha1.ConditionPrefix) {
				return fmt.Errorf("node %s has condition %s with reason %s", name, c.Type, c.Reason)
			}
		}
		host, err := s.GetHost(ctx, name)
		if err == nil && host.Status.Agent != nil {
			err = fmt.Errorf("host %s has a report from agent %s", name, host.Status.Agent.ID)
		}
		if client.IgnoreNotFound(err) != nil {
			return err
		}
		var events eventsv1.EventList
		if err := s.Client.List(ctx, &events); err != nil {
			return err
		}
		for _, e := range events.Items {
			if e.Regarding.Name == name && e.ReportingController == "fettle-nodeagent" {
				return fmt.Errorf("node %s has an event from an agent: %s", name, e.Note)
			}
		}
		return absent(ctx, s, &coordinationv1.Lease{}, client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: name})
	}
}

// nodeObjectsDeleted checks that the Node, its Host and its Lease do not exist.
func nodeObjectsDeleted(s *stack.Stack, name string) func(context.Context) error {
	return func(ctx context.Context) error {
		return errors.Join(
			absent(ctx, s, &corev1.Node{}, client.ObjectKey{Name: name}),
			absent(ctx, s, &fettlev1alpha1.Host{}, client.ObjectKey{Name: name}),
			absent(ctx, s, &coordinationv1.Lease{}, client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: name}),
		)
	}
}

func absent(ctx context.Context, s *stack.Stack, object client.Object, key client.ObjectKey) error {
	err := s.Client.Get(ctx, key, object)
	if err == nil {
		return fmt.Errorf("%T %s exists", object, key)
	}
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
