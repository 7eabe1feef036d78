package scenarios

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestChangeOfPlanChangesOnlyWhatItNames(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.runAs(t, "one date of a visit", func(g *gpuFleet) {
		g.startJobs(0)
		old := timeIn(2 * time.Hour)
		g.do("hold #0 --reason fan --not-before 1h --evict-after " + old)
		moved := timeIn(3 * time.Hour)
		g.do("hold #0 --reason fan --evict-after "+moved, "#0: jobs are evicted after", "(was ", "(unchanged)", "This will change the existing hold", "after "+moved, "!"+old)
		g.after(0, g.prints("hold #0 --reason fan --not-before 4h", "node #0: --evict-after", "exit 64"))
		g.asks("hold #0 --reason other --not-before 9h", `already has a hold with the reason "fan"; the work does not start before`, "hold #0 --reason=fan")
		g.after(59*time.Minute, g.cordons().none())
		g.after(2*time.Minute, g.cordons().are(0))
		again := timeIn(3 * time.Hour)
		g.do("hold #0 --reason fan --evict-after "+again, "Draining", "after "+again, "!"+moved)
		g.after(179*time.Minute, g.evicted().none())
		g.do("hold #0 --reason fan --urgent", "start time is removed", "eviction time is removed", "!NonInterruptPodsRunning")
		g.after(30*time.Second, g.evicted().are(0), g.jobHas("training-0", 0, "EvictionCalledOff"))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a spared job", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.do(friday + "2h")
		g.do("reboot #0 --reason CVE-1 --evict-after 5h", "not cordoned while Fettle waits for jobs (unchanged)")
		g.do("reboot #1 --reason CVE-1 --evict-after none")
		g.do(friday+"1h", "#0: the request keeps --evict-after", "#1: the request keeps --evict-after none")
		g.after(2*time.Hour, g.evicted().are(2, 3), g.cordons().none())
		g.do("reboot #all --reason CVE-1 --urgent", "#0: the request keeps --evict-after")
		g.after(2*time.Hour, g.evicted().are(2, 3), g.cordons().none())
		g.after(2*time.Hour, g.evicted().are(0, 2, 3))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a node that is requested again gets the plan of the others", func(g *gpuFleet) {
		g.startJobs(0, 1, 2)
		g.do(friday + "4d")
		g.do("cancel #0")
		g.after(time.Hour, g.rebooted().are(3))
		g.do("reboot #all --reason CVE-1 --evict-after 5d", "was cancelled")
		g.do("reboot #3 --reason CVE-1 --evict-after 6d", "#3: skipped")
		g.after(time.Hour, g.cordons().none(), g.hasBooted(3, 1))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the questions name a reboot behind a hold", func(g *gpuFleet) {
		g.do("hold #0 --reason fan --wait")
		g.do("reboot #0 #1 --reason CVE-1")
		g.asks("cancel #0", "2 Maintenances (hold: fan, reboot: CVE-1)")
		g.asks("release #0", "after the release, Fettle starts the reboot (reason: CVE-1)")
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "no date is written unless all are valid", func(g *gpuFleet) {
		g.do("hold #0 #1 --reason visit --not-before 1h --evict-after 9h")
		g.do("hold #1 --reason visit --evict-after 2h")
		before := g.f.mark()
		g.after(0, g.prints("hold #0 #1 --reason visit --not-before 3h", "node #1: --evict-after", "exit 64"))
		if written := g.f.writesSince(before); strings.Contains(fmt.Sprint(written), "maintenances") {
			t.Errorf("got the writes %v", written)
		}
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the answer after --urgent", func(g *gpuFleet) {
		g.openWindowIn(3)
		g.do("reboot #0 --reason now", "WindowClosed")
		g.do("reboot #0 --reason now --urgent", "changed: the request is urgent", "!WindowClosed")
	})
}

// No controller runs for most of the time, which keeps the test short.
func TestOldRequestOutlivesTheLossOfItsDate(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 2}.run(t, func(g *gpuFleet) {
		g.do("hold #0 --reason visit --not-before 20d")
		g.Fleet.Stop()
		g.restart(8 * 24 * time.Hour)
		g.pauseFleet()
		g.do("hold #0 --reason visit --not-before none", "FleetPaused")
		g.after(time.Hour, g.history(g.Name(0), "Waiting/FleetPaused"))
	})
}

func TestUrgentHoldClosesASuspectNodeWithoutBudget(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 10}.run(t, func(g *gpuFleet) {
		g.startJobs(span(1, 8)...)
		g.do("hold #0 --reason visit --wait")
		g.do("hold #1 --reason suspect --urgent", "BudgetSpent", "cordoned meanwhile")
		g.after(5*time.Second, g.cordons().are(0, 1))
		g.do("hold #4 --reason planned")
		g.do("hold #5 #6 --reason several --urgent")
		g.do("hold #7 --reason later --urgent --not-before 1s")
		g.do("hold #8 --reason idle --urgent --when-idle")
		g.after(time.Minute, g.cordons().are(0, 1))
		g.do("cancel #4 #5 #6 #7 #8")
		g.do("hold #2 --reason suspect --urgent")
		g.do("hold #3 --reason suspect --urgent", "has not cordoned the node")
		g.restart(time.Minute)
		g.after(time.Hour, g.cordons().are(0, 1, 2), g.evicted().none(), g.prints("ticket", "#1 ", " pods no hold: suspect", "!#3"), g.whyHas(1, "BudgetSpent"))
		g.do("hold #2 --reason suspect --not-before 1d")
		g.after(time.Minute, g.cordons().are(0, 1, 3))
		g.do("release #0 --wait")
		g.after(10*time.Minute, g.cordons().are(1, 3), g.evicted().are(1))
		g.do("release #3")
		g.after(time.Minute, g.cordons().are(1), g.evicted().are(1))
	})
}

func TestTechnicianSeesTheReasonOfAHold(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.do("hold #1 --reason replace-DIMM-B2 --wait")
		g.after(time.Hour, g.withSeries("fettle_ticket").none(), g.problems().none(), g.prints("ticket", "#1 ", "technician", "hold: replace-DIMM-B2"),
			g.prints("ticket #1", "Action: replace-DIMM-B2", "release #1"), g.prints("ticket -o json", `"tickets": [], "onHold": [ { "node": "#1"`))
		o, err := g.loader.Load(g.t.Context(), tickets.TicketParts)
		if must.NoError(g.t, err); tickets.Count(o) != 1 {
			g.t.Errorf("the web view counts %d tickets", tickets.Count(o))
		}
		g.powerOff(1)
		g.after(time.Hour, g.prints("ticket #1", "Action: replace-DIMM-B2", "!BMC"))
		g.powerOn(1)
		g.do("release #1 --wait")
		g.after(0, g.prints("ticket", "No node has a ticket"))
	})
}
