package plugin

import (
	"context"
	"os"
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestReviewOfADryRun(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "review"
	shipped, err := os.ReadFile("../../../deploy/repair/repairpolicy.yaml")
	must.NoError(t, err)
	c.apply(t, strings.NewReplacer("name: default", "name: "+pool, "kubernetes.io/os: linux", "pool: "+pool).Replace(string(shipped)))
	t.Cleanup(func() { _, _ = c.Kubectl(context.Background(), "delete", "repairpolicy", pool) })
	f := c.addNodes(t, pool, fleet.Options{Nodes: 4, GPUs: 8})
	reset := fleet.Failure("gpu-xid", "XidResetRequired", "0000:1b:00.0")
	for i, check := range []fettlev1alpha1.HostCheck{reset, reset, reset, fleet.Failure("bmc", "FanFailed", "FAN3")} {
		must.NoError(t, f.SetCheck(t.Context(), i, check))
		must.NoError(t, f.ClearCheck(t.Context(), i, check.Check))
		c.awaitOutput(t, []string{"faults", f.Name(i)}, check.Reason, check.Subjects[0], "Recovered")
	}

	contains(t, c.outputOf(t, "repairs", "list"), "run: kubectl fettle faults")
	list := c.outputOf(t, "faults")
	contains(t, list, "records go back to", "incident on", "would reboot (review/gpu-reboot)", "review/service-part applies only after 5m")
	contains(t, c.outputOf(t, "faults", "-o", "wide"), "\n"+f.Name(0), "\n"+f.Name(2))
	contains(t, c.outputOf(t, "faults", f.Name(0), "-o", "json"), `"outcome": "WouldRepair"`, `"endedBy": "Recovered"`)
	contains(t, c.outputOf(t, "history", "--since=7d", "-o", "wide"), "\nXidResetRequired ", "\nFanFailed ")
	contains(t, c.outputOf(t, "history", f.Name(3)), "FanFailed", "FAN3")
	failsInOneLine(t, c.Kubeconfig(), []string{"faults", "nope"}, `node "nope" does not exist`)
}

func TestHistoryOfAFaultThatOnlyTaints(t *testing.T) {
	t.Parallel()
	c := shared(t)
	const pool = "taint-only"
	f := c.addNodes(t, pool, fleet.Options{Nodes: 1, GPUs: 1})
	node := f.Name(0)
	c.apply(t, networkRuleOn(pool))
	c.outputOf(t, "wait", node)
	must.NoError(t, f.SetCheck(t.Context(), 0, fleet.Failure("cni-config", "CNIConfigInvalid")))
	c.awaitOutput(t, []string{"faults", node}, "Open", "no new pods for")
	must.NoError(t, f.ClearCheck(t.Context(), 0, "cni-config"))
	c.awaitOutput(t, []string{"faults", node}, "CNIConfigInvalid", "Recovered", "no new pods for", "1 fault on 1 node")
	contains(t, c.outputOf(t, "history", "-o", "wide"), "\nCNIConfigInvalid ")
}
