package scenarios

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/tier"
)

const (
	slinkyBusy      = "nodeset.slinky.slurm.net/pod-protect"
	slurmReasonPath = `{.metadata.annotations.nodeset\.slinky\.slurm\.net/node-cordon-reason}`
)

// runSlurmJob starts a busy worker of Slinky on the first node. The pod stays when its job finishes.
func (p *pool) runSlurmJob() (worker *corev1.Pod, finish func()) {
	worker = p.runLabelled("worker", slinkyBusy+"=true")
	p.apply(`{apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {namespace: %s, name: slurm},
  spec: {maxUnavailable: 0, selector: {matchLabels: {%s: "true"}}}}`, worker.Namespace, slinkyBusy)
	p.f.settle()
	return worker, func() {
		worker.Labels = nil
		must.NoError(p.t, p.Client.Update(p.t.Context(), worker))
	}
}

func TestSlinkysBudgetIsAWaitForJobs(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for _, onTimeout := range []string{"Wait", "Abort", "Delete"} {
		config := "drainConfig: {timeout: 5m, onTimeout: " + onTimeout + "}"
		for name, start := range map[string]func(*server){
			"rollout": func(s *server) { s.rollOutWith(s.node, config) },
			"request": func(s *server) { s.request(s.node, reboot+", urgency: Urgent, "+config) },
		} {
			t.Run(name+" with "+onTimeout, func(t *testing.T) {
				onServer(t, func(s *server) {
					worker, finish := s.runSlurmJob()
					start(s)
					waits := rebootingWorks[name].waitsFor(s.pool, s.node, "NonInterruptPodsRunning")
					s.after(15*time.Minute, waits, s.podRuns(worker, true))
					s.restart(0)
					s.after(15*time.Minute, waits, s.podRuns(worker, true))
					var events eventsv1.EventList
					must.NoError(s.t, s.Client.List(s.t.Context(), &events))
					for _, e := range events.Items {
						if e.Action == "DrainBlocked" {
							s.t.Errorf("got the event %s", e.Note)
						}
					}
					finish()
					s.awaitState("the reboot", s.podRuns(worker, false), s.hasBooted(0, 1), s.inService(s.node))
				})
			})
		}
	}
}

func TestRepairBehindSlurmJobsStarvesNoOther(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		_, finish := s.runSlurmJob()
		s.begin(rebootXid)
		s.after(15*time.Minute, s.history(s.node, "Draining/NonInterruptPodsRunning reboot="))
		must.NoError(s.t, s.SetCheck(s.t.Context(), 1, rebootXid))
		s.after(30*time.Minute, s.history(s.node, "Draining/NonInterruptPodsRunning reboot="), s.hasBooted(1, 1))
		finish()
		s.awaitState("the repair", s.history(s.node, "Succeeded/*"))
	})
}

func TestSlurmJobsHideNoOtherBudget(t *testing.T) {
	t.Parallel()
	onServer(t, func(s *server) {
		_, finish := s.runSlurmJob()
		s.forbidEviction(s.runOnFirstNode("web"))
		s.begin(rebootXid)
		s.after(time.Hour, s.history(s.node, "Draining/PodDisruptionBudget*"))
		finish()
		s.after(35*time.Minute, s.history(s.node, "Quarantined/*"))
	})
}

func TestSlurmReasonOfOthersStays(t *testing.T) {
	t.Parallel()
	for _, when := range []string{"before", "during"} {
		t.Run(when+" the cordon", func(t *testing.T) {
			forEachRebootingWork(t, func(p *pool, work rebootingWork) {
				p.start(fleet.Options{Nodes: 1, Work: &fleet.Work{}})
				node := p.Name(0)
				annotate := func(now string) {
					if now == when {
						p.f.patch(p.t, p.f.node(p.t, node), fmt.Sprintf(`{"metadata":{"annotations":{%q:"mine"}}}`, nodemeta.SlurmReasonAnnotation))
					}
				}
				annotate("before")
				unblock := p.blockDrain(node)
				work.start(p, node)
				p.awaitState("the drain", p.evicting(node))
				annotate("during")
				stays := p.shows("node/"+node, slurmReasonPath, "mine")
				p.assertAfter(time.Minute, stays)
				unblock()
				p.awaitState("the return", p.inService(node), stays)
			})
		})
	}
}

func TestSlinkyRecipeCordonsForATaintingFault(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	for reason, check := range map[string]string{"FanFailed": "bmc", "GPULost": "gpu-devices", "RuntimeNetworkNotReady": "runtime-network"} {
		t.Run(reason, func(t *testing.T) {
			onServer(t, func(s *server) {
				s.patch("repairpolicy/default", "{mode: DryRun}")
				s.label(s.node, corev1.LabelOSStable, "linux")
				s.apply("%s", manual.YAML(s.t, schedulersGuide, "Slinky"))
				worker, _ := s.runSlurmJob()
				s.requireWithCordon("fettle: " + reason)
				fault := fleet.Failure(check, reason)
				s.begin(fault)
				s.after(5*time.Minute, s.hasCordon(s.node), s.podRuns(worker, true))
				s.end(fault)
				s.awaitState("the return", s.inService(s.node), s.shows("node/"+s.node, slurmReasonPath, ""), s.podRuns(worker, true))
			})
		})
	}
}
