package scenarios

import (
	"testing"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

func TestNodeWhoseDrainTimedOutIsRepairedWhenEmpty(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		const timedOut = "Quarantined/DrainTimedOut reboot=TimedOut"
		p.liftBudget()
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: curedByAnyStep}})
		p.policy("drainConfig: {timeout: 2m}", rebootsGPUs)
		var unblock []func()
		for i := range 2 {
			unblock = append(unblock, p.blockDrain(p.Name(i)))
			p.breakCheck(i, gpuCheck)
			p.awaitState("the quarantine", p.history(p.Name(i), timedOut))
		}
		node := p.Name(0)
		p.stays(p.history(node, timedOut))
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")

		end := p.forbidUncordon(node)
		unblock[0]()
		p.awaitState("the reboot", p.history(node, timedOut, "Verifying/*"))
		end()
		p.awaitState("the repair", p.history(node, timedOut, rebooted), p.inService(node))

		must.NoError(p.t, p.ClearCheck(p.t.Context(), 1, gpuCheck))
		unblock[1]()
		p.awaitState("the node that needs no repair", p.history(p.Name(1), timedOut), p.inService(p.Name(1)))
		p.assertBoots(1, 0)
	}))
}

func TestUrgentRepairOvertakesAPlannedRequestOnItsNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: curedByAnyStep}})
		node := p.Name(0)
		p.apply(`{apiVersion: v1, kind: Pod, metadata: {namespace: default, name: job, labels: {app: training}}, spec: {nodeName: %s, containers: [{name: job, image: job}]}}`, node)
		p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: update},
  spec: {nodeName: %s, reason: test, steps: %s, podNonInterruptLabels: {matchLabels: {app: training}}}}`, node, reboot)
		p.awaitState("the wait for the job", p.history(node, "Draining/?* reboot="))
		p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{restartUnits: {units: [nvidia-persistenced]}}]}]")
		p.breakCheck(0, gpuCheck)
		p.awaitState("the repair", p.history(node, restarted, "Draining/*"))
	}))
}
