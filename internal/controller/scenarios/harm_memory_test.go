package scenarios

import (
	"testing"
	"time"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// haltByLateFaults returns when the first three nodes of some work have got the same fault within minutes, and the work has halted.
func (p *pool) haltByLateFaults(work plannedWork) (reboots *rebootLog, count int) {
	p.t.Helper()
	reboots = p.startHarmful(harmedFleet, func(int, int) {})
	work.start(p)
	p.awaitState("the fourth reboot", reboots.has(4))
	for _, node := range reboots.list()[:3] {
		p.failsLater(node, time.Second)
	}
	p.awaitState("the halt", work.halted(p, true))
	time.Sleep(10 * time.Minute)
	return reboots, len(reboots.list())
}

func TestHarmedNodesDoNotExcuseEachOtherAfterADay(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, kind := range []string{"rollout", "requests"} {
		t.Run(kind, func(t *testing.T) {
			work := allPlannedWork[kind]
			simulate(t, onPool(func(p *pool) {
				reboots, count := p.haltByLateFaults(work)
				p.restart(25 * time.Hour)
				p.assertAfter(10*time.Minute, work.halted(p, true), reboots.has(count))
			}))
		})
	}
}

func TestHaltForLateFaultsSurvivesTheRecreationOfItsNodeWright(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		rollout := allPlannedWork["rollout"]
		reboots, count := p.haltByLateFaults(rollout)
		p.remove("nodewright/" + p.name)
		rollout.start(p)
		time.Sleep(30 * time.Minute)
		for _, node := range reboots.list()[count:] {
			if node >= count {
				p.t.Errorf("the rollout has gone on to node %d", node)
			}
		}
		must.NoError(p.t, rollout.halted(p, true)(p.t.Context()))
	}))
}

func TestErasedFaultSurvivesAnEditOfThePolicy(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Takes: bootsIn(time.Minute), Cures: curedByAnyStep}})
		node := p.Name(0)
		p.policy("rules: [{name: broken, when: [{reasons: [XidFatal]}], steps: [{quarantine: {}}]}]")
		p.patch("repairpolicy/"+p.name, "{mode: Approve}")
		p.eraseFatalXid()
		p.patch("repairpolicy/"+p.name, "{mode: Automatic, drainConfig: {timeout: 1h}}")
		p.assertAfter(time.Minute, p.hasQuarantined("1"), p.TakesPods(node, false))
	}))
}

// eraseFatalXid lets a request reboot the first node, which reports XidFatal during its drain.
func (p *pool) eraseFatalXid() {
	p.t.Helper()
	p.reportFatalXidDuringDrain(func(node string) { p.request(node, reboot) })
	p.awaitState("the reboot", p.hasBooted(0, 1))
	time.Sleep(10 * time.Minute)
}

func (p *pool) reportFatalXidDuringDrain(start func(node string)) {
	p.t.Helper()
	node := p.Name(0)
	unblock := p.blockDrain(node)
	start(node)
	p.awaitState("the drain", p.evicting(node))
	p.reportGPU(0, "XidFatal")
	time.Sleep(5 * time.Second)
	unblock()
}

func TestPausedPolicyRemembersAnErasedFault(t *testing.T) {
	t.Parallel()
	erasingFleet(2).run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{paused: true}")
		g.eraseFatalXid()
		g.stays(g.hasQuarantined("0"))
		g.patch("repairpolicy/default", "{paused: false}")
		g.assertAfter(time.Minute, g.hasQuarantined("1"))
	})
}

func TestHaltForNodesThatDidNotReturnSurvivesAPause(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(2*harmedFleet, func(node, _ int) {
			if p.lasts(time.Minute) {
				_ = p.KillNode(p.t.Context(), node) // the assertions notice a failure
			}
		})
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 6}}")
		for i := range harmedFleet {
			p.rollOutWith(p.Name(i), "interruptionBudget: {count: 3}")
		}
		p.assertAfter(time.Hour, p.rolloutIsHalted(true), reboots.has(3))
		pause := func(value string) {
			p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s, annotations: {%s: %q}}}`, p.name, nodewrightv1alpha1.PauseAnnotation, value)
		}
		pause("true")
		p.assertAfter(10*time.Minute, p.rolloutIsHalted(true))
		pause("false")
		p.assertAfter(10*time.Minute, p.rolloutIsHalted(true), reboots.has(3))
	}))
}
