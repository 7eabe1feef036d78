package scenarios

import (
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestHoldKeepsAReimagedNode(t *testing.T) {
	t.Parallel()
	for name, absent := range map[string]bool{"the name is absent for a while": true, "the Node is replaced between two leaders": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				node := p.Name(0)
				hold := p.request(node, "[{hold: {}}]")
				onHold := await.All(p.history(node, "OnHold/AwaitsRelease hold="), p.TakesPods(node, false))
				p.awaitState("the hold", onHold)
				reimage := func() {
					p.Fleet.Stop()
					p.remove("node/" + node)
					must.NoError(p.t, client.IgnoreNotFound(p.Client.Delete(p.t.Context(), named("lease/"+fettlev1alpha1.LeaseNamespace+"/"+node))))
					time.Sleep(5 * time.Second)
				}
				rejoin := func() {
					p.Fleet = p.f.sim.StartFleet(fleet.Options{Nodes: 1, Prefix: p.name + "-", Work: &fleet.Work{}})
				}
				if absent {
					reimage()
					p.awaitState("the hold to wait", p.history(node, "OnHold/AwaitsNode hold="))
					p.restart(2 * time.Hour)
					p.f.settle()
					rejoin()
				} else {
					replaced := make(chan struct{})
					time.AfterFunc(time.Second, func() {
						defer close(replaced)
						reimage()
						rejoin()
					})
					p.restart(time.Minute)
					<-replaced
				}
				p.awaitState("the hold to take the new Node", onHold, p.shows(hold, "{.status.nodeUID}", string(p.f.node(p.t, node).UID)))
				p.stays(onHold)

				p.breakCheck(0, diskCheck)
				p.patch(hold, "{released: true}")
				verifying := await.All(p.history(node, "Verifying/*"), p.TakesPods(node, false))
				p.awaitState("the verification", verifying)
				p.stays(verifying)
				must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, diskCheck))
				p.awaitState("the release", p.history(node, "Succeeded/Verified hold=Succeeded"), p.inService(node))
			}))
		})
	}
}

func TestHoldWithoutItsNodeBlocksNothingAndCanBeEnded(t *testing.T) {
	t.Parallel()
	for _, end := range []string{"released", "cancelled", "deleted"} {
		t.Run(end, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				gone, other := p.Name(0), p.Name(1)
				p.policy("limits: {maxActive: 1}", "rules: [{name: gpu, when: [{check: "+gpuCheck+"}], steps: [{hold: {}}]}]")
				p.breakCheck(0, gpuCheck)
				p.awaitState("the hold", p.history(gone, "OnHold/*"))
				p.deleteNode(0)
				p.breakCheck(1, gpuCheck)
				p.awaitState("the next repair", p.history(gone, "OnHold/AwaitsNode *"), p.history(other, "OnHold/AwaitsRelease *"))
				if end == "deleted" {
					p.remove(p.only(gone))
					return
				}
				p.patchOpen(gone, "{"+end+": true}")
				p.awaitState("the end", p.history(gone, "Cancelled/NodeGone hold=Stopped"), p.shows(p.only(gone), "{.metadata.finalizers}", ""))
			}))
		})
	}
}
