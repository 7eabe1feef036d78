package plugin

import (
	"context"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/browser"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// userWith returns the kubeconfig of a user who has only one ClusterRole of the chart, and the same name.
func (c *cluster) userWith(t *testing.T, role string) string {
	t.Helper()
	c.mustKubectl(t, "create", "clusterrolebinding", role, "--clusterrole="+role, "--user="+role)
	await.For(t, role+" applies", func(ctx context.Context) error {
		_, err := c.Kubectl(ctx, "auth", "can-i", "list", "maintenances.fettle.dev", "--as="+role)
		return err
	})
	kubeconfig, err := c.KubeconfigFor(role)
	must.NoError(t, err)
	return kubeconfig
}

func TestUIWithTheRolesOfTheChart(t *testing.T) {
	t.Parallel()
	c := exclusive(t) // the totals are those of all nodes
	must.NoError(t, c.Apply(t.Context(), "../../../deploy/plugin"))
	f := c.addNodes(t, "hall", fleet.Options{Nodes: 4, GPUs: 8})
	node := f.Name(0)
	c.apply(t, tuningOn("hall", ""))
	c.outputOf(t, "wait", "nodewright/hall")
	must.NoError(t, f.SetCheck(t.Context(), 1, fleet.Failure("bmc", "FanFailed", "FAN3")))
	c.outputOf(t, "silence", f.Name(1), "FanFailed", "--part=FAN3", "--comment=unused", "-y")
	lost := fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(1))
	must.NoError(t, f.SetCheck(t.Context(), 0, lost))
	c.apply(t, `{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: hall}, spec: {nodeName: `+node+`, reason: smoke,
  steps: [{quarantine: {}}], verify: {soak: 0s}}}`)
	c.awaitOutput(t, []string{"ticket", node}, "Quarantined")

	var histories []*browser.Page
	for _, role := range []struct {
		name, omitted   string
		cells, rollouts int
	}{
		{"fettle-viewer", "", 4, 1},
		{"fettle-technician", "rollouts, readiness rules, Operations.", 4, 0},
		{"fettle-repair-author", "nodes, rollouts, the FleetPolicy, readiness rules, Operations, silences.", 0, 0},
	} {
		p := browser.Open(t, startUI(t, c.userWith(t, role.name)).String())
		p.AwaitText("#connection", "Live")
		p.AwaitCount("#map [role=option]", role.cells)
		p.AwaitCount("#map .silenced", min(role.cells, 1))
		p.AwaitCount("#rollouts", role.rollouts)
		p.AwaitCount("#repairs [data-key=open] .command", min(role.cells, 1)) // ticket needs the Nodes
		if _, omitted, _ := strings.Cut(p.Text("#omitted"), ": "); omitted != role.omitted {
			t.Errorf("the page of %s omits %q, want %q", role.name, omitted, role.omitted)
		}
		p.Do(chromedp.Click("#views [data-key=tickets]"), chromedp.Click("#tickets a"))
		p.AwaitText("#sheet", node, "Quarantined", "GPULost")
		p.AwaitCount(".slot", 16)
		p.AwaitText(".slot.faulty", fleet.GPUAddress(1))
		p.Do(chromedp.Click("#views [data-key=history]"))
		p.AwaitText("#days", "GPU hours lost per day")
		if role.omitted == "" {
			p.AwaitText(".gaps", "has recorded outages without a pause only since") // from the controller's Lease
		}
		if role.cells > 0 {
			histories = append(histories, p)
		}
		requests, err := c.Requests()
		must.NoError(t, err)
		if writes := requests.By(role.name).Writes(); len(writes) > 0 {
			t.Errorf("the page of %s wrote:\n%s", role.name, writes)
		}
	}

	// The totals stop growing when the node is back.
	must.NoError(t, f.ClearCheck(t.Context(), 0, lost.Check))
	c.outputOf(t, "release", node, "--wait", "-y")
	printedTotal := regexp.MustCompile(`GPU hours lost: (\S+)`)
	for _, p := range histories {
		await.That(t, "the page has the total of history", func() bool {
			return printedTotal.FindStringSubmatch(c.outputOf(t, "history"))[1] == p.Text("[data-key='GPU hours lost'] .value")
		})
	}
}
