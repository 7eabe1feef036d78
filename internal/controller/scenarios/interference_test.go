package scenarios

import (
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// startSlow starts nodes on which every task takes a minute and cures the GPU.
func (p *pool) startSlow(nodes int) {
	takes := func(int, stages.Task) time.Duration { return time.Minute }
	p.start(fleet.Options{Nodes: nodes, Work: &fleet.Work{KeepsPackages: true, Cures: curedByAnyStep, Takes: takes}})
}

func (p *pool) dropGPU(i int) {
	p.t.Helper()
	must.NoError(p.t, p.SetCheck(p.t.Context(), i, fettlev1alpha1.HostCheck{Check: "gpu-pci", Status: "degraded", Reason: "GPUCountLow"}))
}

func TestNodeThatCrashesDuringItsDrainIsVerified(t *testing.T) {
	t.Parallel()
	repairWith := func(settings ...string) func(*pool) {
		return func(p *pool) {
			p.policy(append(settings, rebootsGPUs)...)
			p.breakCheck(0, gpuCheck)
		}
	}
	for name, start := range map[string]func(*pool){
		"request":                 func(p *pool) { p.request(p.Name(0), reboot) },
		"repair":                  repairWith(),
		"after the drain timeout": repairWith("drainConfig: {timeout: 1m}"),
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startSlow(1)
				unblock := p.blockDrain(p.Name(0))
				start(p)
				time.Sleep(2 * time.Minute)
				p.dropGPU(0)
				must.NoError(p.t, p.Reboot(p.t.Context(), 0, time.Minute, gpuCheck))
				time.Sleep(2 * time.Minute)
				unblock()
				time.Sleep(16 * time.Minute)
				p.stays(await.All(p.hasCordon(p.Name(0)), p.history(p.Name(0), "Quarantined/*")))
			}))
		})
	}
}

// harmFirstNode rolls out in batches of one, and returns while the first node waits in the gate with a GPU missing.
func (p *pool) harmFirstNode() {
	p.startCarefulRollout(2)
	time.Sleep(time.Minute)
	p.dropGPU(0)
	p.f.awaitCondition(p.t, p.name, status.HealthGatePending, planner.AwaitsHealth)
}

// startCarefulRollout changes new nodes one at a time, and halts at the first failure.
func (p *pool) startCarefulRollout(nodes int) {
	p.startSlow(nodes)
	p.liftBudget()
	p.f.create(p.t, batchedPolicy("careful"), nodeWright(p.name, withInterrupt, withPolicy("careful"), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		spec.NodeSelectors = metav1.LabelSelector{}
	}))
}

func TestHarmIsNotForgotten(t *testing.T) {
	t.Parallel()
	for name, interfere := range map[string]func(*pool){
		"the HostWork is lost": func(p *pool) {
			p.remove("hostwork/" + p.Name(0))
			p.stays(p.hasCordon(p.Name(0)))
		},
		"an autoscaler removes the node": func(p *pool) {
			p.f.patch(p.t, p.f.node(p.t, p.Name(0)), foreignWork["Karpenter"].starts)
			p.f.settle()
			p.deleteNode(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.harmFirstNode()
				interfere(p)
				time.Sleep(gateTimeout)
				p.f.awaitCondition(p.t, p.name, status.Halted, status.BatchesFailed)
				p.f.assertNotAdmitted(p.t, p.Name(1), p.name)
			}))
		})
	}
}

func TestBlockedDrainDelaysTheUrgentRepairOfItsNodeOnlyForAWhile(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.startSlow(2)
		unblock := p.blockDrain(p.Name(0))
		work.start(p, p.Name(0))
		p.f.settle()
		p.policy(rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		time.Sleep(planner.StuckTime - time.Minute)
		repairHasNode := func() bool {
			all, err := p.maintenancesOf(p.t.Context(), p.Name(0))
			must.NoError(p.t, err)
			return slices.ContainsFunc(all, func(m fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil && m.Active() })
		}
		early := repairHasNode()
		time.Sleep(3 * time.Minute)
		if late := repairHasNode(); early || !late {
			p.t.Errorf("the repair has the node before its time: %t, and after it: %t", early, late)
		}
		unblock()
		p.awaitState("the repair", p.hasBooted(0, 1))
	})
}

func TestGuardThatClosesDuringAStageDelaysTheInterrupt(t *testing.T) {
	t.Parallel()
	for busy, reason := range []string{"OtherController", "ControlPlaneBusy"} {
		t.Run(reason, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startSlow(2)
				for i := range p.Size() {
					p.label(p.Name(i), planner.ControlPlaneLabel, "")
				}
				p.rollOut(p.Name(0))
				p.f.settle()
				p.f.patch(p.t, p.f.node(p.t, p.Name(busy)), foreignWork["driver upgrade"].starts)
				time.Sleep(5 * time.Minute)
				p.stays(await.All(p.hasBooted(0, 0), p.hasCordon(p.Name(0)), rebootingWorks["rollout"].waitsFor(p, p.Name(0), reason)))
				p.f.patch(p.t, p.f.node(p.t, p.Name(busy)), foreignWork["driver upgrade"].ends)
				p.awaitState("the rollout", p.rolloutIs(nodewrightv1alpha1.StatusComplete), p.hasBooted(0, 1))
			}))
		})
	}
}

func TestRecreatedRequestWithAnotherTimeoutDoesNotRunAgain(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startSlow(1)
		request := p.request(p.Name(0), reboot)
		p.awaitState("the reboot", p.history(p.Name(0), rebooted), p.inService(p.Name(0)))
		p.remove(request)
		p.request(p.Name(0), "[{reboot: {}, timeout: 40m}]")
		time.Sleep(5 * time.Minute)
		p.assertBoots(1)
	}))
}

func TestRepairOfAnIgnoredNodeNamesItsWait(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startSlow(1)
		node := p.Name(0)
		p.policy("rules: [{name: gpu, when: [{check: " + gpuCheck + "}], steps: [{hold: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.awaitState("the hold", p.history(node, "OnHold/*"))
		p.label(node, nodewrightv1alpha1.IgnoreLabel, "true")
		p.setCordon(0, false)
		p.assertAfter(3*time.Minute, p.shows(p.only(node), "{.status.waitingFor.reason}", "Ignored"))
	}))
}
