package fleet

import "testing"

func TestRolloutIsDoneWithoutItsQuarantinedNode(t *testing.T) {
	o := cluster(t, inQuarantine(`nodeWrights: [{metadata: {name: nw}, status: {status: complete, completeNodes: 1/2, nodeStatus: {a: blocked},
  conditions: [{type: Ready, status: "True"}, {type: NodesQuarantined, reason: NodesQuarantined, status: "True", message: "skipped: a"}]}}]`)...)
	r, _ := o.Rollout("nw")
	if !r.Done || r.Waits[0].NeedsPerson {
		t.Errorf("got %+v, want a rollout that is done and needs no person", r)
	}
	inOrder(t, r.Headline(), "1 of 2 nodes complete", "skipped: a")
	x, _ := o.WhyNode("a", hints)
	inOrder(t, x.flat(), "State: Quarantined", "NodeQuarantined")
	x, _ = o.WhyNodeWright("nw", hints)
	checkedCommands(t, &x)
}
