package scenarios

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// rebootOrder starts nodes whose reboots take a minute. The result lists the nodes that have begun one.
func (p *pool) rebootOrder(nodes int) func() []int {
	var order []int
	p.start(fleet.Options{Nodes: nodes, Work: &fleet.Work{Takes: func(node int, task stages.Task) time.Duration {
		if task.Stage != stages.Interrupt {
			return 0
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		if !slices.Contains(order, node) {
			order = append(order, node)
		}
		return time.Minute
	}}})
	p.patch("fleetpolicy/default", "{"+protectsJobs+"}")
	return func() []int {
		p.mu.Lock()
		defer p.mu.Unlock()
		return slices.Clone(order)
	}
}

func (p *pool) startEverywhere(work rebootingWork) {
	for i := range p.Size() {
		p.label(p.Name(i), "rollout", p.name)
	}
	for i := range p.Size() {
		work.start(p, p.Name(i))
		time.Sleep(300 * time.Millisecond) // the plugin creates requests one by one
	}
}

func (p *pool) isPlanned(i int, want string) check {
	return p.shows("node/"+p.Name(i), `{.status.conditions[?(@.type=="MaintenancePlanned")].status}`, want)
}

func TestIdleNodesGoFirst(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		order := p.rebootOrder(4)
		finishLong := p.runJob(p.Name(0))
		finishShort := p.runJob(p.Name(1))
		p.startEverywhere(work)
		time.Sleep(30 * time.Second)
		must.NoError(p.t, await.All(p.isPlanned(0, "True"), p.isPlanned(1, "True"), p.isPlanned(3, ""))(p.t.Context()))
		finishShort()
		p.awaitState("the busy node to be cordoned in the end", p.hasCordon(p.Name(0)), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
		finishLong()
		p.awaitState("the last node", p.hasBooted(0, 1), p.inService(p.Name(0)), p.isPlanned(0, ""), p.isPlanned(1, ""))
		if got, want := order(), []int{2, 1, 3, 0}; !slices.Equal(got, want) {
			p.t.Errorf("got the order %v, want %v", got, want)
		}
	})
}

func TestDomainIsFinishedBeforeTheNext(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, budget := range []int{1, 3} {
		t.Run(fmt.Sprint("budget ", budget), func(t *testing.T) {
			forEachRebootingWork(t, func(p *pool, work rebootingWork) {
				order := p.rebootOrder(6)
				p.patch("fleetpolicy/default", fmt.Sprintf("{disruption: {topologyKey: rack, maxUnavailable: %d}}", budget))
				for i := range p.Size() {
					p.label(p.Name(i), "rack", strconv.Itoa(i%2))
				}
				p.runJob(p.Name(2))
				p.startEverywhere(work)
				p.awaitState("the busy node", p.hasCordon(p.Name(2)))
				var racks []int
				for _, node := range order() {
					racks = append(racks, node%2)
				}
				if want := []int{0, 0, 1, 1, 1}; !slices.Equal(racks, want) {
					p.t.Errorf("got the order %v, want the racks %v", order(), want)
				}
			})
		})
	}
}

func TestWhenIdleTakesNeitherCordonNorBudget(t *testing.T) {
	t.Parallel()
	for name, request := range map[string]func(*pool){
		"request": func(p *pool) { p.request(p.Name(0), reboot+", whenIdle: true") },
		"repair": func(p *pool) {
			p.policy("rules: [{name: gpu, whenIdle: true, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]")
			p.breakCheck(0, gpuCheck)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.rebootOrder(2)
				node := p.Name(0)
				finishJob := p.runJob(node)
				unblock := p.blockDrain(node)
				request(p)
				waits := await.All(p.history(node, "Waiting/NonInterruptPodsRunning"), p.inService(node), p.isPlanned(0, "True"))
				p.awaitState("the wait", waits)
				p.request(p.Name(1), reboot)
				p.awaitState("other work to use the slot", p.history(p.Name(1), rebooted), waits)

				finishJob()
				p.awaitState("the drain", p.evicting(node))
				finishJob = p.runJob(node) // it was bound just before the cordon
				p.awaitState("the node to be returned", waits)
				finishJob()
				unblock()
				p.awaitState("the reboot", p.hasBooted(0, 1))
			}))
		})
	}
}

func TestWaysPastTheDefaultProtection(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"urgency: Urgent", "podNonInterruptLabels: {}"} {
		t.Run(setting, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.rebootOrder(1)
				p.runJob(p.Name(0))
				request := p.request(p.Name(0), reboot)
				p.awaitState("the wait", p.history(p.Name(0), "Draining/NonInterruptPodsRunning*"))
				p.patch(request, "{"+setting+"}")
				p.awaitState("the reboot", p.history(p.Name(0), rebooted))
			}))
		})
	}
}

func TestNewNodeDoesNotWaitForTheJobOfAnother(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.park(rebootingWorks["request"])
		p.patch("node/"+p.Name(1), "{taints: [{key: nodewright.nvidia.com, value: runtime-required, effect: NoSchedule}]}")
		p.rollOut(p.Name(1))
		p.awaitState("the new node", p.hasBooted(1, 1))
	}))
}

func TestBusyRequestFollowsTheIdleNodesOfARollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.rebootOrder(3)
		p.runJob(p.Name(0))
		p.rollOut(p.Name(1))
		p.rollOut(p.Name(2))
		p.request(p.Name(0), reboot)
		p.awaitState("the rollout, and then the cordon", p.hasBooted(1, 1), p.hasBooted(2, 1), p.hasCordon(p.Name(0)))
	}))
}

func TestWaitingWhenIdleRepairBlocksNothing(t *testing.T) {
	t.Parallel()
	const rules = "rules: [{name: disk, whenIdle: true, when: [{check: " + diskCheck + "}], steps: [{reboot: {}}]}, " +
		"{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{reboot: {}}]}]"
	for name, then := range map[string]func(p *pool, finishJob func()){
		"an urgent fault": func(p *pool, _ func()) { p.breakCheck(0, gpuCheck) },
		"a rollout": func(p *pool, finishJob func()) {
			p.patch("repairpolicy/"+p.name, "{paused: true}")
			p.f.settle()
			finishJob()
			p.rollOut(p.Name(0))
		},
		"its own reboot past a stuck pod": func(p *pool, finishJob func()) {
			stuck := p.runOnFirstNode("stuck", hangsAfter(time.Second), func(pod *corev1.Pod) { pod.Labels["job"] = "training" })
			must.NoError(p.t, p.Client.Delete(p.t.Context(), stuck))
			finishJob()
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.rebootOrder(1)
				finishJob := p.runJob(p.Name(0))
				p.policy(rules)
				p.breakCheck(0, diskCheck)
				p.awaitState("the wait", p.history(p.Name(0), "Waiting/NonInterruptPodsRunning"))
				then(p, finishJob)
				p.awaitState("the reboot", p.hasBooted(0, 1))
			}))
		})
	}
}

func TestInvalidDefaultSelectorCordonsNothing(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.rebootOrder(2)
		p.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchExpressions: [{key: job, operator: exists}]}}")
		p.f.settle()
		p.request(p.Name(0), reboot)
		p.rollOut(p.Name(1))
		p.f.awaitReport(p.t, p.name, "not a valid label selector operator")
		p.stays(p.history(p.Name(0), "Waiting/NonInterruptPodsRunning"))
		p.assertAtMostCordoned(0)
	}))
}
