package scenarios

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/simcluster/memapi"
)

// A node that waits before its cordon stays schedulable and keeps its slot. onTimeout decides what happens after the
// timeout.
func TestProtectedPodTimeout(t *testing.T) {
	t.Parallel()
	waitOut := func(t *testing.T, f *fixture, then nodewrightv1alpha1.OnTimeout) *corev1.Pod {
		f.createNodes(t, 2)
		pod := f.createPod(t, "training", "n0")
		other := &corev1.Pod{Namespace: namespace, Name: "other", Labels: pod.Labels, Spec: *pod.Spec.DeepCopy()}
		other.Spec.NodeName = "n1" // an idle node would go first
		f.create(t, other, nodeWright("loud", withInterrupt, withBudget(1), func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.PodNonInterruptLabels.MatchLabels = pod.Labels
			spec.PodNonInterruptConfig = &nodewrightv1alpha1.PodNonInterruptConfig{BeforeCordon: true, Timeout: &metav1.Duration{Duration: timeout}, OnTimeout: then}
		}))
		f.startController(t)
		await.That(t, "the wait to start", func() bool { a := f.admissionOf(t, "n0", "loud"); return a != nil && a.WaitBegan != nil })
		must.NoError(t, f.Delete(t.Context(), other))
		time.Sleep(timeout - margin)
		if f.node(t, "n0").Spec.Unschedulable || f.admissionOf(t, "n1", "loud") != nil {
			t.Error("the waiting node is cordoned or has lost its slot")
		}
		return pod
	}
	t.Run("Wait", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			pod := waitOut(t, f, nodewrightv1alpha1.OnTimeoutWait)
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "0/2")
			f.awaitEvent(t, "n0", planner.NonInterruptTimeout)
			f.awaitCondition(t, "loud", status.Blocked, planner.NonInterruptPodsRunning)
			if err := f.Delete(t.Context(), pod); err != nil {
				t.Fatal(err)
			}
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
		})
	})
	t.Run("Abort", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			pod := waitOut(t, f, nodewrightv1alpha1.OnTimeoutAbort)
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusErroring, "1/2")
			f.awaitEvent(t, "n0", planner.NonInterruptTimeout)
			if err := f.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); err != nil || f.node(t, "n0").Spec.Unschedulable {
				t.Errorf("the node is cordoned or its pod was evicted: %v", err)
			}
		})
	})
	t.Run("Drain", func(t *testing.T) {
		simulate(t, func(t *testing.T, f *fixture) {
			pod := waitOut(t, f, nodewrightv1alpha1.OnTimeoutDrain)
			f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "2/2")
			if err := f.Get(t.Context(), client.ObjectKeyFromObject(pod), pod); !apierrors.IsNotFound(err) {
				t.Errorf("the node was interrupted while the pod was still on it: %v", err)
			}
		})
	})
}

func TestProtectedPodsAreReportedBeforeAdmission(t *testing.T) {
	t.Parallel()
	simulate(t, reportsProtectedPods)
}

func reportsProtectedPods(t *testing.T, f *fixture) {
	f.createNodes(t, 2)
	f.createPod(t, "training", "n1")
	f.createPod(t, "other", "n0")
	nw := nodeWright("loud", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
		spec.PodNonInterruptLabels = metav1.LabelSelector{MatchLabels: map[string]string{"app": "training"}}
	})
	nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
	f.create(t, nw)
	f.startController(t)
	f.awaitCondition(t, "loud", status.Blocked, planner.NonInterruptPodsRunning)
	c := apimeta.FindStatusCondition(f.get(t, "loud").Status.Conditions, status.Blocked)
	if !strings.HasSuffix(c.Message, " n1") {
		t.Errorf("want the Blocked message to end with n1, got: %s", c.Message)
	}
}

func TestProtectedPodsAreWatchedInsteadOfPolled(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		var lists atomic.Int32
		f.sim.ControllerConn.SetFaults(memapi.Faults{Intercept: func(r memapi.Request) error {
			if r.Verb == "list" && r.Resource == "pods" && strings.Contains(r.Path, "training") {
				lists.Add(1)
			}
			return nil
		}})
		f.createNodes(t, 2)
		f.createPod(t, "other", "n0")
		nw := nodeWright("loud", withInterrupt)
		nw.Spec.PodNonInterruptLabels.MatchLabels = map[string]string{"app": "training"}
		nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		f.create(t, nw)
		f.startController(t)
		expectBlocked := func(want string) {
			t.Helper()
			time.Sleep(2 * time.Minute)
			got := ""
			if c := apimeta.FindStatusCondition(f.get(t, "loud").Status.Conditions, status.Blocked); c != nil && c.Status == metav1.ConditionTrue {
				got = c.Message[strings.LastIndex(c.Message, " ")+1:]
			}
			if got != want {
				t.Errorf("got the blocked node %q, want %q", got, want)
			}
		}
		expectBlocked("")
		pod := f.createPod(t, "training", "n1")
		expectBlocked("n1")
		must.NoError(t, f.Delete(t.Context(), pod, client.GracePeriodSeconds(0)))
		expectBlocked("")
		f.edit(t, "loud", func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.PodNonInterruptLabels.MatchLabels["app"] = "other" })
		expectBlocked("n0")
		if got := lists.Load(); got > 1 {
			t.Errorf("the protected pods were listed %d times, want at most once", got)
		}
	})
}
