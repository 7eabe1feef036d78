package scenarios

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// A fleet of this size has a budget of one node, so the work goes through it in order.
const harmedFleet = 8

// plannedWork reboots all nodes of a pool for one cause.
type plannedWork struct {
	start, resume func(*pool)
	halted        func(*pool, bool) check
}

var allPlannedWork = map[string]plannedWork{
	"rollout": {
		start: func(p *pool) {
			for i := range harmedFleet {
				p.rollOut(p.Name(i))
			}
		},
		resume: func(p *pool) {
			p.f.runOperation(p.t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResetBatches, NodeWright: p.name})
		},
		halted: (*pool).rolloutIsHalted,
	},
	"requests": {
		start: func(p *pool) {
			for i := range harmedFleet {
				p.request(p.Name(i), reboot)
			}
		},
		resume: func(p *pool) {
			for _, m := range p.allMaintenances() {
				if m.Status.StartTime != nil {
					p.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {name: %[1]s, annotations: {%[2]s: "true"}}, spec: {nodeName: %[1]s, reason: test, steps: %[3]s}}`,
						m.Name, fettlev1alpha1.ResumedAnnotation, reboot)
				}
			}
		},
		halted: func(p *pool, want bool) check {
			return func(context.Context) error {
				halted := slices.ContainsFunc(p.allMaintenances(), func(m fettlev1alpha1.Maintenance) bool {
					return m.Status.WaitingFor != nil && m.Status.WaitingFor.Reason == "Halted"
				})
				if halted != want {
					return fmt.Errorf("the requests are halted: %t", halted)
				}
				return nil
			}
		},
	},
	"Planned rule": {
		start: func(p *pool) {
			p.policy(rebootsForUpdates)
			for i := range harmedFleet {
				p.needsUpdate(i)
			}
		},
		resume: (*pool).resumePolicy,
		halted: func(p *pool, want bool) check { return p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, want) },
	},
}

const rebootsForUpdates = "rules: [{name: updates, urgency: Planned, when: [{reasons: [RebootRequired]}], steps: [{reboot: {}}]}]"

func (p *pool) needsUpdate(i int) {
	must.NoError(p.t, p.SetCheck(p.t.Context(), i, fettlev1alpha1.HostCheck{Check: "updates", Status: "degraded", Reason: "RebootRequired"}))
}

func (p *pool) resumePolicy() {
	p.f.runOperation(p.t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionResume, RepairPolicy: p.policyName()})
}

func (p *pool) rolloutIsHalted(want bool) check {
	reason := ""
	if want {
		reason = status.NodesHarmed
	}
	return p.shows("nodewright/"+p.name, `{.status.conditions[?(@.type=="Halted")].reason}`, reason)
}

func (p *pool) allMaintenances() []fettlev1alpha1.Maintenance {
	var list fettlev1alpha1.MaintenanceList
	must.NoError(p.t, p.Client.List(p.t.Context(), &list))
	return list.Items
}

// rebootLog lists the nodes in the order of their reboots.
type rebootLog struct {
	mu    sync.Mutex
	nodes []int
}

func (l *rebootLog) list() []int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.nodes)
}

// startHarmful starts nodes whose reboot takes three minutes. harm runs in the background from the start of each reboot, whose
// number it gets.
func (p *pool) startHarmful(nodes int, harm func(node, number int)) *rebootLog {
	log := &rebootLog{}
	var running sync.WaitGroup
	p.start(fleet.Options{Nodes: nodes, LeaseInterval: 30 * time.Second, Work: &fleet.Work{
		Takes: bootsIn(3 * time.Minute),
		Cures: func(int, stages.Task) []string { return []string{"updates"} },
		Starts: func(i int, run fleet.Run) {
			if run.Stage != stages.Interrupt {
				return
			}
			log.mu.Lock()
			defer log.mu.Unlock()
			log.nodes = append(log.nodes, i)
			number := len(log.nodes)
			running.Go(func() { harm(i, number) })
		},
	}})
	p.t.Cleanup(running.Wait)
	return log
}

// lasts sleeps, and reports whether the test still runs.
func (p *pool) lasts(d time.Duration) bool {
	select {
	case <-p.t.Context().Done():
		return false
	case <-time.After(d):
		return true
	}
}

// failsLater makes the GPU of a node fail after a time. It may run in any goroutine.
func (p *pool) failsLater(node int, after time.Duration) {
	if p.lasts(after) {
		_ = p.SetCheck(p.t.Context(), node, fettlev1alpha1.HostCheck{Check: gpuCheck, Reason: "GPULost"}) // the heartbeat retries
	}
}

func (l *rebootLog) has(count int) check {
	return func(context.Context) error {
		if got := l.list(); len(got) != count {
			return fmt.Errorf("the nodes %v have rebooted, want %d", got, count)
		}
		return nil
	}
}

func TestWorkThatKillsNodesHaltsUntilItIsResumed(t *testing.T) {
	t.Parallel()
	for name, work := range allPlannedWork {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet, func(node, number int) {
					if number > 3 || !p.lasts(time.Minute) || p.KillNode(p.t.Context(), node) != nil || !p.lasts(6*time.Minute) {
						return
					}
					_ = p.Client.Delete(p.t.Context(), readyNode(p.Name(node), "", false)) // the assertions notice a failure
				})
				work.start(p)
				p.awaitState("the halt", work.halted(p, true))
				p.restart(time.Minute)
				p.assertAfter(10*time.Minute, work.halted(p, true), reboots.has(3))
				work.resume(p)
				p.awaitState("the other nodes", work.halted(p, false), reboots.has(harmedFleet))
			}))
		})
	}
}

func TestAnnouncedRemovalIsHarmOnlyIfTheNodeStayedNotReady(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const expiry = `{"spec":{"taints":[{"key":"karpenter.sh/disrupted","effect":"NoSchedule"}]}}`
	for name, tc := range map[string]struct {
		before, after time.Duration
		harm          bool
	}{
		"announced during the reboot":       {before: time.Minute, after: time.Minute},
		"announced after it stayed down":    {before: 6 * time.Minute, after: time.Minute, harm: true},
		"removed only after it stayed down": {before: time.Minute, after: 17 * time.Minute, harm: true},
	} {
		for _, kind := range []string{"rollout", "requests"} {
			t.Run(kind+", "+name, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 3}}")
					reboots := p.startHarmful(harmedFleet, func(int, int) {})
					work := allPlannedWork[kind]
					work.start(p)
					p.awaitState("the reboots", reboots.has(3))
					each := func(do func(node int)) {
						for _, node := range reboots.list()[:3] {
							do(node)
						}
					}
					time.Sleep(10 * time.Second)
					each(func(node int) { must.NoError(p.t, p.KillNode(p.t.Context(), node)) })
					time.Sleep(tc.before)
					each(func(node int) { p.f.patch(p.t, p.f.node(p.t, p.Name(node)), expiry) })
					time.Sleep(tc.after)
					each(func(node int) { p.remove("node/" + p.Name(node)) })
					p.assertAfter(time.Minute, work.halted(p, tc.harm))
				}))
			})
		}
	}
}

func TestLateFaultsHaltWorkUntilTheNodesRecover(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, work := range allPlannedWork {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {

				reboots := p.startHarmful(harmedFleet, func(node, number int) {
					if number <= 3 {
						p.failsLater(node, 13*time.Minute)
					}
				})
				work.start(p)
				p.awaitState("the halt", work.halted(p, true))
				p.restart(time.Minute)
				time.Sleep(5 * time.Minute)
				started := len(reboots.list())
				if started < 4 || started == harmedFleet {
					p.t.Fatalf("%d nodes have rebooted; the work must not wait for late faults, and must halt before its end", started)
				}
				p.assertAfter(10*time.Minute, work.halted(p, true), reboots.has(started))
				must.NoError(p.t, p.ClearCheck(p.t.Context(), reboots.list()[0], gpuCheck))
				p.awaitState("the other nodes", work.halted(p, false), reboots.has(harmedFleet))
			}))
		})
	}
}

func TestNodesThatGoDownAfterTheirReturnAreHarmed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, kind := range []string{"rollout", "requests"} {
		t.Run(kind, func(t *testing.T) {
			work := allPlannedWork[kind]
			simulate(t, onPool(func(p *pool) {
				p.startHarmful(harmedFleet, func(node, number int) {
					if number > 3 || !p.lasts(7*time.Minute) || p.KillNode(p.t.Context(), node) != nil || !p.lasts(time.Minute) {
						return
					}
					_ = p.Client.Delete(p.t.Context(), readyNode(p.Name(node), "", false)) // the assertions notice a failure
				})
				work.start(p)
				p.awaitState("the halt", work.halted(p, true))
				p.assertAfter(5*time.Minute, work.halted(p, true))
			}))
		})
	}
}

func TestLateFaultThatUntouchedNodesShareIsNoHarm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(harmedFleet+1, func(int, int) {})
		allPlannedWork["rollout"].start(p)
		p.awaitState("the fourth reboot", reboots.has(4))
		for _, node := range append(reboots.list()[:3], harmedFleet) {
			p.failsLater(node, time.Second)
		}
		time.Sleep(time.Minute)
		must.NoError(p.t, p.ClearCheck(p.t.Context(), harmedFleet, gpuCheck))
		p.stays(p.rolloutIsHalted(false))
		p.awaitState("the other nodes", reboots.has(harmedFleet))
	}))
}

func TestOneUntouchedNodeExcusesOnlyThree(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(harmedFleet+1, func(int, int) {})
		allPlannedWork["rollout"].start(p)
		p.awaitState("the seventh reboot", reboots.has(7))
		for _, node := range append([]int{harmedFleet}, reboots.list()[:6]...) {
			p.failsLater(node, time.Second)
		}
		p.assertAfter(time.Minute, p.rolloutIsHalted(true))
	}))
}

func TestNodeThatRelapsesHasNotRecovered(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, kind := range []string{"rollout", "requests"} {
		t.Run(kind, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				reboots := p.startHarmful(harmedFleet, func(int, int) {})
				work := allPlannedWork[kind]
				work.start(p)
				p.awaitState("the fourth reboot", reboots.has(4))
				for _, halted := range []bool{false, true} {
					for _, node := range reboots.list()[:3] {
						p.failsLater(node, 10*time.Second)
						time.Sleep(10 * time.Second)
						must.NoError(p.t, p.ClearCheck(p.t.Context(), node, gpuCheck))
					}
					p.assertAfter(time.Minute, work.halted(p, halted))
				}
			}))
		})
	}
}

// replaceHarmful deletes the request for a node, and creates it again from its manifest.
func (p *pool) replaceHarmful(node string) {
	p.remove("maintenance/" + node)
	time.Sleep(20 * time.Second)
	p.request(node, reboot)
}

func TestRestoreDoesNotPassAHalt(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 1}}")
		reboots := p.startHarmful(harmedFleet, func(int, int) {})
		requests := allPlannedWork["requests"]
		requests.start(p.pool)
		p.awaitState("the fourth reboot", reboots.has(4))
		for _, node := range reboots.list()[:3] {
			p.failsLater(node, time.Second)
		}
		p.assertAfter(4*time.Minute, requests.halted(p.pool, true))
		p.replaceHarmful(p.Name(reboots.list()[0]))
		p.assertAfter(2*time.Minute, requests.halted(p.pool, true), reboots.has(4))

		saved := p.backUp("Maintenance")
		slices.SortStableFunc(saved, func(a, b *unstructured.Unstructured) int { return len(a.GetAnnotations()) - len(b.GetAnnotations()) })
		p.restore(saved)
		p.assertAfter(10*time.Minute, requests.halted(p.pool, true), reboots.has(4))
	})
}

func TestNewRequestDoesNotPassAHaltWhileAHarmfulOneIsReplaced(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, 50 * time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 4}}")
				reboots := p.startHarmful(4, func(int, int) {})
				for i := range 3 {
					p.request(p.Name(i), reboot)
					p.awaitState("the reboot", p.history(p.Name(i), rebooted))
				}
				for i := range 3 {
					p.failsLater(i, time.Second)
				}
				p.awaitState("the harm", p.contains("maintenance/"+p.Name(0), "{.metadata.annotations}", fettlev1alpha1.LateFaultAnnotation))
				p.replaceHarmful(p.Name(0))
				time.Sleep(delay)
				request := p.request(p.Name(3), reboot)
				p.assertAfter(3*time.Minute, p.shows(request, "{.status.waitingFor.reason}", "Halted"), reboots.has(3))
			}))
		})
	}
}

func TestPlannedRuleDoesNotPassAHaltWhileAHarmfulRepairIsReplaced(t *testing.T) {
	t.Parallel()
	simulateRestore(t, func(p *restorable) {
		p.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 4}}")
		reboots := p.startHarmful(4, func(int, int) {})
		p.policy("limits: {maxPerHour: 10}", rebootsForUpdates)
		for i := range 3 {
			p.needsUpdate(i)
			p.awaitState("the reboot", p.history(p.Name(i), rebooted))
		}
		for i := range 3 {
			p.failsLater(i, time.Second)
		}
		halted := p.policyIs(fettlev1alpha1.RepairPolicyRuleHalted, true)
		p.awaitState("the halt", halted)
		saved := p.backUp("Maintenance")[0]
		p.remove("maintenance/" + saved.GetName())
		p.needsUpdate(3)
		p.assertAfter(30*time.Second, reboots.has(3))
		p.f.create(p.t, saved)
		p.assertAfter(3*time.Minute, halted, reboots.has(3))
	})
}

func TestLateFaultsNeedThreeWhateverTheThreshold(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, harmed := range []int{2, 3} {
		t.Run(fmt.Sprint(harmed), func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.startHarmful(4, func(node, number int) {
					if number <= harmed {
						p.failsLater(node, 40*time.Minute)
					}
				})
				p.f.create(p.t, batchedPolicy("careful"))
				for i := range p.Size() {
					p.rollOut(p.Name(i))
				}
				p.patch("nodewright/"+p.name, "{deploymentPolicy: careful}")
				p.awaitState("the last node", p.rolloutIs(nodewrightv1alpha1.StatusComplete))
				want := map[bool]nodewrightv1alpha1.Status{false: nodewrightv1alpha1.StatusComplete, true: nodewrightv1alpha1.StatusBlocked}[harmed == 3]
				p.assertAfter(45*time.Minute, p.rolloutIsHalted(harmed == 3), p.rolloutIs(want))
			}))
		})
	}
}

func TestRepairDoesNotEndAHaltButANewVersionDoes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(harmedFleet, func(node, number int) {
			if number <= 3 {
				p.failsLater(node, 10*time.Minute)
			}
		})
		allPlannedWork["rollout"].start(p)
		p.awaitState("the halt", p.rolloutIsHalted(true))
		for _, node := range reboots.list()[:3] {
			p.request(p.Name(node), "[{restartUnits: {units: [driver]}}]")
			p.awaitState("the restart", p.history(p.Name(node), "Succeeded/*"))
			must.NoError(p.t, p.ClearCheck(p.t.Context(), node, gpuCheck))
		}
		p.assertAfter(5*time.Minute, p.rolloutIsHalted(true))
		p.patch("nodewright/"+p.name, "{packages: {kernel: {version: 1.0.1}}}")
		p.awaitState("the fix", p.rolloutIsHalted(false), p.rolloutIs(nodewrightv1alpha1.StatusComplete))
	}))
}

func TestFailedNodesHaltARolloutUnlessItHasAThreshold(t *testing.T) {
	t.Parallel()
	for name, threshold := range map[string]*int32{"by default": nil, "with failureThreshold": new(int32(100))} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 6, Work: &fleet.Work{Takes: bootsIn(0), Fails: func(i int, task stages.Task) bool { return i < 4 && task.Version == "1.0.0" }}})
				policy := batchedPolicy("tolerant")
				policy.Spec.Default.Budget.Count = new(int32(6))
				policy.Spec.Default.Strategy.Fixed.FailureThreshold = threshold
				p.f.create(p.t, policy, nodeWright(p.name, withPolicy("tolerant"), func(spec *nodewrightv1alpha1.NodeWrightSpec) { spec.NodeSelectors.MatchLabels["pool"] = p.name }))
				complete := map[bool]string{true: "0/6", false: "2/6"}[threshold == nil]
				p.assertAfter(20*time.Minute, p.rolloutIsHalted(threshold == nil), p.shows("nodewright/"+p.name, "{.status.completeNodes}", complete))
			}))
		})
	}
}

func TestHaltReleasesANodeThatWaitsForItsDrain(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		reboots := p.startHarmful(harmedFleet, func(int, int) {})
		unblock := p.blockDrain(p.Name(3))
		allPlannedWork["rollout"].start(p)
		p.awaitState("the fourth drain", p.evicting(p.Name(3)))
		for i := range 3 {
			p.failsLater(i, time.Second)
		}
		p.awaitState("the release", p.rolloutIsHalted(true), p.TakesPods(p.Name(3), true))
		unblock()
		p.assertAfter(10*time.Minute, reboots.has(3))
	}))
}

func TestHaltedRequestsLeaveTheirNodesToARollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.startHarmful(harmedFleet, func(node, number int) {
			if number <= 3 {
				p.failsLater(node, 5*time.Minute)
			}
		})
		requests := allPlannedWork["requests"]
		requests.start(p)
		p.awaitState("the halt", requests.halted(p, true))
		p.f.create(p.t, nodeWright(p.name, func(spec *nodewrightv1alpha1.NodeWrightSpec) { spec.NodeSelectors.MatchLabels["pool"] = p.name }))
		p.awaitState("the fix", p.rolloutIs(nodewrightv1alpha1.StatusComplete))
	}))
}

// The agent remembers no such fault, so the controller must.
func TestFaultForAQuarantineCountsDuringOtherWork(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const rules = "rules: [{name: broken, when: [{check: " + gpuCheck + "}], steps: [{quarantine: {}}]}, {name: disk, when: [{check: " + diskCheck + "}], steps: [{reboot: {}}]}]"
	for name, start := range map[string]func(*pool){
		"rollout": func(p *pool) { p.rollOut(p.Name(0)) },
		"request": func(p *pool) { p.request(p.Name(0), reboot) },
		"repair":  func(p *pool) { p.breakCheck(0, diskCheck) },
	} {
		for _, mode := range []string{"Automatic", "Approve"} {
			t.Run(name+" in the mode "+mode, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Takes: bootsIn(time.Minute), Cures: func(_ int, task stages.Task) []string {
						return map[bool][]string{true: {gpuCheck, diskCheck}}[task.Stage == stages.Interrupt]
					}}})
					node := p.Name(0)
					p.policy(rules)
					unblock := p.blockDrain(node)
					start(p)
					p.awaitState("the drain", p.evicting(node))
					if mode == "Approve" {
						p.patch("repairpolicy/"+p.name, "{mode: Approve}")
					}
					must.NoError(p.t, p.SetCheck(p.t.Context(), 0, fettlev1alpha1.HostCheck{Check: gpuCheck, Reason: "Simulated"}))
					time.Sleep(5 * time.Second)
					unblock()
					p.awaitState("the reboot", p.unlessSkipped(0, p.hasBooted(0, 1)))
					if mode == "Approve" {
						time.Sleep(10 * time.Minute)
						p.patchOpen(node, "{approved: true}")
						p.awaitState("the quarantine", p.TakesPods(node, false))
					}
					for range 15 {
						p.stays(p.TakesPods(node, false))
					}
					must.NoError(p.t, p.shows("repairpolicy/"+p.name, "{.status.rules[0].quarantined}", "1")(p.t.Context()))
				}))
			})
		}
	}
}

func TestRepairIsNotQuarantinedForItsOwnFault(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{Takes: bootsIn(time.Minute), Cures: curedByAnyStep}})
		p.policy("rules: [{name: known, when: [{reasons: [Simulated]}], steps: [{reboot: {}}]}, {name: other, when: [{check: " + gpuCheck + "}], steps: [{quarantine: {}}]}]")
		p.breakCheck(0, gpuCheck)
		p.awaitState("the repair", p.history(p.Name(0), "Succeeded/*"), p.inService(p.Name(0)))
	}))
}
