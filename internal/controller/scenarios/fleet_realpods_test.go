package scenarios

import (
	"context"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/pods"
	"github.com/fettle-dev/fettle/test/tier"
)

var requiredReset = fleet.Failure("gpu-xid", "XidResetRequired", fleet.GPUAddress(1))

// run starts a pod on node i.
func (g *gpuFleet) run(name string, i int, shape ...pods.Change) *corev1.Pod {
	pod := pods.New(name, g.Name(i), shape...)
	must.NoError(g.t, g.Client.Create(g.t.Context(), pod))
	g.f.deliverWrites()
	return pod
}

// exists checks that a pod has not gone.
func (g *gpuFleet) exists(pod *corev1.Pod) check {
	return func(ctx context.Context) error {
		return g.Client.Get(ctx, client.ObjectKeyFromObject(pod), &corev1.Pod{})
	}
}

func TestFleetWaitsForNoStoragePod(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 10}.runAs(t, "a rollout", func(g *gpuFleet) {
		for _, i := range g.all() {
			g.run(fmt.Sprint("daemon-", i), i, pods.Longhorn)
		}
		g.rollOutDriver("1.0.0")
		g.within(10*repairTime, g.rolloutIsComplete(), g.podsAre())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a repair, within the budget", func(g *gpuFleet) {
		g.run("daemon", 0, pods.Longhorn, pods.In(metav1.NamespaceDefault), pods.Label("app", "web"))
		g.budgetReplicas(0)
		g.failUntilReboot(requiredReset, 0)
		g.after(repairTime, g.podsAre("daemon"), g.rebooted().none())
		g.budgetReplicas(1)
		g.within(repairTime, g.rebooted().are(0), g.closed().none())
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a request, after the job and the replica", func(g *gpuFleet) {
		g.run("mount", 0, pods.Mountpoint)
		web := g.run("web", 0, pods.Replica, endsAfter(10*time.Minute))
		g.startJobs(0)
		g.request(g.Name(0), reboot)
		g.after(time.Hour, g.evicted().none())
		g.endJobs(0)
		g.after(9*time.Minute, g.exists(web), g.podsAre("mount"))
		g.within(repairTime, g.rebooted().are(0), g.closed().none(), g.podsAre())
	})
	for _, grace := range []time.Duration{20 * time.Minute, 28 * time.Minute} {
		fleetSetup{gpuNodes: 4}.runAs(t, fmt.Sprint("a repair, with a grace period of ", grace), func(g *gpuFleet) {
			g.run("mount", 0, pods.Mountpoint, endsAfter(10*time.Minute))
			g.run("web", 0, pods.Replica, hangsAfter(grace))
			g.failUntilReboot(lostGPU, 0)
			g.within(40*time.Minute+repairTime, g.rebooted().are(0), g.closed().none())
		})
	}
	fleetSetup{gpuNodes: 4}.runAs(t, "the repair of a node that ends no pod", func(g *gpuFleet) {
		g.run("mount", 0, pods.Mountpoint, hangsAfter(10*time.Minute))
		g.run("dns", 0, pods.Replica, pods.Priority(2_000_000_000), pods.WithClaim, hangsAfter(time.Minute))
		g.run("web", 0, pods.Replica, hangsAfter(10*time.Minute))
		g.setFirstNodeReady(corev1.ConditionFalse)
		g.failUntilReboot(lostGPU, 0)
		g.within(30*time.Minute+repairTime, g.rebooted().are(0), g.tickets().none())
	})
}

func TestFleetFollowsServicePods(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.run("server", 0, pods.GroveServer)
		g.run("kept", 1, pods.GroveServer, pods.Label("batch.kubernetes.io/job-name", "kept"))
		g.requestWith(reboot, "whenIdle: true", 0, 1)
		g.after(25*time.Hour, g.evicted().none(), g.statusHas("default/server", "servicePods"))
		var values struct {
			FleetPolicy struct{ Spec json.RawMessage }
		}
		must.NoError(g.t, yaml.Unmarshal([]byte(manual.YAML(g.t, "docs/guides/schedulers.md", "Select the services")), &values))
		g.patch("fleetpolicy/default", string(values.FleetPolicy.Spec))
		g.within(repairTime, g.rebooted().are(0), g.closed().none())
		g.after(time.Hour, g.podsAre("kept"), g.statusHas("!servicePods"))
	})
}

func TestFleetListsAJobThatIsNotReadyForADay(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	unready := func(p *corev1.Pod) {
		p.Status.Conditions[0].Status = corev1.ConditionFalse
		p.Status.Conditions[0].LastTransitionTime = metav1.Now()
	}
	for name, start := range map[string]func(*gpuFleet){
		"a repair":                   func(g *gpuFleet) { g.failUntilReboot(pendingRemap, 0) },
		"the repair of a broken GPU": func(g *gpuFleet) { g.failUntilReboot(requiredReset, 0) },
		"a rollout":                  func(g *gpuFleet) { g.rollOut(g.Name(0)) },
	} {
		fleetSetup{gpuNodes: 4}.runAs(t, name, func(g *gpuFleet) {
			g.run("sidecar", 0, pods.Job, unready)
			g.startOnGPU("sound", 0, 0)
			start(g)
			g.after(23*time.Hour, g.statusHas("!WaitsForUnreadyPods"))
			g.after(2*time.Hour, g.evicted().none(), g.statusHas("WaitsForUnreadyPods", "/pods/sidecar/eviction", "!/pods/sound/"))
		})
	}
}

func TestFleetRebootsOnRequestPastAJobThatCannotTerminate(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for name, c := range map[string]struct {
		setup  fleetSetup
		fields string
	}{
		"planned":       {fleetSetup{gpuNodes: 8}, "urgency: Planned"},
		"urgent":        {fleetSetup{gpuNodes: 8}, "urgency: Urgent"},
		"when idle":     {fleetSetup{gpuNodes: 8}, "whenIdle: true"},
		"with its rack": {fleetSetup{gpuNodes: 8, nodesPerRack: 4}, "bulk: true"},
	} {
		c.setup.runAs(t, name, func(g *gpuFleet) {
			g.run("daemon", 0, pods.WEKA)
			must.NoError(g.t, g.Client.Delete(g.t.Context(), g.run("stuck", 0, pods.Job, hangsAfter(time.Hour))))
			g.requestWith(reboot, c.fields, 0)
			g.after(time.Hour, g.rebooted().none(), g.podsAre("daemon"))
			g.within(5*time.Minute+repairTime, g.rebooted().are(0), g.closed().none())
		})
	}
}

func TestFleetEvictsAPodThatIsStuckInTheDriver(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		stuck := g.run("stuck", 0, pods.Job, pods.WithGPU, hangsAfter(time.Minute))
		storage := g.run("storage", 0, pods.WEKA) // it is stuck too, but the other job may need it
		g.startJobs(0)
		g.failUntilReboot(fleet.Failure("kernel-log", "GPUDriverStuck", reasons.PodSubject(string(stuck.UID)), reasons.PodSubject(string(storage.UID))), 0)
		g.within(2*time.Minute, g.closed().are(0), g.podsAre("job-0", "storage"))
		g.after(time.Hour, g.rebooted().none(), g.podsAre("job-0", "storage"), g.tickets().are(0))
		g.endJobs(0)
		g.within(repairTime, g.rebooted().are(0), g.closed().none(), g.tickets().none())
	})
}

func TestFleetEvictsOnlyTheGroupOfABrokenGPU(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		for gpu, group := range []string{"sound", "broken"} {
			reservation := g.run("for-"+group, 0, pods.Reservation(group))
			g.run(group, 0, pods.Job, pods.InGroup(group))
			must.NoError(g.t, g.AssignGPU(g.t.Context(), 0, fleet.GPUAddress(gpu), reservation.Namespace+"/"+reservation.Name))
		}
		g.failUntilReboot(requiredReset, 0)
		g.within(2*time.Minute, g.podsAre("for-broken", "for-sound", "sound"), g.workloadsAre(0, "Job default/broken"))
		g.after(time.Hour, g.podsAre("for-broken", "for-sound", "sound"), g.rebooted().none())
		g.endPod("sound")
		g.within(repairTime, g.rebooted().are(0), g.closed().none())
	})
}
