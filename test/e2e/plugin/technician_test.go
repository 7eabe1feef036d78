package plugin

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestTechnicianOnlyReleasesWithVerification(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const user = "tess"
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	c.mustKubectl(t, "create", "clusterrolebinding", user, "--clusterrole=fettle-technician", "--user="+user)
	kubeconfig, err := c.KubeconfigFor(user)
	must.NoError(t, err)
	run := func(args ...string) result { return finish(t, command(t, kubeconfig, args...)) }

	f := c.addNodes(t, "workshop", fleet.Options{Nodes: 1, GPUs: 2})
	node := f.Name(0)
	lost := fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1))
	must.NoError(t, f.SetCheck(t.Context(), 0, lost))
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: workshop}, spec: {nodeName: `+node+`, reason: smoke,
  steps: [{quarantine: {}}], verify: {soak: 0s, timeout: 10s}}}`)
	c.awaitOutput(t, []string{"ticket", node}, "Quarantined")
	await.For(t, "the role and its policy are active", func(context.Context) error {
		if r := run("release", node, "--force", "--dry-run"); !strings.Contains(r.Stderr, "fettle-on-call") {
			return errors.New(r.String())
		}
		return nil
	})

	for _, args := range [][]string{{"ticket"}, {"ticket", node}} {
		r := run(args...)
		expectCode(t, r, 0, node, "GPULost")
		if strings.Contains(r.Stderr, "may not") {
			t.Errorf("%v lacks a permission: %s", args, r)
		}
	}
	expectCode(t, run("release", node, "--force", "-y"), 1, "only release a node with verification")
	expectCode(t, run("reboot", node, "--reason=r", "-y"), 1, "may not create maintenances")
	expectCode(t, run("release", node, "--wait", "-y"), 2, "stays in quarantine")
	c.expectNode(t, f, 0, true, 0)
	must.NoError(t, f.ClearCheck(t.Context(), 0, lost.Check))
	expectCode(t, run("release", node, "--reason=reseated", "--wait", "-y"), 0)
	c.expectNode(t, f, 0, false, 0)

	c.outputOf(t, "hold", node, "--reason=cables", "--wait", "-y")
	expectCode(t, run("cancel", node, "-y"), 1, "only release a node with verification")
	expectCode(t, run("release", node, "--wait", "-y"), 0)
	c.expectNode(t, f, 0, false, 0)

	must.NoError(t, f.SetCheck(t.Context(), 0, fleet.Failure("kernel-log", "HardwareError")))
	must.NoError(t, f.ClearCheck(t.Context(), 0, "kernel-log"))
	expectCode(t, run("release", node, "-y"), 1, "is not quarantined", "fettle-on-call")
}
