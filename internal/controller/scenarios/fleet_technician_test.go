package scenarios

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// fleetWideReboots has the planned work that reboots all GPU nodes.
var fleetWideReboots = map[string]func(*gpuFleet){
	"a rollout":      func(g *gpuFleet) { g.rollOutDriver("1.0.0") },
	"a bulk request": (*gpuFleet).requestBulkReboot,
}

func (g *gpuFleet) requestBulkReboot() {
	for i := range g.Size() {
		g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Maintenance, metadata: {generateName: %[1]s-}, spec: {nodeName: %[1]s, reason: firmware, bulk: true, steps: %[2]s}}`, g.Name(i), reboot)
	}
}

// fenceDeadNodes applies the guide's policy for dead nodes. It returns the nodes for which a power cycle was ever requested.
func (g *gpuFleet) fenceDeadNodes() nodeSet {
	g.apply(remediatorCRD, "powercycles", "PowerCycle")
	g.apply(remediatorCRD, "powercycletemplates", "PowerCycleTemplate")
	g.apply("{apiVersion: example.com/v1, kind: PowerCycleTemplate, metadata: {namespace: default, name: bmc}, spec: {template: {spec: {agent: ipmi}}}}")
	g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: RepairPolicy, metadata: {name: dead-nodes}, spec: {mode: Automatic, nodeSelector: {}, rules: [{
  name: unreachable, when: [{condition: Ready, status: Unknown, for: 5m}],
  steps: [{external: {template: {apiVersion: example.com/v1, kind: PowerCycleTemplate, namespace: default, name: bmc}}}]}]}}`)
	fenced := map[string]bool{}
	g.f.sim.OnWrite(func(w memapi.Write) {
		g.stateMu.Lock()
		defer g.stateMu.Unlock()
		if w.New != nil && w.New.GetObjectKind().GroupVersionKind() == kinds["powercycle"] {
			fenced[w.New.GetName()] = true
		}
	})
	return g.where("fenced", func(_ int, n *corev1.Node) bool { return fenced[n.Name] })
}

func TestFleetRolloutSkipsAQuarantinedNodeUntilItsRelease(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{4, 16}, func(g *gpuFleet) {
		g.quarantineFirst(failedFan)
		g.rollOutDriver("1.0.0")
		g.within(3*time.Hour, g.updatedTo("1.0.0").are(span(1, g.Size())...), g.rolloutIsComplete(), g.closed().are(0), g.mostDownAtOnce(1))
		g.after(time.Minute, g.contains("nodewright/"+g.name, "{.status}", g.Name(0)))
		g.service(failedFan, 0)
		g.release(0)
		g.within(30*time.Minute, g.updatedTo("1.0.0").include(0), g.hasBooted(0, 2), g.rolloutIsComplete(), g.closed().none())
	})
}

func TestFleetReleasesANodeWithoutARolloutThatIsFrozen(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.quarantineFirst(fatalXid)
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.rebooted().are(1, 2, 3), g.rolloutIsComplete())
		g.freeze(time.Hour)
		g.service(fatalXid, 0)
		g.after(30*time.Minute, g.closed().none(), g.hasBooted(0, 1))
		g.within(time.Hour, g.updatedTo("1.0.0").include(0), g.hasBooted(0, 2), g.closed().none())
	})
}

func TestFleetLeavesANodeAloneThatTheTechnicianBoots(t *testing.T) {
	t.Parallel()
	for name, start := range fleetWideReboots {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.quarantineFirst(failedFan)
			g.powerOff(0)
			g.after(5 * time.Minute)
			start(g)
			g.after(5 * time.Minute)
			g.powerOn(0)
			g.after(5 * time.Minute)
			start(g) // the boot has fulfilled an earlier request
			g.after(2*time.Hour, g.hasBooted(0, 1), g.updatedTo("1.0.0").exclude(0), g.safeToSwitchOff().are(0))
		})
	}
}

func TestFleetBulkRequestGoesOnBesideAQuarantinedNode(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.quarantineFirst(failedFan)
		g.requestBulkReboot()
		g.after(time.Hour, g.rebooted().are(1, 2, 3), g.closed().are(0), g.tickets().are(0), g.history(g.Name(0), forTechnician, "Waiting/NodeQuarantined"))
	})
}

func TestFleetRolloutIsNotHaltedByQuarantinedNodes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	needsAllGPUs := func(i int, task stages.Task) bool { return i < 3 && task.Stage == stages.PostInterrupt }
	for _, size := range []int{16, 40} {
		fleetSetup{gpuNodes: size, taskFails: needsAllGPUs}.runAs(t, fmt.Sprint(size, " nodes"), func(g *gpuFleet) {
			g.quarantineFirst(fatalXid, failedRemap, lostGPU)
			g.rollOutDriver("1.0.0")
			g.within(3*time.Hour, g.updatedTo("1.0.0").are(span(3, size)...), g.rolloutIsHalted(false), g.rolloutIsComplete(), g.closed().are(0, 1, 2))
		})
	}
}

func TestFleetRollbackReachesOnlyTheQuarantinedNodeThatHadTheVersion(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.liftBudget()
		g.quarantineFirst(failedFan)
		for _, version := range []string{"1.0.0", "2.0.0"} {
			g.rollOutDriver(version)
			g.after(30*time.Minute, g.updatedTo(version).include(1, 2, 3))
		}
		g.fail(fatalXid, 1)
		g.within(6*time.Minute, g.safeToSwitchOff().are(0, 1))
		// This is the write of `kubectl fettle rollback`.
		g.f.edit(g.t, g.name, func(nw *nodewrightv1alpha1.NodeWright) {
			driver := nw.Spec.Packages["driver"]
			driver.Version = "1.0.0"
			nw.Spec.Packages["driver"] = driver
			metav1.SetMetaDataAnnotation(&nw.ObjectMeta, view.RestoredAnnotation, strconv.FormatInt(nw.Generation+1, 10))
		})
		g.after(time.Hour, g.updatedTo("1.0.0").are(1, 2, 3), g.hasBooted(1, 3), g.closed().are(0, 1))
		g.rollOutDriver("3.0.0")
		g.after(time.Hour, g.updatedTo("3.0.0").are(2, 3))
	})
}

func TestFleetRepairsNoNodeThatAPersonWorksOn(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	takeOut := map[string]func(*gpuFleet){
		"drained by hand": func(g *gpuFleet) {
			g.setCordon(0, true)
			g.after(2 * time.Minute)
		},
		"safe to switch off": func(g *gpuFleet) {
			g.liftBudget() // or that could be what stops a repair
			g.quarantineFirst(failedFan)
			g.after(0, g.safeToSwitchOff().are(0))
		},
	}
	for state, prepare := range takeOut {
		for action, act := range map[string]func(*gpuFleet){
			"a cable is unplugged": func(g *gpuFleet) { g.fail(lostPort, 0) },
			"a GPU is lost":        func(g *gpuFleet) { g.fail(lostGPU, 0) },
			"the power is off":     func(g *gpuFleet) { g.powerOff(0) },
		} {
			fleetSetup{gpuNodes: 8}.runAs(t, state+", "+action, func(g *gpuFleet) {
				fenced := g.fenceDeadNodes()
				prepare(g)
				act(g)
				g.after(2*time.Hour, g.rebooted().none(), fenced.none(), g.cordons().are(0), g.problems().include(0))
			})
		}
	}
}

func TestFleetFencesANodeThatDiesInService(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		fenced := g.fenceDeadNodes()
		g.powerOff(0)
		g.within(repairTime, fenced.are(0))
	})
}

func TestFleetRepairsANodeThatWasCordonedAfterItsFault(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.failUntilReboot(lostPort, 0)
		g.after(2 * time.Minute)
		g.setCordon(0, true)
		g.after(2*time.Hour, g.rebooted().are(0), g.tainted().none(), g.cordons().are(0))
	})
}

func TestFleetKeepsAQuarantinedNodeClosedThatJoinsAgain(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.quarantineFirst(fatalXid)
		must.NoError(g.t, g.Reboot(g.t.Context(), 0, bootTime, fatalXid.Check))
		g.remove("node/" + g.Name(0))
		g.after(time.Minute)
		must.NoError(g.t, g.Rejoin(g.t.Context(), 0))
		g.powerOn(0)
		g.after(time.Hour, g.closed().are(0), g.tickets().are(0))
		g.service(fatalXid, 0)
		g.within(repairTime, g.closed().none(), g.tickets().none())
	})
}

func TestFleetDoesNotBothHandOverAndRebootANodeWhenItsJobEnds(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.stallPodWatchOf(0) // so that the planning pass learns of the end first
		g.patch("repairpolicy/default", "{podNonInterruptLabels: {matchLabels: {batch.kubernetes.io/job-name: training-0}}}")
		g.startJob(0)
		g.quarantineFirst(failedFan)
		g.failUntilReboot(lostGPU, 0)
		g.after(repairTime, g.rebooted().none(), g.safeToSwitchOff().none())
		g.endJobs(0)
		g.after(repairTime, g.rebooted().none(), g.safeToSwitchOff().are(0))
	})
}
