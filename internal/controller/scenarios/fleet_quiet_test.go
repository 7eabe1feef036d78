package scenarios

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/fettle-dev/fettle/test/simcluster/memapi"
	"github.com/fettle-dev/fettle/test/tier"
)

// noticeTime is how soon the controller must act on the end of a wait.
const noticeTime = 10 * time.Second

func (g *gpuFleet) budgetReplicas(maxUnavailable int) {
	g.apply(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web, namespace: default},
  spec: {maxUnavailable: %d, selector: {matchLabels: {app: web}}}}`, maxUnavailable)
}

func (g *gpuFleet) stallPodWatchOf(i int) {
	g.f.sim.ControllerConn.SetFaults(memapi.Faults{Hangs: func(r memapi.Request) bool {
		return r.Verb == "watch" && r.Resource == "pods" && strings.Contains(r.Path, g.Name(i))
	}})
}

// countRequests returns the controller's requests during a time in which none of its polls is skipped, and those that are about
// single nodes.
func (g *gpuFleet) countRequests(d time.Duration) (all, forNodes int64) {
	g.f.sim.Wake()
	g.after(30 * time.Second) // for the writes that the skipped polls have delayed
	var counted, perNode atomic.Int64
	g.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
		counted.Add(1)
		if r.Resource != "leases" && r.Resource != "customresourcedefinitions" {
			perNode.Add(1)
		}
		return nil
	}})
	for end := time.Now().Add(d); time.Now().Before(end); {
		g.f.sim.Wake()
		g.after(30 * time.Second)
	}
	return counted.Load(), perNode.Load()
}

func TestWaitingNodeIsNotPolled(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	works := map[string]func(*gpuFleet){
		"rollout":    func(g *gpuFleet) { g.liftBudget(); g.rollOutDriver("1.0.0") },
		"reboot":     func(g *gpuFleet) { g.request(g.Name(0), "[{reboot: {}}]") },
		"quarantine": func(g *gpuFleet) { g.fail(failedSupply, 0) },
	}
	obstacles := map[string]struct{ begin, end func(*gpuFleet) }{
		"a job":                 {func(g *gpuFleet) { g.startJob(0) }, func(g *gpuFleet) { g.endJobs(0) }},
		"a PodDisruptionBudget": {func(g *gpuFleet) { g.budgetReplicas(0) }, func(g *gpuFleet) { g.budgetReplicas(1) }},
	}
	for work, start := range works {
		for name, obstacle := range obstacles {
			fleetSetup{gpuNodes: 4}.runAs(t, work+" waits for "+name, func(g *gpuFleet) {
				g.startReplicas(0)
				obstacle.begin(g)
				start(g)
				g.after(40*time.Minute, g.cordons().are(0), g.evicted().none())
				if _, got := g.countRequests(35 * time.Minute); got > 4 { // this API sends no bookmarks, so two watches start again
					g.t.Errorf("got %d requests, want at most 4", got)
				}
				obstacle.end(g)
				g.after(noticeTime, g.evicted().are(0))
			})
		}
	}
}

func TestManyWaitingNodesCauseFewRequests(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	nodes := tier.Scale(30, 500)
	fleetSetup{gpuNodes: nodes, electsLeader: true}.run(t, func(g *gpuFleet) {
		g.liftBudget()
		g.startJobs(span(nodes/4, nodes)...)
		g.startReplicas(nodes - 1)
		for i := range nodes / 2 {
			g.request(g.Name(i), "[{quarantine: {}}]")
		}
		g.after(5 * time.Minute)
		g.rollOutDriver("1.0.0")
		g.after(30*time.Minute, g.cordons().are(g.all()...), g.safeToSwitchOff().are(span(0, nodes/4)...))

		const period = 80 * time.Minute // a rollout renews each admission once
		all, _ := g.countRequests(period)
		rate := float64(all) / period.Seconds()
		g.t.Logf("%.2f requests per second with %d waiting nodes", rate, nodes)
		if rate > 2 {
			g.t.Error("want at most 2")
		}
		g.endJobs(nodes/4, nodes-1)
		g.after(noticeTime, g.safeToSwitchOff().include(nodes/4), g.evicted().are(nodes-1))
	})
}

func TestQuarantineWithoutAWorkingWatch(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	quarantine := func(g *gpuFleet) {
		g.startJob(0)
		g.request(g.Name(0), "[{quarantine: {}}]")
		g.after(10*time.Minute, g.tickets().are(0), g.safeToSwitchOff().none())
	}
	fleetSetup{gpuNodes: 4}.runAs(t, "a forbidden watch becomes a poll", func(g *gpuFleet) {
		var lists atomic.Int64
		g.f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			switch {
			case !strings.HasPrefix(r.Resource, "pod"):
			case r.Verb == "watch":
				return apierrors.NewForbidden(schema.GroupResource{Resource: r.Resource}, "", errors.New("no permission"))
			case r.Verb == "list":
				lists.Add(1)
				time.Sleep(10 * time.Millisecond)
			}
			return nil
		}})
		g.startReplicas(0)
		g.budgetReplicas(0)
		g.quarantineFirst(failedSupply)
		lists.Store(0)
		g.after(time.Minute, g.evicted().none())
		if got := lists.Load(); got > 30 {
			g.t.Errorf("got %d lists in a minute, want two every five seconds", got)
		}
		g.budgetReplicas(1)
		g.after(noticeTime, g.evicted().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a watch that hangs is replaced", func(g *gpuFleet) {
		g.stallPodWatchOf(0)
		quarantine(g)
		g.endJobs(0)
		g.after(time.Minute, g.safeToSwitchOff().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a job ends during an outage", func(g *gpuFleet) {
		quarantine(g)
		g.f.sim.Wake()
		g.f.sim.ControllerConn.SetFaults(memapi.Faults{Cut: true})
		g.endJobs(0)
		g.after(10 * time.Second)
		g.f.sim.ControllerConn.SetFaults(memapi.Faults{})
		g.after(30*time.Second, g.safeToSwitchOff().are(0))
	})
	fleetSetup{gpuNodes: 4}.runAs(t, "a job that the watch has not shown keeps the other pods", func(g *gpuFleet) {
		g.startReplicas(0)
		g.patch("repairpolicy/default", "{quarantine: {drain: false}}")
		g.stallPodWatchOf(0)
		g.quarantineFirst(failedSupply)
		g.startJob(0)
		g.patch("repairpolicy/default", "{quarantine: {drain: true}}")
		g.after(time.Minute, g.evicted().none())
		g.endJobs(0)
		g.after(time.Minute, g.evicted().are(0))
	})
}

func TestQuarantineFollowsAnEditOfItsPolicy(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.startReplicas(0)
		setDrain := func(on bool) { g.patch("repairpolicy/default", fmt.Sprintf("{quarantine: {drain: %t}}", on)) }
		setDrain(false)
		g.quarantineFirst(failedSupply)
		g.after(5*time.Minute, g.evicted().none())
		setDrain(true)
		g.after(noticeTime, g.evicted().are(0))
	})
}

func TestQuarantineRemovesARequestThatSucceedsLate(t *testing.T) {
	t.Parallel()
	fleetSetup{gpuNodes: 4}.run(t, func(g *gpuFleet) {
		g.apply(remediatorCRD, "powercycles", "PowerCycle")
		g.apply(remediatorCRD, "powercycletemplates", "PowerCycleTemplate")
		g.apply("{apiVersion: example.com/v1, kind: PowerCycleTemplate, metadata: {namespace: default, name: bmc}, spec: {template: {spec: {agent: ipmi}}}}")
		g.patch("repairpolicy/default", `{rules: [{name: gpu, when: [{reasons: [GPULost]}], steps: [
  {timeout: 5m, external: {template: {apiVersion: example.com/v1, kind: PowerCycleTemplate, namespace: default, name: bmc}}}]}]}`)
		g.fail(lostGPU, 0)
		request := "powercycle/default/" + g.Name(0)
		g.after(15*time.Minute, g.tickets().are(0), g.shows(request, "{.spec.agent}", "ipmi"))
		g.apply(`{apiVersion: example.com/v1, kind: PowerCycle, metadata: {namespace: default, name: %s}, status: {conditions: [{type: Succeeded, status: "True"}]}}`, g.Name(0))
		g.after(2*time.Minute, g.shows(request, "{.metadata.uid}", ""))
	})
}
