package scenarios

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func (g *gpuFleet) openWithTicket() nodeSet {
	return g.ticketsWhere("open with a ticket", func(t tickets.Ticket) bool { return t.Open })
}

// notificationsAre checks the number of values of the label ticket_group.
func (g *gpuFleet) notificationsAre(want int) check {
	return func(context.Context) error {
		groups := map[string]bool{}
		for series := range scrape(g.t, g.leader.Metrics) {
			if _, group, found := strings.Cut(series, "ticket_group="); found && strings.HasPrefix(series, "fettle_ticket{") {
				groups[group] = true
			}
		}
		if len(groups) != want {
			return fmt.Errorf("the tickets have the groups %v, want %d", groups, want)
		}
		return nil
	}
}

// statusHas checks that the problems of `kubectl fettle status` have each text, or lack it if it starts with "!".
func (g *gpuFleet) statusHas(texts ...string) check {
	return func(ctx context.Context) error {
		o, err := g.loader.Load(ctx, status.Parts)
		must.NoError(g.t, err)
		problems := fmt.Sprint(status.Of(o, advice.Hints{Program: "kubectl fettle"}).Problems)
		for _, text := range texts {
			if text, unwanted := strings.CutPrefix(text, "!"); strings.Contains(problems, text) == unwanted {
				return fmt.Errorf("the problems have %q: %t, in %s", text, unwanted, problems)
			}
		}
		return nil
	}
}

func TestFleetListsALastingFaultWithoutARule(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for fault, open := range map[*fettlev1alpha1.HostCheck][]int{
		new(fleet.Failure("gpu-fabric", "FabricManagerDown")): nil,
		new(fleet.Failure("gpu-driver", "GPUNotDriven")):      {0},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, fault.Reason, func(g *gpuFleet) {
			g.fail(*fault, 0)
			g.after(29*time.Minute, g.tickets().none())
			g.after(2*time.Minute, g.tickets().are(0), g.openWithTicket().are(open...), g.safeToSwitchOff().none())
			g.after(0, g.withSeries("fettle_ticket", fault.Reason).are(0), g.statusHas("kubectl fettle ticket "+g.Name(0)))
			g.request(g.Name(0), "[{hold: {}}]")
			g.within(6*time.Minute, g.safeToSwitchOff().are(0))
			g.endFault(*fault, 0)
			g.after(time.Minute, g.tickets().none())
		})
	}
}

func (g *gpuFleet) askedToEndJobs() nodeSet {
	return g.ticketsWhere("with a ticket about its jobs", func(t tickets.Ticket) bool {
		return t.WaitsFor == "pods" && strings.HasPrefix(t.Tasks[0].Action, "end the node's jobs if they hang") &&
			strings.Contains(t.NextSteps()[0].Commands[0], "kubectl drain")
	})
}

func TestFleetListsANodeWhoseRepairWaitsForAJobThatMayHang(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, fault := range []fettlev1alpha1.HostCheck{lostPort, fleet.Failure("kernel-log", "KernelOops"), fleet.Failure("node-storage", "SystemFilesystemFailed")} {
		fleetSetup{gpuNodes: 8}.runAs(t, fault.Reason+" beside a sound job", func(g *gpuFleet) {
			g.startJobs(0, 1)
			g.failUntilReboot(fault, 0)
			g.failUntilReboot(pendingRemap, 1)
			g.after(29*time.Minute, g.tickets().none())
			g.after(2*time.Minute, g.tickets().are(0), g.askedToEndJobs().are(0), g.withSeries("fettle_ticket", fault.Reason).are(0), g.rebooted().none())
			g.endJobs(0)
			g.within(repairTime, g.rebooted().are(0), g.closed().are(1), g.tickets().none())
		})
		for _, size := range []int{4, 8} {
			fleetSetup{gpuNodes: size}.runAs(t, fmt.Sprintf("%s while another of %d nodes waits for a part", fault.Reason, size), func(g *gpuFleet) {
				g.quarantineFirst(lostGPU)
				g.startJobs(1)
				g.failUntilReboot(fault, 1)
				g.after(31*time.Minute, g.tickets().are(0, 1), g.askedToEndJobs().are(1), g.evicted().none())
				g.endJobs(1)
				g.within(repairTime, g.rebooted().include(1), g.tickets().are(0))
			})
		}
		fleetSetup{gpuNodes: 40}.runAs(t, fault.Reason+" on a whole rack", func(g *gpuFleet) {
			rack := span(0, 4)
			g.startJobs(rack...)
			g.failUntilReboot(fault, rack...)
			g.after(31*time.Minute, g.tickets().are(rack...), g.notificationsAre(1), g.evicted().none(), g.rebooted().none())
		})
	}
}

func TestFleetListsTheOpenNodesOfAStormInOneNotification(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.runAs(t, "one after the other", func(g *gpuFleet) {
		g.quarantineFirst(lostGPU, lostGPU)
		g.after(3 * time.Hour)
		g.startJobs(2)
		g.fail(lostGPU, 2)
		g.after(31*time.Minute, g.tickets().are(0, 1, 2), g.openWithTicket().are(2), g.safeToSwitchOff().are(0, 1), g.notificationsAre(1))
	})
	for _, mode := range []string{"DryRun", "Approve", "Automatic"} {
		fleetSetup{gpuNodes: 16}.runAs(t, mode, func(g *gpuFleet) {
			g.patch("repairpolicy/default", "{mode: "+mode+"}")
			g.startJobs(g.all()...)
			g.fail(rebootXid, span(0, 8)...)
			g.after(31*time.Minute, g.tickets().are(span(0, 8)...), g.openWithTicket().number(5), g.notificationsAre(1), g.evicted().none())
		})
	}
}

func TestFleetHasOneLimitWhateverThePolicySelects(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	selectEight := func(g *gpuFleet) {
		for i := range 8 {
			g.label(g.Name(i), "repair", "true")
		}
		g.patch("repairpolicy/default", `{nodeSelector: {matchLabels: {repair: "true"}}}`)
	}
	fleetSetup{gpuNodes: 40}.runAs(t, "six fans are no storm", func(g *gpuFleet) {
		selectEight(g)
		g.quarantineFirst(slices.Repeat([]fettlev1alpha1.HostCheck{failedFan}, 6)...)
		g.after(0, g.tainted().are(span(0, 6)...), g.safeToSwitchOff().are(span(0, 6)...), g.statusHas("!storm"))
		g.fail(failedFan, 20)
		g.after(31*time.Minute, g.tickets().include(20))
	})
	fleetSetup{gpuNodes: 40}.runAs(t, "the other nodes make it one", func(g *gpuFleet) {
		selectEight(g)
		g.startJobs(0, 1)
		g.fail(rebootXid, span(20, 30)...)
		g.after(incidentGap)
		g.fail(rebootXid, 0, 1)
		g.after(time.Hour, g.closed().number(8), g.evicted().none(), g.statusHas("at most 8 of 40"))
	})
}

func TestFleetDoesNotCountTheNodesThatAPersonHasTakenOut(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct{ takeOut, giveBack func(*gpuFleet, int) }{
		"a cordon": {func(g *gpuFleet, i int) { g.setCordon(i, true) }, func(g *gpuFleet, i int) { g.setCordon(i, false) }},
		"a hold":   {func(g *gpuFleet, i int) { g.request(g.Name(i), "[{hold: {}}]") }, func(g *gpuFleet, i int) { g.patch("maintenance/"+g.Name(i), "{released: true, cancelled: true}") }},
	} {
		fleetSetup{gpuNodes: 16}.runAs(t, name, func(g *gpuFleet) {
			g.liftBudget()
			for i := range 3 {
				c.takeOut(g, i)
			}
			g.after(5 * time.Minute)
			g.fail(lostPort, 0, 1, 2)
			g.after(time.Hour, g.tickets().none(), g.tainted().are(0, 1, 2))
			g.startJobs(3)
			g.fail(lostPort, 3)
			g.after(15*time.Minute, g.tainted().are(0, 1, 2, 3), g.cordons().include(3), g.statusHas("!storm"))

			g.patch("repairpolicy/default", "{mode: DryRun}")
			for i := range 3 {
				c.giveBack(g, i)
			}
			g.after(5*time.Minute, g.tainted().number(3))
		})
	}
}

func TestFleetLetsAJobFinishThatNoSelectorNames(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	ray := metav1.OwnerReference{APIVersion: "ray.io/v1", Kind: "RayCluster", Name: "ray"}
	fleetSetup{gpuNodes: 4}.runAs(t, "a quarantine", func(g *gpuFleet) {
		g.startPod("worker", 0, ray, nil)
		g.fail(failedSupply, 0)
		g.after(time.Hour, g.closed().are(0), g.tickets().are(0), g.evicted().none(), g.statusHas("!WaitsForUnnamedPods"))
		g.after(24*time.Hour, g.evicted().none(), g.statusHas("/default/pods/worker/eviction"))
		g.endPod("worker")
		g.within(repairTime, g.safeToSwitchOff().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a reboot", func(g *gpuFleet) {
		g.startPod("worker", 0, ray, nil)
		g.startJobs(0)
		g.failUntilReboot(pendingRemap, 0)
		g.after(25*time.Hour, g.statusHas("!WaitsForUnnamedPods"), g.tickets().none())
		g.endJobs(0)
		g.after(5*time.Minute, g.evicted().none(), g.statusHas("/default/pods/worker/eviction"))
		g.endPod("worker")
		g.within(2*repairTime, g.hasBooted(0, 1), g.closed().none())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a request", func(g *gpuFleet) {
		g.startPod("worker", 0, ray, nil)
		g.request(g.Name(0), reboot)
		g.after(23*time.Hour, g.statusHas("!WaitsForUnnamedPods"))
		g.after(2*time.Hour, g.evicted().none(), g.statusHas("/default/pods/worker/eviction"))
		g.endPod("worker")
		g.within(2*repairTime, g.hasBooted(0, 1), g.closed().none())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a rollout whose nodes take turns", func(g *gpuFleet) {
		for i := range 2 {
			g.startPod(fmt.Sprint("worker-", i), i, ray, nil)
			g.rollOut(g.Name(i))
		}
		g.after(25*time.Hour, g.evicted().none(), g.statusHas("/default/pods/worker-0/eviction", "/default/pods/worker-1/eviction", "!delete"))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the policy has a selector", func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{podNonInterruptLabels: {matchLabels: {keep: me}}}")
		g.startPod("worker", 0, ray, nil)
		g.fail(failedSupply, 0)
		g.within(repairTime, g.safeToSwitchOff().are(0))
	})
	fleetSetup{gpuNodes: 8}.runAs(t, "a storm", func(g *gpuFleet) {
		for i := range 5 {
			g.startPod(fmt.Sprint("worker-", i), i, ray, nil)
		}
		g.fail(rebootXid, span(0, 5)...)
		g.after(time.Hour, g.evicted().none())
	})
}

func TestFleetStatusNamesTheBudgetThatKeepsAPod(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startReplicas(0)
		g.budgetReplicas(0)
		g.fail(fatalXid, 0)
		g.after(10*time.Minute, g.statusHas("JobsNotEvicted", "PodDisruptionBudget", "!storm", "!incident", "!kubectl drain"))
	})
}

func TestFleetKeepsTheTicketOfANodeThatIsHeldForTheTechnician(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: Approve}")
		g.fail(lostGPU, 0)
		g.after(time.Hour, g.tickets().are(0))
		g.request(g.Name(0), "[{hold: {}}]")
		g.within(10*time.Minute, g.safeToSwitchOff().are(0))
		g.patch("repairpolicy/default", "{mode: Automatic}")
		g.after(time.Hour, g.safeToSwitchOff().are(0), g.rebooted().none())
	})
}

func TestFleetStatusNamesALastingFaultBesideARepairThatWaits(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startJobs(0)
		g.failUntilReboot(pendingRemap, 0)
		g.after(time.Hour)
		g.fail(fleet.Failure("gpu-fabric", "FabricManagerDown"), 0)
		g.after(time.Hour, g.tickets().are(0), g.statusHas("FabricManagerDown", "kubectl fettle ticket "+g.Name(0)))
	})
}

func TestFleetFindsNoIncidentOnTheNodesThatAPersonHasTakenOut(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.setCordon(0, true)
		g.setCordon(1, true)
		g.after(10 * time.Minute)
		g.startJobs(2)
		g.fail(fatalXid, 0, 1, 2)
		g.within(15*time.Minute, g.evicted().are(2))
	})
}
