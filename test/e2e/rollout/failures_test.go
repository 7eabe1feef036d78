package rollout

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
)

// shows returns a check that the output of kubectl contains every text. Runs of white space count as one space.
func (f *fleet) shows(command string, texts ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		out, err := f.ControlPlane.Kubectl(ctx, strings.Fields(command)...)
		if err != nil {
			return err
		}
		for _, text := range texts {
			if !strings.Contains(strings.Join(strings.Fields(out), " "), text) {
				return fmt.Errorf("kubectl %s does not show %q:\n%s", command, text, out)
			}
		}
		return nil
	}
}

// TestFailuresAreVisible gives each case a node of its own, with default settings and without a FleetPolicy.
func TestFailuresAreVisible(t *testing.T) {
	t.Parallel()
	f := newFleet(t, stack.Options{Nodes: []string{"image", "step"}})
	create := func(t *testing.T, node, name string, p nodewrightv1alpha1.Package) {
		t.Helper()
		p.Image = f.images.Repository("scripts")
		must.NoError(t, f.Client.Create(t.Context(), &nodewrightv1alpha1.NodeWright{
			Name: name,
			Spec: nodewrightv1alpha1.NodeWrightSpec{
				NodeSelectors: metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelHostname: node}},
				Packages:      map[string]nodewrightv1alpha1.Package{"scripts": p},
			},
		}))
	}
	kubectl := func(t *testing.T, args ...string) string {
		t.Helper()
		out, err := f.ControlPlane.Kubectl(t.Context(), args...)
		must.NoError(t, err)
		return out
	}

	t.Run("a wrong tag cordons no node, and the gate shows in the HostWork", func(t *testing.T) {
		t.Parallel()
		ctx, nodes := t.Context(), f.watchNodes(t)
		create(t, "image", "image", nodewrightv1alpha1.Package{
			Version: "9.9.9", Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{witness}},
			ConfigMap: map[string]string{"config.sh": breaksCNIOn("image")},
		})
		await.For(t, "the pull to fail", f.shows("get nodewright image", "erroring"))
		nodes.mu.Lock()
		if len(nodes.order) > 0 {
			t.Errorf("%v were cordoned for an image that does not exist", nodes.order)
		}
		nodes.mu.Unlock()
		must.NoError(t, f.hasCondition("image", "NodesFailed", "", "ImagePullFailed", "9.9.9")(ctx))

		kubectl(t, "patch", "nodewright", "image", "--type=merge", `--patch={"spec":{"packages":{"scripts":{"version":"`+version+`"}}}}`)
		await.For(t, "the gate to hold the node",
			f.shows("get hostwork image", "verifying"), f.hasCondition("image", "HealthGatePending", "", "NetworkReady is False"), f.TakesPods("image", false))
		must.NoError(t, f.Node("image").RepairCNI(ctx))
		await.For(t, "the node to pass", f.shows("get hostwork image", "complete"), f.TakesPods("image", true))
	})

	t.Run("a failed step shows its output without Secrets", func(t *testing.T) {
		t.Parallel()
		const token = "s3cr3t-t0ken"
		ctx := t.Context()
		must.NoError(t, f.ControlPlane.Apply(ctx, f.Path("deploy/sealed-values")))
		kubectl(t, "create", "secret", "generic", "mirror", "--namespace=fettle-system", "--from-literal=token="+token)
		create(t, "step", "step", nodewrightv1alpha1.Package{
			Version:   version,
			Env:       []nodewrightv1alpha1.EnvVar{{Name: "TOKEN", ValueFrom: &nodewrightv1alpha1.EnvVarSource{SecretKeyRef: &nodewrightv1alpha1.KeySelector{Name: "mirror", Key: "token"}}}},
			ConfigMap: map[string]string{"apply.sh": `seq 5000; echo "E: login with $TOKEN failed" >&2; exit 100`},
		})
		const output = "E: login with [redacted] failed"
		await.For(t, "the step to fail", f.shows("get nodewright step", "erroring"))
		await.For(t, "the output",
			f.shows("get hostwork step -o jsonpath={.status}", "exit status 100", output), f.hasCondition("step", "NodesFailed", "", output), f.shows("get events", output))
		if all := kubectl(t, "get", "nodewrights,hostworks,nodes,events", "--output=yaml"); strings.Contains(all, token) {
			t.Errorf("the Secret is visible:\n%s", all)
		}
		must.NoError(t, f.shows("get host step -o jsonpath=[{.status.conditions[0].observedGeneration}]", "[1]")(ctx))
	})
}
