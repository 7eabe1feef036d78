package why

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestWhyNodeIsDown(t *testing.T) {
	type texts = []string
	for name, test := range map[string]struct{ changes, want texts }{
		"planned": {texts{fleettest.Admitted, fleettest.Applying, fleettest.Rebooting}, texts{"State: Updating", "downtime  Rebooting: planned; due back by 2026-01-01T12:14:10Z", "!ssh", "!Restart the agent"}},
		"overdue": {texts{fleettest.Admitted, fleettest.Applying, fleettest.Rebooting, fleettest.MuchLater}, texts{"State: NotReady (RebootOverdue, from nodewright/w)", "package p", "systemctl status kubelet"}},
		"dead":    {nil, texts{"State: NotReady (NodeStatusUnknown", "not Ready for 30s", "systemctl status kubelet", "!downtime", "!agent pod"}},
	} {
		t.Run(name, func(t *testing.T) {
			x, _ := Node(fleettest.Cluster(t, append(texts{fleettest.Workloads, fleettest.Unreachable, fleettest.Marked}, test.changes...)...), "a", fleettest.Hints)
			checkedCommands(t, &x)
			fleettest.InOrder(t, x.flat(), test.want...)
		})
	}
}
