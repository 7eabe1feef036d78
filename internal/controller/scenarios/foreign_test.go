package scenarios

import (
	"context"
	"fmt"
	"testing"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

// foreignWork has the patches with which another controller starts and ends its work on a node.
var foreignWork = map[string]struct{ starts, ends string }{
	"driver upgrade": {
		`{"metadata":{"labels":{"nvidia.com/gpu-driver-upgrade-state":"pod-restart-required"}}}`,
		`{"metadata":{"labels":{"nvidia.com/gpu-driver-upgrade-state":"upgrade-done"}}}`,
	},
	"MIG change":         {`{"metadata":{"labels":{"nvidia.com/mig.config.state":"pending"}}}`, `{"metadata":{"labels":{"nvidia.com/mig.config.state":null}}}`},
	"cluster-autoscaler": {`{"spec":{"taints":[{"key":"ToBeDeletedByClusterAutoscaler","effect":"NoSchedule"}]}}`, `{"spec":{"taints":null}}`},
	"Karpenter":          {`{"spec":{"taints":[{"key":"karpenter.sh/disrupted","effect":"NoSchedule"}]}}`, `{"spec":{"taints":null}}`},
}

// rebootingWork is a way to reboot a node.
type rebootingWork struct {
	start func(p *pool, node string)
	// protected is like start, but waits for the pods of runJob.
	protected func(p *pool, node string)
	waitsFor  func(p *pool, node, reason string) check
}

const protectsJobs = "podNonInterruptLabels: {matchLabels: {job: training}}"

var rebootingWorks = map[string]rebootingWork{
	"rollout": {
		start: (*pool).rollOut,
		protected: func(p *pool, node string) {
			p.label(node, "rollout", p.name)
			p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %[1]s}, spec: {nodeSelectors: {matchLabels: {rollout: %[1]s}},
  packages: {kernel: {version: 1.0.0, image: example.com/kernel, interrupt: {type: reboot}}}, %[2]s}}`, p.name, protectsJobs)
		},
		waitsFor: func(p *pool, _, reason string) check {
			return p.shows("nodewright/"+p.name, `{.status.conditions[?(@.reason=="`+reason+`")].status}`, "True")
		},
	},
	"request": {
		start:     func(p *pool, node string) { p.request(node, reboot) },
		protected: func(p *pool, node string) { p.request(node, reboot+", "+protectsJobs) },
		waitsFor: func(p *pool, node, reason string) check {
			return p.shows("maintenance/"+node, "{.status.waitingFor.reason}", reason)
		},
	},
}

func forEachRebootingWork(t *testing.T, scenario func(*pool, rebootingWork)) {
	for name, work := range rebootingWorks {
		t.Run(name, func(t *testing.T) { simulate(t, onPool(func(p *pool) { scenario(p, work) })) })
	}
}

func (p *pool) hasCordon(node string) check {
	return p.shows("node/"+node, "{.spec.unschedulable}", "true")
}

func (p *pool) hasBooted(i, times int) check {
	return func(context.Context) error {
		if got := p.Boots(i); got != times {
			return fmt.Errorf("node %s rebooted %d times, want %d", p.Name(i), got, times)
		}
		return nil
	}
}

func TestAnotherControllerStartsDuringTheDrain(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, other := range foreignWork {
		t.Run(name, func(t *testing.T) {
			forEachRebootingWork(t, func(p *pool, work rebootingWork) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				node := p.Name(0)
				unblock := p.blockDrain(node)
				work.start(p, node)
				p.awaitState("the drain", p.evicting(node))
				p.f.patch(p.t, p.f.node(p.t, node), other.starts)
				time.Sleep(time.Second)
				unblock()
				p.stays(await.All(p.hasCordon(node), p.hasBooted(0, 0)))
				p.awaitState("the wait", work.waitsFor(p, node, "OtherController"))
				p.f.patch(p.t, p.f.node(p.t, node), other.ends)
				p.awaitState("the reboot", p.hasBooted(0, 1), p.inService(node))
			})
		})
	}
}

// An agent whose Lease runs out may still read its plan.
func TestRebootStaysOnHoldWhenTheAgentFallsSilent(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: bootsIn(time.Minute)}})
		node := p.Name(0)
		p.rollOut(node)
		p.awaitState("the drain", p.shows("hostwork/"+node, "{.spec.work[0].admission.drained}", "true"))
		p.f.patch(p.t, p.f.node(p.t, node), foreignWork["MIG change"].starts)
		onHold := p.shows("hostwork/"+node, "{.spec.work[0].hold}", "OtherController")
		p.awaitState("the hold", onHold)
		p.Silence(0)
		p.awaitState("the silence", p.shows("host/"+node, `{.status.conditions[?(@.type=="Ready")].status}`, "Unknown"))
		p.stays(onHold)
	}))
}

func TestVerificationWaitsForAnotherController(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		upgrade := foreignWork["driver upgrade"]
		p.patch("fleetpolicy/default", "{healthGate: {soak: 2m}}")
		work.start(p, node)
		p.awaitState("the reboot", p.hasBooted(0, 1))
		p.f.patch(p.t, p.f.node(p.t, node), upgrade.starts)
		time.Sleep(2 * gateTimeout)
		p.stays(await.All(p.hasCordon(node), work.waitsFor(p, node, "OtherController")))
		p.f.patch(p.t, p.f.node(p.t, node), upgrade.ends)
		p.awaitState("the node to return", p.inService(node), p.hasBooted(0, 1))
	})
}

func TestCordonOfCancelledWorkOutlastsAnotherController(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		node := p.Name(0)
		p.blockDrain(node)
		request := p.request(node, reboot)
		p.awaitState("the drain", p.evicting(node))
		p.f.patch(p.t, p.f.node(p.t, node), foreignWork["driver upgrade"].starts)
		time.Sleep(time.Second)
		p.remove(request)
		p.stays(p.hasCordon(node))
		p.f.patch(p.t, p.f.node(p.t, node), foreignWork["driver upgrade"].ends)
		p.awaitState("the node to return", p.inService(node))
	}))
}

func TestIgnoredNodeStaysUncordoned(t *testing.T) {
	t.Parallel()
	for name, cordon := range map[string]func(*pool, string){
		"draining": func(p *pool, node string) { p.blockDrain(node); p.rollOut(node) },
		"in the gate": func(p *pool, node string) {
			p.patch("fleetpolicy/default", "{healthGate: {soak: 1h}}")
			p.rollOut(node)
		},
		"in a repair": func(p *pool, _ string) { p.policy(rebootsGPUs); p.breakCheck(0, gpuCheck) },
		"quarantined": func(p *pool, node string) { p.request(node, "[{quarantine: {}}]") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				node := p.Name(0)
				cordon(p, node)
				p.awaitState("the cordon", p.hasCordon(node))
				p.f.settle()
				p.label(node, nodewrightv1alpha1.IgnoreLabel, "true")
				p.patch("node/"+node, "{unschedulable: false}")
				p.stays(p.shows("node/"+node, "{.spec.unschedulable}", ""))
			}))
		})
	}
}
