package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestFleetRepairsDifferentFaultsOfOneRuleSeparately(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onFleets(t, []int{8, 12}, func(g *gpuFleet) {
		g.startJobs(0, 1, 2)
		for i, fault := range []fettlev1alpha1.HostCheck{eccErrors, resetXid, lostPort} {
			g.failUntilReboot(fault, i)
			g.after(70 * time.Minute)
		}
		g.after(0, g.cordons().are(0, 1, 2))
		for i := range 3 {
			g.endJobs(i)
			g.within(repairTime, g.rebooted().are(span(0, i+1)...), g.closed().are(span(i+1, 3)...), g.evicted().none())
		}
	})
}

func TestFleetKeepsALongJobWhileAFaultSpreadsToAStorm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startJob(g.all()...)
		for _, i := range []int{9, 5, 7, 2} {
			g.after(6 * time.Hour)
			g.failUntilReboot(pendingRemap, i)
		}
		g.after(time.Hour, g.closed().are(5, 7, 9), g.rebooted().none())
		g.endJobs(g.all()...)
		g.startJobs(2)
		g.within(time.Hour, g.rebooted().are(5, 7, 9), g.open().include(5, 7, 9))
		g.endJobs(2)
		g.within(time.Hour, g.rebooted().are(2, 5, 7, 9), g.closed().none(), g.evicted().none())
	})
}

func TestFleetEvictsNoJobOnceAFaultIsAStorm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, gap := range []time.Duration{0, 20 * time.Second} {
		fleetSetup{gpuNodes: 40}.runAs(t, fmt.Sprint(gap, " apart"), func(g *gpuFleet) {
			const limit = 8
			g.startJobs(g.all()...)
			for i := range limit + 1 {
				time.Sleep(gap)
				g.failUntilReboot(rebootXid, i)
			}
			g.failUntilReboot(rebootXid, span(limit+1, 40)...)
			g.after(time.Minute, g.evicted().atMost(1))
			early := g.evicted().list()
			g.after(2*time.Hour, g.evicted().are(early...), g.closed().atMost(limit), g.problems().include(39))

			g.endJobs(span(0, 38)...) // the last two are fewer than a storm, but belong to it
			g.within(4*time.Hour, g.rebooted().are(span(0, 38)...), g.open().include(span(0, 38)...))
			g.after(time.Hour, g.evicted().are(early...))
		})
	}
}

func TestFleetHandlesAnotherFaultDuringAStorm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for size, limit := range map[int]int{16: 3, 64: 12} {
		onFleets(t, []int{size}, func(g *gpuFleet) {
			hot, broken := size-1, size-2
			g.startJobs(g.all()...)
			g.fail(failedFan, span(0, size/4)...)
			g.after(30 * time.Minute)
			g.fail(overheating, hot)
			g.within(7*time.Minute, g.tainted().include(hot), g.tickets().include(hot), g.closed().number(limit+1))
			g.failUntilReboot(lostGPU, broken)
			g.within(repairTime, g.rebooted().are(broken), g.open().include(broken), g.evicted().are(broken))
		})
	}
}

func TestFleetKeepsHalfOfASmallGPUPoolOpen(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		fault fettlev1alpha1.HostCheck
		gap   time.Duration
	}{
		"a reboot":             {lostGPU, 0},
		"a reboot, one by one": {lostGPU, 30 * time.Second},
		"a quarantine":         {fatalXid, 0},
	} {
		fleetSetup{gpuNodes: 4, cpuNodes: 40}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			for i := range g.Size() {
				g.fail(tc.fault, i)
				time.Sleep(tc.gap)
			}
			g.after(3*time.Hour, g.evicted().atMost(1), g.open().number(2))
		})
	}
}

func TestFleetTaintsAndCordonsTheSameNodesInAStorm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for size, limit := range map[int]int{4: 2, 5: 3, 16: 3, 40: 8} {
		onFleets(t, []int{size}, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			for i := range limit + 2 {
				g.fail(wornDisk, size-1-i)
				time.Sleep(time.Minute)
			}
			g.after(20*time.Minute, g.tainted().number(limit), g.closed().number(limit), g.evicted().none())
			g.after(0, g.cordons().are(g.tainted().list()...))
		})
	}
}

func TestFleetTaintsNewNodesBeyondTheLimitOfAStorm(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(lostGPU, g.all()...)
		g.after(20 * time.Minute)
		node := readyNode("new", g.name, false)
		node.Spec.Taints = []corev1.Taint{{Key: hardwareTaint, Value: "pending", Effect: corev1.TaintEffectNoSchedule}}
		node.Status.Capacity = g.f.node(g.t, g.Name(0)).Status.Capacity
		node.Status.Conditions = g.f.node(g.t, g.Name(0)).Status.Conditions
		for i := range node.Status.Conditions {
			node.Status.Conditions[i].LastTransitionTime = metav1.Now()
		}
		g.f.create(g.t, node)
		g.after(time.Minute, g.Tainted(node.Name, hardwareTaint, true), g.tainted().number(3))
	})
}

func TestFleetRolloutWaitsForAStormOnItsUpdatedNodes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.liftBudget()
		g.startJobs(4, 5, 6, 7)
		g.rollOutDriver("1.0.0")
		g.after(2*time.Hour, g.rebooted().are(0, 1, 2, 3)) // a fault that begins now is too late to count as harm
		g.startJobs(0, 1, 2, 3)
		g.fail(resetXid, 0, 1, 2, 3)
		g.after(5 * time.Minute)
		g.endJobs(4, 5, 6, 7)
		g.after(time.Hour, g.rebooted().are(0, 1, 2, 3), g.shows("nodewright/"+g.name, `{.status.conditions[?(@.type=="PolicyHolds")].reason}`, "Storm"))
		g.endFault(resetXid, 0, 1, 2, 3)
		g.within(time.Hour, g.rolloutIsComplete(), g.rebooted().number(8), g.evicted().none())
	})
}

func TestFleetRolloutRunsDuringAStormThatBeganBeforeIt(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(4, 5, 6, 7)
		g.fail(resetXid, 4, 5, 6, 7)
		g.after(20 * time.Minute)
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.rebooted().are(0, 1, 2, 3), g.evicted().none())
	})
}

func TestFleetEvictsNoJobWhileMostOfAPoolIsClosed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{lostGPU, fatalXid} {
		fleetSetup{gpuNodes: 8, cpuNodes: 8}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			g.fail(failedFan, 0, 1)
			g.fail(failedSupply, 2, 3)
			g.after(20 * time.Minute)
			g.failUntilReboot(fault, 4)
			g.after(time.Hour, g.closed().are(0, 1, 2, 3, 4), g.evicted().none())
			g.endFault(failedFan, 0)
			g.within(30*time.Minute, g.open().include(0), g.evicted().are(4))
		})
	}
}

func TestFleetClosesAFourthWornGPUButNoStorm(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.fail(failedRemap, 0)
		g.after(time.Hour)
		g.powerOff(0) // its Host shows no fault from now on
		g.fail(failedRemap, 1, 2)
		g.after(25*time.Hour, g.closed().are(0, 1, 2))
		g.fail(failedRemap, 3)
		g.after(time.Hour, g.closed().are(0, 1, 2, 3), g.tainted().include(3), g.tickets().include(3), g.stormsNumber(0))

		g.startJobs(span(4, 16)...)
		g.fail(failedRemap, span(4, 16)...)
		g.after(time.Hour, g.closed().number(6), g.tainted().number(6), g.evicted().none(), g.stormsNumber(1))
	})
}

func TestFleetFindsAStormOnNodesThatHadTheFaultBefore(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		for i := range 4 {
			g.failUntilReboot(lostGPU, i)
			g.after(25*time.Hour, g.closed().none())
		}
		g.startJobs(g.all()...)
		for i := range 6 {
			g.fail(lostGPU, i)
			g.after(11 * time.Minute)
		}
		g.after(4*time.Hour, g.closed().number(3), g.evicted().atMost(3), g.stormsNumber(1))
	})
}

func TestFleetClosesNoFurtherNodeWhenAStormFlaps(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(failedRemap, g.all()...)
		g.after(26*time.Hour, g.closed().number(3))
		open := g.open().list()
		for range 2 {
			g.endFault(failedRemap, open...)
			g.after(20 * time.Minute)
			g.fail(failedRemap, open...)
			g.after(time.Hour, g.closed().number(3))
		}
	})
}

func TestFleetOfEightKeepsHalfOpenBesideANodeThatWaitsForAPart(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.fail(failedRemap, 0)
		g.after(25*time.Hour, g.closed().are(0))
		g.startJobs(span(1, 8)...)
		g.fail(failedRemap, span(1, 8)...)
		g.after(time.Hour, g.closed().number(4), g.closed().include(0), g.evicted().none(), g.stormsNumber(1))
	})
}
