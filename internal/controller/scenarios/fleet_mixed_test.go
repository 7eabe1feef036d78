package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

// invalidCNI taints its node, and no shipped repair rule matches it.
var invalidCNI = fleet.Failure("cni-config", "CNIConfigInvalid")

func TestFleetStormGainsNoNodeThroughAnotherTaint(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(failedFan, g.all()...)
		g.after(10 * time.Minute)
		for _, i := range g.open().list() {
			g.fail(invalidCNI, i)
			g.after(30*time.Second, g.closed().include(i))
			g.endFault(invalidCNI, i)
		}
		g.after(10*time.Minute, g.closed().number(3))
	})
}

func TestFleetRolloutWaitsForAStormThatNoRuleRepairs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.liftBudget()
		g.startJobs(4, 5, 6, 7)
		g.rollOutDriver("1.0.0")
		g.after(80 * time.Minute)
		g.fail(invalidCNI, 0, 1, 2, 3)
		g.after(15 * time.Minute)
		g.fail(invalidCNI, 4, 5, 6, 7)
		g.endJobs(4, 5, 6, 7)
		g.after(30*time.Minute, g.rebooted().are(0, 1, 2, 3))
		g.rollOutDriver("1.0.1")
		g.within(time.Hour, g.rebooted().number(8))
	})
}

func TestFleetStormDoesNotWidenTheBudgetOfARollout(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: DryRun}")
		g.failUntilReboot(eccErrors, g.all()...)
		g.after(5 * time.Minute)
		g.rollOutDriver("1.0.0")
		g.after(3*bootTime, g.mostDownAtOnce(1))
	})
}

func TestFleetKeepsTheTicketOfADeadNodeThatIsCordonedLater(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.powerOff(0)
		g.after(40*time.Minute, g.tickets().are(0))
		g.setCordon(0, true)
		g.after(time.Minute)
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.tickets().are(0), g.rebooted().are(1, 2, 3))
	})
}

func TestFleetKeepsANodeOutThatGoesOnFailingAloneAfterAnIncident(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		for _, nodes := range [][]int{{0, 1, 2}, {0}, {0}, {0}, {0}, {0}} {
			g.fail(overheating, nodes...)
			g.after(10 * time.Minute)
			g.endFault(overheating, nodes...)
			g.after(10 * time.Minute)
		}
		g.after(20*time.Minute, g.tickets().are(0))
	})
}

func TestFleetRepairsIdleNodesOfAStormPastOneThatItMustNotTouch(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.setCordon(0, true)
		g.startJobs(1, 2)
		for i := range 5 {
			g.after(2 * time.Second)
			g.failUntilReboot(eccErrors, i)
		}
		g.within(time.Hour, g.rebooted().are(3, 4), g.evicted().none())
	})
}

func TestFleetRolloutIsNotBlamedForAGPUThatBreaksWhileItWaitsForTheJob(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.after(10*time.Minute, g.cordons().are(0))
		g.fail(fleet.Failure("gpu-devices", "GPUUnknownError"), 0) // its rule waits for five minutes
		g.after(time.Minute)
		g.endJobs(g.all()...)
		g.within(time.Hour, g.tickets().are(0), g.rolloutIsComplete())
	})
}

func TestFleetRequestIsNotBlamedForAGPUThatBreaksWhileItWaitsForTheJob(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.requestBulkReboot()
		g.after(10*time.Minute, g.cordons().number(1))
		first := g.cordons().list()[0]
		g.fail(fleet.Failure("gpu-devices", "GPUUnknownError"), first)
		g.after(time.Minute)
		g.endJobs(g.all()...)
		g.within(90*time.Minute, g.tickets().are(first), g.rebooted().number(4), g.closed().are(first))
	})
}

func TestFleetDrainsABrokenDiskThatAlsoNeedsAFan(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.fail(failedFan, 0)
		g.fail(fleet.Failure("raid-arrays", "ArrayFailed"), 0)
		g.within(15*time.Minute, g.evicted().are(0), g.safeToSwitchOff().are(0))
	})
}

func TestFleetDrainsANodeThatBreaksWhileItWaitsForService(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.fail(eccErrors, 0)
		g.after(5*time.Minute, g.cordons().are(0), g.evicted().none())
		g.fail(fleet.Failure("gpu-xid", "XidFatal"), 0)
		g.within(3*time.Minute, g.evicted().are(0))
	})
}

// After each change of a NodeWright, all of its nodes count as working until they are reconciled.
func TestFleetIncidentEndsBesideARolloutThatSkipsItsNodes(t *testing.T) {
	t.Parallel()
	missingDisk := fleet.Failure("disks", "DiskMissing")
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(missingDisk, 5, 6, 7)
		g.after(10*time.Minute, g.tickets().are(5, 6, 7))
		for _, version := range []string{"1.0.0", "1.0.1", "1.0.2"} {
			g.rollOutDriver(version)
			g.after(2*time.Minute, g.evicted().none())
		}
		g.endFault(missingDisk, 5, 6, 7)
		g.within(15*time.Minute, g.tickets().none())
	})
}

func TestFleetGivesNoPlaceToAFaultThatFollowsAPersonsCordon(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: DryRun}")
		g.fail(pendingRemap, 0) // from now on, its condition is older than the cordon
		g.after(3 * time.Minute)
		g.setCordon(0, true)
		g.after(5 * time.Minute)
		g.fail(failedFan, 0, 1, 2)
		g.after(2*time.Minute, g.tainted().are(0, 1, 2))
	})
}
