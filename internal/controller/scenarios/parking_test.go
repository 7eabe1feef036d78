package scenarios

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// runJob starts a pod that protectsJobs selects. finish fails the test if the pod was evicted.
func (p *pool) runJob(node string) (finish func()) {
	p.t.Helper()
	pod := &corev1.Pod{
		Namespace: metav1.NamespaceDefault, Name: "job-" + node, Labels: map[string]string{"job": "training"},
		Spec: corev1.PodSpec{NodeName: node, TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "job", Image: "job"}}},
	}
	p.f.create(p.t, pod)
	return func() {
		p.t.Helper()
		must.NoError(p.t, p.Client.Delete(p.t.Context(), pod))
	}
}

// park starts work on the first of three nodes, where it takes the only slot and waits for a job.
func (p *pool) park(work rebootingWork) (finishJob func()) {
	p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: curedByAnyStep}})
	finishJob = p.runJob(p.Name(0))
	work.protected(p, p.Name(0))
	p.awaitState("the wait for the job", p.hasCordon(p.Name(0)), work.waitsFor(p, p.Name(0), "NonInterruptPodsRunning"))
	return finishJob
}

func TestUrgentWorkTakesTheBudgetOfAParkedNode(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		finishJob := p.park(work)
		p.request(p.Name(2), reboot)
		unblock := p.blockDrain(p.Name(1))
		p.request(p.Name(1), reboot+", urgency: Urgent")
		p.awaitState("only the urgent request to start", p.evicting(p.Name(1)), p.history(p.Name(2), "Waiting/BudgetSpent"))

		finishJob()
		p.stays(await.All(p.hasCordon(p.Name(0)), p.hasBooted(0, 0)))
		p.awaitState("the parked node to need budget", work.waitsFor(p, p.Name(0), "BudgetSpent"))
		unblock()
		p.awaitState("all work to end", p.hasBooted(0, 1), p.hasBooted(1, 1), p.hasBooted(2, 1), p.inService(p.Name(0)))
	})
}

func TestUrgentRepairTakesAParkedNode(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.park(work)
		p.policy(rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		await.That(p.t, "the repair", func() bool { return p.Boots(0) > 0 })
	})
}

func TestRepairThatWaitsForJobsDoesNotCountInMaxActive(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 3, Work: &fleet.Work{Cures: curedByAnyStep}})
		p.liftBudget()
		finishJob := p.runJob(p.Name(0))
		unblock := p.blockDrain(p.Name(1))
		p.policy(rebootsGPUs, protectsJobs)
		p.breakCheck(0, gpuCheck)
		p.awaitState("the first repair to wait", p.history(p.Name(0), waitsForJobs))
		p.breakCheck(1, gpuCheck)
		p.awaitState("the second repair", p.evicting(p.Name(1)))
		finishJob()
		p.awaitState("the first repair to need a slot", p.history(p.Name(0), "Waiting/MaxActive"))
		unblock()
		p.awaitState("both repairs", p.history(p.Name(0), rebooted), p.history(p.Name(1), rebooted))
	}))
}

func TestGateIsCheckedAgainUntilTheFirstEviction(t *testing.T) {
	t.Parallel()
	forEachRebootingWork(t, func(p *pool, work rebootingWork) {
		p.f.setRouter(p.t, 1)
		p.patch("fleetpolicy/default", "{healthGate: {objects: [{apiVersion: apps/v1, kind: Deployment, namespace: inference, name: router}]}}")
		finishJob := p.park(work)
		node := p.Name(0)
		unblock := p.blockDrain(node)
		p.f.setRouter(p.t, 0)
		time.Sleep(time.Second)
		finishJob()
		p.awaitState("the gate to close", work.waitsFor(p, node, "GateClosed"))
		if p.evicting(node)(p.t.Context()) == nil {
			p.t.Fatal("a pod was evicted although the gate is closed")
		}
		p.f.setRouter(p.t, 1)
		p.awaitState("the drain", p.evicting(node))
		p.f.setRouter(p.t, 0) // as if the evicted pod were the router
		p.f.settle()
		unblock()
		p.awaitState("the reboot", p.hasBooted(0, 1), p.inService(node))
	})
}

func TestRepairsRunWhenNoNodeWillFreeTheBudget(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		const incurable = 2
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{Cures: func(node int, task stages.Task) []string {
			if node == incurable {
				return nil
			}
			return curedByAnyStep(node, task)
		}}})
		p.request(p.Name(0), "[{quarantine: {}}]")
		p.awaitState("the quarantine", p.hasCordon(p.Name(0)))
		p.policy(rebootsGPUs)
		p.breakCheck(1, gpuCheck)
		p.awaitState("a repair beyond the budget", p.history(p.Name(1), rebooted))
		p.breakCheck(incurable, gpuCheck)
		p.awaitState("the next one to fail", p.history(p.Name(incurable), "Quarantined/*"))
		p.breakCheck(3, gpuCheck)
		p.awaitState("the last repair", p.history(p.Name(3), rebooted))
		p.assertAtMostCordoned(3)
	}))
}
