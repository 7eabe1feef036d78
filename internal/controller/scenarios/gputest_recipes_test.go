package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const gpuTestRecipes, week = "examples/load-test/", 7 * 24 * time.Hour

// scheduleOf returns the check that the values of a recipe add.
func scheduleOf(t *testing.T, recipe string) *fleet.GPUTestSchedule {
	var values struct {
		Agent struct {
			Config struct {
				Checks []struct {
					Name     string
					Every    metav1.Duration
					Severity health.Severity
				}
			}
		}
	}
	must.NoError(t, yaml.Unmarshal([]byte((&pool{t: t}).read(gpuTestRecipes+recipe+"-values.yaml")), &values))
	c := values.Agent.Config.Checks[0]
	return &fleet.GPUTestSchedule{Name: c.Name, Every: c.Every.Duration, Severity: c.Severity}
}

func TestWeeklyGPUTests(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	setup := fleetSetup{gpuNodes: 6, schedule: scheduleOf(t, "weekly")}
	setup.runAs(t, "idle nodes are tested once a week", func(g *gpuFleet) {
		g.startJobs(1)
		g.setTester(2, fleet.GPUTester{Unavailable: "MIG mode is on"})
		g.setTester(3, fleet.GPUTester{Skips: "CUDA does not see them"})
		g.setTester(4, fleet.GPUTester{Hangs: true})
		g.startReplicas(2)
		g.applyFile(gpuTestRecipes + "weekly.yaml")
		g.after(6*time.Hour, g.testedTimes(1).are(0, 3, 4, 5), g.closed().none(), g.evicted().none(), g.history(g.Name(2)),
			g.history(g.Name(3), testGaveUp), g.history(g.Name(4), testGaveUp))
		g.endJobs(1)
		g.after(week-7*time.Hour, g.testedTimes(1).are(0, 1, 3, 4, 5))
		g.after(12*time.Hour, g.testedTimes(2).include(0, 1, 3, 5), g.history(g.Name(0), testPassed, testPassed), g.closed().none(), g.history(g.Name(2)))
	})
	setup.runAs(t, "a node that fails returns with a new GPU", func(g *gpuFleet) {
		g.weaken(0)
		g.applyFile(gpuTestRecipes + "weekly.yaml")
		g.after(6*time.Hour, g.testedTimes(1).number(6), g.closed().are(0), g.ticketsFor(failedTest.Reason).are(0), g.safeToSwitchOff().are(0))
		g.swapGPU(0, false)
		g.after(3*gpuTestTime, g.closed().none(), g.testedTimes(1).exclude(0))
	})
}

// acceptNodes applies the recipe for new nodes, and lets some join with its label and the taint of taintNewNodes. prepare runs before
// their agents can test.
func (g *gpuFleet) acceptNodes(count int, prepare func(*gpuFleet)) *gpuFleet {
	g.applyFile(gpuTestRecipes + "new-nodes.yaml")
	g.after(time.Minute)
	joined := &gpuFleet{
		pool: g.f.objects(g.t), loader: g.loader,
		nodes: map[string]*corev1.Node{}, lostPod: map[string]bool{}, versions: map[int]string{}, atNextBoot: map[int][]func(){},
	}
	joined.name = "new"
	joined.repairPolicy = "gpu-test-new-nodes"
	g.f.sim.OnWrite(joined.recordWrite)
	rule := g.f.getRule(g.t, "gpus-tested").Spec
	labels := map[string]string{corev1.LabelOSStable: "linux", "pool": joined.name}
	for key, value := range rule.NodeSelector.MatchLabels {
		labels[key] = string(value)
	}
	joined.Fleet = g.f.sim.StartFleet(fleet.Options{
		Nodes: count, GPUs: 2, Prefix: "new-", Labels: labels, GPUTestSchedule: scheduleOf(g.t, "new-nodes"), Booted: joined.finishBoot,
		Work: &fleet.Work{Takes: joined.setup.onlyInterruptsTakeTime, Starts: joined.recordTask},
		Customize: func(_ int, n *corev1.Node) {
			n.Spec.Taints = []corev1.Taint{{Key: rule.Taint.Key, Value: rule.Taint.Value, Effect: corev1.TaintEffectNoSchedule}}
			n.Status.Capacity = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("2")}
			n.Status.Allocatable = n.Status.Capacity
		},
	})
	prepare(joined)
	return joined
}

// forbidUntestedJobs fails the test if a node takes jobs before a test has ended, or with a GPU that has failed it.
func (g *gpuFleet) forbidUntestedJobs() {
	g.forbid("open without a test", 0, func(n *corev1.Node) bool {
		if n.Labels["pool"] != g.name || !takesNewJobs(n) {
			return false
		}
		return conditionOf(n, "fettle.dev/GPUsTested").Status != corev1.ConditionTrue || conditionOf(n, "fettle.dev/GPUReady").Status != corev1.ConditionTrue
	})
}

func TestNewNodesAreTestedAtOnce(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, count := range []int{1, 10, 50} {
		fleetSetup{gpuNodes: 8}.runAs(t, fmt.Sprint(count, " nodes"), func(g *gpuFleet) {
			g.startReplicas(g.all()...)
			g.patch("node/"+g.Name(0), "{unschedulable: true}") // spends the budget
			g.freeze(week)
			joined := g.acceptNodes(count, func(joined *gpuFleet) {
				joined.weaken(0)
				joined.forbidUntestedJobs()
			})
			joined.after(gpuTestTime, joined.testedTimes(1).number(count), joined.closed().are(0), joined.ticketsFor(failedTest.Reason).are(0),
				g.closed().are(0), g.evicted().none(), g.testedTimes(0).number(8))
			joined.swapGPU(0, false)
			joined.after(3*gpuTestTime, joined.closed().none())
		})
	}
}

func TestNewNodesDoNotWaitForeverForTheirTest(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	setup := fleetSetup{gpuNodes: 8}
	setup.runAs(t, "it cannot be tested", func(g *gpuFleet) {
		joined := g.acceptNodes(2, func(joined *gpuFleet) {
			joined.setTester(0, fleet.GPUTester{Unavailable: "MIG mode is on"})
			joined.setTester(1, fleet.GPUTester{Skips: "CUDA does not see them"})
		})
		joined.after(gpuTestTime, joined.closed().none(), joined.history(joined.Name(1), testGaveUp))
	})
	setup.runAs(t, "a rollout installs its driver", func(g *gpuFleet) {
		joined := g.acceptNodes(1, func(joined *gpuFleet) {
			joined.setTester(0, fleet.GPUTester{AwaitsDriver: true})
			joined.onNextBoot([]int{0}, func(i int) error { return joined.SetGPUTester(g.t.Context(), i, fleet.GPUTester{}) })
			joined.forbidUntestedJobs()
			joined.rollOutDriver("1.0.0")
		})
		joined.after(repairTime+gpuTestTime, joined.rolloutIsComplete(), joined.history(joined.Name(0), testPassed), joined.closed().none())
	})
	setup.runAs(t, "it arrives with a broken GPU", func(g *gpuFleet) {
		g.pauseFleet()
		joined := g.acceptNodes(1, func(joined *gpuFleet) { joined.fail(failedRemap, 0) })
		joined.after(time.Minute)
		g.resumeFleet()
		joined.after(time.Hour, joined.safeToSwitchOff().are(0), joined.testedTimes(0).are(0))
		joined.swapGPU(0, false)
		joined.after(3*gpuTestTime, joined.closed().none(), joined.testedTimes(1).are(0))
	})
}

// The test itself may be what is wrong, so further nodes wait for a person.
func TestThreeFailedGPUTestsHaltTheRule(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	fleetSetup{gpuNodes: 8}.run(t, func(g *gpuFleet) {
		joined := g.acceptNodes(10, func(joined *gpuFleet) {
			joined.weaken(span(0, 6)...)
			joined.setTester(9, fleet.GPUTester{AwaitsDriver: true})
			joined.forbidUntestedJobs()
		})
		joined.after(gpuTestTime, joined.open().are(6, 7, 8), joined.cordons().are(span(0, 6)...))
		joined.setTester(9, fleet.GPUTester{})
		joined.after(time.Hour, joined.open().are(6, 7, 8), joined.testedTimes(0).are(9))
		joined.resumePolicy()
		joined.after(gpuTestTime, joined.open().are(6, 7, 8, 9))
	})
}
