package plugin

import (
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/test/must"
)

func (c *cluster) mustKubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := c.Kubectl(t.Context(), args...)
	must.NoError(t, err)
	return strings.TrimSpace(out)
}

func TestPauseAll(t *testing.T) {
	t.Parallel()
	c := exclusive(t)
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin", "../../../deploy/repair/repairpolicy.yaml"))
	c.mustKubectl(t, "create", "clusterrolebinding", "ann", "--clusterrole=fettle-on-call", "--user=ann")
	c.mustKubectl(t, "delete", "fleetpolicy/default")
	onCall, err := c.KubeconfigFor("ann")
	must.NoError(t, err)
	expect := func(t *testing.T, kind, path, want string) {
		t.Helper()
		if got := c.mustKubectl(t, "get", kind, "--show-managed-fields", "--output=jsonpath="+path); got != want {
			t.Errorf("%s of %s: got %q, want %q", path, kind, got, want)
		}
	}

	t.Run("mistakes and dry runs change nothing", func(t *testing.T) {
		for line, want := range map[string]string{
			"pause --all": "--reason is required", "pause a --all --reason=r": "either", "pause a --reason=r": "needs --all", "resume": "either",
			"pause --all --reason=" + strings.Repeat("x", 513): "at most 512",
		} {
			expectCode(t, c.run(t, strings.Fields(line+" -y")...), 64, want)
		}
		contains(t, mustAs(t, onCall, "pause", "--all", "--reason=r", "--dry-run").Stdout, "(dry run)")
		contains(t, mustAs(t, onCall, "resume", "--all").Stdout, "(no change)")
		expect(t, "fleetpolicies", "{.items}", "[]")
	})
	t.Run("the first pause needs no policy, and survives syncs", func(t *testing.T) {
		mustAs(t, onCall, "pause", "--all", "--reason=first", "--timeout=3m", "-y")
		contains(t, c.run(t, "pause", "--all", "--reason=second", "-y").Stderr, "already paused: first (by ann, since 2")
		expect(t, "fleetpolicy/default", "{.metadata.managedFields[?(@.fieldsV1.f:spec.f:pause)].manager}", "fettle-pause") // Flux removes what kubectl* owns
		for _, flags := range []string{"", "--server-side", "--server-side --force-conflicts --field-manager=kustomize-controller"} {
			c.mustKubectl(t, strings.Fields("apply --filename=../../../deploy/rollouts/fleetpolicy.yaml "+flags)...)
		}
		expect(t, "fleetpolicy/default", "{.spec.pause.reason} {.spec.disruption.maxUnavailable}", "first 10%")
	})
	t.Run("pauses by name are separate", func(t *testing.T) {
		c.apply(t, tuningOn("none", ""))
		c.outputOf(t, "pause", "none", "-y")
		mustAs(t, onCall, "repairs", "pause", "default", "-y")
		mustAs(t, onCall, "resume", "--all", "-y")
		expect(t, "fleetpolicy/default", "{.spec.pause}", "")
		expect(t, "nodewright/none", `{.metadata.annotations.nodewright\.nvidia\.com/pause}`, "true")
		expect(t, "repairpolicy/default", "{.spec.paused}", "true")
		mustAs(t, onCall, "repairs", "resume", "default", "-y")
		expect(t, "repairpolicy/default", "{.spec.paused}", "")
	})
	t.Run("the confirmation of an earlier pause does not count", func(t *testing.T) {
		c.outputOf(t, "pause", "--all", "--reason=earlier", "-y")
		c.controller.Kill()
		for _, line := range []string{"resume", "pause --reason=later"} {
			if r := c.run(t, strings.Fields(line+" --all --timeout=1ms -y")...); r.Code != 3 || r.Stdout != "" {
				t.Errorf("%s: %s", line, r)
			}
		}
	})
}
