package rollout

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const networkTaint = "readiness.k8s.io/network"

// TestOldestKubernetes installs the chart with the oldest Kubernetes and Helm that the README claims. The agents run as
// systemd units and the controller as a process, with the chart's permissions, policies and webhook.
func TestOldestKubernetes(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	ctx := t.Context()
	f := newFleet(t, stack.Options{
		Nodes: []string{"old-one", "old-two"}, Binaries: controlplane.OldestBinaries(t), HelmFlags: []string{"--set=exampleRules.enabled=true"},
	})
	first, second := f.names[0], f.names[1]
	restart := nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}

	t.Run("the README claims these versions", func(t *testing.T) {
		readme, err := os.ReadFile(f.Path("README.md"))
		must.NoError(t, err)
		server, err := f.Kube.Discovery().ServerVersion()
		must.NoError(t, err)
		for _, claim := range []string{"Kubernetes " + server.Major + "." + server.Minor + " or newer", "Helm " + controlplane.OldestHelm + " or newer"} {
			if !strings.Contains(string(readme), claim) {
				t.Errorf("the README does not contain %q", claim)
			}
		}
	})
	t.Run("the admission policies restrict an agent to its node", func(t *testing.T) {
		node, err := f.GetNode(ctx, first)
		must.NoError(t, err)
		kubeconfig, err := f.ControlPlane.ServiceAccountKubeconfig(ctx, "fettle-system", "nodeagent", node)
		must.NoError(t, err)
		config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
		must.NoError(t, err)
		patch := func(node, condition string) error {
			_, err := kubernetes.NewForConfigOrDie(config).CoreV1().Nodes().Patch(ctx, node, types.StrategicMergePatchType,
				[]byte(`{"status":{"conditions":[{"type":"`+condition+`","status":"False"}]}}`), metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}}, "status")
			return err
		}
		must.NoError(t, patch(first, "fettle.dev/Test"))
		for _, err := range []error{patch(second, "fettle.dev/Test"), patch(first, "Ready")} {
			if err == nil || !strings.Contains(err.Error(), "nodeagent-nodes.fettle.dev") {
				t.Errorf("got %v, want the policy to reject the write", err)
			}
		}
	})
	t.Run("a rollout completes", func(t *testing.T) {
		for _, n := range f.names {
			await.For(t, n+" to be healthy", f.Says(n, fettlev1alpha1.ConditionHealthy, "True", ""), f.Tainted(n, networkTaint, false))
		}
		restartsAService(t, f)
	})
	t.Run("a rule taints a broken node", func(t *testing.T) {
		f.roll(t, "slow", restart, map[string]string{"config.sh": "touch /run/step-waits; sleep 600"})
		await.For(t, "the step to run", func(ctx context.Context) error {
			_, err := f.Node(first).Machine.Exec(ctx, "test", "-e", "/run/step-waits")
			return err
		})
		must.NoError(t, f.Node(second).BreakCNI(ctx))
		await.For(t, "the taint", f.Tainted(second, networkTaint, true))
	})
	t.Run("an uninstall in mid-rollout keeps only the cordon of the half-changed node", func(t *testing.T) {
		out := f.Helm.UninstallWithoutKubelet(t)
		if !strings.Contains(out, "kubectl uncordon "+first) || strings.Contains(out, second) {
			t.Errorf("want the command that releases %s, and no other node:\n%s", first, out)
		}
		must.NoError(t, errors.Join(f.TakesPods(first, false)(ctx), f.TakesPods(second, true)(ctx), f.Tainted(second, networkTaint, false)(ctx)))
		var nodes corev1.NodeList
		must.NoError(t, f.Client.List(ctx, &nodes))
		for _, node := range nodes.Items {
			for _, c := range node.Status.Conditions {
				if strings.Contains(string(c.Type), "/") {
					t.Errorf("node %s still has the condition %s", node.Name, c.Type)
				}
			}
		}
		for _, name := range []string{"service", "slow"} {
			var nw nodewrightv1alpha1.NodeWright
			if err := f.Client.Get(ctx, client.ObjectKey{Name: name}, &nw); err != nil || len(nw.Finalizers) > 0 {
				t.Errorf("NodeWright %s: error %v, finalizers %v", name, err, nw.Finalizers)
			}
		}
	})
}

func restartsAService(t *testing.T, f *fleet) {
	nodes := f.watchNodes(t)
	f.roll(t, "service", nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}}, nil)
	await.For(t, "all nodes to be complete", f.complete("service"))
	nodes.assertOneAtATime(t, f.names, 0)
	f.assertRanOnce(t, f.names...)
	for _, n := range f.names {
		if got := f.run(t, n, "cat "+restarted); got != "started\nstarted" {
			t.Errorf("node %s: the service logged %q, want two starts", n, got)
		}
	}
}
