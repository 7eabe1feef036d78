package cleanup

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

// TestRecoversFromKubectlDelete deletes the manifests in the wrong order, which leaves the CRD stuck on a finalizer.
func TestRecoversFromKubectlDelete(t *testing.T) {
	const deploy = "../../../deploy/"
	ctx, options := t.Context(), Options{Namespace: "fettle-system", LeaderLease: "fettle-controller", RuntimeRequired: runtimeRequired}
	c := controlplane.ForTest(t, controlplane.Options{})
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := c.Kubectl(ctx, args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, paths := range [][]string{
		{deploy + "crds", deploy + "nodewright", deploy + "skyhook"},
		{deploy + "daemonset", deploy + "controller", "../../../examples/hello/nodewright.yaml", "testdata/node.yaml", "testdata/skyhook.yaml", deploy + "rollouts/webhook.yaml"},
	} {
		if err := c.Apply(ctx, paths...); err != nil {
			t.Fatal(err)
		}
	}
	kubectl("patch", "nodewright", "hello", "--type=merge", `--patch={"metadata":{"finalizers":["nodewright.nvidia.com/nodewright"]}}`)
	kubectl("patch", "node", "gpu-17", "--subresource=status",
		`--patch={"status":{"conditions":[{"type":"Ready","status":"True"},{"type":"fettle.dev/Healthy","status":"False"}]}}`)

	if report, err := Run(ctx, c.Config(), options); report != nil || err == nil || !strings.Contains(err.Error(), "still installed") {
		t.Fatalf("while Fettle is installed: report %v, error %v", report, err)
	}
	kubectl("delete", "serviceaccount", "controller", "--namespace=fettle-system")
	if report, err := Run(ctx, c.Config(), options); report != nil || err == nil || !strings.Contains(err.Error(), "nodeagent exists") {
		t.Fatalf("while the agents have their permissions: report %v, error %v", report, err)
	}

	kubectl("delete", "--wait=false", "--ignore-not-found", "-f", deploy+"daemonset", "-f", deploy+"controller", "-f", deploy+"nodewright", "-f", deploy+"skyhook", "-f", deploy+"crds")
	must.NoError(t, c.DeleteCRDs(ctx, "crd/hosts.fettle.dev", "crd/hostworks.fettle.dev"))
	for _, wantNodes := range []int{1, 0} {
		report, err := Run(ctx, c.Config(), options)
		if err != nil {
			t.Fatal(err)
		}
		if report.Nodes != wantNodes || !strings.Contains(report.String(), "kubectl uncordon gpu-17  # cordoned: NodeWright hello") {
			t.Errorf("want %d changed nodes and the cordon listed:\n%s", wantNodes, report)
		}
		must.NoError(t, c.DeleteCRDs(ctx, "crd/nodewrights.nodewright.nvidia.com", "crd/skyhooks.skyhook.nvidia.com"))
	}
	got := kubectl("get", "node", "gpu-17", "--output=jsonpath={.spec.unschedulable} {.spec.taints[*].key} {.status.conditions[*].type}")
	if want := "true node.kubernetes.io/not-ready Ready"; got != want {
		t.Errorf("the node has %q, want %q", got, want)
	}
	if left := kubectl("get", "validatingwebhookconfigurations", "--output=name"); left != "" {
		t.Errorf("%s was not deleted", left)
	}
}
