package scenarios

import (
	"testing"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// rolloutState is the path of the state that the NodeWright of a pool has on a Node.
const rolloutState = `{.metadata.annotations.nodewright\.nvidia\.com/status_gpus}`

// rollOutWith is like rollOut, with further fields of the spec.
func (p *pool) rollOutWith(node, fields string) {
	p.t.Helper()
	p.label(node, "rollout", p.name)
	p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %[1]s}, spec: {%[2]s,
  nodeSelectors: {matchLabels: {rollout: %[1]s}}, packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}}}`, p.name, fields)
}

// outages lists the ways in which the controller misses some time. Each returns when the controller can see again.
var outages = map[string]func(p *pool, d time.Duration){
	"the API server is down": func(p *pool, d time.Duration) {
		p.f.sim.SetDown(true)
		time.Sleep(d)
		p.f.sim.SetDown(false)
	},
	"the controller is cut off": func(p *pool, d time.Duration) {
		p.f.sim.ControllerConn.SetFaults(memapi.Faults{Cut: true})
		time.Sleep(d)
		p.f.sim.ControllerConn.SetFaults(memapi.Faults{})
	},
	"no controller runs, and the agents reconnect after it": func(p *pool, d time.Duration) {
		p.f.sim.AgentConn.SetFaults(memapi.Faults{Cut: true})
		p.restart(d)
		time.Sleep(20 * time.Second)
		p.f.sim.AgentConn.SetFaults(memapi.Faults{})
	},
	"the fleet is Suspended, and a new leader follows": func(p *pool, d time.Duration) {
		p.f.sim.AgentConn.SetFaults(memapi.Faults{Cut: true})
		time.Sleep(d)
		p.f.sim.AgentConn.SetFaults(memapi.Faults{})
		p.restart(0)
	},
}

func TestUnobservedTimeFailsNoWork(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, outage := range outages {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.liftBudget()
				p.start(fleet.Options{Nodes: 7, Work: &fleet.Work{Takes: bootsIn(2 * time.Minute)}})
				booting, verifying, draining, rolled := p.Name(0), p.Name(1), p.Name(2), p.Name(3)
				p.request(verifying, reboot)
				p.rollOutWith(rolled, "interruptionBudget: {count: 1}")
				p.awaitState("the reboots", p.history(verifying, "Working/*"), p.shows("hostwork/"+rolled, "{.spec.work[0].admission.drained}", "true"))
				p.breakCheck(1, diskCheck)
				p.breakCheck(3, diskCheck)
				p.awaitState("the health gates", p.history(verifying, "Verifying/*"), p.shows("hostwork/"+rolled, "{.status.work[0].status}", "complete"))
				unblock := p.blockDrain(draining)
				p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s},
  spec: {nodeName: %[1]s, reason: test, steps: [{reboot: {}}], drainConfig: {timeout: 10m}}}`, draining)
				p.request(booting, reboot)
				p.awaitState("the work", p.evicting(draining), p.history(booting, "Working/*"))
				time.Sleep(10 * time.Second)
				must.NoError(p.t, p.KillNode(p.t.Context(), 0))

				outage(p, 40*time.Minute)
				time.Sleep(4 * time.Minute)
				must.NoError(p.t, await.All(p.history(booting, "Working/*"), p.history(verifying, "Verifying/*"), p.history(draining, "Draining/*"),
					p.shows("node/"+rolled, rolloutState, string(nodewrightv1alpha1.StatusInProgress)))(p.t.Context()))
				unblock()
				must.NoError(p.t, p.ClearCheck(p.t.Context(), 1, diskCheck))
				must.NoError(p.t, p.ClearCheck(p.t.Context(), 3, diskCheck))
				must.NoError(p.t, p.RestoreNode(p.t.Context(), 0))
				p.awaitState("the work to succeed", p.history(booting, rebooted), p.history(verifying, rebooted), p.history(draining, rebooted),
					p.rolloutIs(nodewrightv1alpha1.StatusComplete))
			}))
		})
	}
}

func TestUnobservedTimeAbortsNoRollout(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string]string{
		"drain":          "drainConfig: {timeout: 10m, onTimeout: Abort}",
		"protected pods": "podNonInterruptLabels: {matchExpressions: [{key: none, operator: DoesNotExist}]}, podNonInterruptConfig: {timeout: 10m, onTimeout: Abort}",
	} {
		t.Run(name, func(t *testing.T) {
			simulateAllTimers(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				node := p.Name(0)
				p.blockDrain(node)
				p.rollOutWith(node, fields)
				time.Sleep(2 * time.Minute)
				p.restart(20 * time.Minute)
				time.Sleep(7 * time.Minute)
				const outcome = "{.spec.work[0].admission.outcome}"
				must.NoError(p.t, p.shows("hostwork/"+node, outcome, "")(p.t.Context()))
				time.Sleep(3 * time.Minute)
				must.NoError(p.t, p.shows("hostwork/"+node, outcome, "Aborted")(p.t.Context()))
			}))
		})
	}
}

func TestBrokenNodesTimeOutUnderARestartingController(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulateAllTimers(t, onPool(func(p *pool) {
		p.liftBudget()
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{Takes: bootsIn(2 * time.Minute)}})
		dead, harmed, rolled := p.Name(0), p.Name(1), p.Name(2)
		p.request(dead, reboot)
		p.request(harmed, reboot)
		p.rollOut(rolled)
		p.awaitState("the reboots", p.history(dead, "Working/*"), p.history(harmed, "Working/*"), p.shows("hostwork/"+rolled, "{.spec.work[0].admission.drained}", "true"))
		time.Sleep(10 * time.Second)
		must.NoError(p.t, p.KillNode(p.t.Context(), 0))
		p.breakCheck(1, diskCheck)
		must.NoError(p.t, p.KillNode(p.t.Context(), 2))
		for range 15 {
			p.restart(90 * time.Second)
			time.Sleep(5 * time.Minute)
		}
		must.NoError(p.t, await.All(p.history(dead, timedOut), p.history(harmed, "Quarantined/StepsFailed reboot=NotVerified"),
			p.shows("node/"+rolled, rolloutState, string(nodewrightv1alpha1.StatusErroring)))(p.t.Context()))
	}))
}

func TestStepReachesItsAgentAfterALongOutage(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.f.sim.AgentConn.SetFaults(memapi.Faults{Cut: true})
		p.request(node, reboot)
		p.awaitState("the step", p.shows("hostwork/"+node, "{.spec.work[0].maintenance.name}", node))
		p.restart(planner.AdmissionTime + time.Hour)
		p.f.sim.AgentConn.SetFaults(memapi.Faults{})
		p.awaitState("the reboot", p.history(node, rebooted))
		p.assertBoots(1)
	}))
}
