package scenarios

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

// approveByName does what `kubectl fettle repairs approve NODE` does in an incident.
func (g *gpuFleet) approveByName(i int) {
	patch := `{"metadata":{"annotations":{"` + fettlev1alpha1.ResumedAnnotation + `":"true"}},"spec":{"approved":true}}`
	must.NoError(g.t, g.Client.Patch(g.t.Context(), named(g.only(g.Name(i))), client.RawPatch(types.MergePatchType, []byte(patch))))
}

func TestFleetDrainsTheWearThatItsInstallFinds(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 32, beforeInstall: func(g *gpuFleet) {
		g.startReplicas(g.all()...)
		g.fail(failedRemap, 0, 1, 2)
	}}.run(t, func(g *gpuFleet) {
		g.within(repairTime, g.safeToSwitchOff().are(0, 1, 2), g.evicted().are(0, 1, 2), g.notificationsAre(3))
	})
}

func TestFleetKeepsTheJobOfAnIncidentUntilAPersonEndsIt(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.runAs(t, "quarantines", func(g *gpuFleet) {
		g.startJob(g.all()...)
		g.fail(fatalXid, 0, 1, 2)
		g.after(3*time.Hour, g.tickets().are(0, 1, 2), g.notificationsAre(1), g.evicted().none(), g.statusHas("kubectl fettle repairs resume default", "!kubectl drain"))
		g.approveByName(1)
		g.after(5*time.Minute, g.evicted().are(1), g.safeToSwitchOff().are(1))
		g.resumePolicy()
		g.within(6*time.Minute, g.safeToSwitchOff().are(0, 1, 2), g.evicted().are(0, 1, 2), g.statusHas("!JobsNotEvicted"))
	})
	fleetSetup{gpuNodes: 32}.runAs(t, "reboots after a failed trial", func(g *gpuFleet) {
		g.startJobs(1, 2, 3)
		g.fail(rebootXid, 0)
		g.failUntilReboot(rebootXid, 1, 2, 3)
		g.after(2*time.Hour, g.rebooted().are(0), g.tickets().are(0, 1, 2, 3), g.notificationsAre(1), g.statusHas("kubectl fettle repairs resume default", "!kubectl drain"))
		g.resumePolicy()
		g.within(time.Hour, g.closed().are(0))
	})
	fleetSetup{gpuNodes: 8}.runAs(t, "a storm", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.fail(fatalXid, span(0, 5)...)
		g.after(10 * time.Minute)
		g.approveByName(g.cordons().list()[0])
		g.resumePolicy()
		g.after(time.Hour, g.evicted().none())
	})
}

func TestFleetRepairsAllNodesAfterACureAlthoughTheirJobsHang(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, gap := range map[string]time.Duration{"at once": 0, "within eight minutes": 4 * time.Minute} {
		fleetSetup{gpuNodes: 32}.runAs(t, name, func(g *gpuFleet) {
			g.startJobs(g.all()...)
			for i := range 3 {
				g.failUntilReboot(rebootXid, i)
				g.after(gap)
			}
			g.within(3*repairTime, g.rebooted().are(0, 1, 2), g.evicted().are(0, 1, 2), g.closed().none())
		})
	}
}

func TestFleetReturnsTheNodesOnWhichAJobHasLeftAnXid(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	spreadXids := func(g *gpuFleet, d, runs time.Duration, schedule func(open []int) int) {
		for end := time.Now().Add(d); time.Now().Before(end); {
			i := schedule(g.open().list())
			pod := fmt.Sprint("spreading-", time.Now().Unix())
			g.startPod(pod, i, metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: "spreading"}, nil)
			must.NoError(g.t, g.AssignGPU(g.t.Context(), i, rebootXid.Subjects[0], "default/"+pod))
			g.after(runs)
			g.failUntilReboot(rebootXid, i)
			g.after(10 * time.Second)
			g.endPod(pod)
			g.after(10 * time.Second)
		}
		g.after(3*time.Hour, g.closed().atMost(2))
	}
	for _, runs := range []time.Duration{2 * time.Minute, 10 * time.Minute} {
		fleetSetup{gpuNodes: 32}.runAs(t, "on the first open node after "+runs.String(), func(g *gpuFleet) {
			spreadXids(g, 70*time.Minute+10*runs, runs, func(open []int) int { return open[0] })
		})
	}
	t.Run("on any open node for four hours", func(t *testing.T) {
		tier.Full(t)
		fleetSetup{gpuNodes: 32}.run(t, func(g *gpuFleet) {
			r := rand.New(rand.NewPCG(1, 2))
			spreadXids(g, 4*time.Hour, 2*time.Minute, func(open []int) int { return open[r.IntN(len(open))] })
		})
	})
}

func TestFleetQuarantinesThreeNodesWhoseXidKeepsReturning(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.runAs(t, "after each probation", func(g *gpuFleet) {
		for range 4 {
			g.failUntilReboot(rebootXid, 0, 1, 2)
			time.Sleep(26 * time.Hour)
		}
		g.after(0, g.safeToSwitchOff().are(0, 1, 2), g.hasBooted(2, 3))
	})
	fleetSetup{gpuNodes: 32}.runAs(t, "at once", func(g *gpuFleet) {
		for range 6 {
			g.failUntilReboot(rebootXid, slices.DeleteFunc(g.open().list(), func(i int) bool { return i > 2 })...)
			g.after(20 * time.Minute)
		}
		g.after(0, g.safeToSwitchOff().are(0, 1, 2), g.hasBooted(0, 1), g.hasBooted(1, 1), g.hasBooted(2, 1))
	})
}

func TestFleetRebootsForTheXidsOfAFailedSwitchOnlyAfterItsRepair(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(12).run(t, func(g *gpuFleet) {
		rack := g.rack(0)
		g.failUntilReboot(rebootXid, rack...)
		g.fail(nvLinkDown, rack...)
		g.after(3*time.Hour, g.rebooted().number(1), g.ticketCountIs(1), g.rackTicket(0).are(rack...))
		g.endFault(nvLinkDown, rack...)
		g.within(time.Hour, g.rebooted().are(rack...), g.closed().none())
	})
}

func TestFleetReturnsANodeWhenOneOfTwoNamedGPUsIsReplaced(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		link := fleet.Failure(nvLinkDown.Check, nvLinkDown.Reason, fleet.GPUAddress(0), fleet.GPUAddress(1))
		g.quarantineFirst(link)
		g.service(link, 0)
		g.within(repairTime, g.closed().none(), g.tickets().none())
	})
}

func TestFleetRepairsTheOtherFaultOfASilencedQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, falseAlarm := range []fettlev1alpha1.HostCheck{failedFan, lostPort} { // only the second has a step
		fleetSetup{gpuNodes: 4}.runAs(t, falseAlarm.Reason, func(g *gpuFleet) {
			g.quarantineFirst(falseAlarm)
			boots := g.Boots(0)
			g.failUntilReboot(rebootXid, 0)
			g.after(30*time.Minute, g.hasBooted(0, boots))
			g.silence(falseAlarm, 24*time.Hour, 0)
			g.within(2*repairTime, g.hasBooted(0, boots+1), g.closed().none(), g.tickets().none())
		})
	}
}

func TestRolloutContinuesWhenTheSwitchOfItsFirstRackWorksAgain(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	racksOfSix(18).run(t, func(g *gpuFleet) {
		g.rollOutDriver("1.0.0")
		for len(g.rebooted().list()) < 6 || len(g.closed().list()) > 0 {
			g.after(time.Minute)
		}
		rack := g.rebooted().list()
		g.after(4 * time.Minute)
		g.fail(nvLinkDown, rack...)
		g.after(3*time.Hour, g.rolloutIsHalted(true), g.rebooted().are(rack...))
		g.endFault(nvLinkDown, rack...)
		g.within(3*time.Hour, g.rolloutIsComplete())
	})
}

func TestRolloutLeavesAFaultyNodeToItsRepair(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, mode := range []string{"DryRun", "Approve", "Automatic"} {
		fleetSetup{gpuNodes: 4}.runAs(t, "the budget is spent in the mode "+mode, func(g *gpuFleet) {
			g.patch("repairpolicy/default", "{mode: "+mode+"}")
			g.onNextBoot([]int{0}, func(i int) error { return g.SetCheck(g.t.Context(), i, invalidCNI) })
			g.rollOutDriver("1.0.0")
			g.after(time.Hour, g.updatedTo("1.0.0").are(0))
			g.failUntilReboot(pendingRemap, 2)
			g.after(time.Hour, g.updatedTo("1.0.0").are(0))
		})
	}
	fleetSetup{gpuNodes: 4}.runAs(t, "during the wait of the rule", func(g *gpuFleet) {
		g.failUntilReboot(lostPort, 0)
		g.after(time.Minute)
		g.liftBudget()
		g.rollOutDriver("1.0.0")
		g.after(8*time.Minute, g.updatedTo("1.0.0").are(1, 2, 3), g.shows("nodewright/"+g.name, `{.status.conditions[?(@.type=="PolicyHolds")].reason}`, "NeedsRepair"))
		g.within(time.Hour, g.rolloutIsComplete(), g.hasBooted(0, 2))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a new version reaches it", func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: Approve}")
		g.rollOutDriver("1.0.0")
		g.within(time.Hour, g.rolloutIsComplete())
		g.failUntilReboot(lostGPU, 0)
		g.after(5 * time.Minute)
		g.rollOutDriver("1.0.1")
		g.within(time.Hour, g.updatedTo("1.0.1").number(4), g.closed().none())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "it also has the fault of a storm", func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: Approve}")
		g.liftBudget()
		wornDisk := fleet.Failure("nvme-health", "NVMeCriticalWarning")
		g.fail(wornDisk, 1, 2)
		g.after(time.Hour)
		g.fail(wornDisk, 0)
		g.fail(failedFan, 0)
		g.after(time.Minute)
		g.rollOutDriver("1.0.0")
		g.after(time.Hour, g.updatedTo("1.0.0").are(3))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the repair was cancelled", func(g *gpuFleet) {
		g.patch("repairpolicy/default", "{mode: Approve}")
		g.failUntilReboot(pendingRemap, 0)
		g.rollOutDriver("1.0.0")
		g.after(time.Hour, g.updatedTo("1.0.0").are(1, 2, 3))
		g.patchOpen(g.Name(0), "{cancelled: true}")
		g.within(time.Hour, g.rolloutIsComplete())
	})
}

// stayBusy keeps a job on each node, until a check passes or the time is up. A job that is not long ends some time after a cordon.
func (g *gpuFleet) stayBusy(long []int, endsAfter, limit time.Duration, done check) {
	g.t.Helper()
	const step = 10 * time.Minute
	cordoned := map[int]time.Duration{}
	for end := time.Now().Add(limit); time.Now().Before(end) && done(g.t.Context()) != nil; time.Sleep(step) {
		closed := g.cordons().list()
		for _, i := range g.all() {
			switch isClosed := slices.Contains(closed, i); {
			case !isClosed && cordoned[i] > 0:
				cordoned[i] = 0
				g.startJobs(i)
			case isClosed && !slices.Contains(long, i):
				if cordoned[i] += step; cordoned[i] >= endsAfter {
					g.endJobs(i)
				}
			}
		}
	}
	g.after(0, done, g.evicted().none())
}

func TestRolloutEndsInAFleetThatIsNeverIdle(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 20}.runAs(t, "four jobs of weeks", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.stayBusy(span(0, 4), 2*time.Hour, 30*time.Hour, g.rebooted().are(span(4, 20)...))
		g.after(0, g.mostDownAtOnce(2))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the other jobs outlast the first round", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.stayBusy([]int{0}, 6*time.Hour, 60*time.Hour, g.rebooted().are(1, 2, 3))
	})
	fleetSetup{gpuNodes: 6, nodesPerRack: 2}.runAs(t, "racks", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.stayBusy([]int{0}, 2*time.Hour, 24*time.Hour, g.rebooted().are(2, 3, 4, 5))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a freeze between two rounds", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.after(14 * time.Hour)
		g.freeze(72 * time.Hour)
		time.Sleep(72 * time.Hour)
		g.stayBusy([]int{0, 1}, 6*time.Hour, 60*time.Hour, g.rebooted().are(2, 3))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a second NodeWright", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.rollOutDriver("1.0.0")
		g.installKernel("tuning", rebootInterrupt, "priority: 300")
		g.stayBusy([]int{0}, 2*time.Hour, 48*time.Hour, await.All(g.hasBooted(1, 2), g.hasBooted(2, 2), g.hasBooted(3, 2)))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "batches and zones", func(g *gpuFleet) {
		for i := range 4 {
			g.label(g.Name(i), "zone", fmt.Sprint(i/2))
		}
		g.patch("fleetpolicy/default", "{disruption: {maxUnavailable: 2, topologyKey: zone}}")
		policy := batchedPolicy("pairs")
		policy.Spec.Default.Strategy.Fixed.InitialBatch = 2
		g.f.create(g.t, policy)
		g.startJobs(g.all()...)
		g.rollOutDriverWith("deploymentPolicy: pairs")
		g.stayBusy([]int{0, 1}, 2*time.Hour, 12*time.Hour, g.rebooted().are(2, 3))
	})
}

func TestRequestsEndInAFleetThatIsNeverIdle(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.runAs(t, "one job of weeks", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.requestBulkReboot()
		g.stayBusy([]int{0}, 6*time.Hour, 60*time.Hour, g.rebooted().are(1, 2, 3))
		time.Sleep(7 * 24 * time.Hour)
		g.endJobs(0)
		g.within(time.Hour, g.rebooted().number(4), g.mostDownAtOnce(1))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a node becomes idle", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.requestBulkReboot()
		g.after(30*time.Minute, g.cordons().are(0))
		g.endJobs(3)
		g.within(time.Hour, g.rebooted().are(3), g.evicted().none())
	})
	fleetSetup{gpuNodes: 6, nodesPerRack: 2}.runAs(t, "racks", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.requestBulkReboot()
		g.stayBusy([]int{0}, 2*time.Hour, 24*time.Hour, g.rebooted().are(2, 3, 4, 5))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "beside a rollout", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.requestBulkReboot()
		g.rollOutDriver("1.0.0")
		g.stayBusy([]int{0}, 2*time.Hour, 48*time.Hour, g.updatedTo("1.0.0").are(1, 2, 3))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a request for one node keeps its slot", func(g *gpuFleet) {
		g.startJobs(g.all()...)
		g.request(g.Name(0), "[{reboot: {}}]")
		g.after(time.Minute)
		g.rollOutDriver("1.0.0")
		g.after(5*time.Hour, g.cordons().are(0))
	})
}
