package scenarios

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const holdStep = "[{hold: {}}]"

// brokenNodes has the Ready status of nodes whose containers and agent still run.
var brokenNodes = map[string]corev1.ConditionStatus{"the runtime is stopped": corev1.ConditionFalse, "the kubelet is stopped": corev1.ConditionUnknown}

// endsAfter gives a pod a grace period. It then ends only if its node is Ready.
func endsAfter(grace time.Duration) func(*corev1.Pod) {
	return func(pod *corev1.Pod) { pod.Spec.TerminationGracePeriodSeconds = new(int64(grace.Seconds())) }
}

// setFirstNodeReady changes the condition Ready of the first node, and leaves its agent alone.
func (p *pool) setFirstNodeReady(status corev1.ConditionStatus) {
	p.t.Helper()
	patch := fmt.Sprintf(`{"status":{"conditions":[{"type":"Ready","status":%q,"lastTransitionTime":%q}]}}`, status, time.Now().Format(time.RFC3339))
	p.f.patch(p.t, p.f.node(p.t, p.Name(0)), patch, "status")
}

// tellsAbout checks that the message which the plugin prints for the Maintenance of the pods' node names them all.
func (p *pool) tellsAbout(pods ...*corev1.Pod) check {
	return func(ctx context.Context) error {
		all, err := p.maintenancesOf(ctx, pods[0].Spec.NodeName)
		if err != nil || len(all) != 1 {
			return fmt.Errorf("got %d Maintenances: %w", len(all), err)
		}
		message := all[0].Status.Message
		if w := all[0].Status.WaitingFor; w != nil {
			message = w.Message
		}
		for _, pod := range pods {
			if !strings.Contains(message, pod.Namespace+"/"+pod.Name) {
				return fmt.Errorf("pod %s is not named in %q", pod.Name, message)
			}
		}
		return nil
	}
}

func TestHoldWaitsForPodsOfANotReadyNode(t *testing.T) {
	t.Parallel()
	for name, status := range brokenNodes {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				web := p.runOnFirstNode("web", endsAfter(time.Minute))
				p.request(p.Name(0), holdStep)
				p.awaitState("the eviction", p.podRuns(web, false))
				p.setFirstNodeReady(status)
				time.Sleep(20 * time.Minute)
				must.NoError(p.t, await.All(p.history(p.Name(0), "Draining/StuckTerminating*"), p.tellsAbout(web))(p.t.Context()))
				p.setFirstNodeReady(corev1.ConditionTrue)
				p.awaitState("the hold", p.history(p.Name(0), "OnHold/*"))
			}))
		})
	}
}

func TestRebootOfANotReadyNodeWaitsFiveMinutes(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	starts := map[string]func(*pool){
		"a repair": func(p *pool) {
			p.policy(rebootsGPUs)
			p.breakCheck(0, gpuCheck)
		},
		"a request": func(p *pool) { p.request(p.Name(0), reboot) },
	}
	for name, status := range brokenNodes {
		for kind, start := range starts {
			t.Run(name+" before "+kind, func(t *testing.T) {
				simulate(t, onPool(func(p *pool) {
					p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: curedByAnyStep}})
					web := p.runOnFirstNode("web", endsAfter(5*time.Second))
					p.setFirstNodeReady(status)
					start(p)
					p.awaitState("the eviction", p.podRuns(web, false))
					time.Sleep(4*time.Minute + 30*time.Second)
					must.NoError(p.t, p.history(p.Name(0), "Draining/StuckTerminating*")(p.t.Context()))
					p.assertBoots(0)
					time.Sleep(2 * time.Minute)
					p.assertBoots(1)
					p.awaitState("the result", p.history(p.Name(0), rebooted), p.namesAsLeft(web), p.tellsAbout(web))
				}))
			})
		}
	}
}

func TestRemediatorWaitsForTheDrainOfANotReadyNode(t *testing.T) {
	t.Parallel()
	for name, status := range brokenNodes {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
				web := p.runOnFirstNode("web", endsAfter(5*time.Second))
				p.setFirstNodeReady(status)
				p.apply(remediatorCRD, "powercycles", "PowerCycle")
				p.useRemediator("PowerCycle", "{agent: ipmi}")
				p.breakCheck(0, gpuCheck)
				time.Sleep(5 * time.Minute)
				must.NoError(p.t, await.All(p.history(p.Name(0), "Draining/StuckTerminating*"), p.podRuns(web, false))(p.t.Context()))
				p.awaitState("the request", p.shows("powercycle/default/"+p.Name(0), "{.spec.agent}", "ipmi"), p.namesAsLeft(web))
			}))
		})
	}
}

func TestRepairWhoseDrainTimedOutContinuesOnANotReadyNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		const timedOut = "Quarantined/DrainTimedOut reboot=TimedOut"
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{Cures: curedByAnyStep}})
		web := p.runOnFirstNode("web", endsAfter(5*time.Second))
		p.forbidEviction(web)
		p.setFirstNodeReady(corev1.ConditionFalse)
		p.policy("drainConfig: {timeout: 2m}", rebootsGPUs)
		p.breakCheck(0, gpuCheck)
		p.awaitState("the quarantine", p.history(p.Name(0), timedOut))
		must.NoError(p.t, p.Client.Delete(p.t.Context(), web)) // as the taint manager does
		time.Sleep(5 * time.Minute)
		must.NoError(p.t, p.history(p.Name(0), timedOut)(p.t.Context()))
		p.awaitState("the repair", p.history(p.Name(0), timedOut, rebooted))
	}))
}

func TestHoldOfADeadNodeNamesItsPods(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{"at once": "", "when idle": ", whenIdle: true"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, onPool(func(p *pool) {
				p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{}})
				node := p.Name(0)
				training := p.runOnFirstNode("training", endsAfter(time.Hour))
				vital := p.runOnFirstNode("vital", endsAfter(time.Second))
				allow := p.forbidEviction(vital)
				deleted := p.runOnFirstNode("deleted", endsAfter(time.Second))
				web := p.runOnFirstNode("web", endsAfter(time.Second))
				must.NoError(p.t, p.KillNode(p.t.Context(), 0))
				must.NoError(p.t, p.Client.Delete(p.t.Context(), deleted))
				p.request(node, holdStep+settings+", podNonInterruptLabels: {matchLabels: {app.kubernetes.io/name: training}}")
				time.Sleep(5 * time.Minute)
				must.NoError(p.t, p.history(node, "*/NonInterruptPodsRunning*")(p.t.Context()))
				time.Sleep(2 * time.Minute)
				must.NoError(p.t, await.All(p.history(node, "OnHold/*"), p.tellsAbout(training, vital, deleted, web), p.podRuns(training, true))(p.t.Context()))

				must.NoError(p.t, p.RestoreNode(p.t.Context(), 0))
				p.awaitState("a new drain", p.history(node, "Draining/NonInterruptPodsRunning*"))
				allow()
				must.NoError(p.t, p.Client.Delete(p.t.Context(), training))
				p.awaitState("the hold", p.history(node, "OnHold/*"), p.podRuns(vital, false), p.podRuns(web, false))
			}))
		})
	}
}

func TestHoldTakesANodeThatDiedInTheDrainOfARollout(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{}})
		node := p.Name(0)
		p.forbidEviction(p.runOnFirstNode("vital", endsAfter(time.Second)))
		p.rollOutWith(node, protectsJobs)
		p.assertAfter(time.Minute, p.hasCordon(node))
		must.NoError(p.t, p.KillNode(p.t.Context(), 0))
		p.apply(`{apiVersion: nodewright.nvidia.com/v1alpha1, kind: NodeWright, metadata: {name: %s, annotations: {nodewright.nvidia.com/pause: "true"}}}`, p.name)
		time.Sleep(10 * time.Minute)
		p.request(node, holdStep+", "+protectsJobs)
		p.assertAfter(10*time.Minute, p.history(node, "OnHold/*"))
	}))
}

// An agent that restarts does not make a node with a stopped kubelet dead.
func TestNodeIsDeadOnlyAfterItsAgentIsSilentForFiveMinutes(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 4, Work: &fleet.Work{}})
		web := p.runOnFirstNode("web", endsAfter(time.Second))
		p.setFirstNodeReady(corev1.ConditionUnknown)
		p.request(p.Name(0), holdStep)
		time.Sleep(10 * time.Minute)
		p.Silence(0)
		time.Sleep(5 * time.Minute)
		must.NoError(p.t, p.history(p.Name(0), "Draining/StuckTerminating*")(p.t.Context()))
		p.awaitState("the hold", p.history(p.Name(0), "OnHold/*"), p.tellsAbout(web))
	}))
}

func TestRolloutWaitsForPodsOfANotReadyNode(t *testing.T) {
	t.Parallel()
	simulate(t, onPool(func(p *pool) {
		p.start(fleet.Options{Nodes: 2, Work: &fleet.Work{}})
		web := p.runOnFirstNode("web", endsAfter(time.Minute))
		p.rollOut(p.Name(0))
		p.awaitState("the eviction", p.podRuns(web, false))
		p.setFirstNodeReady(corev1.ConditionFalse)
		time.Sleep(20 * time.Minute)
		p.assertBoots(0)
	}))
}
