package scenarios

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	wholeGPU = "nvidia.com/gpu"
	// shortageTime covers the wait of the rule, the restart and the verification.
	shortageTime = 25 * time.Minute
)

var notAllocatable = fleet.Failure("gpu-device-plugin", "GPUsNotAllocatable")

// shortFleet is a gpuFleet whose device plugins the test controls.
type shortFleet struct {
	*gpuFleet
	restartFails atomic.Bool
}

// register sets how many devices the plugin of a node has registered, and how many of them are healthy.
func (g *shortFleet) register(i int, resource string, all, healthy int) {
	g.f.patch(g.t, g.f.node(g.t, g.Name(i)), fmt.Sprintf(`{"status":{"capacity":{%[1]q:"%[2]d"},"allocatable":{%[1]q:"%[3]d"}}}`, resource, all, healthy), "status")
}

func (g *shortFleet) markUnhealthy(nodes ...int) {
	for _, i := range nodes {
		g.register(i, wholeGPU, 2, 1)
	}
	g.fail(notAllocatable, nodes...)
}

func (g *shortFleet) restarting() nodeSet {
	return nodeSet{"restarting the kubelet", func() (nodes []int) {
		for _, i := range g.all() {
			all, err := g.maintenancesOf(g.t.Context(), g.Name(i))
			must.NoError(g.t, err)
			for _, m := range all {
				if m.Status.Phase == fettlev1alpha1.MaintenanceWorking && m.Spec.Repair.Rule == "gpu-device-plugin" {
					nodes = append(nodes, i)
				}
			}
		}
		return nodes
	}}
}

// cureNext waits for the restart of one kubelet, after which the plugin offers all GPUs again.
func (g *shortFleet) cureNext() {
	g.t.Helper()
	g.within(shortageTime, g.restarting().number(1), g.closed().none())
	i := g.restarting().list()[0]
	g.register(i, wholeGPU, 2, 2)
	g.endFault(notAllocatable, i)
	g.within(repairTime, g.restarting().exclude(i))
}

// repairsEnded checks the reasons of all Maintenances.
func (g *shortFleet) repairsEnded(count int, reason string) check {
	return func(context.Context) error {
		got := ""
		for _, m := range g.allMaintenances() {
			got += m.Status.Reason + ";"
		}
		if got != strings.Repeat(reason+";", count) {
			return fmt.Errorf("the repairs have ended with %q, want %d with %s", got, count, reason)
		}
		return nil
	}
}

func (g *gpuFleet) whyHas(i int, want string) check {
	return func(ctx context.Context) error {
		o, err := g.loader.LoadNode(ctx, g.Name(i))
		must.NoError(g.t, err)
		o.NodePods = g.loader.LoadNodePods(ctx, o, g.Name(i))
		if x, _ := why.Node(o, g.Name(i), advice.Hints{}); !strings.Contains(fmt.Sprint(x), want) {
			return fmt.Errorf("why lacks %q: %v", want, x)
		}
		return nil
	}
}

func onShortFleet(t *testing.T, name string, size int, scenario func(*shortFleet)) {
	g := &shortFleet{}
	fleetSetup{gpuNodes: size, taskFails: func(int, stages.Task) bool { return g.restartFails.Load() }}.runAs(t, name, func(started *gpuFleet) {
		g.gpuFleet = started
		scenario(g)
	})
}

func TestShortageOfGPUsDisruptsNoNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*shortFleet){
		"it is cured after the jobs": func(g *shortFleet) {
			g.startJobs(0)
			g.startReplicas(0)
			g.markUnhealthy(0)
			g.after(shortageTime, g.history(g.Name(0), "Waiting/NonInterruptPodsRunning"), g.closed().none(), g.problems().are(0))
			g.endJobs(0)
			g.cureNext()
			g.within(repairTime, g.repairsEnded(1, "Verified"))
		},
		"no policy selects the jobs": func(g *shortFleet) {
			g.patch("fleetpolicy/default", "{protectedPods: null, podNonInterruptLabels: null}")
			g.startJobs(0)
			g.markUnhealthy(0)
			g.after(shortageTime, g.history(g.Name(0), "Waiting/NonInterruptPodsRunning"), g.shows("repairpolicy/default", specWarning, ""))
			g.endJobs(0)
			g.cureNext()
		},
		"the node is never idle": func(g *shortFleet) {
			g.startJobs(0)
			g.markUnhealthy(0)
			g.after(23*time.Hour, g.tickets().none())
			g.after(2*time.Hour, g.tickets().are(0), g.safeToSwitchOff().none())
		},
		"a MIG device is unhealthy": func(g *shortFleet) {
			g.fail(notAllocatable, 0)
			g.after(time.Second) // the kubelet reports after the agent
			g.register(0, "nvidia.com/mig-1g.10gb", 7, 6)
			g.within(shortageTime, g.restarting().are(0))
		},
		"it keeps returning": func(g *shortFleet) {
			g.markUnhealthy(0)
			for cures := 1; cures <= 4; cures++ {
				g.cureNext()
				g.within(repairTime, g.repairsEnded(cures, "Verified"))
				g.markUnhealthy(0)
				g.after(50*time.Minute, g.repairsEnded(cures, "Verified"))
			}
		},
		"the restart does not cure it": func(g *shortFleet) {
			g.markUnhealthy(0, 1)
			g.register(1, wholeGPU, 2, 0)
			g.after(3*time.Hour, g.repairsEnded(2, "FaultPersists"), g.problems().are(0, 1), g.tickets().are(0, 1))
		},
		"the kubelet has another unit": func(g *shortFleet) {
			g.restartFails.Store(true)
			g.markUnhealthy(0)
			g.after(3*time.Hour, g.repairsEnded(1, "FaultPersists"), g.problems().are(0))
		},
		"the plugin leaves a GPU out until another is unhealthy": func(g *shortFleet) {
			g.register(0, wholeGPU, 1, 1)
			g.fail(notAllocatable, 0)
			g.after(time.Hour, g.repairsEnded(0, ""), g.problems().none(), g.tickets().none(), g.whyHas(0, "its configuration"))
			g.register(0, wholeGPU, 1, 0)
			g.within(shortageTime, g.restarting().are(0))
			g.register(0, wholeGPU, 1, 1)
			g.within(repairTime, g.repairsEnded(1, "Verified"))
		},
		"the GPU Operator works on the nodes": func(g *shortFleet) {
			g.label(g.Name(0), "nvidia.com/mig.config.state", "pending")
			g.label(g.Name(1), "nvidia.com/gpu-driver-upgrade-state", "pod-restart-required")
			g.markUnhealthy(0, 1)
			g.after(shortageTime, g.history(g.Name(0), "Waiting/OtherController"), g.history(g.Name(1), "Waiting/OtherController"))
		},
		"a dry run and no policy": func(g *shortFleet) {
			g.patch("repairpolicy/default", "{mode: DryRun}")
			g.markUnhealthy(0)
			g.after(5*time.Minute, g.problems().none())
			g.after(shortageTime, g.problems().are(0), g.whyHas(0, "in dry run"))
			g.remove("repairpolicy/default")
			g.after(time.Minute, g.problems().are(0), g.whyHas(0, "get pods"), g.repairsEnded(0, ""))
		},
		"the plugin is gone": func(g *shortFleet) {
			g.register(0, wholeGPU, 0, 0)
			g.fail(fleet.Failure(notAllocatable.Check, "DevicePluginMissing"), 0)
			g.after(shortageTime, g.problems().are(0), g.repairsEnded(0, ""))
		},
	} {
		onShortFleet(t, name, 2, func(g *shortFleet) {
			scenario(g)
			g.after(0, g.closed().none(), g.evicted().none(), g.rebooted().none())
		})
	}
}

func TestShortageOfGPUsBesideOtherFaults(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(*shortFleet){
		"a busy node delays no other": func(g *shortFleet) {
			g.startJobs(0)
			g.markUnhealthy(g.all()...)
			for range 3 {
				g.cureNext()
			}
			g.endJobs(0)
			g.cureNext()
			g.within(repairTime, g.repairsEnded(4, "Verified"), g.evicted().none())
		},
		"a real fault gets only its own repair": func(g *shortFleet) {
			g.startJobs(0)
			g.failUntilReboot(pendingRemap, 0)
			g.fail(fleet.Failure("gpu-fabric", "FabricManagerDown"), 1) // no rule has it
			g.markUnhealthy(0, 1)
			g.after(shortageTime, g.repairsEnded(1, ""), g.cordons().are(0))
		},
		"a waiting restart delays no reboot": func(g *shortFleet) {
			g.startJobs(0)
			g.markUnhealthy(0)
			g.after(shortageTime)
			g.failUntilReboot(lostGPU, 0)
			g.within(repairTime, g.rebooted().are(0))
		},
		"a node that loses all GPUs in the restart is quarantined": func(g *shortFleet) {
			g.markUnhealthy(0)
			g.within(shortageTime, g.restarting().are(0))
			g.register(0, wholeGPU, 0, 0)
			g.within(time.Hour, g.tickets().are(0))
		},
	} {
		onShortFleet(t, name, 4, scenario)
	}
}
