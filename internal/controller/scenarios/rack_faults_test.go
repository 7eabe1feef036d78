package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var (
	nvLinkDown     = fleet.Failure("gpu-nvlink", "NVLinkDown", fleet.GPUAddress(1))
	fabricFailed   = fleet.Failure("gpu-fabric", "FabricFailed", fleet.GPUAddress(1))
	fabricDegraded = fleet.Failure("gpu-fabric", "FabricDegraded", fleet.GPUAddress(1))
	fabricNotReady = fleet.Failure("gpu-fabric", "FabricNotReady", fleet.GPUAddress(1))
	powerBrake     = fleet.Failure("gpu-clocks", "GPUPowerBrake", fleet.GPUAddress(1))
)

// racksOfSix is cheaper than rackFleet. Without racks, one fault would close three of its nodes.
func racksOfSix(nodes int) fleetSetup {
	return fleetSetup{gpuNodes: nodes, nodesPerRack: 6, bootTime: rackBootTime}
}

func (g *gpuFleet) stormsNumber(want int) check {
	return func(ctx context.Context) error {
		var policy fettlev1alpha1.RepairPolicy
		must.NoError(g.t, g.Client.Get(ctx, client.ObjectKey{Name: "default"}, &policy))
		if len(policy.Status.Storms) != want {
			return fmt.Errorf("got the storms %v, want %d", policy.Status.Storms, want)
		}
		return nil
	}
}

// expectRackCured waits until one node has been tried, and the others have followed at once.
func (g *gpuFleet) expectRackCured(limit time.Duration, nodes []int) {
	g.t.Helper()
	g.within(limit, g.rebooted().are(nodes...), g.open().include(nodes...))
	g.after(0, g.firstGroupsAre(1, len(nodes)-1), g.tickets().exclude(nodes...))
}

func TestRackClosesForASwitchFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	onRacks(t, func(g *gpuFleet) {
		rack := g.rack(1)
		others := slices.Concat(g.rack(0), span(2*rackSize, g.Size()))
		g.startJob(g.rack(0)...)
		g.startJob(rack...)
		g.setClique("", rack...)
		g.fail(nvLinkDown, rack...)
		g.after(time.Minute, g.closed().are(rack...))
		g.after(45*time.Minute, g.cordons().are(rack...), g.ticketCountIs(1), g.rackTicket(1).are(rack...), g.stormsNumber(0))
		g.endFault(nvLinkDown, rack...)
		g.within(12*time.Minute, g.closed().none())
		g.after(0, g.tickets().none(), g.rebooted().number(1), g.evicted().number(1), g.rebooted().exclude(others...), g.evicted().exclude(others...))
	})
}

func TestRackIsWholeAfterAReboot(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, tc := range []struct {
		fault fettlev1alpha1.HostCheck
		limit time.Duration
	}{{nvLinkDown, 40 * time.Minute}, {fabricFailed, 40 * time.Minute}, {fabricDegraded, 45 * time.Minute}, {fabricNotReady, time.Hour}} {
		t.Run(tc.fault.Reason, func(t *testing.T) {
			if tc.fault.Reason != fabricNotReady.Reason { // it has the longest delay
				tier.Full(t)
			}
			onRacks(t, func(g *gpuFleet) {
				g.startJob(g.rack(0)...)
				if tc.fault.Status == "fatal" {
					g.startJob(g.rack(1)...) // it hangs
				}
				g.setClique("", g.rack(1)...)
				g.failUntilReboot(tc.fault, g.rack(1)...)
				g.expectRackCured(tc.limit, g.rack(1))
				g.after(0, g.closed().none(), g.evicted().exclude(g.rack(0)...), g.stormsNumber(0))
			})
		})
	}
}

func TestRackWithADegradedFabricFinishesItsJob(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(12).run(t, func(g *gpuFleet) {
		g.startJob(span(1, 6)...)
		g.failUntilReboot(fabricDegraded, g.rack(0)...)
		g.after(45*time.Minute, g.rebooted().are(0), g.closed().are(span(1, 6)...), g.evicted().none())
		g.endJobs(g.rack(0)...)
		g.expectRackCured(15*time.Minute, g.rack(0))
	})
}

func TestRackWithSeveralSymptomsHasOneTicket(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(12).run(t, func(g *gpuFleet) {
		g.setClique(strings.TrimSuffix(rackName(0), "2")+"0", 3, 4)
		g.fail(nvLinkDown, 0, 1, 2, 3)
		g.fail(fabricFailed, 4, 5)
		g.after(45*time.Minute, g.ticketCountIs(1), g.rackTicket(0).are(g.rack(0)...))
		g.endFault(nvLinkDown, 0, 1, 2, 3)
		g.endFault(fabricFailed, 4, 5)
		g.within(12*time.Minute, g.closed().none())
	})
}

func TestRackKeepsItsSoundHalf(t *testing.T) {
	t.Parallel()
	tier.Full(t)
	rackFleet(2).run(t, func(g *gpuFleet) {
		half := span(0, rackSize/2)
		g.startJob(g.rack(0)...)
		g.failUntilReboot(fabricFailed, half...)
		g.after(time.Minute, g.closed().are(half...))
		g.expectRackCured(40*time.Minute, half)
		g.after(0, g.evicted().are(half...))
	})
}

// The racks have six and four nodes, so the fault closes over half of the pool.
func TestRackIsRepairedBesideStrayNodes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, lead := range map[string]time.Duration{"earlier": incidentGap, "in the same incident": time.Minute} {
		racksOfSix(10).runAs(t, name, func(g *gpuFleet) {
			g.startJob(g.rack(0)...)
			g.fail(nvLinkDown, 6, 7)
			g.after(lead)
			for _, i := range g.rack(0) {
				g.failUntilReboot(nvLinkDown, i)
				g.after(10 * time.Second)
			}
			g.after(0, g.closed().are(span(0, 8)...), g.stormsNumber(0))
			g.within(80*time.Minute, g.closed().are(6, 7))
		})
	}
}

func TestRacksOfOneIncidentHaveTheirOwnTrials(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 30, nodesPerRack: 3}.run(t, func(g *gpuFleet) {
		g.failUntilReboot(nvLinkDown, g.rack(0)...)
		g.fail(nvLinkDown, g.rack(1)...)
		g.after(90*time.Minute, g.closed().are(g.rack(1)...), g.rebooted().number(4)) // the first rack can use up maxPerHour
	})
}

func TestRackThatIsTheWholePoolClosesButKeepsItsJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(6).run(t, func(g *gpuFleet) {
		g.startJob(g.all()...)
		g.failUntilReboot(nvLinkDown, g.all()...)
		g.after(20*time.Minute, g.tainted().are(g.all()...), g.cordons().are(g.all()...), g.evicted().none(), g.stormsNumber(1))
		g.endJobs(g.all()...)
		g.expectRackCured(30*time.Minute, g.all())
	})
}

func TestRackThatIsTheWholePoolReturnsAfterASwitchFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(6).run(t, func(g *gpuFleet) {
		g.fail(nvLinkDown, g.all()...)
		g.after(45*time.Minute, g.ticketCountIs(1), g.rackTicket(0).are(g.all()...), g.rebooted().number(1))
		g.endFault(nvLinkDown, g.all()...)
		g.within(12*time.Minute, g.closed().none())
	})
}

func TestRacksLimitAWrongCheck(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, tc := range map[string]struct {
		order  []int
		closed int
	}{
		"scattered":    {[]int{0, 6, 12, 18, 1, 7, 13, 19}, 4},
		"rack by rack": {span(0, 12), 8},
	} {
		racksOfSix(24).runAs(t, name, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			for _, i := range tc.order {
				g.fail(nvLinkDown, i)
				g.after(time.Second)
			}
			g.fail(nvLinkDown, g.all()...)
			g.after(15*time.Minute, g.closed().number(tc.closed), g.evicted().none(), g.stormsNumber(1))
		})
	}
}

func TestRackIsAStormWithoutWholeRacks(t *testing.T) {
	t.Parallel()
	racksOfSix(12).run(t, func(g *gpuFleet) {
		g.patch("fleetpolicy/default", "{disruption: {wholeRacks: false}}")
		g.after(time.Minute)
		g.fail(nvLinkDown, g.rack(0)...)
		g.after(12*time.Minute, g.closed().number(3), g.stormsNumber(1))
	})
}

func TestRackReturnsAfterAPowerEvent(t *testing.T) {
	t.Parallel()
	racksOfSix(12).run(t, func(g *gpuFleet) {
		braked := span(0, 4)
		g.startJob(g.rack(0)...)
		g.fail(powerBrake, braked...)
		g.after(10*time.Minute, g.closed().are(braked...), g.ticketCountIs(1), g.rackTicket(0).are(braked...), g.stormsNumber(0))
		g.endFault(powerBrake, braked...)
		g.within(30*time.Minute, g.closed().none(), g.evicted().none(), g.rebooted().none())
	})
}

func TestRackNeedsNoRepairForLinksThatAreBrieflyDown(t *testing.T) {
	t.Parallel()
	racksOfSix(12).run(t, func(g *gpuFleet) {
		for rack := range 2 {
			g.fail(nvLinkDown, g.rack(rack)...)
			g.after(8*time.Minute, g.cordons().none())
			g.endFault(nvLinkDown, g.rack(rack)...)
			g.after(3*time.Minute, g.closed().none(), g.rebooted().none(), g.tickets().none())
		}
	})
}
