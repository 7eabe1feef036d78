package scenarios

import (
	"maps"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// catchUpTime is the simulated time in which a condition must not change. It outlasts the grace periods of a new leader.
const catchUpTime = 5 * time.Minute

// recordConditions watches a node. The result lists whether a condition was present, with one value for each change.
func (p *pool) recordConditions(name string) func(corev1.NodeConditionType) []bool {
	nodes, err := p.f.Watch(p.t.Context(), &corev1.NodeList{})
	must.NoError(p.t, err)
	versions := []*corev1.Node{p.f.node(p.t, name)}
	go func() {
		for e := range nodes.ResultChan() {
			if node, ok := e.Object.(*corev1.Node); ok && node.Name == name {
				p.mu.Lock()
				versions = append(versions, node)
				p.mu.Unlock()
			}
		}
	}()
	return func(condition corev1.NodeConditionType) (present []bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		for _, node := range versions {
			present = append(present, conditionOf(node, condition) != nil)
		}
		return slices.Compact(present)
	}
}

// Rules and other controllers act on these conditions, so they must not flap while the controller's knowledge catches up.
func TestLifecycleConditionsAreSetOnce(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	works := maps.Clone(rebootingWorks)
	works["repair"] = rebootingWork{
		start: func(p *pool, _ string) {
			p.policy("rules: [{name: gpu, urgency: Planned, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]")
			p.breakCheck(0, gpuCheck)
		},
		waitsFor: func(p *pool, node, reason string) check { return p.history(node, "Draining/"+reason+"*") },
	}
	slowLists := delayPodRequests(2 * time.Second)
	for name, c := range map[string]struct {
		faults            memapi.Faults
		cordoned, restart bool
	}{
		"slow pod lists":   {faults: slowLists},
		"stale caches":     {faults: memapi.Faults{MaxWatchDelay: 2 * time.Second}},
		"cordon of a user": {faults: slowLists, cordoned: true},
		"new leader":       {faults: slowLists, restart: true},
	} {
		for kind, work := range works {
			t.Run(name+"/"+kind, func(t *testing.T) {
				simulateRestore(t, func(p *restorable) {
					rebooting := p.rebootOrder(1)
					node := p.Name(0)
					finishJob := p.runJob(node)
					if c.cordoned {
						p.cordonAfterFault(kind)
						time.Sleep(planner.CordonTime + time.Minute)
					}
					p.f.settle()
					presence := p.recordConditions(node)
					p.f.sim.ControllerConn.SetFaults(c.faults)
					work.start(p.pool, node)
					p.awaitState("the wait for the job", p.hasCordon(node), work.waitsFor(p.pool, node, "NonInterruptPodsRunning"), p.isPlanned(0, "True"))
					if c.restart {
						p.leader.Stop()
						p.leader = p.f.startController(p.t)
					}
					time.Sleep(catchUpTime)

					finishJob()
					await.That(p.t, "the reboot to begin", func() bool { return len(rebooting()) > 0 })
					began := time.Now()
					p.awaitState("MaintenancePlanned to be removed", p.isPlanned(0, ""))
					if late := time.Since(began); late > 10*time.Second {
						p.t.Errorf("MaintenancePlanned stayed for %s of the reboot", late)
					}
					p.awaitState("the end of the work", p.hasBooted(0, 1), p.shows("node/"+node, `{.status.conditions[?(@.type=="MaintenanceInProgress")].status}`, ""))
					p.f.settle()
					for _, condition := range []corev1.NodeConditionType{nodemeta.MaintenancePlanned, nodemeta.MaintenanceInProgress, nodemeta.DrainInProgress, nodemeta.Drained} {
						if got, want := presence(condition), []bool{false, true, false}; !slices.Equal(got, want) {
							p.t.Errorf("the presence of %s was %v, want %v", condition, got, want)
						}
					}
				})
			})
		}
	}
}

func TestNewLeaderKeepsMaintenancePlannedOnQueuedNodes(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.rebootOrder(2)
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
		p.runJob(p.Name(0))
		finishJob := p.runJob(p.Name(1))
		p.startEverywhere(rebootingWorks["rollout"])
		p.awaitState("the second node to queue", p.hasCordon(p.Name(0)), p.isPlanned(1, "True"))
		finishJob()

		p.leader.Stop()
		p.f.sim.ControllerConn.SetFaults(delayPodRequests(10 * time.Second)) // rollouts are off until the leader has looked for another operator's pods
		p.leader = p.f.startController(p.t)
		time.Sleep(catchUpTime)
		must.NoError(p.t, await.All(p.hasBooted(1, 0), p.isPlanned(1, "True"))(p.t.Context()))
	})
}

func delayPodRequests(delay time.Duration) memapi.Faults {
	return memapi.Faults{Intercept: func(r memapi.Request) error {
		if r.Resource == "pods" {
			time.Sleep(delay)
		}
		return nil
	}}
}
