package scenarios

import (
	"context"
	"fmt"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const rebootInterrupt = "interrupt: {type: reboot}"

// startUnbudgeted starts three nodes, of which a quarantined one cannot spend the budget.
func (p *pool) startUnbudgeted(work fleet.Work) {
	p.liftBudget()
	p.start(fleet.Options{Nodes: 3, LeaseInterval: time.Minute, Work: &work})
}

// installKernel applies a NodeWright for the whole pool, with more fields for its package and its spec.
func (p *pool) installKernel(name, pkg, spec string) {
	p.t.Helper()
	p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s},
  spec: {packages: {kernel: {version: 1.0.0, image: example.com/kernel, %s}}, %s}}`, name, pkg, spec)
}

func (p *pool) changeKernel(fields string) {
	p.patch("nodewright/"+p.name, "{packages: {kernel: {"+fields+"}}}")
	time.Sleep(5 * time.Minute)
}

func (p *pool) quarantineFirst() (release func()) {
	p.t.Helper()
	name := p.request(p.Name(0), "[{quarantine: {}}]")
	p.awaitState("the quarantine", p.shows(name, "{.status.phase}", "Quarantined"))
	return func() { p.patch(name, "{released: true}") }
}

func (p *pool) isCompleteOn(name, nodes string) check {
	return p.shows("nodewright/"+name, `{.status.status} {.status.completeNodes} {.status.conditions[?(@.type=="Ready")].status}`, "complete "+nodes+" True")
}

func (p *pool) skips(name string, i int) check {
	return p.contains("nodewright/"+name, `{.status.conditions[?(@.type=="NodesQuarantined")].message}`, p.Name(i))
}

func (p *pool) skipsFirst(name string) check {
	return await.All(p.isCompleteOn(name, "2/3"), p.skips(name, 0))
}

// unlessSkipped also passes if a quarantine, or a repair that waits for its approval, keeps the pool's rollout or a request off a node.
func (p *pool) unlessSkipped(i int, progress check) check {
	return func(ctx context.Context) error {
		leftToRepair := p.shows("nodewright/"+p.name, `{.status.conditions[?(@.type=="PolicyHolds")].reason}`, "MaintenanceOpen")
		if p.skips(p.name, i)(ctx) == nil || leftToRepair(ctx) == nil || p.history(p.Name(i), "Waiting/NodeQuarantined", "Quarantined/*")(ctx) == nil {
			return nil
		}
		return progress(ctx)
	}
}

func TestRolloutsCompleteWithoutAQuarantinedNodeWhichCatchesUp(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{})
		release := p.quarantineFirst()
		p.f.create(p.t, batchedPolicy("batched"))
		p.installKernel(p.name, rebootInterrupt+", configMap: {a: old}", "priority: 1, sequencing: all, deploymentPolicy: batched")
		p.installKernel("live", "", "priority: 2")
		p.assertAfter(10*time.Minute, p.skipsFirst(p.name), p.skipsFirst("live"))
		p.assertBoots(0, 1, 1)
		for name, batches := range view.BatchesIn(p.f.get(p.t, p.name)) {
			if !batches.Fresh() {
				p.t.Errorf("the batches of %s were not reset: %+v", name, batches)
			}
		}
		p.changeKernel("configMap: {a: new}")
		p.restart(time.Minute)
		p.assertAfter(5*time.Minute, p.skipsFirst(p.name), p.hasBooted(0, 0), p.shows("hostwork/"+p.Name(1), "{.spec.work[0].packages[0].config.hash}", nodewright.ConfigHash(map[string]string{"a": "new"})))

		release()
		p.assertAfter(10*time.Minute, p.isCompleteOn(p.name, "3/3"), p.isCompleteOn("live", "3/3"), p.inService(p.Name(0)))
		p.assertBoots(1)
	}))
}

func TestUndrainedRolloutLeavesANodeThatIsQuarantined(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{})
		unblock := p.blockDrain(p.Name(0))
		p.installKernel(p.name, rebootInterrupt, "interruptionBudget: {count: 1}")
		p.awaitState("the drain", p.evicting(p.Name(0)))
		p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{quarantine: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.assertAfter(10*time.Minute, p.skipsFirst(p.name))
		unblock()
		p.assertAfter(5*time.Minute, p.hasBooted(0, 0))
	}))
}

func TestOnlyARollbackOfItsOwnVersionReachesAQuarantinedNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct {
		faultFirst, reaches bool
		versions            []string
	}{
		"its version is rolled back":         {versions: []string{"0.9.0"}, reaches: true},
		"it is rolled back after another":    {versions: []string{"2.0.0", "0.9.0"}, reaches: true},
		"a version that it never had":        {versions: []string{"3.0.0", "2.0.0"}},
		"it got the version after its fault": {versions: []string{"0.9.0"}, faultFirst: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startUnbudgeted(fleet.Work{})
				if c.faultFirst {
					p.breakCheck(0, gpuCheck)
					time.Sleep(time.Minute)
				}
				p.installKernel(p.name, rebootInterrupt, "")
				p.assertAfter(5*time.Minute, p.isCompleteOn(p.name, "3/3"))
				p.quarantineFirst()
				for _, version := range c.versions {
					p.changeKernel("version: " + version)
				}
				if c.reaches {
					p.awaitState("the rollback", p.isCompleteOn(p.name, "3/3"), p.hasBooted(0, 2), p.hasCordon(p.Name(0)))
				} else {
					p.awaitState("the others", p.skipsFirst(p.name), p.hasBooted(0, 1))
				}
			}))
		})
	}
}

func TestRollbackOfAConfigReachesAQuarantinedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{})
		p.installKernel(p.name, "configMap: {a: bad}", "")
		p.assertAfter(5*time.Minute, p.isCompleteOn(p.name, "3/3"))
		p.quarantineFirst()
		p.f.edit(p.t, p.name, func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = map[string]string{view.RestoredAnnotation: fmt.Sprint(nw.Generation + 1)}
			nw.Spec.Packages["kernel"].ConfigMap["a"] = "good"
		})
		p.assertAfter(5*time.Minute, p.isCompleteOn(p.name, "3/3"))
		p.changeKernel("configMap: {a: better}")
		p.awaitState("the others", p.skipsFirst(p.name))
	}))
}

func TestQuarantineHidesNoFailureOfARollout(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for version, reaches := range map[string]bool{"0.9.0": true, "1.1.0": false} {
		t.Run("followed by "+version, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startUnbudgeted(fleet.Work{Fails: func(_ int, task stages.Task) bool { return task.Version == "1.0.0" && task.Stage == stages.Config }})
				p.installKernel(p.name, rebootInterrupt, "interruptionBudget: {count: 1}")
				failed := p.shows("nodewright/"+p.name, "{.status.status} {.status.nodesInProgress}", "erroring 1")
				p.assertAfter(time.Minute, failed)
				release := p.quarantineFirst()
				p.assertAfter(5*time.Minute, failed, p.inService(p.Name(1)))

				p.changeKernel("version: " + version)
				if !reaches {
					p.awaitState("the others", p.skipsFirst(p.name), p.hasBooted(0, 0))
					release()
				}
				p.assertAfter(10*time.Minute, p.isCompleteOn(p.name, "3/3"))
			}))
		})
	}
}

func TestRetryEndsAHaltWithoutItsQuarantinedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{Fails: func(node int, _ stages.Task) bool { return node == 0 }})
		p.f.create(p.t, batchedPolicy("batched"))
		p.installKernel(p.name, rebootInterrupt, "deploymentPolicy: batched")
		halted := p.shows("nodewright/"+p.name, `{.status.conditions[?(@.type=="Halted")].reason}`, "BatchesFailed")
		p.awaitState("the halt", halted)
		p.quarantineFirst()
		p.assertAfter(time.Minute, halted)
		p.f.runOperation(p.t, fettlev1alpha1.OperationSpec{NodeWright: p.name, Action: fettlev1alpha1.ActionResetBatches})
		p.assertAfter(5*time.Minute, p.skipsFirst(p.name))
	}))
}

func TestUninstallWaitsForTheReleaseOfAQuarantinedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{})
		p.installKernel(p.name, "uninstall: {enabled: true, apply: false}", "")
		p.assertAfter(time.Minute, p.isCompleteOn(p.name, "3/3"))
		release := p.quarantineFirst()
		must.NoError(p.t, p.Client.Delete(p.t.Context(), named("nodewright/"+p.name)))
		p.f.awaitCondition(p.t, p.name, "DeletionBlocked", "NodesQuarantined")
		release()
		time.Sleep(10 * time.Minute)
		var left nodewrightv1alpha1.NodeWrightList
		must.NoError(p.t, p.Client.List(p.t.Context(), &left))
		if len(left.Items) > 0 {
			p.t.Errorf("the NodeWright still exists: %+v", left.Items[0].Status)
		}
	}))
}

func TestBulkRequestWaitsOnAQuarantinedNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startUnbudgeted(fleet.Work{})
		request := func(name, steps string, bulk bool) {
			p.apply("{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %s}, spec: {nodeName: %s, steps: %s, bulk: %t}}", name, p.Name(0), steps, bulk)
		}
		waits := func(name string) check {
			return p.shows("maintenance/"+name, "{.status.phase}/{.status.waitingFor.reason}", "Waiting/NodeQuarantined")
		}
		unblock := p.blockDrain(p.Name(0))
		request("before", reboot, true)
		p.awaitState("the drain", p.evicting(p.Name(0)))
		p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{quarantine: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.assertAfter(5*time.Minute, waits("before"))
		unblock()
		request("after", reboot, true)
		p.assertAfter(5*time.Minute, waits("after"), p.hasBooted(0, 0), p.hasCordon(p.Name(0)))

		request("alone", reboot, false)
		p.assertAfter(5*time.Minute, p.hasBooted(0, 1))
		request("hold", "[{hold: {}}]", true)
		p.awaitState("the hold", p.shows("maintenance/hold", "{.status.phase}", string(fettlev1alpha1.MaintenanceOnHold)))
	}))
}
