package scenarios

import (
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const onHold, holdEnded = "OnHold/AwaitsRelease hold=", "Succeeded/Verified hold=Succeeded"

func TestRebootOnHold(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*pool){
		"the node stays cordoned and needs no budget": rebootsOnHold,
		"a release waits for the reboot":              releasesDuringAReboot,
		"an uncordon makes the hold drain again":      uncordonsDuringAReboot,
		"repairs and older requests wait":             keepsOtherWorkOffAHold,
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", "{healthGate: {soak: 2m}, podNonInterruptLabels: {matchLabels: {job: long}}}")
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				scenario(p)
			}))
		})
	}
}

func (p *pool) holdFirstNode() (hold string) {
	hold = p.request(p.Name(0), "[{hold: {}}]")
	p.awaitState("the hold", p.history(p.Name(0), onHold))
	return hold
}

func (p *pool) rebootFirstNode(name, urgency string) {
	p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %s, reason: test, urgency: %s, steps: %s}}`,
		name, p.Name(0), urgency, reboot)
}

func rebootsOnHold(p *pool) {
	node := p.Name(0)
	hold := p.holdFirstNode()
	p.patch("node/"+p.Name(1), "{unschedulable: true}") // exceeds the budget
	var uncordoned atomic.Bool
	versions, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
	must.NoError(p.t, err)
	go func() {
		for e := range versions.ResultChan() {
			if n, ok := e.Object.(*corev1.Node); ok && !n.Spec.Unschedulable {
				uncordoned.Store(true)
			}
		}
	}()
	p.rebootFirstNode("first", "Planned")
	p.awaitState("the first reboot", p.history(node, onHold, rebooted))
	p.rebootFirstNode("second", "Urgent")
	p.assertAfter(10*time.Minute, p.history(node, onHold, rebooted, rebooted))
	p.assertBoots(2, 0)
	if uncordoned.Load() {
		p.t.Error("the node was uncordoned")
	}
	p.patch(hold, "{released: true}")
	p.awaitState("the release", p.history(node, holdEnded, rebooted, rebooted), p.inService(node))
}

func releasesDuringAReboot(p *pool) {
	node := p.Name(0)
	hold := p.holdFirstNode()
	p.rebootFirstNode("reboot", "Planned")
	p.awaitState("the reboot", p.history(node, onHold, "Verifying/*"))
	p.patch(hold, "{released: true}")
	p.stays(p.TakesPods(node, false))
	p.awaitState("both to end", p.history(node, holdEnded, rebooted), p.inService(node))
	p.assertBoots(1)
}

func uncordonsDuringAReboot(p *pool) {
	node := p.Name(0)
	p.holdFirstNode()
	p.rebootFirstNode("reboot", "Planned")
	p.awaitState("the reboot", p.history(node, onHold, "Verifying/*"))
	p.patch("node/"+node, "{unschedulable: false}")
	unblock := p.blockDrain(node)
	p.awaitState("the drain", p.history(node, "Draining/* hold=", rebooted), p.evicting(node))
	unblock()
	p.awaitState("the hold", p.history(node, onHold, rebooted), p.TakesPods(node, false))
}

func keepsOtherWorkOffAHold(p *pool) {
	node := p.Name(0)
	p.pauseFleet()
	p.rebootFirstNode("older", "Planned")
	p.f.settle()
	p.patch(p.request(node, "[{hold: {}}]"), "{urgency: Urgent}")
	p.f.settle()
	p.resumeFleet()
	p.awaitState("the hold", p.history(node, onHold, "Waiting/NodeOnHold"))
	p.policy(rebootsGPUs)
	p.breakCheck(0, gpuCheck)
	time.Sleep(10 * time.Minute)
	p.assertBoots(0)
}
