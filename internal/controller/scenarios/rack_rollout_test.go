package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// rackWork is the work that takes whole racks.
var rackWork = map[string]func(*gpuFleet){
	"rollout":     func(g *gpuFleet) { g.rollOutDriver("1.0.0") },
	"bulk reboot": (*gpuFleet).requestBulkReboot,
}

// threeRacks has small racks, in which the second node takes longest to boot.
func threeRacks() fleetSetup {
	return fleetSetup{gpuNodes: 15, nodesPerRack: 5, bootsSlowly: func(i int) bool { return i%5 == 1 }}
}

// forbidTwoVersions fails the test if any write leaves a rack open to jobs on two versions.
func (g *gpuFleet) forbidTwoVersions() {
	var mixed error
	g.f.sim.OnWrite(func(w memapi.Write) {
		if _, isNode := w.New.(*corev1.Node); !isNode {
			return
		}
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		at := slices.IndexFunc(g.all(), func(i int) bool { return g.Name(i) == w.New.GetName() })
		versions := sets.New[string]()
		for _, i := range g.rack(at / g.setup.nodesPerRack) {
			if takesNewJobs(g.nodes[g.Name(i)]) {
				versions.Insert(g.versions[i])
			}
		}
		if len(versions) > 1 && mixed == nil {
			mixed = fmt.Errorf("the rack of %s takes jobs with the versions %q", w.New.GetName(), sets.List(versions))
			g.t.Error(mixed)
		}
	})
}

func TestRolloutTakesWholeRacks(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onRacks(t, func(g *gpuFleet) {
		count := g.Size() / rackSize
		atOnce := max(count/10, 1) * rackSize
		g.forbidTwoVersions()
		g.startJob(g.rack(0)[2:]...)
		g.rollOutDriver("1.0.0")
		g.after(rackBootTime/2, g.closed().are(g.rack(1)...))
		g.setClique("", g.rack(1)...)

		g.within(time.Duration(count+1)*rackBootTime, g.rebooted().are(span(rackSize, g.Size())...), g.closed().are(g.rack(0)...))
		g.endJobs(g.rack(0)...)
		g.within(2*rackBootTime, g.rolloutIsComplete(), g.closed().none(), g.evicted().none(), g.firstGroupsAre(rackSize), g.mostDownAtOnce(atOnce))
	})
}

func TestRackWorkHaltsWithinTheFirstRack(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, start := range rackWork {
		threeRacks().runAs(t, name+" that fails", func(g *gpuFleet) {
			g.liftBudget()
			g.onNextBoot(g.all(), func(i int) error { return g.SetCheck(g.t.Context(), i, lostGPU) })
			start(g)
			g.after(time.Hour, g.rebooted().number(5), g.closed().number(5))
		})
		racksOfSix(12).runAs(t, name+" that degrades the fabric", func(g *gpuFleet) {
			g.onNextBoot(g.all(), func(i int) error { return g.SetCheck(g.t.Context(), i, fabricDegraded) })
			start(g)
			g.after(45*time.Minute, g.rebooted().are(g.rack(0)...), g.closed().are(g.rack(0)...))
		})
		threeRacks().runAs(t, name+" whose nodes fail while they wait", func(g *gpuFleet) {
			g.liftBudget()
			g.patch("repairpolicy/default", "{mode: DryRun}")
			start(g)
			g.after(bootTime+2*time.Minute, g.rebooted().include(0, 2, 3))
			g.fail(fatalXid, 0, 2, 3)
			g.after(time.Hour, g.rebooted().are(g.rack(0)...), g.closed().are(0, 2, 3))
		})
	}
}

func TestRackMovesTogether(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, scenario := range map[string]func(g *gpuFleet, start func(*gpuFleet)){
		"waits for the last job": func(g *gpuFleet, start func(*gpuFleet)) {
			g.startJobs(0, 3, 5, 10)
			start(g)
			g.after(10*time.Minute, g.closed().are(g.rack(0)...))
			g.endJobs(3)
			g.leader.Stop()
			g.startLeader()
			g.after(40*time.Minute, g.closed().are(g.rack(0)...), g.rebooted().none(), g.whyHas(2, "protected pods run on "+g.Name(0)))
			g.endJobs(0)
			g.within(30*time.Minute, g.rebooted().are(g.rack(0)...), g.closed().are(g.rack(1)...), g.firstGroupsAre(5), g.evicted().none())
		},
		"returns with its slowest node": func(g *gpuFleet, start func(*gpuFleet)) {
			start(g)
			g.after(bootTime+time.Minute, g.closed().are(g.rack(0)...), g.whyHas(0, "the rest of the rack"), g.problems().none())
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().none(), g.mostDownAtOnce(5))
		},
		"stays out under a new leader": func(g *gpuFleet, start func(*gpuFleet)) {
			start(g)
			g.after(2 * time.Minute)
			allow := g.forbidUncordon(g.Name(0))
			g.leader.Stop()
			g.after(4 * time.Minute)
			g.startLeader()
			g.after(0, g.closed().are(g.rack(0)...))
			allow()
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().none())
		},
		"leaves a quarantined node behind": func(g *gpuFleet, start func(*gpuFleet)) {
			g.startJobs(0)
			g.quarantineFirst(failedFan)
			start(g)
			g.within(time.Hour, g.rebooted().are(span(1, 15)...), g.closed().are(0))
			g.endJobs(0)
			g.startJob(1, 2, 3, 4)
			g.service(failedFan, 0)
			g.release(0)
			g.within(time.Hour, g.closed().none(), g.evicted().none())
		},
		"leaves a failed node behind": func(g *gpuFleet, start func(*gpuFleet)) {
			g.onNextBoot([]int{2}, func(i int) error { return g.SetCheck(g.t.Context(), i, lostGPU) })
			start(g)
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().are(2))
		},
		"leaves a dead node behind": func(g *gpuFleet, start func(*gpuFleet)) {
			g.startJobs(2)
			g.powerOff(2)
			g.after(10 * time.Minute)
			start(g)
			g.within(time.Hour, g.rebooted().number(14), g.closed().atMost(1))
			g.endJobs(2)
			g.powerOn(2)
			g.within(time.Hour, g.closed().none())
		},
		"leaves a blocked drain behind": func(g *gpuFleet, start func(*gpuFleet)) {
			unblock := g.blockDrain(g.Name(2))
			start(g)
			g.within(2*time.Hour, g.rebooted().include(0, 1, 3, 4), g.closed().are(2))
			unblock()
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().none())
		},
		"does not start with a cordoned node of another rack": func(g *gpuFleet, start func(*gpuFleet)) {
			g.setOldCordon(12, 2*time.Hour)
			start(g)
			g.after(bootTime, g.closed().are(0, 1, 2, 3, 4, 12))
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().are(12), g.mostDownAtOnce(5))
		},
		"counts a rack that a person has taken": func(g *gpuFleet, start func(*gpuFleet)) {
			for _, i := range []int{10, 11, 12} {
				g.setCordon(i, true)
			}
			g.after(time.Minute)
			start(g)
			g.after(30*time.Minute, g.rebooted().exclude(g.rack(0, 1)...))
		},
		"uses the budget after the first rack": func(g *gpuFleet, start func(*gpuFleet)) {
			g.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 2}}")
			start(g)
			g.within(time.Hour, g.rebooted().are(g.all()...), g.closed().none(), g.firstGroupsAre(5, 10))
		},
		"delays no repair": func(g *gpuFleet, start func(*gpuFleet)) {
			g.startJobs(0, 5, 10)
			start(g)
			g.after(10 * time.Minute)
			g.failUntilReboot(lostGPU, 2, 7)
			g.within(48*time.Minute, g.rebooted().are(2, 7), g.tainted().none(), g.closed().include(0, 1, 3, 4))
		},
	} {
		for work, start := range rackWork {
			threeRacks().runAs(t, work+" "+name, func(g *gpuFleet) {
				g.forbidTwoVersions()
				scenario(g, start)
			})
		}
	}
}

func TestRolloutKeepsOneVersionInEachRack(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const untolerated = "{taints: [{key: example.com/team, effect: NoSchedule}]}"
	for name, scenario := range map[string]func(*gpuFleet){
		"a skipped node stays closed until it has caught up": func(g *gpuFleet) {
			g.patch("node/"+g.Name(2), untolerated)
			g.rollOutDriver("1.0.0")
			g.within(time.Hour, g.rebooted().number(14), g.cordons().are(2), g.whyHas(2, "the same version"))
			g.leader.Stop()
			g.startLeader()
			g.rollOutDriver("2.0.0")
			g.within(time.Hour, g.updatedTo("2.0.0").number(14), g.cordons().are(2))
			g.startJob(0, 1, 3, 4)
			g.patch("node/"+g.Name(2), "{taints: null}")
			g.after(time.Minute, g.closed().are(2))
			g.within(time.Hour, g.rolloutIsComplete(), g.closed().none())
		},
		"the ignore label returns a skipped node": func(g *gpuFleet) {
			g.patch("node/"+g.Name(2), untolerated)
			g.rollOutDriver("1.0.0")
			g.within(time.Hour, g.rebooted().number(14), g.cordons().are(2))
			g.label(g.Name(2), nodewrightv1alpha1.IgnoreLabel, "true")
			g.after(time.Minute, g.cordons().none())
		},
		"the end of wholeRacks returns a skipped node": func(g *gpuFleet) {
			g.patch("node/"+g.Name(2), untolerated)
			g.rollOutDriver("1.0.0")
			g.within(time.Hour, g.rebooted().number(14), g.cordons().are(2))
			g.patch("fleetpolicy/default", "{disruption: null}")
			g.after(time.Minute, g.cordons().none())
		},
		"a rack waits while most of it cannot start": func(g *gpuFleet) {
			for i := range 3 {
				g.patch("node/"+g.Name(i), untolerated)
			}
			g.rollOutDriver("1.0.0")
			g.after(time.Hour, g.rebooted().are(g.rack(1, 2)...), g.cordons().none(), g.whyHas(4, "most of its nodes cannot start"))
		},
		"a rack whose jobs outlast the timeout is released": func(g *gpuFleet) {
			g.startJob(0, 1, 2)
			g.rollOutDriverWith("podNonInterruptConfig: {timeout: 20m, onTimeout: Abort}")
			g.after(90*time.Minute, g.rebooted().are(g.rack(1, 2)...), g.cordons().none())
		},
		"a timeout drains the whole rack": func(g *gpuFleet) {
			g.startJob(0, 1, 2)
			g.rollOutDriverWith("podNonInterruptConfig: {timeout: 20m, onTimeout: Drain}")
			g.within(2*time.Hour, g.rolloutIsComplete(), g.firstGroupsAre(5, 5, 5))
		},
		"a budget of one node allows one rack, also after a pause": func(g *gpuFleet) {
			g.liftBudget()
			g.startJobs(0, 5, 10)
			g.rollOutDriverWith("interruptionBudget: {count: 1}")
			g.after(10*time.Minute, g.closed().are(g.rack(0)...))
			g.patch("fleetpolicy/default", "{pause: {reason: incident}}")
			g.after(time.Minute)
			g.endJobs(0, 5, 10)
			g.after(10*time.Minute, g.rebooted().none())
			g.resumeFleet()
			g.within(time.Hour, g.rolloutIsComplete(), g.firstGroupsAre(5, 5, 5))
		},
		"a busy rack hands its turn to an idle one": func(g *gpuFleet) {
			g.startJobs(0, 5, 10)
			g.rollOutDriver("1.0.0")
			g.after(70*time.Minute, g.closed().are(g.rack(0)...))
			g.endJobs(10)
			g.after(bootTime, g.closed().are(g.rack(2)...))
		},
		"a freeze releases a rack that waits for jobs": func(g *gpuFleet) {
			g.startJobs(0, 5, 10)
			g.rollOutDriver("1.0.0")
			g.after(10*time.Minute, g.closed().are(g.rack(0)...))
			g.freeze(time.Hour)
			g.after(bootTime, g.closed().none(), g.rebooted().none())
		},
		"an edit without an interrupt closes nothing": func(g *gpuFleet) {
			g.rollOutDriver("1.0.0")
			g.within(time.Hour, g.rolloutIsComplete(), g.closed().none())
			g.startJobs(0, 5, 10)
			g.forbid("cordoned", 0, func(n *corev1.Node) bool { return n.Spec.Unschedulable })
			g.patch("nodewright/"+g.name, "{packages: {tuning: {version: 1.0.0, image: example.com/tuning}}}")
			g.after(15*time.Minute, g.rolloutIsComplete())
		},
	} {
		threeRacks().runAs(t, name, func(g *gpuFleet) {
			g.forbidTwoVersions()
			scenario(g)
		})
	}
}

func TestNodeThatJoinsAnUpdatedRackCatchesUpAtOnce(t *testing.T) {
	t.Parallel()
	racksOfSix(12).run(t, func(g *gpuFleet) {
		g.deleteNode(0)
		g.startJob(g.rack(1)...)
		g.rollOutDriver("1.0.0")
		g.after(30*time.Minute, g.cordons().are(g.rack(1)...))
		g.startJob(span(1, 6)...)
		must.NoError(g.t, g.Rejoin(g.t.Context(), 0))
		g.powerOn(0)
		g.after(time.Minute, g.cordons().include(0))
		g.within(20*time.Minute, g.updatedTo("1.0.0").are(g.rack(0)...), g.cordons().are(g.rack(1)...), g.evicted().none())
	})
}

func TestRollbackReachesAHaltedRack(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	setup := threeRacks()
	setup.taskFails = func(i int, task stages.Task) bool {
		return i%5 < 3 && task.Version == "2.0.0" && task.Stage == stages.PostInterrupt
	}
	setup.run(t, func(g *gpuFleet) {
		g.forbidTwoVersions()
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.rolloutIsComplete())
		g.rollOutDriver("2.0.0")
		g.within(2*time.Hour, g.rolloutIsHalted(true), g.closed().are(0, 1, 2), g.updatedTo("2.0.0").are(g.rack(0)...))
		g.rollOutDriver("1.0.0")
		g.within(2*time.Hour, g.rolloutIsComplete(), g.closed().none(), g.updatedTo("1.0.0").are(g.all()...), g.hasBooted(5, 1))
	})
}

func TestWorkOnOneNodeLeavesItsRackOpen(t *testing.T) {
	t.Parallel()
	threeRacks().run(t, func(g *gpuFleet) {
		g.startJobs(3)
		for _, node := range []string{g.Name(0), g.Name(5)} {
			g.request(node, reboot)
			g.after(time.Second)
		}
		g.after(time.Minute, g.closed().are(0), g.history(g.Name(5), "Waiting/BudgetSpent"), g.shows("fleetpolicy/default", "{.status.disruption.unavailableRacks}", "1"))
		o, err := g.loader.Load(g.t.Context(), status.Parts)
		must.NoError(g.t, err)
		if unavailable, limit, unit := status.Of(o, advice.Hints{}).Budget.Headline(); unavailable != 1 || limit != 1 || unit != "rack" {
			g.t.Errorf("status shows %d of %d of the unit %s, want one of one rack", unavailable, limit, unit)
		}
		g.within(time.Hour, g.rebooted().are(0, 5), g.closed().none())
	})
}

// rollOutDriverWith is like rollOutDriver, with more fields in the spec.
func (g *gpuFleet) rollOutDriverWith(fields string) {
	g.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %[1]s}, spec: {nodeSelectors: {matchLabels: {pool: %[1]s}}, %[2]s,
  packages: {driver: {version: 1.0.0, image: example.com/driver, interrupt: {type: reboot}}}}}`, g.name, fields)
}
