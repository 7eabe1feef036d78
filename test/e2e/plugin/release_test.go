package plugin

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestReleaseOfAnUnchangedPart(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	const technician, onCall, unchanged = "tess", "olga", "has the same serial number"
	rights, err := os.ReadFile("../../../deploy/plugin/rights.yaml")
	must.NoError(t, err)
	c.apply(t, string(rights))
	c.mustKubectl(t, "create", "clusterrolebinding", technician, "--clusterrole=fettle-technician", "--user="+technician)
	c.mustKubectl(t, "create", "clusterrolebinding", onCall, "--clusterrole=fettle-on-call", "--user="+onCall)
	runAs := func(user string, args ...string) result {
		kubeconfig, err := c.KubeconfigFor(user)
		must.NoError(t, err)
		return finish(t, command(t, kubeconfig, args...))
	}
	f := c.addNodes(t, "same-part", fleet.Options{Nodes: 2, GPUs: 2})
	hideFault := func(i int) string {
		must.NoError(t, f.SetCheck(t.Context(), i, fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1))))
		must.NoError(t, f.ClearCheck(t.Context(), i, "gpu-xid"))
		return f.Name(i)
	}

	first := hideFault(0)
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: `+first+`}, spec: {nodeName: `+first+`, reason: xid,
  steps: [{quarantine: {}}], verify: {soak: 0s, timeout: 10s}}}`)
	c.awaitOutput(t, []string{"ticket", first}, "Quarantined")
	await.For(t, "the admission policy is active", func(context.Context) error {
		if r := runAs(technician, "release", first, "--dry-run", "--force"); !strings.Contains(r.Stderr, "only release a node with verification") {
			return errors.New(r.String())
		}
		return nil
	})
	expectCode(t, runAs(technician, "release", first), 1, "GPU "+fleet.GPUAddress(1)+" has not changed since XidFatal", unchanged, "Continue?")
	expectCode(t, runAs(technician, "release", first, "--wait", "-y"), 0, unchanged)
	c.expectNode(t, f, 0, false, 0)
	inOrder(t, c.outputOf(t, "history", first), "RELEASED-BY", "Quarantined (released)", technician)
	contains(t, c.outputOf(t, "history", first, "-o", "json"), `"releasedBy": "`+technician+`"`)

	// Without a quarantine, the name is on the Host.
	second := hideFault(1)
	expectCode(t, runAs(onCall, "release", second, "--wait", "-y"), 0, unchanged)
	contains(t, c.outputOf(t, "history", second), "released by "+onCall)
}
