package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetClosesAFaultyNodeWhileAnotherWaitsForAPart(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, setup := range map[string]fleetSetup{"4 nodes": {gpuNodes: 4}, "8 nodes": {gpuNodes: 8}} {
		setup.runAs(t, name, func(g *gpuFleet) {
			g.quarantineFirst(failedFan)
			g.startJobs(1)
			g.failUntilReboot(eccErrors, 1)
			g.within(time.Minute, g.tainted().are(0, 1), g.cordons().are(0, 1))
			g.after(time.Hour, g.closed().are(0, 1), g.rebooted().none())
			g.endJobs(1)
			g.within(repairTime, g.rebooted().are(1), g.closed().are(0), g.evicted().none())
		})
	}
}

func TestFleetTaintsAFaultyNodeWhileAnotherIsSwitchedOff(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{3, 4}, func(g *gpuFleet) {
		g.quarantineFirst(fatalXid)
		g.powerOff(0)
		g.after(10 * time.Minute)
		g.fail(lostGPU, 1)
		g.within(5*time.Second, g.tainted().include(1))
	})
}

func TestFleetClosesANodeWhoseRepairWaitsForASlot(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.blockDrain(g.Name(0))
		g.failUntilReboot(lostGPU, 0)
		g.within(time.Minute, g.evicted().are(0))
		g.startJobs(1)
		g.failUntilReboot(rebootXid, 1)
		g.fail(wornDisk, 2)
		g.after(2*time.Minute, g.cordons().are(0, 1, 2), g.tickets().are(2), g.evicted().are(0))
	})
}

func TestFleetWritesATicketWhileARolloutWaitsOnTheNode(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.after(5*time.Minute, g.cordons().number(1))
		waiting := g.cordons().list()[0]
		other := g.open().list()[0]
		g.fail(wornDisk, waiting, other)
		g.after(2*time.Minute, g.tickets().are(waiting, other), g.cordons().include(waiting, other), g.evicted().none())
	})
}

func TestFleetTaintsButDoesNotCordonDuringAPauseOrWithoutAutomaticRepair(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct{ object, stop, resume string }{
		"a pause": {"fleetpolicy/default", "{pause: {reason: incident}}", "{pause: null}"},
		"DryRun":  {"repairpolicy/default", "{mode: DryRun}", "{mode: Automatic}"},
		"Approve": {"repairpolicy/default", "{mode: Approve}", "{mode: Automatic}"},
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(0, 1, 2)
			g.patch(tc.object, tc.stop)
			g.after(time.Minute)
			g.fail(fatalXid, 0)
			g.fail(failedFan, 1)
			g.fail(eccErrors, 2)
			g.after(20*time.Minute, g.tainted().are(0, 1, 2), g.cordons().none(), g.evicted().none())
			g.patch(tc.object, tc.resume)
			g.within(3*time.Minute, g.cordons().are(0, 1, 2))
		})
	}
}

func TestFleetListsANodeThatIsDeadForHalfAnHour(t *testing.T) {
	t.Parallel()
	onFleets(t, []int{4, 16}, func(g *gpuFleet) {
		g.powerOff(0)
		g.after(28*time.Minute, g.tickets().none())
		g.after(5*time.Minute, g.tickets().are(0))
	})
}

func TestFleetListsNoNodeThatWasSwitchedOffOnPurpose(t *testing.T) {
	t.Parallel()
	for name, takeOut := range map[string]func(*gpuFleet){
		"a cordon": func(g *gpuFleet) { g.setCordon(0, true) },
		"a hold":   func(g *gpuFleet) { g.holdFirstNode() },
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			takeOut(g)
			g.after(2 * time.Minute)
			g.powerOff(0)
			g.after(2*time.Hour, g.tickets().none())
		})
	}
}
