package scenarios

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// ownedBy gives a pod a controller, and the restart policy of a server.
func ownedBy(kind string) func(*corev1.Pod) {
	return func(pod *corev1.Pod) {
		delete(pod.Labels, ofDeployment)
		pod.OwnerReferences = []metav1.OwnerReference{{APIVersion: "example.com/v1", Kind: kind, Name: pod.Name, UID: "1", Controller: new(true)}}
		pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	}
}

func withoutOwner(pod *corev1.Pod) { delete(pod.Labels, ofDeployment) }

func withOneGPU(pod *corev1.Pod) {
	pod.Spec.Containers[0].Resources.Limits = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("1")}
}

func TestPlannedWorkWaitsForUnnamedJobs(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.rebootOrder(2)
		p.protectCommonJobs()
		job := p.runOnFirstNode("ray", ownedBy("RayCluster"), withOneGPU)
		database := p.runOnFirstNode("database", ownedBy("StatefulSet"))
		p.startEverywhere(work)
		p.awaitState("the idle node to go first", p.hasBooted(1, 1), p.hasCordon(p.Name(0)))
		p.assertAfter(10*time.Minute, p.podRuns(job, true), p.hasBooted(0, 0), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
		must.NoError(p.t, p.Client.Delete(p.t.Context(), job))
		p.awaitState("the reboot", p.hasBooted(0, 1), p.podRuns(database, false))
	})
}

func TestWhichWorkWaitsForAPodWithoutASelector(t *testing.T) {
	t.Parallel()
	requests := func(fields string) func(*pool, string) {
		return func(p *pool, node string) { p.request(node, reboot+fields) }
	}
	for name, tc := range map[string]struct {
		start func(p *pool, node string)
		waits bool
	}{
		"a request":                  {requests(""), true},
		"when idle":                  {requests(", whenIdle: true"), true},
		"a request with a selector":  {requests(", " + protectsJobs), true},
		"an urgent request":          {requests(", urgency: Urgent"), false},
		"an explicitly empty choice": {requests(", podNonInterruptLabels: {}"), false},
		"a rollout":                  {(*pool).rollOut, false},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				pod := p.runOnFirstNode("notebook", withoutOwner, withOneGPU)
				tc.start(p, p.Name(0))
				p.assertAfter(5*time.Minute, p.podRuns(pod, tc.waits))
			}))
		})
	}
}

func TestBudgetMakesAServerAService(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		server := p.runOnFirstNode("serve", ownedBy("RayCluster"), withOneGPU)
		request := p.request(p.Name(0), reboot+", whenIdle: true")
		p.assertAfter(time.Minute, p.contains(request, "{.status.waitingFor.message}", "serve"), p.inService(p.Name(0)))
		p.forbidEviction(server)
		p.awaitState("the drain", p.hasCordon(p.Name(0)), p.contains(request, "{.status.waitingFor.reason}", "PodDisruptionBudget"))
	}))
}

func TestSelectorsAddUp(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
		p.patch("fleetpolicy/default", "{podNonInterruptLabels: {matchLabels: {team: a}}}")
		job := p.runLabelled("job", "team=a")
		work.protected(p, p.Name(0))
		p.assertAfter(5*time.Minute, p.podRuns(job, true), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
	})
}

func TestNoNodeRebootsUnderAPodThatCouldBeEvicted(t *testing.T) {
	t.Parallel()
	tolerant := func(pod *corev1.Pod) {
		pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	}
	for name, change := range map[string]func(*corev1.Pod){
		"tolerates the cordon": tolerant,
		"kube-system":          func(pod *corev1.Pod) { pod.Namespace = metav1.NamespaceSystem },
	} {
		t.Run(name, func(t *testing.T) {
			forEachRebootingWork(t, func(p *pool, work rebootingWork) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				pod := p.runOnFirstNode("only-replica", change)
				allow := p.forbidEviction(pod)
				work.start(p, p.Name(0))
				p.assertAfter(5*time.Minute, p.podRuns(pod, true), p.hasBooted(0, 0))
				replacement := p.runOnFirstNode("replacement", tolerant)
				allow()
				p.awaitState("the reboot", p.hasBooted(0, 1), p.podRuns(pod, false), p.podRuns(replacement, true))
			})
		})
	}
}
