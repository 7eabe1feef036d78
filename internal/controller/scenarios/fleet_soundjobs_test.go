package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

func (g *gpuFleet) endPod(name string) {
	must.NoError(g.t, client.IgnoreNotFound(g.Client.Delete(g.t.Context(), named("pod/default/"+name), client.GracePeriodSeconds(0))))
}

// offeredToEvict returns the nodes whose ticket has the command that starts their repair sooner.
func (g *gpuFleet) offeredToEvict() nodeSet {
	return g.ticketsWhere("with a command that evicts the jobs", func(t tickets.Ticket) bool { return strings.Contains(t.EvictCommand, "kubectl drain") })
}

func TestFleetQuarantineEvictsOnlyThePodOfTheFaultyGPU(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.startOnGPU("hit", 0, 1)
		g.fail(failedRemap, 0)
		g.after(3*time.Minute, g.closed().are(0), g.tickets().are(0), g.podsAre("sound"))
		g.after(time.Hour, g.podsAre("sound"), g.safeToSwitchOff().none(), g.statusHas("!pods remain on a broken node"))
		g.endPod("sound")
		g.within(3*time.Minute, g.safeToSwitchOff().are(0), g.rebooted().none())
	})
}

func TestFleetRebootWaitsForSoundJobsWithoutASlot(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.startOnGPU("hit", 0, 1)
		g.failUntilReboot(lostGPU, 0)
		g.after(10*time.Second, g.cordons().are(0))
		g.after(incidentGap, g.podsAre("sound"), g.rebooted().none())

		g.startOnGPU("alone", 1, 1)
		g.failUntilReboot(lostGPU, 1)
		g.after(30*time.Second, g.podsAre("sound"))
		g.after(20*time.Minute, g.rebooted().are(1), g.closed().are(0), g.offeredToEvict().are(0))

		g.endPod("sound")
		g.within(repairTime, g.rebooted().are(0, 1), g.closed().none(), g.tickets().none())
	})
}

func TestFleetEvictsTheJobsThatAFaultReaches(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	otherGPU := fleet.Failure("gpu-devices", "GPULost", fleet.GPUAddress(0))
	hung := fleet.Failure("gpu-nvml", "NVMLHung")
	for name, c := range map[string]struct {
		faults []fettlev1alpha1.HostCheck
		left   []string
	}{
		"an idle GPU":                      {[]fettlev1alpha1.HostCheck{lostGPU}, []string{"sound"}},
		"an idle GPU in quarantine":        {[]fettlev1alpha1.HostCheck{fatalXid}, []string{"sound"}},
		"a mismatch of the library":        {[]fettlev1alpha1.HostCheck{fleet.Failure("gpu-nvml", "DriverLibraryMismatch")}, []string{"sound"}},
		"a driver that hangs":              {[]fettlev1alpha1.HostCheck{hung}, nil},
		"a fabric, although it names one":  {[]fettlev1alpha1.HostCheck{fleet.Failure("gpu-fabric", "FabricFailed", fleet.GPUAddress(1))}, nil},
		"an Xid that names none":           {[]fettlev1alpha1.HostCheck{fleet.Failure("gpu-xid", "XidRebootRequired")}, nil},
		"a second GPU in quarantine":       {[]fettlev1alpha1.HostCheck{fatalXid, otherGPU}, nil},
		"a later hang of a waiting node":   {[]fettlev1alpha1.HostCheck{lostGPU, hung}, nil},
		"a later hang during a quarantine": {[]fettlev1alpha1.HostCheck{fatalXid, hung}, nil},
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.startOnGPU("sound", 0, 0)
			for _, fault := range c.faults {
				g.after(0, g.podsAre("sound"))
				g.fail(fault, 0)
				g.after(40 * time.Minute)
			}
			g.after(0, g.podsAre(c.left...), g.cordons().are(0), g.tickets().are(0))
		})
	}
	fleetSetup{gpuNodes: 4}.runAs(t, "the kubelet cannot be queried", func(g *gpuFleet) {
		g.startJobs(0)
		g.failUntilReboot(lostGPU, 0)
		g.after(time.Minute, g.evicted().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "the agent falls silent", func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.failUntilReboot(lostGPU, 0)
		g.after(time.Minute)
		g.Silence(0)
		g.after(time.Hour, g.evicted().none())
	})
}

func TestFleetRebootsForAMismatchAfterTheJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 16}.run(t, func(g *gpuFleet) {
		g.startJobs(0, 1, 2)
		for i := range 3 {
			g.failUntilReboot(fleet.Failure("gpu-nvml", "DriverLibraryMismatch"), i)
			g.after(time.Hour)
		}
		g.after(0, g.cordons().are(0, 1, 2), g.offeredToEvict().are(0, 1, 2), g.evicted().none())
		g.endJobs(0, 1, 2)
		g.within(time.Hour, g.rebooted().are(0, 1, 2), g.closed().none())
	})
}

func TestFleetQuarantinesFaultyGPUsThatLookLikeATrail(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct {
		gap      int
		restarts bool
		slinky   bool
	}{
		"at once": {}, "one after the other": {gap: 15}, "each Job returns to its node": {restarts: true},
		"under Slinky": {slinky: true}, "under Slinky, one after the other": {slinky: true, gap: 15},
	} {
		fleetSetup{gpuNodes: 20}.runAs(t, name, func(g *gpuFleet) {
			var jobs, age [4]int
			for minute := range 6 * 60 {
				open := g.open().list()
				for i := range 4 {
					if !slices.Contains(open, i) || minute < i*c.gap {
						age[i] = 0
						continue
					}
					name := fmt.Sprint("job-", i, "-", jobs[i])
					switch age[i]++; age[i] {
					case 1:
						owner := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Name: name}
						if c.restarts {
							owner.Name = fmt.Sprint("job-", i)
						}
						if c.slinky {
							owner = metav1.OwnerReference{APIVersion: "slinky.slurm.net/v1beta1", Kind: "NodeSet", Name: "workers"}
						}
						g.startPod(name, i, owner, nil)
						must.NoError(g.t, g.AssignGPU(g.t.Context(), i, rebootXid.Subjects[0], "default/"+name))
					case 20:
						g.failUntilReboot(rebootXid, i)
						g.crash(name)
						jobs[i]++
					}
				}
				g.after(time.Minute)
			}
			g.after(0, g.tickets().are(0, 1, 2, 3), g.closed().are(0, 1, 2, 3))
			if slices.Max(jobs[:]) > 3 {
				g.t.Errorf("the nodes have cost %v jobs", jobs)
			}
		})
	}
}

func TestFleetKeepsANodeWithAFailedSpareInQuarantine(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, end := range map[string]func(*gpuFleet){
		"another GPU": func(g *gpuFleet) { g.service(fatalXid, 1) },
		"a release":   func(g *gpuFleet) { g.release(1) },
	} {
		fleetSetup{gpuNodes: 8}.runAs(t, "until "+name, func(g *gpuFleet) {
			gpu := func(h *fettlev1alpha1.HostHardware) *fettlev1alpha1.HostDevice { return &h.GPUs[0].Devices[1] }
			var failed fettlev1alpha1.HostDevice
			must.NoError(g.t, g.ChangeHardware(g.t.Context(), 0, func(h *fettlev1alpha1.HostHardware) { failed = *gpu(h) }))
			g.quarantineFirst(fatalXid, fatalXid)
			g.service(fatalXid, 0)
			g.within(time.Hour, g.closed().are(1))

			g.powerOff(1)
			g.after(bootTime)
			must.NoError(g.t, g.ChangeHardware(g.t.Context(), 1, func(h *fettlev1alpha1.HostHardware) { *gpu(h) = failed }))
			g.endFault(fatalXid, 1)
			g.powerOn(1)
			g.after(time.Hour, g.closed().are(1), g.ticketsOnlyFor(fatalXid.Reason, fatalXid.Subjects[0]).are(1))
			end(g)
			g.within(time.Hour, g.closed().none(), g.tickets().none())
		})
	}
}

func TestFleetQuarantinesANodeThatRegistersAgainWithItsFaultyGPU(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	register := func(g *gpuFleet, meanwhile func()) {
		g.quarantineFirst(failedRemap)
		g.endFault(failedRemap, 0) // an idle GPU can hide its fault
		g.remove("node/" + g.Name(0))
		g.after(time.Hour, g.tickets().none())
		meanwhile()
		must.NoError(g.t, g.Rejoin(g.t.Context(), 0))
	}
	for name, end := range map[string]func(*gpuFleet){
		"another GPU": func(g *gpuFleet) { g.service(failedRemap, 0) },
		"a release":   func(g *gpuFleet) { g.release(0) },
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, "until "+name, func(g *gpuFleet) {
			register(g, func() {})
			g.after(30*time.Second, g.cordons().are(0))
			g.after(time.Hour, g.safeToSwitchOff().are(0))
			end(g)
			g.within(time.Hour, g.closed().none(), g.tickets().none())
			g.after(time.Hour, g.closed().none())
		})
	}
	fleetSetup{gpuNodes: 4}.runAs(t, "while no controller runs", func(g *gpuFleet) {
		register(g, g.leader.Stop)
		time.Sleep(time.Minute)
		g.startLeader()
		g.after(0, g.cordons().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "not with a new GPU", func(g *gpuFleet) {
		register(g, func() { _ = g.ReplacePart(g.t.Context(), 0, failedRemap.Subjects[0]) }) // there is no Host to write
		g.after(10*time.Minute, g.closed().none(), g.tickets().none())
	})
}

func TestFleetCountsARememberedFaultAgainAfterItsSilence(t *testing.T) {
	t.Parallel()
	for name, meanwhile := range map[string]func(*gpuFleet){
		"in the same boot": func(*gpuFleet) {},
		"after a reboot":   func(g *gpuFleet) { must.NoError(g.t, g.Reboot(g.t.Context(), 0, bootTime, fatalXid.Check)) },
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.quarantineFirst(fatalXid)
			s := g.silence(fatalXid, 24*time.Hour, 0)
			g.after(time.Minute, g.closed().none())
			meanwhile(g)
			g.after(20*time.Minute, g.closed().none(), g.tickets().none())
			must.NoError(g.t, g.Client.Delete(g.t.Context(), s))
			g.after(2*time.Minute, g.closed().are(0), g.tickets().are(0))
			g.service(fatalXid, 0)
			g.within(time.Hour, g.closed().none())
		})
	}
}

func TestFleetRestartsARuntimeWhileARebootWaitsForSoundJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	runtime := fleet.Failure("container-runtime", "RuntimeUnreachable")
	cures := func(_ int, task stages.Task) []string {
		if task.Disruption.Type == stages.Service {
			return []string{runtime.Check}
		}
		return nil
	}
	fleetSetup{gpuNodes: 4, taskCures: cures}.run(t, func(g *gpuFleet) {
		g.startOnGPU("sound", 0, 0)
		g.failUntilReboot(lostGPU, 0)
		g.after(time.Hour)
		g.fail(runtime, 0)
		g.after(time.Minute, g.withSeries("fettle_open_fault", runtime.Reason).are(0))
		g.after(time.Hour, g.withSeries("fettle_open_fault", runtime.Reason).none(), g.podsAre("sound"), g.rebooted().none())
		g.endPod("sound")
		g.within(repairTime, g.closed().none())
	})
}
