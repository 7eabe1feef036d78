package scenarios

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
)

func TestRecreatedNodeStartsOver(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.create(t, nodeWright("calm"))
		f.startController(t)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "1/1")
		before := f.work(t, "n0")
		if err := f.Delete(t.Context(), f.node(t, "n0")); err != nil {
			t.Fatal(err)
		}
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "0/0")
		f.createNodes(t, 1)
		await.That(t, "the new node to succeed", func() bool {
			work := f.work(t, "n0")
			p := plannedOf(work, "calm")
			return work.UID != before.UID && work.Spec.NodeUID == f.node(t, "n0").UID && p != nil && p.Admission.Outcome == fettlev1alpha1.AdmissionSucceeded
		})
	})
}

// An admitted reboot counts as planned downtime, so the agent is not marked silent.
func TestRebootIsPlannedDowntime(t *testing.T) {
	t.Parallel()
	t.Run("for at most 15 minutes", func(t *testing.T) { checkPlannedDowntime(t, 13*time.Minute, func(*testing.T, *fixture) {}) })
	t.Run("until the work ends", func(t *testing.T) {
		checkPlannedDowntime(t, 2*grace, func(_ *testing.T, f *fixture) { f.agents.setBehavior("n0", nil) })
	})
}

func checkPlannedDowntime(t *testing.T, downtime time.Duration, end func(*testing.T, *fixture)) {
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		agents := f.createNodes(t, 1)
		f.agents.setBehavior("n0", func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
			if planned.Admission.Drained {
				p.Status = nodewrightv1alpha1.StatusInProgress
				p.Interrupt = &fettlev1alpha1.InterruptProgress{AdmissionID: p.AdmissionID, Type: nodewrightv1alpha1.InterruptReboot, State: "in_progress"}
			}
		})
		f.create(t, nodeWright("loud", withInterrupt))
		f.startController(t)
		f.settle()
		agents[0].kill()
		time.Sleep(downtime)
		if f.countSilent(t, agents) > 0 {
			t.Error("the agent was marked silent during its reboot")
		}
		end(t, f)
		await.That(t, "the planned downtime to end", func() bool { return f.countSilent(t, agents) == 1 })
	})
}

// After a reboot, the agent's Node update can reach the cache later than its HostWork update.
func TestRebootedNodeIsNotEvaluatedFromStaleCache(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		var frozen atomic.Bool
		f.sim.StartControllerOn(f.observedConfig(func(r *http.Request, response *http.Response) {
			if r.URL.Path == "/api/v1/nodes" {
				response.Body = freezingBody{response.Body, &frozen, t.Context().Done()}
			}
		}))
		a, _ := f.rebootByRollout(t, "n0")
		frozen.Store(true)
		f.setCondition(t, "n0", "Ready", "False")
		a.reportBoot(t, "boot-2")
		f.settle()
		if outcome := f.admissionOf(t, "n0", "n0").Outcome; outcome != "" {
			t.Errorf("admission outcome = %s, want none", outcome)
		}
	})
}

// freezingBody is a watch that delivers nothing once it is frozen.
type freezingBody struct {
	io.ReadCloser
	frozen *atomic.Bool
	done   <-chan struct{}
}

func (b freezingBody) Read(into []byte) (int, error) {
	n, err := b.ReadCloser.Read(into)
	if b.frozen.Load() {
		<-b.done
	}
	return n, err
}

// TestRolloutRebootWaitsForAgentReport lets kubelets come back from a reboot before their agents have run any checks.
func TestRolloutRebootWaitsForAgentReport(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.startController(t)

		step(t, "the node stays cordoned until its agent reports, and never becomes Unknown", func() {
			a, versions := f.rebootByRollout(t, "reports")
			a.reportBoot(t, "boot-2")
			for _, seen := range readUntil(t, versions, "the node is uncordoned", func(n *corev1.Node) bool { return !n.Spec.Unschedulable }) {
				if c := conditionOf(seen, fettlev1alpha1.ConditionHealthy); c.Status != corev1.ConditionTrue {
					t.Errorf("got condition %v, want True", c)
				}
			}
		})
		step(t, "a deselected node becomes Unknown and stays cordoned until its agent reports", func() {
			a, versions := f.rebootByRollout(t, "deselected")
			f.patch(t, a.node, `{"metadata":{"labels":{"pool":null}}}`)
			f.waitForSilent(t, a.node)
			f.reportProgress(t, a.node.Name, "boot-2", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool { p.Ended = true; return true })
			f.settle()
			if !f.node(t, a.node.Name).Spec.Unschedulable {
				t.Error("the node was uncordoned before any check ran")
			}
			a.reportBoot(t, "boot-2")
			readUntil(t, versions, "the node is uncordoned", func(n *corev1.Node) bool { return !n.Spec.Unschedulable })
		})
	})
}

// rebootByRollout creates a node and a NodeWright with the given name, and drives the rollout through a reboot. It
// returns when the work is done, the kubelet has reported the new boot, and the agent has not yet reported the node's
// health. The channel delivers the node's versions from the cordon onward.
func (f *fixture) rebootByRollout(t *testing.T, name string) (*agent, <-chan *corev1.Node) {
	t.Helper()
	n := f.addNode(t, name, name)
	f.reportBoot(t, n, "boot-1")
	a := f.startAgent(t, n, nil)
	nw := &nodewrightv1alpha1.NodeWright{Name: name}
	nw.Spec.NodeSelectors.MatchLabels = map[string]string{"pool": name}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"driver": {Version: "1.0.0", Image: "example.com/driver",
		Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}}}
	if err := f.Create(t.Context(), nw); err != nil {
		t.Fatal(err)
	}
	f.reportProgress(t, name, "boot-1", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Status, p.NeedsDrain = nodewrightv1alpha1.StatusInProgress, true
		return true
	})
	f.reportProgress(t, name, "boot-1", func(admission *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Interrupt = &fettlev1alpha1.InterruptProgress{AdmissionID: admission.ID, Type: nodewrightv1alpha1.InterruptReboot, State: "in_progress", BootIDBefore: "boot-1"}
		return admission.Drained
	})
	versions := f.watchNode(t, name)
	f.settle()
	f.reportBoot(t, n, "boot-2")
	f.reportProgress(t, name, "boot-2", func(_ *fettlev1alpha1.Admission, p *fettlev1alpha1.WorkProgress) bool {
		p.Status, p.Interrupt.State = nodewrightv1alpha1.StatusComplete, "complete"
		return true
	})
	f.settle()
	if err := f.Get(t.Context(), client.ObjectKeyFromObject(nw), nw); err != nil {
		t.Fatal(err)
	}
	if !f.node(t, name).Spec.Unschedulable || !strings.HasPrefix(nw.Status.CompleteNodes, "0/") {
		t.Fatalf("the node was released based on conditions from before its reboot: %+v", nw.Status)
	}
	return a, versions
}

// reportProgress reports the progress of a node's only work item with the given boot ID. It retries until change
// returns true.
func (f *fixture) reportProgress(t *testing.T, node, boot string, change func(*fettlev1alpha1.Admission, *fettlev1alpha1.WorkProgress) bool) {
	t.Helper()
	f.waiter().Observed(t, "the agent of "+node+" reports its progress", func() (bool, string) {
		work := &fettlev1alpha1.HostWork{}
		if err := f.Get(t.Context(), client.ObjectKey{Name: node}, work); err != nil {
			return false, err.Error()
		}
		p := work.Spec.Work[0]
		if len(work.Status.Work) == 0 {
			work.Status.Work = []fettlev1alpha1.WorkProgress{{NodeWright: p.NodeWright, UID: p.UID, Revision: p.Revision, AdmissionID: p.Admission.ID}}
		}
		if work.Status.BootID = boot; !change(p.Admission, &work.Status.Work[0]) {
			return false, "the precondition is not met yet"
		}
		if err := f.Status().Update(t.Context(), work); err != nil {
			return false, err.Error()
		}
		return true, ""
	})
}
