package scenarios

import (
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetOfEightKeepsWorkingBesideANodeThatWaitsForAPart(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.quarantineFirst(failedRemap)
		g.fail(oneFan, 1)
		g.startOnGPU("sound", 2, 0)
		g.startOnGPU("hit", 2, 1)
		g.failUntilReboot(lostGPU, 2)
		g.after(time.Hour, g.podsAre("sound"), g.closed().are(0, 2), g.tickets().are(0, 1, 2), g.serving().are(1))

		g.request(g.Name(1), "[{hold: {}}]")
		g.within(5*time.Minute, g.safeToSwitchOff().are(0, 1))
		g.endPod("sound")
		g.within(repairTime, g.rebooted().are(2), g.closed().are(0, 1))
	})
}

func TestFleetKeepsARackWorkingThatLosesAFeed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16, nodesPerRack: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(lostFeed, span(0, 8)...)
		g.after(time.Hour, g.closed().none(), g.evicted().none(), g.notificationsAre(1))
		g.fail(failedRemap, 3)
		g.after(10*time.Minute, g.closed().are(3), g.notificationsAre(2))
		g.endFault(lostFeed, span(0, 8)...)
		g.after(time.Minute, g.tickets().are(3))
	})
}
