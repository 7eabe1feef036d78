package scenarios

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/tier"
)

// friday is the command of the guide for a security update, without its date.
const friday = "reboot #all --reason CVE-1 --when-idle --evict-after "

func (g *gpuFleet) missed(texts ...string) nodeSet {
	return g.withSeries("fettle_missed_request", texts...)
}

// openWindowIn leaves one window, which opens after some days.
func (g *gpuFleet) openWindowIn(days int) {
	opens := time.Now().UTC().AddDate(0, 0, days)
	g.patch("fleetpolicy/default", fmt.Sprintf(`{windows: [{name: later, days: [%s], start: "%s", duration: 2h}]}`, opens.Format("Mon"), opens.Format("15:04")))
}

func TestDateGoesBeforeARolloutThatWaitsForJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, test := range map[string]struct {
		setup      fleetSetup
		busy, down int
	}{
		"all nodes are busy":  {fleetSetup{gpuNodes: 20}, 20, 2},
		"two nodes are left":  {fleetSetup{gpuNodes: 20}, 2, 2},
		"a small fleet":       {fleetSetup{gpuNodes: 3}, 3, 1},
		"racks of four nodes": {fleetSetup{gpuNodes: 12, nodesPerRack: 4}, 12, 4},
	} {
		test.setup.runAs(t, name, func(g *gpuFleet) {
			busy := span(0, test.busy)
			g.startJobs(busy...)
			g.rollOutDriver("1.0.0")
			g.within(4*time.Hour, g.cordons().number(test.down), g.updatedTo("1.0.0").include(span(test.busy, g.Size())...), g.rebooted().number(g.Size()-test.busy))
			g.after(30 * time.Minute)
			g.do(friday+"1h", "!is used up")
			g.after(59*time.Minute, g.evicted().none())
			g.after(3*time.Minute, g.evicted().number(test.down), g.cordons().atMost(2*test.down))
			g.within(3*time.Hour, g.evicted().are(busy...), g.prints("status", "!Requests:", "!DatePassed"), g.mostDownAtOnce(test.down))
			g.within(4*time.Hour, g.rolloutIsComplete(), g.mostDownAtOnce(test.down))
		})
	}
}

func TestVisitGoesBeforeARolloutThatWaitsForJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, node := range map[string]int{"on its node": 0, "in the budget": 1} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(0)
			g.rollOutDriver("1.0.0")
			g.within(2*time.Hour, g.rebooted().are(1, 2, 3), g.cordons().are(0))
			g.startJobs(1)
			g.do(fmt.Sprintf("hold #%d --reason visit --not-before 1h --evict-after 2h", node), "!budget")
			g.after(119*time.Minute, g.evicted().none())
			g.after(3*time.Minute, g.evicted().are(node), g.history(g.Name(node), onHold), g.problems().none())
		})
	}
}

func TestDateDrainsTheHoldsThatWereCordonedForIt(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, setup := range map[string]fleetSetup{"nodes": {gpuNodes: 40}, "racks": {gpuNodes: 16, nodesPerRack: 4}} {
		setup.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(span(0, 8)...)
			g.do("hold #0 #1 #2 #3 #4 #5 #6 #7 --reason cables --not-before 1h --evict-after 2h", "the budget of unavailable nodes allows only 4 of these 8 holds")
			g.after(119*time.Minute, g.cordons().are(0, 1, 2, 3))
			g.after(10*time.Minute, g.cordons().are(0, 1, 2, 3), g.evicted().are(0, 1, 2, 3))
		})
	}
}

func TestUrgentWorkGoesBeforeADate(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.do("reboot #0 --reason first --urgent --evict-after 3h")
		g.do("hold #0 --reason visit --evict-after 1h")
		g.after(90*time.Minute, g.evicted().none(), g.problems().none())
		g.after(31*time.Minute, g.evicted().none(), g.problems().are(0), g.missed("MaintenanceOpen").are(0))
	})
}

func TestRequestOutlastsAHoldOrAQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, takeOut := range map[string]func(*gpuFleet) (giveBack func()){
		"NodeOnHold": func(g *gpuFleet) func() {
			g.do("hold #0 --reason visit --urgent --wait")
			return func() { g.do("release #0") }
		},
		"NodeQuarantined": func(g *gpuFleet) func() {
			g.fail(overheating, 0)
			g.after(20 * time.Minute)
			g.endJobs(0)
			g.within(time.Hour, g.safeToSwitchOff().are(0))
			return func() { g.endFault(overheating, 0) }
		},
	} {
		for order, commands := range map[string][2]string{
			"before":            {friday + "3h", ""},
			"before, alone":     {"reboot #0 --reason CVE-1 --not-before 2h --evict-after 3h", ""},
			"during":            {"", friday + "2h"},
			"moved during that": {friday + "3h", "reboot #0 --reason CVE-1 --evict-after 1h"},
		} {
			fleetSetup{gpuNodes: 20}.runAs(t, name+", "+order, func(g *gpuFleet) {
				g.startJobs(0)
				if commands[0] != "" {
					g.do(commands[0])
				}
				giveBack := takeOut(g)
				if commands[1] != "" {
					g.do(commands[1], "waits until the")
				}
				g.after(4*time.Hour, g.hasBooted(0, 0), g.missed(name).are(0), g.prints("status", "1 waiting", "still waits on #0 ("+name+")"))
				giveBack()
				g.within(time.Hour, g.hasBooted(0, 1), g.closed().none(), g.missed().none(), g.prints("status", "!CVE-1"))
			})
		}
	}
}

func TestOnlyANewRequestForTheNodeRunsDuringItsHold(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.run(t, func(g *gpuFleet) {
		g.do("hold #0 --reason visit --wait")
		g.after(0, g.prints("reboot #0 #1 --reason CVE-1 --wait", "#1: Succeeded", "waits until node #0 is released", "exit 2"))
		g.do("reboot #0 --reason CVE-1 --evict-after 1m")
		g.after(time.Hour, g.rebooted().are(1), g.prints("status", "CVE-1: 1 of 2 done, 1 waiting", "visit: 0 of 1 done, 1 on hold"))
		g.do("reboot #0 --reason CVE-1 --wait", "the hold does not delay the reboot")
		g.do("release #0 --wait")
		g.after(time.Hour, g.hasBooted(0, 1), g.closed().none(), g.prints("status", "!Requests:"))
	})
}

func TestWaitingRequestDelaysNoRollbackOnAQuarantinedNode(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.rollOutDriver("1.0.0")
		g.within(2*time.Hour, g.rolloutIsComplete())
		g.rollOutDriver("2.0.0")
		g.within(2*time.Hour, g.rolloutIsComplete(), g.updatedTo("2.0.0").are(g.all()...))
		g.quarantineFirst(failedRemap)
		g.do("reboot #0 #1 --reason CVE-1")
		g.after(time.Hour, g.history(g.Name(0), forTechnician, "Waiting/NodeQuarantined"))
		g.do("rollout undo " + g.name)
		g.within(2*time.Hour, g.updatedTo("1.0.0").include(0), g.history(g.Name(0), forTechnician, "Succeeded/AlreadyRebooted"))
	})
}

func TestUrgentRebootsHaltForHarm(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.run(t, func(g *gpuFleet) {
		g.do("reboot #all --reason CVE-1 --urgent")
		g.breakSoonAfterReturn(3 * time.Hour)
		g.after(0, g.rebooted().atMost(6), g.prints("status", "(Halted)"))
		left := g.where("not rebooted", func(i int, _ *corev1.Node) bool { return g.Boots(i) == 0 }).list()[0]
		g.do(fmt.Sprintf("reboot #%d --reason CVE-1 --urgent", left))
		g.within(repairTime, g.hasBooted(left, 1))
	})
}

// breakSoonAfterReturn lets time pass, in which each node loses its pod network five minutes after it returns from a reboot.
func (g *gpuFleet) breakSoonAfterReturn(d time.Duration) {
	back := map[int]int{}
	for range d / time.Minute {
		g.after(time.Minute)
		for _, i := range g.open().list() {
			if back[i] += min(g.Boots(i), 1); back[i] == 5 {
				g.fail(fleet.Failure("cni-config", "CNIConfigMissing"), i)
			}
		}
	}
}

func TestCommandNamesWhatItForesees(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const visit = " --reason visit --not-before 1d --evict-after 26h"
	fleetSetup{gpuNodes: 20}.runAs(t, "more holds than the budget allows", func(g *gpuFleet) {
		g.asks("hold #0 #1"+visit, "!warning")
		g.asks("hold #0 #1 #2 #3"+visit, "the budget of unavailable nodes allows only 2 of these 4 holds at once")
		g.do("hold #9 --reason other --not-before 20h")
		g.asks("hold #0 #1"+visit, "only 1 of these 2 holds", "unavailable at that time: #9")
		g.asks("hold #0 #1 --reason sooner --not-before 1h", "!warning")
	})
	fleetSetup{gpuNodes: 12, nodesPerRack: 4}.runAs(t, "a whole rack", func(g *gpuFleet) {
		g.asks("hold #0 #1 #2 #3"+visit, "!warning")
		g.asks(friday+"1d", "!warning")
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "no window", func(g *gpuFleet) {
		g.openWindowIn(4)
		g.asks("hold #0"+visit, "#0: no window is open at "+timeIn(26*time.Hour), "the window later opens at")
		g.asks("hold #0 --urgent"+visit, "!warning")
		g.asks("hold #0 --reason visit --evict-after 97h", "!warning")
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a freeze", func(g *gpuFleet) {
		g.patch("fleetpolicy/default", fmt.Sprintf("{freezes: [{name: launch, from: %q, until: %q}]}", timeIn(24*time.Hour), timeIn(72*time.Hour)))
		g.asks(friday+"1h", "!warning")
		g.asks(friday+"2d", "the freeze launch lasts until")
		g.asks(friday+"4d", "the freeze launch stops planned work from")
		g.freeze(10 * 24 * time.Hour)
		g.do("reboot #0 --reason CVE-1 --evict-after 1d", "expiry is paused")
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a hold that waits for jobs", func(g *gpuFleet) {
		g.startJobs(0)
		g.do("hold #0 --reason visit --evict-after 3d")
		g.after(time.Minute, g.cordons().are(0))
		g.asks(friday+"2h", "!budget")
		g.asks(friday+"4d", "is used up. Already unavailable at that time: #0")
	})
	fleetSetup{gpuNodes: 16}.runAs(t, "a spent budget", func(g *gpuFleet) {
		g.do("reboot #5 --reason other")
		g.after(time.Minute)
		g.asks(friday+"1d", "!warning")
		g.patch("node/"+g.Name(3), "{unschedulable: true}")
		g.asks(friday+"1d", "is used up. Already unavailable at that time: #3. The work on 15 nodes waits")
	})
}

func TestPassedDateNeedsAPerson(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.runAs(t, "behind a closed window, at once", func(g *gpuFleet) {
		g.openWindowIn(6)
		g.do("reboot #0 #1 --reason CVE-1 --when-idle --evict-after 10m")
		g.after(9*time.Minute, g.problems().none(), g.missed().none())
		g.after(2*time.Minute, g.problems().are(0, 1), g.missed(`cause="WindowClosed"`, `request="CVE-1"`).are(0, 1),
			g.prints("status", "still waits on #0, #1 (WindowClosed)", "the window later opens"))
	})
	fleetSetup{gpuNodes: 16}.runAs(t, "in a queue, after an hour without progress", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.do(friday + "10m")
		g.after(80*time.Minute, g.rebooted().atMost(15), g.problems().none(), g.missed().none())
		g.patch("node/"+g.Name(g.rebooted().list()[0]), "{unschedulable: true}")
		g.after(59*time.Minute, g.missed().none())
		g.after(repairTime, g.missed("BudgetSpent").number(16-len(g.rebooted().list())), g.statusHas("DatePassed"))
	})
}

func TestStatusCountsTheRequestsOfAReason(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(0, 1, 2, 3, 4)
		if out := g.fettle(friday + "5d"); strings.Count(out, "\n") > 16 {
			t.Errorf("the command prints more than a summary:\n%s", out)
		}
		g.do("cancel #0")
		g.do("reboot #1 --reason CVE-1 --expires 1m")
		g.powerOff(2)
		g.after(time.Minute)
		g.powerOn(2)
		g.after(time.Hour, g.missed("Expired").are(1),
			g.prints("status", "CVE-1: 3 of 8 done, 1 rebooted by others, 2 waiting, 1 expired, 1 cancelled"),
			g.prints("status -o json", `"cancelled": [ "#0" ]`, `"waiting": [ "#3", "#4" ]`))
		g.do(friday+"5d", "#0: an earlier reboot with the same --reason was cancelled")
		g.after(time.Minute, g.missed().none(), g.prints("status", "3 of 8 done, 1 rebooted by others, 4 waiting"))
	})
}

func TestJobSeesItsEvictionUntilItIsCalledOff(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, callOff := range map[string]func(*gpuFleet){
		"cancel":  func(g *gpuFleet) { g.do("cancel #0") },
		"no date": func(g *gpuFleet) { g.do("reboot #0 --reason CVE-1 --evict-after none") },
		"delete":  func(g *gpuFleet) { g.remove("maintenance/" + g.allMaintenances()[0].Name) },
	} {
		for _, flag := range []string{"--when-idle", "--when-idle=false", "--not-before=20h"} {
			fleetSetup{gpuNodes: 2}.runAs(t, name+" "+flag, func(g *gpuFleet) {
				g.startJobs(0)
				date := timeIn(24 * time.Hour)
				g.do("reboot #0 --reason CVE-1 --evict-after " + date + " " + flag)
				for range 6 {
					g.after(30*time.Minute, g.jobWasToldWithin(time.Hour, "evicted after "+date))
				}
				g.restart(time.Minute)
				g.after(5*time.Minute, g.jobHas("training-0", 0, "EvictionCalledOff"))
				callOff(g)
				g.after(time.Minute, g.jobHas("training-0", 1, "EvictionCalledOff", "job-0"))
				g.after(time.Hour, fails(g.jobWasToldWithin(time.Hour, "evicted after")))
			})
		}
	}
}

func (g *gpuFleet) jobWasToldWithin(age time.Duration, text string) check {
	return func(context.Context) error {
		events := g.f.eventsAbout(g.t, &metav1.PartialObjectMetadata{UID: "training-0"}, "PodAwaited")
		if !slices.ContainsFunc(events, func(e eventsv1.Event) bool {
			return time.Since(e.EventTime.Time) < age && strings.Contains(e.Note, text)
		}) {
			return fmt.Errorf("no event with %q is younger than %s", text, age)
		}
		return nil
	}
}

func fails(c check) check {
	return func(ctx context.Context) error {
		if c(ctx) == nil {
			return errors.New("the check passes")
		}
		return nil
	}
}
