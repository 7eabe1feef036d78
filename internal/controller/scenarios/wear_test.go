package scenarios

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// rebootCures is a fleet that has only the policies. A reboot ends the GPU faults of the nodes for which cures is true.
func rebootCures(nodes int, cures func(node int) bool) fleetSetup {
	return fleetSetup{gpuNodes: nodes, bootTime: 2 * time.Minute, onlyPolicies: true, taskCures: func(i int, _ stages.Task) []string {
		if cures(i) {
			return []string{gpuCheck}
		}
		return nil
	}}
}

// erasingFleet is a fleet in which a reboot erases every fault of a GPU from its check.
func erasingFleet(nodes int) fleetSetup { return rebootCures(nodes, func(int) bool { return true }) }

func (p *pool) reportGPU(node int, reason string) {
	p.t.Helper()
	must.NoError(p.t, p.SetCheck(p.t.Context(), node, fettlev1alpha1.HostCheck{Check: gpuCheck, Reason: reason}))
}

func (p *pool) hasQuarantined(count string) check {
	return p.shows("repairpolicy/"+p.policyName(), "{.status.quarantined}", count)
}

func (p *pool) totalBoots() (total int) {
	for i := range p.Size() {
		total += p.Boots(i)
	}
	return total
}

func TestIncurableNodesDoNotStopRepair(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	rebootCures(20, func(node int) bool { return node == 3 }).run(t, func(g *gpuFleet) {
		for i := range 3 {
			g.reportGPU(i, "GPULost")
			g.awaitState("the quarantine", g.history(g.Name(i), "Quarantined/StepsFailed *"))
			time.Sleep(5 * time.Minute) // or they would be an incident
		}
		g.reportGPU(3, "GPULost")
		g.awaitState("the repair beyond the budget", g.history(g.Name(3), "Succeeded/*"))
		must.NoError(g.t, g.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, false)(g.t.Context()))
	})
}

func TestRuleThatKillsNodesHaltsAlone(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(21, func(node, _ int) {
			if node < 3 && p.lasts(time.Minute) {
				_ = p.KillNode(p.t.Context(), node) // the assertions notice a failure
			}
		})
		p.policy("limits: {maxPerHour: 10}", "rules: [{name: gpu, when: [{check: "+gpuCheck+"}], steps: [{reboot: {}, timeout: 5m}]}, "+
			"{name: disk, when: [{check: "+diskCheck+"}], steps: [{reboot: {}}]}]")
		for i := range 3 {
			p.breakCheck(i, gpuCheck)
			p.awaitState("the quarantine", p.history(p.Name(i), timedOut))
		}
		p.awaitState("the halt", p.shows("repairpolicy/"+p.name, "{.status.rules[*].halted}", "NodesHarmed"))
		p.breakCheck(3, gpuCheck)
		p.breakCheck(4, diskCheck)
		p.awaitState("the other rule", p.hasBooted(4, 1))
		must.NoError(p.t, reboots.has(4)(p.t.Context()))
	}))
}

func TestSharedFaultIsTriedOnOneNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const nodes, faulty = 30, 6
	for _, reason := range []string{"NVLinkDown", "DiskMissing"} {
		t.Run(reason, func(t *testing.T) {
			rebootCures(nodes, func(int) bool { return false }).run(t, func(g *gpuFleet) {
				for i := range faulty {
					g.reportGPU(i, reason)
					time.Sleep(20 * time.Second)
				}
				g.awaitState("the tickets", g.hasQuarantined("6"), g.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
				g.restart(time.Minute)
				g.assertAfter(5*time.Minute, g.hasQuarantined("6"), g.shows("repairpolicy/default", "{.status.active}", "0"))
				for i := range faulty { // checks do not recover at the same moment
					must.NoError(g.t, g.ClearCheck(g.t.Context(), i, gpuCheck))
					time.Sleep(30 * time.Second)
				}
				g.awaitState("the return", g.hasQuarantined("0"), g.policyIs(fettlev1alpha1.RepairPolicySharedCause, false))
				for i := range faulty {
					g.awaitState("the node to be in service", g.inService(g.Name(i)))
				}
				if got := g.totalBoots(); got > 1 {
					g.t.Errorf("%d nodes were rebooted, want at most one", got)
				}
			})
		})
	}
}

func TestSharedFaultIsRepairedEverywhereAfterAResume(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const nodes, faulty = 25, 5
	var cures atomic.Bool
	rebootCures(nodes, func(int) bool { return cures.Load() }).run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{limits: {maxPerHour: 10}}")
		for i := range faulty {
			g.reportGPU(i, "GPULost")
		}
		g.awaitState("the trial", g.hasQuarantined("5"))
		cures.Store(true)
		g.resumePolicy()
		g.f.settle()
		for _, m := range g.allMaintenances() {
			if len(m.Status.Attempts) == 0 {
				g.patch("maintenance/"+m.Name, "{released: true, cancelled: true}")
			}
		}
		for i := range faulty {
			g.awaitState("the reboot", g.hasBooted(i, 1))
		}
		if slices.ContainsFunc(g.allMaintenances(), func(m fettlev1alpha1.Maintenance) bool { return m.Status.Harmed }) {
			g.t.Error("a reboot that cured nothing counts as harm")
		}
	})
}

func TestRolloutDoesNotEraseASharedFaultThatCallsForAQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const nodes, faulty = 40, 5
	for name, duringDrain := range map[string]bool{"it begins during the drain": true, "it began before the rollout": false} {
		t.Run(name, func(t *testing.T) {
			erasingFleet(nodes).run(t, func(g *gpuFleet) {
				g.liftBudget()
				each := func(do func(i int)) {
					for i := range faulty {
						do(i)
					}
				}
				if !duringDrain {
					each(func(i int) { g.reportGPU(i, "XidFatal") })
					g.awaitState("the incident", g.hasQuarantined("5"), g.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
				}
				var unblock []func()
				each(func(i int) { unblock = append(unblock, g.blockDrain(g.Name(i))) })
				each(func(i int) { g.rollOut(g.Name(i)) })
				each(func(i int) { g.awaitState("the drain", g.unlessSkipped(i, g.evicting(g.Name(i)))) })
				each(func(i int) { g.reportGPU(i, "XidFatal") })
				time.Sleep(5 * time.Second)
				each(func(i int) { unblock[i]() })
				each(func(i int) { g.awaitState("the reboot", g.unlessSkipped(i, g.hasBooted(i, 1))) })
				g.assertAfter(5*time.Minute, g.hasQuarantined("5"))
			})
		})
	}
}

func TestRebootThatErasesAFatalXidReturnsNoNodeOfAnIncident(t *testing.T) {
	t.Parallel()
	erasingFleet(8).run(t, func(g *gpuFleet) {
		for i := range 3 {
			g.reportGPU(i, "XidFatal")
		}
		g.awaitState("the incident", g.hasQuarantined("3"), g.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
		g.request(g.Name(0), reboot)
		g.assertAfter(20*time.Minute, g.hasBooted(0, 1), g.hasQuarantined("3"))
	})
}

func TestTrialOfASharedFaultDoesNotCountAgainstItsNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	rebootCures(25, func(int) bool { return false }).run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{limits: {perNode: {count: 1}}}")
		for i := range 5 {
			g.reportGPU(i, "GPULost")
			time.Sleep(10 * time.Second)
		}
		g.awaitState("the trial", g.hasQuarantined("5"), g.hasBooted(0, 1))
		for i := range 5 {
			must.NoError(g.t, g.ClearCheck(g.t.Context(), 4-i, gpuCheck))
		}
		g.awaitState("the return", g.inService(g.Name(0)))
		g.reportGPU(0, "GPUNeedsReset")
		g.assertAfter(5*time.Minute, g.hasBooted(0, 2))
	})
}

func TestNodeThatLosesAGPUEveryThreeDaysIsQuarantined(t *testing.T) {
	t.Parallel()
	rebootCures(1, func(int) bool { return true }).run(t, func(g *gpuFleet) {
		for boots := 1; boots <= 3; boots++ {
			g.reportGPU(0, "GPULost")
			g.awaitState("the repair", g.hasBooted(0, boots), g.inService(g.Name(0)))
			g.restart(72 * time.Hour)
		}
		g.reportGPU(0, "GPULost")
		g.after(10*time.Minute, g.hasQuarantined("1"), g.hasBooted(0, 3))
	})
}
