package scenarios

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/tier"
)

// rackTicket is the nodes in the ticket of a rack. It is empty unless the rack has exactly one.
func (g *gpuFleet) rackTicket(rack int) nodeSet {
	return nodeSet{"in the one ticket of the rack " + rackName(rack), func() []int {
		found := slices.DeleteFunc(g.ticketList(), func(t tickets.Ticket) bool { return t.Rack == nil || t.Rack.Name != rackName(rack) })
		return slices.DeleteFunc(g.all(), func(i int) bool {
			return len(found) != 1 || !slices.ContainsFunc(found[0].Rack.Nodes, func(t tickets.Ticket) bool { return t.Node == g.Name(i) })
		})
	}}
}

// ticketCountIs checks the number of rows of `kubectl fettle ticket`.
func (g *gpuFleet) ticketCountIs(want int) check {
	return func(context.Context) error {
		if got := len(g.ticketList()); got != want {
			return fmt.Errorf("there are %d tickets, want %d", got, want)
		}
		return nil
	}
}

func TestIncidentInARackHasOneTicket(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20, nodesPerRack: 4}.run(t, func(g *gpuFleet) {
		nodes := g.rack(0)
		inGroup := g.withSeries("fettle_ticket", `rack="`+rackName(0), `ticket_group="`+rackName(0))
		g.startJobs(1, 2, 3)
		g.fail(lostPort, nodes...)
		g.setClique("", nodes...)
		g.within(time.Hour, g.ticketCountIs(1), g.rackTicket(0).are(nodes...), g.safeToSwitchOff().are(0), inGroup.are(nodes...), g.problems().include(nodes...))
		g.fail(failedFan, 0)
		g.after(10*time.Minute, g.ticketCountIs(2), g.rackTicket(0).are(nodes...), inGroup.are(1, 2, 3))
		g.patch("fleetpolicy/default", "{disruption: {wholeRacks: false}}")
		g.after(time.Minute, g.ticketCountIs(4), inGroup.none())
	})
}

func TestDeadRackHasOneTicket(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8, nodesPerRack: 4}.run(t, func(g *gpuFleet) {
		for _, i := range g.rack(1) {
			g.powerOff(i)
		}
		g.after(35*time.Minute, g.ticketCountIs(1), g.rackTicket(1).are(g.rack(1)...))
		for _, i := range g.rack(1)[1:] {
			g.powerOn(i)
		}
		g.after(5*time.Minute, g.rackTicket(1).none(), g.tickets().are(4))
	})
}
