package repair

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestDCGMPackage runs the image of examples/gpu-test as verify.package, on a machine without DCGM.
func TestDCGMPackage(t *testing.T) {
	t.Parallel()
	tier.BeyondCI(t)
	c := newCluster(t, stack.Options{})
	registry, err := stack.StartRegistry(t.Context())
	must.NoError(t, err)
	t.Cleanup(func() { must.NoError(t, registry.Stop()) })
	must.NoError(t, registry.Push(t.Context(), "gpu-test", "2.0.0", c.buildDCGMImage()))
	m := machine{cluster: c, node: c.NodeForTest(t, stack.NodeOptions{Name: "dcgm"})}
	name := m.node.Name
	must.NoError(t, m.node.Machine.WriteFile(t.Context(), "/usr/bin/start-driver", startDriver, 0o755))
	staysQuarantined := func(cause string) check {
		return func(ctx context.Context) error {
			var got fettlev1alpha1.Maintenance
			if err := c.Client.Get(ctx, client.ObjectKey{Name: name}, &got); err != nil {
				return err
			}
			if !got.Quarantines() || !strings.Contains(got.Status.Message, cause) {
				return fmt.Errorf("the Maintenance is %s: %s", got.Status.Phase, got.Status.Message)
			}
			return nil
		}
	}

	m.run(enableDriver + "; echo Skip > /var/lib/diag")
	c.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %[1]s, reason: r, steps: [{reboot: {}}],
  verify: {soak: 0s, package: {image: %q, version: 2.0.0}}}}`, name, registry.Repository("gpu-test"))
	await.For(t, "a skipped test to quarantine the node", staysQuarantined("not tested: all hardware tests of a GPU were skipped"))

	m.run("echo Fail > /var/lib/diag")
	c.patch("maintenance/"+name, "{released: true}")
	await.For(t, "a failed test to reject the release", staysQuarantined("failed: memory"))
	m.run("nodeagent logs repair | grep -q test_categories")
	m.run("test ! -e /dev/nvidiactl; test -L /var/run") // the steps have changed only their own root

	m.run("umount -R /run/nvidia/driver; " + installHostDriver + "; echo Pass > /var/lib/diag")
	c.patch("maintenance/"+name, "{releaseRequests: 2}")
	await.For(t, "a pass with the host's driver to return the node", c.inService(name))
}
