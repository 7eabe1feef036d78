package scenarios

import (
	"os"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const gpuReady = "fettle.dev/GPUReady"

func runOnPools(t *testing.T, scenarios map[string]func(*pool), around func(p *pool, run func())) {
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) { simulate(t, onPool(func(p *pool) { around(p, func() { scenario(p) }) })) })
	}
}

func TestNewNodeLosesFailureTaint(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	runOnPools(t, map[string]func(*pool){
		"the fault is gone":      func(p *pool) { must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck)) },
		"the rule is deleted":    func(p *pool) { must.NoError(p.t, p.f.Delete(p.t.Context(), p.f.getRule(p.t, gpuRule))) },
		"the rule is in dry run": func(p *pool) { p.f.editRule(p.t, gpuRule, dryRun) },
		"only the driver is missing": func(p *pool) {
			p.failAll("gpu-driver", "DriverNotLoaded")
			p.stays(p.failedToStart(1))
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck))
		},
		"only when a silent agent reports the recovery": func(p *pool) {
			p.Silence(0)
			time.Sleep(5 * time.Minute)
			must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, gpuCheck))
			p.stays(p.failedToStart(1))
			p.Revive(0)
		},
		"a package cures the fault": func(p *pool) { p.rollOut(p.Name(0)) },
		"a repair cures the fault":  func(p *pool) { p.policy(rebootsGPUs) },
	}, func(p *pool, end func()) {
		p.gateOn(gpuReady)
		p.launch(1, &fleet.Work{Cures: curedByAnyStep}, ofKarpenter)
		p.failAll(gpuCheck, "XidRebootRequired")
		time.Sleep(9 * time.Minute)
		p.stays(p.failedToStart(0))
		time.Sleep(time.Minute)
		p.stays(p.failedToStart(1))
		p.f.awaitEvent(p.t, p.Name(0), "StartupFailed")
		end()
		p.awaitState("the removal", p.failedToStart(0), p.nodesWhere(func(n *corev1.Node) bool { return n.Annotations[newnodes.FailureAnnotation] != "" }, 0))
	})
}

func TestNewNodeHasNotFailed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	runOnPools(t, map[string]func(*pool){
		"the driver is missing": func(p *pool) { p.failAll("gpu-driver", "DriverNotLoaded") },
		"a package runs": func(p *pool) {
			p.rollOut(p.Name(0))
			p.failAll("gpu-nvml", "NVMLHung")
		},
		"the condition is Unknown": func(p *pool) {
			must.NoError(p.t, p.SetCondition(p.t.Context(), 0, fleet.Condition{Type: gpuReady, Status: corev1.ConditionUnknown, Reason: "Pending"}))
		},
		"the agent is silent": func(p *pool) {
			p.failAll(gpuCheck, "XidRebootRequired")
			p.Silence(0)
		},
		"the rule is in dry run": func(p *pool) {
			p.f.editRule(p.t, gpuRule, dryRun)
			p.failAll(gpuCheck, "XidRebootRequired")
		},
		"no rule covers the fault": func(p *pool) {
			p.failAll("gpu-driver", "DriverNotLoaded")
			p.failAll(diskCheck, "DiskMissing")
		},
		"the node is initialized": func(p *pool) {
			p.label(p.Name(0), "karpenter.sh/initialized", "true")
			p.failAll(gpuCheck, "XidRebootRequired")
		},
	}, func(p *pool, start func()) {
		p.gateOn(gpuReady)
		p.launch(1, &fleet.Work{Takes: func(int, stages.Task) time.Duration { return time.Hour }}, ofKarpenter)
		start()
		time.Sleep(15 * time.Minute)
		p.stays(p.failedToStart(0))
	})
}

// The shipped rule passes a node that has not reported yet, and has a limit.
func TestNewNodeIsTaintedBeyondTheLimit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*corev1.Node)
		want   int
	}{
		"Karpenter waits for it": {ofKarpenter, 6},
		"it is not prepared":     {withStartupTaint, 6},
		"unless it has served":   {func(*corev1.Node) {}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				rule, err := os.ReadFile(repoRoot + "deploy/examples/gpu-hardware.yaml")
				must.NoError(p.t, err)
				p.apply("%s", rule)
				time.Sleep(time.Minute)
				p.launch(6, nil, tc.change)
				time.Sleep(time.Minute)
				p.failAll(gpuCheck, "XidRebootRequired")
				time.Sleep(time.Minute)
				p.stays(p.nodesWhere(func(n *corev1.Node) bool { return len(taints.ReadRecord(n)) > 0 }, tc.want))
			}))
		})
	}
}

func TestNewNodeLimitSurvivesLeaders(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		leader := f.startController(t)
		p := &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
		p.gateOn(gpuReady)
		p.launch(9, nil, ofKarpenter)
		p.label(p.Name(8), nodemeta.NodePoolLabel, "other")
		p.forbid("too many nodes are tainted", 3, func(n *corev1.Node) bool { return newnodes.IsTainted(n) && n.Name != p.Name(8) })
		p.failAll(gpuCheck, "XidRebootRequired")
		for range 2 {
			time.Sleep(6 * time.Minute)
			leader.Stop()
			leader = f.startController(t)
		}
		p.stays(p.failedToStart(4))
		for i := range 8 {
			if newnodes.IsTainted(f.node(t, p.Name(i))) {
				must.NoError(p.t, p.ClearCheck(t.Context(), i, gpuCheck))
				p.awaitState("another node to get the slot", p.Tainted(p.Name(i), nodemeta.FailedTaintKey, false), p.failedToStart(4))
				break
			}
		}
	})
}

func TestNewNodeWithFailedPackage(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, func(t *testing.T, f *fixture) {
		leader := f.startController(t)
		p := &pool{Stack: &stack.Stack{Client: f}, t: t, f: f, name: "gpus"}
		var fixed atomic.Bool
		work := slowWork()
		work.Fails = func(int, stages.Task) bool { return !fixed.Load() }
		p.launch(5, work, ofKarpenter, withStartupTaint)
		p.forbid("too many nodes are tainted", 3, newnodes.IsTainted)
		p.requireReboot("")
		p.awaitState("the taints", p.failedToStart(3))
		leader.Stop()
		f.startController(t)
		p.stays(p.failedToStart(3))
		fixed.Store(true)
		f.setVersion(t, p.name, "1.0.1")
		p.awaitState("the fix to run without the taint", p.failedToStart(0), p.rolloutIs("in_progress"))
		p.awaitState("the end", p.rolloutIs("complete"), p.nodesWhere(func(n *corev1.Node) bool { return len(n.Spec.Taints) == 0 }, 5))
		p.assertAtMostCordoned(0)
	})
}

func TestNewNodeRepairsShareTheLimit(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	simulate(t, onPool(func(p *pool) {
		p.gateOn(gpuReady)
		p.launch(24, slowWork(), ofKarpenter)
		p.liftBudget()
		p.forbid("Karpenter launches too many nodes", 3, func(n *corev1.Node) bool { return n.Spec.Unschedulable || newnodes.IsTainted(n) })
		for i := range 3 {
			must.NoError(p.t, p.SetCheck(p.t.Context(), i, fleet.Failure("gpu-memory", "RowRemapFailed")))
		}
		p.awaitState("the taints", p.failedToStart(3))
		p.policy(rebootsGPUs)
		must.NoError(p.t, p.SetCheck(p.t.Context(), 3, fleet.Failure(gpuCheck, "XidFatal")))
		p.awaitState("the quarantine", p.history(p.Name(3), "Quarantined/*"))
		p.assertBoots(0, 0, 0, 1)
		p.assertAtMostCordoned(0)
		must.NoError(p.t, p.ClearCheck(p.t.Context(), 0, "gpu-memory"))
		p.awaitState("the cordon in the free slot", p.TakesPods(p.Name(3), false))
	}))
}

func TestNewNodeIsDrainedWithoutCordon(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.launch(1, slowWork(), ofKarpenter, withStartupTaint)
		node := p.Name(0)
		unblock := p.blockDrain(node)
		p.requireReboot("")
		p.awaitState("the drain", p.evicting(node))
		time.Sleep(5 * time.Minute)
		p.assertBoots(0)
		unblock()
		p.awaitState("the end", p.rolloutIs("complete"), p.inService(node))
		p.assertBoots(1)
		p.assertAtMostCordoned(0)
	}))
}

func TestNewNodeIsCordonedLater(t *testing.T) {
	t.Parallel()
	runOnPools(t, map[string]func(*pool){
		"a user removes the taint":       func(p *pool) { p.patch("node/"+p.Name(0), "{taints: null}") },
		"Karpenter initializes the node": func(p *pool) { p.label(p.Name(0), "karpenter.sh/initialized", "true") },
		"the drain does not end":         func(*pool) { time.Sleep(10 * time.Minute) },
	}, func(p *pool, change func()) {
		p.launch(1, slowWork(), ofKarpenter, withStartupTaint)
		node := p.Name(0)
		unblock := p.blockDrain(node)
		p.requireReboot("")
		p.awaitState("the drain", p.evicting(node), p.TakesPods(node, true))
		change()
		p.f.settle()
		p.stays(p.TakesPods(node, false))
		unblock()
		p.awaitState("the end", p.rolloutIs("complete"), p.inService(node))
		p.assertBoots(1)
	})
}

func TestNewNodeIsCordonedWithTheRemovalOfItsTaint(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.gateOn("example.com/Network")
		p.launch(1, slowWork(), ofKarpenter)
		node := p.Name(0)
		p.forbid("the node takes pods during its work", 0, func(n *corev1.Node) bool {
			return len(n.Spec.Taints) == 0 && !n.Spec.Unschedulable && n.Annotations[nodemeta.CordonRecord] != ""
		})
		p.rollOut(node)
		p.awaitState("the drain", p.nodesWhere(nodemeta.IsDrained, 1), p.TakesPods(node, true))
		p.f.setCondition(p.t, node, "example.com/Network", corev1.ConditionTrue)
		p.awaitState("the cordon", p.TakesPods(node, false))
		p.awaitState("the end", p.rolloutIs("complete"), p.inService(node))
	}))
}

func TestNewNodeBudget(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	waits := func(p *pool) {
		p.t.Helper()
		p.f.awaitReport(p.t, p.name, "BudgetSpent")
		time.Sleep(10 * time.Minute)
		p.assertBoots(0)
	}
	runOnPools(t, map[string]func(*pool){
		"a quarantined one spends none": func(p *pool) {
			p.launch(2, slowWork(), withStartupTaint)
			p.request(p.Name(0), "[{quarantine: {}}]")
			p.awaitState("the quarantine", p.nodesWhere(func(n *corev1.Node) bool { return conditionOf(n, fettlev1alpha1.ConditionQuarantined) != nil }, 1))
			p.patch("node/"+p.Name(1), "{taints: null}")
			p.awaitState("the other node to serve", p.nodesWhere(nodemeta.NeverServed, 1))
			p.rollOut(p.Name(1))
			p.awaitState("the rollout", p.rolloutIs("complete"))
		},
		"it needs none, but obeys interruptionBudget": func(p *pool) {
			p.spendBudget()
			p.launch(3, slowWork(), withStartupTaint)
			p.forbid("too many nodes are drained", 2, func(n *corev1.Node) bool { return nodemeta.Cordoned(n, p.name) })
			p.requireReboot("interruptionBudget: {count: 2}")
			p.awaitState("the rollout", p.rolloutIs("complete"), p.nodesWhere(nodemeta.NeverServed, 0))
		},
		"a node that gets the taint again needs it": func(p *pool) {
			p.spendBudget()
			p.launch(1, slowWork(), withStartupTaint)
			p.patch("node/"+p.Name(0), "{taints: null}")
			p.f.settle()
			p.patch("node/"+p.Name(0), "{taints: [{key: nodewright.nvidia.com, value: runtime-required, effect: NoSchedule}]}")
			p.requireReboot("")
			waits(p)
		},
		"a node that autoTaintNewNodes finds in service needs it": func(p *pool) {
			p.spendBudget()
			p.launch(1, slowWork())
			p.requireReboot("autoTaintNewNodes: true")
			waits(p)
		},
		"a node that serves after its admission needs it": func(p *pool) {
			p.spendBudget()
			p.gateOn("example.com/Network")
			p.launch(1, slowWork())
			p.apply(`
apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: %[1]s}
spec:
  nodeSelectors: {matchLabels: {pool: %[1]s}}
  packages:
    first: {version: 1.0.0, image: example.com/first}
    kernel: {version: 1.0.0, image: example.com/kernel, dependsOn: {first: 1.0.0}, interrupt: {type: reboot}}`, p.name)
			p.awaitState("the admission", p.rolloutIs("in_progress"))
			p.f.setCondition(p.t, p.Name(0), "example.com/Network", corev1.ConditionTrue)
			waits(p)
		},
		"a rollout that can multiply nodes needs it": func(p *pool) {
			p.spendBudget()
			p.gateOn("example.com/Network")
			p.launch(1, slowWork(), ofKarpenter)
			p.rollOut(p.Name(0))
			waits(p)
		},
	}, func(_ *pool, run func()) { run() })
}

func TestNewNodePoolLacksStartupTaint(t *testing.T) {
	t.Parallel()
	const nodePool = "{apiVersion: karpenter.sh/v1, kind: NodePool, metadata: {name: gpus}, spec: {template: {spec: {startupTaints: [%s]}}}}"
	simulate(t, onPool(func(p *pool) {
		p.apply(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: nodepools.karpenter.sh}
spec:
  group: karpenter.sh
  scope: Cluster
  names: {plural: nodepools, kind: NodePool}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]`)
		p.apply(nodePool, "")
		p.requireReboot("autoTaintNewNodes: true")
		p.launch(1, slowWork(), ofKarpenter)
		p.f.awaitReport(p.t, p.name, "kubectl patch nodepool gpus")
		p.remove("node/" + p.Name(0))
		p.stays(p.shows("nodewright/"+p.name, specWarning, "StartupTaintMissing"))
		p.apply(nodePool, "{key: nodewright.nvidia.com, effect: NoSchedule}")
		p.awaitState("the end of the warning", p.shows("nodewright/"+p.name, specWarning, ""))
	}))
}

func TestNewNodeWithOtherFailedWork(t *testing.T) {
	t.Parallel()
	runOnPools(t, map[string]func(*pool){
		"an optional NodeWright that has drained it counts": func(p *pool) {
			p.gateOn("example.com/Network")
			p.launch(1, &fleet.Work{Fails: func(int, stages.Task) bool { return true }}, ofKarpenter)
			p.rollOut(p.Name(0))
			p.awaitState("the taint", p.failedToStart(1))
		},
		"a health gate that waits for the driver does not": func(p *pool) {
			p.launch(1, slowWork(), ofKarpenter, withStartupTaint)
			p.requireReboot("")
			p.awaitState("the drain", p.nodesWhere(nodemeta.IsDrained, 1))
			p.failAll("gpu-driver", "DriverNotLoaded")
			p.awaitState("the failure", p.rolloutIs("erroring"))
			time.Sleep(11 * time.Minute)
			p.stays(p.failedToStart(0))
		},
	}, func(_ *pool, run func()) { run() })
}

func TestNewNodeFinishesStartedWorkWithoutBudget(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.spendBudget()
		p.launch(1, slowWork(), ofKarpenter, withStartupTaint)
		p.requireReboot("")
		p.awaitState("the drain", p.nodesWhere(nodemeta.IsDrained, 1))
		time.Sleep(20 * time.Second)
		p.patch("node/"+p.Name(0), "{taints: null}")
		p.awaitState("the cordon", p.TakesPods(p.Name(0), false))
		p.awaitState("the end", p.rolloutIs("complete"), p.inService(p.Name(0)))
		p.assertBoots(1)
	}))
}
