package scenarios

import (
	"testing"
	"time"

	"k8s.io/utils/ptr"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
)

const (
	// timeout is the value of the timeouts that have no default.
	timeout = 3 * time.Minute
	// margin is how long before or after a deadline a test looks.
	margin = 20 * time.Second
)

func TestDrainTimeoutSurvivesLeaderChange(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.createPod(t, "stays", "n0", "example.com/stays")
		f.create(t, nodeWright("loud", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.DrainConfig = &nodewrightv1alpha1.DrainConfig{Timeout: &metav1.Duration{Duration: timeout}}
		}))
		began := func() *metav1.Time {
			a := f.admissionOf(t, "n0", "loud")
			if a == nil {
				return nil
			}
			return a.DrainBegan
		}
		first := f.startController(t)
		await.That(t, "the drain start to be recorded", func() bool { return began() != nil })
		before := began()
		time.Sleep(timeout / 2)
		first.Stop()
		f.startController(t)
		time.Sleep(timeout/2 - margin)
		if f.get(t, "loud").Status.Status == nodewrightv1alpha1.StatusErroring {
			t.Error("the drain timed out early")
		}
		time.Sleep(2 * margin)
		if got := f.get(t, "loud").Status.Status; got != nodewrightv1alpha1.StatusErroring {
			t.Errorf("got status %s after the timeout, want erroring", got)
		}
		f.awaitEvent(t, "n0", planner.DrainTimeout)
		// A new leader stops the timer until it has seen the agents, and keeps the elapsed time.
		a := f.admissionOf(t, "n0", "loud")
		if start := a.DrainBegan.Add(-ptr.Deref(a.DrainTook, metav1.Duration{}).Duration); start.Sub(before.Time).Abs() > margin {
			t.Errorf("the drain counts from %s, want %s", start, before)
		}
		f.awaitCondition(t, "loud", status.Ready, status.Erroring)
	})
}

// A node is not interrupted while volumes of evicted pods are attached. The wait has a timeout.
func TestDrainWaitsForVolumesUntilTimeout(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		volume := &storagev1.VolumeAttachment{Name: "csi-data", Spec: storagev1.VolumeAttachmentSpec{
			Attacher: "csi.example.com", NodeName: "n0", Source: storagev1.VolumeAttachmentSource{PersistentVolumeName: new("data")}}}
		csi := &storagev1.CSINode{Name: "n0", Spec: storagev1.CSINodeSpec{Drivers: []storagev1.CSINodeDriver{{Name: "csi.example.com", NodeID: "n0"}}}}
		f.create(t, volume, csi)
		f.create(t, nodeWright("loud", withInterrupt))
		f.startController(t)
		await.That(t, "the drain to wait for the volume", func() bool { return conditionOf(f.node(t, "n0"), nodemeta.DrainInProgress) != nil })
		time.Sleep(6*time.Minute - margin)
		if c := apimeta.FindStatusCondition(f.get(t, "loud").Status.Conditions, status.DrainBlocked); c != nil {
			t.Errorf("the wait for a volume counts as a blocked drain: %+v", c)
		}
		if f.admissionOf(t, "n0", "loud").Drained {
			t.Error("the node is marked as drained while a volume is attached")
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	})
}

// Pods that were scheduled while the node was uncordoned must be evicted too.
func TestUncordonedNodeIsDrainedAgain(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.agents.slow.Store(true)
		f.create(t, nodeWright("loud", withInterrupt))
		f.startController(t)
		drained := func() bool { a := f.admissionOf(t, "n0", "loud"); return a != nil && a.Drained }
		await.That(t, "the agent to see that the node is drained", func() bool {
			p := progressOf(f.work(t, "n0"), "loud")
			return p != nil && drained() && !p.NeedsDrain
		})
		latePod := f.createPod(t, "late", "n0")
		f.agents.allowsUncordon.Store(true)
		await.That(t, "the node to be uncordoned", func() bool {
			n := f.node(t, "n0")
			n.Spec.Unschedulable = false
			return f.Update(t.Context(), n) == nil
		})
		await.That(t, "the node to be drained again", func() bool {
			return f.Get(t.Context(), client.ObjectKeyFromObject(latePod), latePod) != nil && drained() && f.node(t, "n0").Spec.Unschedulable
		})
	})
}

// If a PodDisruptionBudget blocks the drain, onTimeout decides what happens to the node after the timeout.
func TestDrainTimeout(t *testing.T) {
	t.Parallel()
	gone := func(t *testing.T, f *fixture, p *corev1.Pod) bool {
		return apierrors.IsNotFound(f.Get(t.Context(), client.ObjectKeyFromObject(p), &corev1.Pod{}))
	}
	t.Run("Wait", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			f.createNodes(t, 2)
			pod := f.createUnevictablePod(t, "vital", "n0")
			f.create(t, nodeWright("loud", withInterrupt, withBudget(1), withDrainTimeout(timeout, nodewrightv1alpha1.OnTimeoutWait)))
			first := f.startController(t)
			time.Sleep(timeout)
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "0/2")
			f.awaitEvent(t, "n0", planner.DrainTimeout)
			if gone(t, f, pod) || !f.node(t, "n0").Spec.Unschedulable || f.admissionOf(t, "n1", "loud") != nil {
				t.Error("the node did not keep its pod, its cordon and its slot")
			}
			first.Stop()
			f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) {
				nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
			})
			f.clearReport(t, "loud")
			f.startController(t)
			f.awaitReport(t, "loud", `"n0":"erroring"`, planner.DrainTimeout)
			if err := f.Delete(t.Context(), pod); err != nil {
				t.Fatal(err)
			}
			f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) {
				nw.Annotations, nw.Spec.DrainConfig.Timeout.Duration = nil, time.Hour
			})
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
		})
	})
	t.Run("Abort", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			f.createNodes(t, 2)
			pod := f.createUnevictablePod(t, "vital", "n0")
			f.create(t, nodeWright("loud", withInterrupt, withBudget(1), withDrainTimeout(timeout, nodewrightv1alpha1.OnTimeoutAbort)))
			first := f.startController(t)
			time.Sleep(timeout)
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "1/2")
			f.awaitEvent(t, "n0", planner.DrainTimeout)
			await.That(t, "the node to be uncordoned", func() bool { return !f.node(t, "n0").Spec.Unschedulable })
			first.Stop()
			f.clearReport(t, "loud")
			f.startController(t)
			f.awaitReport(t, "loud", `"n0":"erroring"`, planner.DrainTimeout, "the node was released")
			if a := f.admissionOf(t, "n0", "loud"); gone(t, f, pod) || a.Outcome != fettlev1alpha1.AdmissionAborted || a.Drained {
				t.Errorf("pod gone: %v; admission %+v", gone(t, f, pod), a)
			}
			if err := f.Delete(t.Context(), pod); err != nil {
				t.Fatal(err)
			}
			f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionRetry, NodeWright: "loud", Package: "tuning", Nodes: []string{"n0"}})
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
		})
	})
	t.Run("Delete", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			f.createNodes(t, 1)
			pod := f.createUnevictablePod(t, "vital", "n0")
			f.create(t, nodeWright("loud", withInterrupt, withDrainTimeout(timeout, nodewrightv1alpha1.OnTimeoutDelete)))
			f.startController(t)
			await.That(t, "the drain to be blocked", func() bool {
				a := f.admissionOf(t, "n0", "loud")
				return a != nil && a.DrainBegan != nil
			})
			time.Sleep(timeout - margin)
			if gone(t, f, pod) {
				t.Error("the pod was deleted before the timeout")
			}
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
			if !gone(t, f, pod) {
				t.Error("the node is drained but the pod still exists")
			}
		})
	})
}

// A pause stops the drain timer, and the next leader continues from the elapsed time.
func TestPauseSuspendsDrainTimeout(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.createUnevictablePod(t, "vital", "n0")
		f.create(t, nodeWright("loud", withInterrupt, withDrainTimeout(time.Hour, nodewrightv1alpha1.OnTimeoutWait)))
		first := f.startController(t)
		began := func() bool { a := f.admissionOf(t, "n0", "loud"); return a != nil && a.DrainBegan != nil }
		await.That(t, "the drain to start", began)
		f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		})
		await.That(t, "the drain timer to stop", func() bool { a := f.admissionOf(t, "n0", "loud"); return a.DrainBegan == nil && a.DrainTook != nil })
		await.That(t, "the agent to stop requesting a drain", func() bool { return !progressOf(f.work(t, "n0"), "loud").NeedsDrain })
		f.settle()
		if !f.node(t, "n0").Spec.Unschedulable {
			t.Error("the pause uncordoned the node")
		}
		first.Stop()
		f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) { nw.Annotations = nil })
		f.startController(t)
		await.That(t, "the drain timer to resume", began)
		if f.admissionOf(t, "n0", "loud").DrainTook == nil {
			t.Error("the elapsed drain time was lost")
		}
	})
}

// Reset restarts all packages at apply, and restarts the timeout of a drain that has timed out.
func TestResetRestartsDrainTimeout(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		pod := f.createUnevictablePod(t, "vital", "n0")
		f.create(t, nodeWright("loud", withInterrupt, withDrainTimeout(timeout, nodewrightv1alpha1.OnTimeoutWait)))
		f.startController(t)
		f.awaitEvent(t, "n0", planner.DrainTimeout)
		if err := f.Delete(t.Context(), pod, client.GracePeriodSeconds(0)); err != nil {
			t.Fatal(err)
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "0/1")
		f.runOperation(t, fettlev1alpha1.OperationSpec{Action: fettlev1alpha1.ActionReset, NodeWright: "loud", Nodes: []string{"n0"}})
		if r := plannedOf(f.work(t, "n0"), "loud").Packages[0].Rerun; r == nil || r.Stage != "apply" {
			t.Errorf("rerun = %+v, want stage apply", r)
		}
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	})
}

// The next node was cordoned by another client, so its cordon must stay.
func TestNodeDeletedDuringDrainFreesSlot(t *testing.T) {
	t.Parallel()
	simulate(t, nodeDeletedDuringDrainFreesSlot)
}

func nodeDeletedDuringDrainFreesSlot(t *testing.T, f *fixture) {
	f.createNodes(t, 2)
	f.createUnevictablePod(t, "vital", "n0")
	f.create(t, nodeWright("loud", withInterrupt, withBudget(1)))
	f.startController(t)
	f.awaitEvent(t, "n0", "Drain")
	f.cordonLongAgo(t, "n1")
	if err := f.Delete(t.Context(), f.node(t, "n0")); err != nil {
		t.Fatal(err)
	}
	f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	await.That(t, "the cordon annotation of the next node to be removed", func() bool { return f.node(t, "n1").Annotations[nodewrightv1alpha1.CordonAnnotation("loud")] == "" })
	if !f.node(t, "n1").Spec.Unschedulable {
		t.Error("another client's cordon was removed")
	}
}
