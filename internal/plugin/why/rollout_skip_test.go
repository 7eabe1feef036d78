package why

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
)

func TestRolloutIsDoneWithoutItsQuarantinedNode(t *testing.T) {
	o := fleettest.Cluster(t, fleettest.InQuarantine(`nodeWrights: [{metadata: {name: nw}, status: {status: complete, completeNodes: 1/2, nodeStatus: {a: blocked},
  conditions: [{type: Ready, status: "True"}, {type: NodesQuarantined, reason: NodesQuarantined, status: "True", message: "skipped: a"}]}}]`)...)
	r, _ := o.Rollout("nw")
	if !r.Done || r.Waits[0].NeedsPerson {
		t.Errorf("got %+v, want a rollout that is done and needs no person", r)
	}
	fleettest.InOrder(t, Headline(&r), "1 of 2 nodes complete", "skipped: a")
	x, _ := Node(o, "a", fleettest.Hints)
	fleettest.InOrder(t, x.flat(), "State: Quarantined", "NodeQuarantined")
	x, _ = NodeWright(o, "nw", fleettest.Hints)
	checkedCommands(t, &x)
}
