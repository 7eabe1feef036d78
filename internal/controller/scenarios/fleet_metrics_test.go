package scenarios

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/tier"
)

// exports checks the value of a series.
func (g *gpuFleet) exports(series, want string) check {
	return func(context.Context) error {
		if got := scrape(g.t, g.leader.Metrics)[series]; got != want {
			return fmt.Errorf("%s is %q, want %q", series, got, want)
		}
		return nil
	}
}

// withSeries is the nodes that have a series of a metric with all the given texts.
func (g *gpuFleet) withSeries(metric string, texts ...string) nodeSet {
	return nodeSet{fmt.Sprint(metric, texts), func() []int {
		matching := slices.DeleteFunc(slices.Collect(maps.Keys(scrape(g.t, g.leader.Metrics))), func(series string) bool {
			return !strings.HasPrefix(series, metric+"{") || slices.ContainsFunc(texts, func(s string) bool { return !strings.Contains(series, s) })
		})
		return slices.DeleteFunc(g.all(), func(i int) bool { return !strings.Contains(fmt.Sprint(matching), fmt.Sprintf("node=%q", g.Name(i))) })
	}}
}

func TestFleetKeepsTheSeriesOfATicketUntilTheNodeReturns(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		fault := fmt.Sprintf(`part=%q,reason="XidFatal"`, fatalXid.Subjects[0])
		g.quarantineFirst(fatalXid)
		same := g.exports(fmt.Sprintf(`fettle_ticket{action=%[3]q,node=%[1]q,part=%[2]q,rack="",reason="XidFatal",serving="",ticket=%[4]q,ticket_group=%[1]q}`,
			g.Name(0), fatalXid.Subjects[0], g.ticketList()[0].Tasks[0].Action, g.ticketList()[0].ID), "1")
		g.after(0, same, g.withSeries("fettle_open_fault", fault, "Broken").are(0), g.exports(`fettle_rule_tickets{rule="gpu-hardware"}`, "1"), g.exports("fettle_silent_agent_tickets", "0"))
		g.leader.Stop()
		g.startLeader()
		g.after(0, same)
		g.powerOff(0)
		g.after(40*time.Minute, same, g.withSeries("fettle_ticket", "NotReady").none(), g.exports("fettle_silent_agent_tickets", "1"))
		g.service(fatalXid, 0)
		g.after(time.Minute, same, g.withSeries("fettle_open_fault").none())
		g.within(30*time.Minute, g.tickets().none(), g.withSeries("fettle_ticket").none())
	})
}

func TestFleetExportsTheTicketOfADeadNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.setCordon(1, true)
		g.after(2 * time.Minute)
		g.powerOff(0)
		g.powerOff(1)
		g.after(28*time.Minute, g.withSeries("fettle_ticket").none())
		g.after(5*time.Minute, g.tickets().are(0), g.withSeries("fettle_ticket", `reason="NotReady"`, `ticket_group="NotReady@`).are(0))
		g.leader.Stop()
		g.leader = g.f.startController(g.t)
		g.after(time.Minute, g.withSeries("fettle_ticket").are(0))
		g.after(2*time.Minute, g.withSeries("fettle_ticket").are(0))
		g.powerOn(0)
		g.after(time.Minute, g.withSeries("fettle_ticket").none())
	})
}

func TestFleetGroupsTheTicketsOfAnIncident(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		const rule = `{repair_policy="default",repair_rule="service-part"}`
		group := fmt.Sprintf(`ticket_group="FanFailed@%s"`, time.Now().UTC().Format(time.RFC3339))
		for i := range 3 {
			g.fail(failedFan, i)
			g.after(time.Minute)
		}
		g.after(5*time.Minute, g.withSeries("fettle_ticket", group).are(0, 1, 2),
			g.exports("fettle_repair_shared_cause_nodes"+rule, "3"), g.exports("fettle_repair_shared_cause_tickets"+rule, "3"))
	})
}
