package scenarios

import (
	"fmt"
	"slices"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetRepairsANodeWhileOthersWaitForParts(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.quarantineFirst(failedFan, fatalXid, failedRemap)
		g.after(time.Hour)
		g.startJobs(3)
		g.failUntilReboot(lostGPU, 3)
		g.within(repairTime, g.rebooted().are(3), g.closed().are(0, 1, 2))
	})
}

func TestFleetRepairsABrokenNodeWhileOthersWaitForJobs(t *testing.T) {
	t.Parallel()
	onFleets(t, []int{8, 16}, func(g *gpuFleet) {
		g.startJobs(0, 1, 2, 3)
		for i, fault := range []fettlev1alpha1.HostCheck{eccErrors, pendingRemap, resetXid} {
			g.failUntilReboot(fault, i)
			g.after(incidentGap)
		}
		g.failUntilReboot(lostGPU, 3)
		g.within(repairTime, g.rebooted().are(3), g.evicted().are(3), g.closed().are(0, 1, 2))
	})
}

func TestFleetSpendsNoHourlyLimitOnQuarantines(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{16, 64}, func(g *gpuFleet) {
		g.failUntilReboot(rebootXid, 2)
		g.within(repairTime, g.rebooted().are(2), g.closed().none())
		g.quarantineFirst(failedFan, failedRemap)
		g.fail(fatalXid, 3)
		g.failUntilReboot(lostGPU, 4)
		g.within(time.Minute, g.tickets().are(0, 1, 3))
		g.within(repairTime, g.rebooted().are(2, 4), g.closed().are(0, 1, 3))
		must.NoError(g.t, g.Reboot(g.t.Context(), 3, bootTime, fatalXid.Check)) // this clears the Xid from the kernel log
		g.after(bootTime+2*time.Minute, g.tickets().are(0, 1, 3), g.closed().are(0, 1, 3))
	})
}

func TestFleetEndsAVerificationThatHasFailedForCertain(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.fail(lostGPU, 0)
		g.within(bootTime+4*time.Minute, g.rebooted().are(0), g.tickets().are(0))
	})
}

func TestFleetRolloutKeepsTheBudgetWithinTheGPUPool(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for size, budget := range map[int]int{4: 1, 20: 2} {
		fleetSetup{gpuNodes: size, cpuNodes: 40}.runAs(t, fmt.Sprint(size, " GPU nodes"), func(g *gpuFleet) {
			g.rollOutDriver("1.0.0")
			g.within(2*time.Hour, g.rolloutIsComplete(), g.rebooted().number(size), g.mostDownAtOnce(budget))
		})
	}
}

func TestFleetSpendsNoBudgetOnADeadNodeWithATicket(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.powerOff(0)
		g.after(5 * time.Minute)
		g.rollOutDriver("1.0.0")
		g.after(20*time.Minute, g.rebooted().none())
		g.within(time.Hour, g.tickets().are(0), g.rebooted().are(1, 2, 3))
	})
}

func TestFleetSpendsTheBudgetOnANodeThatWorkHasFailed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, start := range fleetWideReboots {
		fleetSetup{gpuNodes: 8}.runAs(t, name, func(g *gpuFleet) {
			g.onNextBoot(g.all(), func(i int) error { return g.SetCheck(g.t.Context(), i, lostGPU) })
			start(g)
			g.after(3*time.Hour, g.rebooted().number(1), g.closed().number(1))
		})
	}
}

func TestFleetRolloutGivesTheSlotsOfALongJobToIdleNodes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for size, budget := range map[int]int{8: 1, 24: 2} {
		onFleets(t, []int{size}, func(g *gpuFleet) {
			long, short := span(0, 4), span(4, size)
			g.startJob(long...)
			g.after(time.Hour)
			for job := range slices.Chunk(short, len(long)) {
				g.startJob(job...)
			}
			g.rollOutDriver("1.0.0")
			g.after(20*time.Minute, g.cordons().number(budget), g.cordons().exclude(short...))
			g.endJobs(short...)
			g.after(50*time.Minute, g.cordons().atMost(budget))
			g.within(2*time.Hour, g.rebooted().are(short...))
			g.endJobs(long...)
			g.within(time.Hour, g.rolloutIsComplete(), g.mostDownAtOnce(budget), g.evicted().none())
		})
	}
}

func TestFleetEvictsAJobThatHangsOnABrokenGPU(t *testing.T) {
	t.Parallel()
	for _, fault := range []fettlev1alpha1.HostCheck{fatalXid, failedRemap} {
		fleetSetup{gpuNodes: 4}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			g.fail(fault, 0)
			g.within(6*time.Minute, g.evicted().are(0), g.safeToSwitchOff().are(0), g.rebooted().none())
		})
	}
}

func TestFleetMovesDeploymentsWithoutAJobSelector(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, tc := range []struct {
		fault   fettlev1alpha1.HostCheck
		outcome func(*gpuFleet) nodeSet
	}{
		{fatalXid, (*gpuFleet).safeToSwitchOff},
		{failedFan, (*gpuFleet).safeToSwitchOff},
		{pendingRemap, (*gpuFleet).rebooted},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, tc.fault.Reason, func(g *gpuFleet) {
			g.patch("fleetpolicy/default", "{protectedPods: null}")
			g.startReplicas(0, 1)
			g.apply("{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: default, name: web}, spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}}")
			g.after(time.Minute)
			g.failUntilReboot(tc.fault, 0)
			g.after(10*time.Minute, g.closed().are(0), g.evicted().none(), tc.outcome(g).none())
			g.startReplicas(2)
			g.within(repairTime, g.evicted().are(0), tc.outcome(g).are(0))
		})
	}
}

func TestFleetLetsAJobFinishWithoutAJobSelector(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.patch("fleetpolicy/default", "{protectedPods: null}")
		g.startJobs(0)
		g.failUntilReboot(pendingRemap, 0)
		g.after(2*time.Hour, g.closed().are(0), g.evicted().none(), g.rebooted().none())
	})
}

func TestFleetRebootsOnlyBrokenNodesDuringAFreeze(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{pendingRemap, eccErrors} {
		fleetSetup{gpuNodes: 8}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.freeze(2 * time.Hour)
			g.failUntilReboot(fault, 0)
			g.after(time.Hour, g.cordons().are(0), g.rebooted().none())
			g.failUntilReboot(lostGPU, 1)
			g.after(58*time.Minute, g.closed().are(0), g.rebooted().are(1))
			g.within(repairTime, g.closed().none(), g.rebooted().are(0, 1))
		})
	}
}
