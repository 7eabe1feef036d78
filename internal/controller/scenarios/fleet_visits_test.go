package scenarios

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

var (
	oneFan   = fleet.Failure("bmc", "FanRedundancyLost", "Fan 3")
	lostFeed = fleet.Failure("bmc", "PowerInputLost", "PSU 2")
)

func (g *gpuFleet) serving() nodeSet {
	return g.ticketsWhere("serving with a ticket", func(t tickets.Ticket) bool { return t.Serving })
}

func (g *gpuFleet) askedTo(action string) nodeSet {
	return g.ticketsWhere("with the task "+action, func(t tickets.Ticket) bool {
		return slices.ContainsFunc(t.Tasks, func(task tickets.Task) bool { return task.Action == action })
	})
}

// firstTicketStays checks that the first ticket keeps the ID that it has now, in the plugin and in the metric.
func (g *gpuFleet) firstTicketStays() check {
	id := g.ticketList()[0].ID
	return func(ctx context.Context) error {
		if list := g.ticketList(); id == "" || len(list) == 0 || list[0].ID != id {
			return fmt.Errorf("want the ticket %q, got %+v", id, list)
		}
		return g.withSeries("fettle_ticket", id).number(1)(ctx)
	}
}

func TestFleetKeepsANodeWithOneFailedFanWorking(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.runAs(t, "a hot swap", func(g *gpuFleet) {
		g.startJobs(0)
		g.fail(oneFan, 0)
		g.after(31*time.Minute, g.serving().are(0), g.askedTo("replace the fan").are(0), g.closed().none(), g.withSeries("fettle_ticket", `serving="true"`).are(0))
		g.endFault(oneFan, 0)
		g.after(time.Minute, g.tickets().none(), g.evicted().none())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a cold swap without the part", func(g *gpuFleet) {
		g.fail(oneFan, 0)
		g.after(31 * time.Minute)
		same := g.firstTicketStays()
		g.request(g.Name(0), "[{hold: {}}]")
		g.after(time.Minute, g.safeToSwitchOff().are(0), same)
		g.powerOff(0)
		g.after(time.Hour, g.serving().are(0), same)
		g.powerOn(0)
		g.after(5*time.Minute, same)
		g.release(0)
		g.after(10*time.Minute, g.closed().none(), g.askedTo("replace the fan").are(0), same)
	})
}

func TestFleetRollsOutBesideLostRedundancy(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.fail(oneFan, 0, 1, 2)
		g.after(time.Hour, g.serving().are(0, 1, 2))
		same := g.firstTicketStays()
		g.rollOutDriver("1.0.0")
		g.within(2*time.Hour, g.rolloutIsComplete(), g.updatedTo("1.0.0").number(4), g.closed().none(), same)
	})
}

func TestFleetOpensANewTicketWhenAServingNodeGetsWorse(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, worsen := range map[string]func(*gpuFleet){
		"a second fan": func(g *gpuFleet) { g.fail(fleet.Failure("bmc", "FanFailed", "Fan 3", "Fan 4"), 0) },
		"a GPU":        func(g *gpuFleet) { g.fail(failedRemap, 0) },
		"its death":    func(g *gpuFleet) { g.powerOff(0) },
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.fail(oneFan, 0)
			g.after(time.Hour, g.serving().are(0))
			first := g.ticketList()[0].ID
			worsen(g)
			g.after(time.Hour, g.tickets().are(0), g.serving().none(), g.withSeries("fettle_ticket", first).none(), g.askedTo("replace the fan").are(0))
		})
	}
}

func TestFleetNotifiesOnceOfALostFeed(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, rack := range []int{2, 8} {
		fleetSetup{gpuNodes: 16}.runAs(t, fmt.Sprint(rack, " nodes"), func(g *gpuFleet) {
			g.fail(fleet.Failure("bmc", "PowerRedundancyLost", "PS Redundancy"), 0)
			g.after(30 * time.Second)
			g.fail(lostFeed, span(1, rack)...)
			g.after(time.Hour, g.serving().number(rack), g.notificationsAre(1), g.closed().none())
		})
	}
}

func TestFleetKeepsAHandedOverNodeWhoseFanIsOnlyRedundant(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, end := range map[string]func(*gpuFleet){
		"a working fan": func(g *gpuFleet) { g.endFault(oneFan, 0) },
		"a release":     func(g *gpuFleet) { g.release(0) },
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, "until "+name, func(g *gpuFleet) {
			g.startJobs(1)
			g.quarantineFirst(failedFan, failedFan)
			g.after(time.Minute, g.safeToSwitchOff().are(0))
			g.fail(oneFan, 0, 1) // as after the upgrade of the agents
			g.after(time.Hour, g.closed().are(0), g.safeToSwitchOff().are(0), g.serving().are(1))
			end(g)
			g.within(30*time.Minute, g.closed().none())
		})
	}
}

func TestFleetSilencesOfARedundantPart(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	report := fleet.Failure("bmc", "FanRedundancyLost", "Fans")
	report.Codes = map[string]fettlev1alpha1.FaultCodes{"Fans": {fettlev1alpha1.CodeNotRedundant}}
	for silence, listed := range map[string][]int{
		"reason: FanFailed, part: Fan 3":         {1},
		"reason: FanFailed":                      {1},
		"reason: FanFailed, part: Fan 4":         {0, 1},
		"reason: FanRedundancyLost, part: Fan 3": {1},
		"reason: FanRedundancyLost":              {0},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, silence, func(g *gpuFleet) {
			g.apply(`{apiVersion: fettle.dev/v1alpha1, kind: Silence, metadata: {name: stored}, spec: {nodeSelector: {}, author: a, comment: c, expires: "2099-01-01T00:00:00Z", %s}}`, silence)
			g.fail(oneFan, 0)
			g.fail(report, 1)
			g.after(time.Hour, g.tickets().are(listed...))
		})
	}
}

func TestFleetClosesNodesWithLostRedundancyOnRequest(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.applyFile("examples/repair/redundancy.yaml")
		g.startJobs(0)
		g.fail(oneFan, 0)
		g.after(10*time.Minute, g.closed().are(0), g.tickets().are(0), g.evicted().none())
		g.endJobs(0)
		g.within(5*time.Minute, g.safeToSwitchOff().are(0))
		g.endFault(oneFan, 0)
		g.within(30*time.Minute, g.closed().none())
	})
}

func TestFleetHoldHidesNothingThatBeganBeforeIt(t *testing.T) {
	t.Parallel()
	for name, begin := range map[string]func(*gpuFleet){
		"a death":         func(g *gpuFleet) { g.powerOff(0) },
		"lost redundancy": func(g *gpuFleet) { g.fail(oneFan, 0) },
		"a closing fault": func(g *gpuFleet) { g.fail(fleet.Failure("gpu-fabric", "FabricManagerDown"), 0) },
	} {
		fleetSetup{gpuNodes: 16}.runAs(t, name, func(g *gpuFleet) {
			g.request(g.Name(1), "[{hold: {}}]")
			g.after(time.Minute, g.cordons().are(1))
			g.powerOff(1)
			g.after(time.Hour)
			g.liftBudget()
			begin(g)
			g.after(5 * time.Minute)
			g.request(g.Name(0), "[{hold: {}}]")
			g.after(31*time.Minute, g.cordons().are(0, 1), g.tickets().are(0))
		})
	}
}

func TestFleetTicketKeepsItsIDUntilTheRepair(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.fail(lostGPU, 0)
		g.after(31*time.Minute, g.tickets().are(0))
		first := g.ticketList()[0].ID
		same := g.firstTicketStays()
		g.endPod("sound")
		g.within(time.Hour, g.safeToSwitchOff().are(0), same)
		g.leader.Stop()
		g.startLeader()
		g.powerOff(0)
		g.after(time.Hour, same)
		must.NoError(g.t, g.ReplacePart(g.t.Context(), 0, lostGPU.Subjects[0]))
		g.endFault(lostGPU, 0)
		g.powerOn(0)
		g.within(time.Hour, g.tickets().none())

		g.fail(lostGPU, 0)
		g.within(time.Hour, g.tickets().are(0), g.withSeries("fettle_ticket", first).none())
	})
}

func TestFleetHoldHidesFaultsOnlyFromItsDrainToItsRelease(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, begin := range map[string]func(*gpuFleet){
		"a death":     func(g *gpuFleet) { g.powerOff(0) },
		"a lost port": func(g *gpuFleet) { g.fail(lostPort, 0) },
	} {
		fleetSetup{gpuNodes: 16}.runAs(t, name+" under a job", func(g *gpuFleet) {
			g.startJobs(0)
			g.request(g.Name(0), "[{hold: {}}]")
			g.after(time.Hour, g.cordons().are(0))
			begin(g)
			g.after(40*time.Minute, g.tickets().are(0))
		})
		fleetSetup{gpuNodes: 16}.runAs(t, name+" that outlasts the hold", func(g *gpuFleet) {
			g.request(g.Name(0), "[{hold: {}}]")
			g.after(time.Minute, g.cordons().are(0))
			begin(g)
			g.after(2*time.Hour, g.tickets().none())
			g.release(0)
			g.after(20*time.Minute, g.tickets().none())
			g.after(15*time.Minute, g.tickets().are(0))
		})
	}
}

func TestFleetTicketOutlastsAChangeOfItsReason(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.runAs(t, "a prediction comes true", func(g *gpuFleet) {
		g.fail(fleet.Failure("bmc", "PowerSupplyFailurePredicted", "PSU 2"), 0)
		g.after(time.Hour, g.serving().are(0))
		same := g.firstTicketStays()
		g.fail(fleet.Failure("bmc", "PowerRedundancyLost", "PSU 2"), 0)
		g.after(time.Minute, same)
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a lost GPU goes missing", func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.fail(lostGPU, 0)
		g.after(time.Hour, g.tickets().are(0))
		same := g.firstTicketStays()
		g.fail(fleet.Failure(lostGPU.Check, "GPUMissing", lostGPU.Subjects...), 0)
		g.after(time.Minute, same)
		g.endPod("sound")
		g.within(time.Hour, g.safeToSwitchOff().are(0), same)
	})
}
