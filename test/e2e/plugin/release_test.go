package plugin

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// TestReleaseOfAnUnchangedPart starts with the roles and admission policies of 0.5.0, and then upgrades them.
func TestReleaseOfAnUnchangedPart(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	const technician, onCall, unchanged = "tess", "olga", "has the same serial number"
	old, err := exec.CommandContext(t.Context(), "git", "show", "44fdc58c:deploy/plugin/rights.yaml").Output()
	must.NoError(t, err)
	c.apply(t, string(old))
	c.mustKubectl(t, "create", "clusterrolebinding", technician, "--clusterrole=fettle-technician", "--user="+technician)
	c.mustKubectl(t, "create", "clusterrolebinding", onCall, "--clusterrole=fettle-on-call", "--user="+onCall)
	runAs := func(user string, args ...string) result {
		kubeconfig, err := c.KubeconfigFor(user)
		must.NoError(t, err)
		return finish(t, command(t, kubeconfig, args...))
	}
	f := c.addNodes(t, "same-part", fleet.Options{Nodes: 3, GPUs: 2})
	hideFault := func(i int) string {
		must.NoError(t, f.SetCheck(t.Context(), i, fleet.Failure("gpu-xid", "XidFatal", fleet.GPUAddress(1))))
		must.NoError(t, f.ClearCheck(t.Context(), i, "gpu-xid"))
		return f.Name(i)
	}
	quarantine := func(node string) {
		c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: `+node+`}, spec: {nodeName: `+node+`, reason: xid,
  steps: [{quarantine: {}}], verify: {soak: 0s, timeout: 10s}}}`)
		c.awaitOutput(t, []string{"ticket", node}, "Quarantined")
	}
	awaitRelease := func(node, what string, done func(result) bool, flags ...string) {
		await.For(t, what, func(context.Context) error {
			if r := runAs(technician, append([]string{"release", node, "--dry-run"}, flags...)...); !done(r) {
				return errors.New(r.String())
			}
			return nil
		})
	}

	first := hideFault(0)
	second := hideFault(1)
	quarantine(first)
	quarantine(second)
	awaitRelease(first, "the old policy is active", func(r result) bool { return strings.Contains(r.Stderr, "only release a node with verification") }, "--force")
	expectCode(t, runAs(technician, "release", first, "--wait", "-y"), 0, unchanged, "will not have your name")
	c.expectNode(t, f, 0, false, 0)
	if history := c.outputOf(t, "history", first); strings.Contains(history, "RELEASED-BY") {
		t.Errorf("a release without a name has one:\n%s", history)
	}

	current, err := os.ReadFile("../../../deploy/plugin/rights.yaml")
	must.NoError(t, err)
	c.apply(t, string(current))
	awaitRelease(second, "the new policy is active", func(r result) bool { return r.Code == 0 && !strings.Contains(r.Stderr, "your name") })
	expectCode(t, runAs(technician, "release", second), 1, "GPU "+fleet.GPUAddress(1)+" has not changed since XidFatal", unchanged, "Continue?")
	expectCode(t, runAs(technician, "release", second, "--wait", "-y"), 0, unchanged)
	inOrder(t, c.outputOf(t, "history", second), "RELEASED-BY", "Quarantined (released)", technician)
	contains(t, c.outputOf(t, "history", second, "-o", "json"), `"releasedBy": "`+technician+`"`)

	// Without a quarantine, the name is on the Host.
	third := hideFault(2)
	expectCode(t, runAs(onCall, "release", third, "--wait", "-y"), 0, unchanged)
	contains(t, c.outputOf(t, "history", third), "released by "+onCall)
}
