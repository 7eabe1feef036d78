package scenarios

import (
	"os"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// startUnderShippedPolicy starts nodes that the shipped RepairPolicy repairs. A reboot ends the GPU faults for which cures is true.
func (p *pool) startUnderShippedPolicy(nodes int, cures func(node int) bool) {
	p.name = "default"
	p.start(fleet.Options{
		Nodes: nodes, LeaseInterval: time.Minute, Customize: func(_ int, n *corev1.Node) { n.Labels[corev1.LabelOSStable] = "linux" },
		Work: &fleet.Work{Takes: bootsIn(2 * time.Minute), Cures: func(i int, _ stages.Task) []string { return map[bool][]string{true: {gpuCheck}}[cures(i)] }},
	})
	policy, err := os.ReadFile(repoRoot + "deploy/repair/repairpolicy.yaml")
	must.NoError(p.t, err)
	p.apply("%s", policy)
	p.patch("repairpolicy/default", "{mode: Automatic}")
}

func (p *pool) reportGPU(node int, reason string) {
	p.t.Helper()
	must.NoError(p.t, p.SetCheck(p.t.Context(), node, fettlev1alpha1.HostCheck{Check: gpuCheck, Reason: reason}))
}

func (p *pool) hasQuarantined(count string) check {
	return p.shows("repairpolicy/"+p.name, "{.status.quarantined}", count)
}

func (p *pool) totalBoots() (total int) {
	for i := range p.Size() {
		total += p.Boots(i)
	}
	return total
}

func TestIncurableNodesDoNotStopRepair(t *testing.T) {
	simulate(t, onPool(func(p *pool) {
		p.startUnderShippedPolicy(20, func(node int) bool { return node == 3 })
		for i := range 3 {
			p.reportGPU(i, "GPULost")
			p.awaitState("the quarantine", p.history(p.Name(i), "Quarantined/StepsFailed *"))
			time.Sleep(5 * time.Minute) // or they would be an incident
		}
		p.reportGPU(3, "GPULost")
		p.awaitState("the repair beyond the budget", p.history(p.Name(3), "Succeeded/*"))
		must.NoError(p.t, p.policyIs(fettlev1alpha1.RepairPolicyHalted, false)(p.t.Context()))
	}))
}

func TestRuleThatKillsNodesHaltsAlone(t *testing.T) {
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
	const nodes, faulty = 30, 6
	for _, reason := range []string{"GPULost", "RowRemapFailed"} {
		t.Run(reason, func(t *testing.T) {
			simulate(t, withLeaders(func(p *pool, restart func(time.Duration)) {
				p.startUnderShippedPolicy(nodes, func(int) bool { return false })
				for i := range faulty {
					p.reportGPU(i, reason)
					time.Sleep(20 * time.Second)
				}
				p.awaitState("the tickets", p.hasQuarantined("6"), p.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
				restart(time.Minute)
				p.assertAfter(5*time.Minute, p.hasQuarantined("6"), p.shows("repairpolicy/default", "{.status.active}", "0"))
				for i := range faulty { // checks do not recover at the same moment
					must.NoError(p.t, p.ClearCheck(p.t.Context(), i, gpuCheck))
					time.Sleep(30 * time.Second)
				}
				p.awaitState("the return", p.hasQuarantined("0"), p.policyIs(fettlev1alpha1.RepairPolicySharedCause, false))
				for i := range faulty {
					p.awaitState("the node to be in service", p.inService(p.Name(i)))
				}
				if got := p.totalBoots(); got > 1 {
					p.t.Errorf("%d nodes were rebooted, want at most one", got)
				}
			}))
		})
	}
}

func TestSharedFaultIsRepairedEverywhereAfterAResume(t *testing.T) {
	const nodes, faulty = 25, 5
	simulate(t, onPool(func(p *pool) {
		var cures atomic.Bool
		p.startUnderShippedPolicy(nodes, func(int) bool { return cures.Load() })
		p.patch("repairpolicy/default", "{limits: {maxPerHour: 10}}")
		for i := range faulty {
			p.reportGPU(i, "GPULost")
		}
		p.awaitState("the trial", p.hasQuarantined("5"))
		cures.Store(true)
		p.resumePolicy()
		p.f.settle()
		for _, m := range p.allMaintenances() {
			if len(m.Status.Attempts) == 0 {
				p.patch("maintenance/"+m.Name, "{released: true, cancelled: true}")
			}
		}
		for i := range faulty {
			p.awaitState("the reboot", p.hasBooted(i, 1))
		}
		if slices.ContainsFunc(p.allMaintenances(), func(m fettlev1alpha1.Maintenance) bool { return m.Status.Harmed }) {
			p.t.Error("a reboot that cured nothing counts as harm")
		}
	}))
}

func TestRolloutDoesNotEraseASharedFaultThatCallsForAQuarantine(t *testing.T) {
	const nodes, faulty = 40, 5
	for name, duringDrain := range map[string]bool{"it begins during the drain": true, "it began before the rollout": false} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.forgetsFaults = true
				p.liftBudget()
				p.startUnderShippedPolicy(nodes, func(int) bool { return true })
				each := func(do func(i int)) {
					for i := range faulty {
						do(i)
					}
				}
				if !duringDrain {
					each(func(i int) { p.reportGPU(i, "XidFatal") })
					p.awaitState("the incident", p.hasQuarantined("5"), p.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
				}
				var unblock []func()
				each(func(i int) { unblock = append(unblock, p.blockDrain(p.Name(i))) })
				each(func(i int) { p.rollOut(p.Name(i)) })
				each(func(i int) { p.awaitState("the drain", p.unlessSkipped(i, p.evicting(p.Name(i)))) })
				each(func(i int) { p.reportGPU(i, "XidFatal") })
				time.Sleep(5 * time.Second)
				each(func(i int) { unblock[i]() })
				each(func(i int) { p.awaitState("the reboot", p.unlessSkipped(i, p.hasBooted(i, 1))) })
				p.assertAfter(5*time.Minute, p.hasQuarantined("5"))
			}))
		})
	}
}

func TestRebootThatErasesAFatalXidReturnsNoNodeOfAnIncident(t *testing.T) {
	simulate(t, onPool(func(p *pool) {
		p.forgetsFaults = true
		p.startUnderShippedPolicy(8, func(int) bool { return true })
		for i := range 3 {
			p.reportGPU(i, "XidFatal")
		}
		p.awaitState("the incident", p.hasQuarantined("3"), p.policyIs(fettlev1alpha1.RepairPolicySharedCause, true))
		p.request(p.Name(0), reboot)
		p.assertAfter(20*time.Minute, p.hasBooted(0, 1), p.hasQuarantined("3"))
	}))
}

func TestTrialOfASharedFaultDoesNotCountAgainstItsNode(t *testing.T) {
	simulate(t, onPool(func(p *pool) {
		p.startUnderShippedPolicy(25, func(int) bool { return false })
		p.patch("repairpolicy/default", "{limits: {perNode: {count: 1}}}")
		for i := range 5 {
			p.reportGPU(i, "GPULost")
			time.Sleep(10 * time.Second)
		}
		p.awaitState("the trial", p.hasQuarantined("5"), p.hasBooted(0, 1))
		for i := range 5 {
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 4-i, gpuCheck))
		}
		p.awaitState("the return", p.inService(p.Name(0)))
		p.reportGPU(0, "GPUNeedsReset")
		p.assertAfter(5*time.Minute, p.hasBooted(0, 2))
	}))
}

func TestNodeThatLosesAGPUEveryThreeDaysIsQuarantined(t *testing.T) {
	simulate(t, withLeaders(func(p *pool, restart func(time.Duration)) {
		p.startUnderShippedPolicy(1, func(int) bool { return true })
		for boots := 1; boots <= 3; boots++ {
			p.reportGPU(0, "GPULost")
			p.awaitState("the repair", p.hasBooted(0, boots), p.inService(p.Name(0)))
			p.RestLeases(true)
			restart(72 * time.Hour)
			p.RestLeases(false)
		}
		p.reportGPU(0, "GPULost")
		p.assertAfter(10*time.Minute, p.hasQuarantined("1"), p.hasBooted(0, 3))
	}))
}
