package scenarios

import (
	"slices"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetTriesOneNodeOfAnIncidentAndThenTheOthers(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for size, faulty := range map[int]int{4: 3, 8: 3, 72: 18} {
		onFleets(t, []int{size}, func(g *gpuFleet) {
			nodes := span(0, faulty)
			g.failUntilReboot(rebootXid, nodes...)
			g.within(90*time.Minute, g.rebooted().are(nodes...), g.closed().none(), g.firstGroupsAre(1))
			g.after(0, g.tickets().none())
		})
	}
}

func TestFleetRebootsAnIncidentInDoublingGroups(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 40}.run(t, func(g *gpuFleet) {
		g.failUntilReboot(rebootXid, span(0, 7)...)
		g.within(3*repairTime, g.firstGroupsAre(1, 2, 4), g.closed().none())
		g.failUntilReboot(lostGPU, 7) // the incident has not used up the hourly limit
		g.within(repairTime, g.rebooted().include(7), g.closed().none())
	})
}

func TestFleetTriesAnIdleNodeFirstAndThenTheOthers(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16}.runAs(t, "broken nodes lose their jobs", func(g *gpuFleet) {
		g.startJobs(0, 2)
		g.failUntilReboot(rebootXid, 0, 1, 2)
		g.after(bootTime, g.evicted().none())
		g.within(2*repairTime, g.rebooted().are(0, 1, 2), g.firstGroupsAre(1, 2), g.closed().none(), g.evicted().are(0, 2))
	})
	fleetSetup{gpuNodes: 16}.runAs(t, "nodes that need service wait for them", func(g *gpuFleet) {
		g.startJobs(0, 2)
		g.failUntilReboot(eccErrors, 0, 1, 2)
		g.after(time.Hour, g.rebooted().are(1), g.closed().are(0, 2), g.tickets().are(0, 2)) // their jobs may hang
		g.endJobs(2)
		g.within(repairTime, g.rebooted().are(1, 2), g.closed().are(0))
		g.endJobs(0)
		g.within(repairTime, g.rebooted().are(0, 1, 2), g.closed().none(), g.evicted().none())
	})
}

func TestFleetStopsAnIncidentsRebootsWhenTheFaultReturns(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startJobs(1, 2)
		g.failUntilReboot(lostPort, 0, 1, 2)
		g.after(time.Hour, g.rebooted().are(0), g.open().include(0))
		g.failUntilReboot(lostPort, 0)
		g.after(5 * time.Minute)
		g.endJobs(1, 2)
		g.after(2*time.Hour, g.rebooted().are(0), g.hasBooted(0, 1), g.closed().are(0, 1, 2), g.tickets().are(0, 1, 2))
	})
}

func TestFleetRemembersTheFailedTrialOfANodeThatLeaves(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	deleteWith := func(finalizers string) func(*gpuFleet) {
		return func(g *gpuFleet) {
			node := g.f.node(g.t, g.Name(0))
			g.f.patch(g.t, node, `{"metadata":{"finalizers":`+finalizers+`}}`)
			must.NoError(g.t, g.Client.Delete(g.t.Context(), node))
		}
	}
	for name, leave := range map[string]func(*gpuFleet){
		"ignored":       func(g *gpuFleet) { g.label(g.Name(0), nodewrightv1alpha1.IgnoreLabel, "true") },
		"being deleted": deleteWith(`["example.com/termination"]`),
		"deleted":       deleteWith("null"),
	} {
		fleetSetup{gpuNodes: 16}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(1, 2)
			g.fail(lostGPU, 0, 1, 2)
			g.after(time.Hour, g.rebooted().are(0), g.evicted().none())
			leave(g)
			g.after(time.Hour, g.hasBooted(1, 0), g.hasBooted(2, 0), g.evicted().none(), g.closed().include(1, 2))
		})
	}
}

func TestFleetReturnsAllNodesWhenTheirSwitchWorksAgain(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		nodes := span(0, 3)
		g.startReplicas(nodes...)
		g.fail(lostPort, nodes...)
		g.after(3*time.Hour, g.rebooted().number(1), g.evicted().atMost(1), g.closed().are(nodes...), g.tickets().are(nodes...))
		g.endFault(lostPort, nodes...)
		g.after(30*time.Minute, g.rebooted().number(1), g.evicted().atMost(1), g.closed().none(), g.tickets().none())
	})
}

func TestFleetReturnsARackThatOverheatedUnderLoad(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{16, 40}, func(g *gpuFleet) {
		for range 5 {
			loaded := slices.DeleteFunc(g.open().list(), func(i int) bool { return i >= 4 })
			g.startJobs(loaded...)
			g.startReplicas(loaded...)
			g.fail(overheating, loaded...)
			g.after(time.Hour, g.closed().satisfies("three or four", func(got []int) bool { return len(got) >= 3 }))
			g.endJobs(loaded...)
			g.after(5 * time.Minute)
			g.endFault(overheating, loaded...)
			g.after(30 * time.Minute)
		}
		g.within(time.Hour, g.closed().none(), g.tickets().none(), g.evicted().none(), g.rebooted().none())
	})
}

func TestFleetListsAllGPUsThatFailedBeforeTheInstall(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	nodes := span(0, 5)
	for _, fault := range []fettlev1alpha1.HostCheck{lostGPU, failedRemap} {
		fleetSetup{gpuNodes: 40, beforeInstall: func(g *gpuFleet) { g.fail(fault, nodes...) }}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.after(40*time.Minute, g.tickets().are(nodes...), g.closed().are(nodes...))
			g.within(2*time.Hour, g.safeToSwitchOff().are(nodes...))
			for _, i := range slices.Backward(nodes) {
				g.service(fault, i)
				g.after(20*time.Minute, g.tickets().are(nodes[:i]...), g.closed().are(nodes[:i]...))
			}
		})
	}
}

func TestFleetHoldsOneNodeOfAnIncident(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startReplicas(0, 1, 2)
		g.fail(failedFan, 0, 1, 2)
		g.after(20*time.Minute, g.tickets().are(0, 1, 2), g.evicted().none())
		g.request(g.Name(1), "[{hold: {}}]")
		g.within(6*time.Minute, g.evicted().are(1), g.safeToSwitchOff().are(1))
		g.endFault(failedFan, 0, 1, 2)
		g.after(30*time.Minute, g.closed().are(1))
		g.release(1)
		g.within(repairTime, g.closed().none(), g.evicted().are(1))
	})
}

func TestFleetReleasesOneNodeOfAnIncident(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startJobs(0, 2)
		g.failUntilReboot(fatalXid, 0, 1, 2)
		g.after(20*time.Minute, g.tickets().are(0, 1, 2))
		must.NoError(g.t, g.Reboot(g.t.Context(), 1, bootTime))
		g.after(20*time.Minute, g.closed().are(0, 1, 2))
		g.release(1)
		g.after(30*time.Minute, g.closed().are(0, 2), g.tickets().are(0, 2), g.evicted().none())
	})
}
