package scenarios

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/simcluster"
	"github.com/fettle-dev/fettle/test/tier"
)

func TestRolloutCompletesAndSurvivesLeaderChange(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, rolloutCompletesAndSurvivesLeaderChange)
}

func rolloutCompletesAndSurvivesLeaderChange(t *testing.T, f *fixture) {
	f.createNodes(t, 3)
	f.create(t, nodeWright("calm"))
	l := f.startController(t)
	f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
	await.That(t, "the admissions to be closed", func() bool {
		a := f.admissionOf(t, "n0", "calm")
		return a != nil && a.Outcome == fettlev1alpha1.AdmissionSucceeded && !a.Drained
	})

	f.create(t, nodeWright("loud", withInterrupt, withBudget(1)))
	f.create(t, &corev1.Pod{Namespace: namespace, Name: "busy", Spec: corev1.PodSpec{
		NodeName: "n1", TerminationGracePeriodSeconds: new(int64(0)), Containers: []corev1.Container{{Name: "main", Image: "example.com/web"}}}})
	f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "3/3")
	for _, node := range []string{"n0", "n1", "n2"} {
		if a := f.admissionOf(t, node, "loud"); a == nil || !a.Drained {
			t.Errorf("node %s was interrupted without a drain: %+v", node, a)
		}
		await.That(t, "the cordon of "+node+" to be removed", func() bool { return !f.node(t, node).Spec.Unschedulable })
	}

	l.Stop()
	f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
		p := nw.Spec.Packages["tuning"]
		p.Version = "1.1.0"
		nw.Spec.Packages["tuning"] = p
	})
	before := f.admissionOf(t, "n0", "loud").ID
	f.startController(t)
	await.That(t, "the next leader to apply the new version", func() bool {
		p := plannedOf(f.work(t, "n0"), "calm")
		return p.Packages[0].Spec.Version == "1.1.0" && p.Admission.Outcome == fettlev1alpha1.AdmissionSucceeded
	})
	if after := f.admissionOf(t, "n0", "loud").ID; before != after {
		t.Error("the next leader repeated completed work")
	}
}

// lapse is longer than a renewal of the leader Lease is trusted.
const lapse = 12 * time.Second

// startElected starts a controller with leader election. While stalled is true, the responses to its renewals do not arrive, so that it
// keeps running but cannot be certain that it leads. written is called after each of its writes to a NodeWright or HostWork.
func (f *fixture) startElected(t *testing.T, stalled *atomic.Bool, written func()) *simcluster.Controller {
	config := f.observedConfig(func(r *http.Request, _ *http.Response) {
		switch {
		case r.Method == http.MethodGet:
		case strings.HasSuffix(r.URL.Path, "/leases/"+controller.LeaderLease):
			for stalled.Load() && t.Context().Err() == nil {
				time.Sleep(time.Second)
			}
		case strings.Contains(r.URL.Path, "/nodewrights"), strings.Contains(r.URL.Path, "/hostworks"):
			written()
		}
	})
	return simcluster.StartController(t, config, func(o *controller.Options) { o.LeaderElect = true })
}

// Nothing is disrupted while the fleet verdict forbids it or leadership is uncertain. The wait for protected pods is
// shown in the status.
func TestNoDisruptionUntilAllowed(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		training := f.createPod(t, "training", "n0")
		other := f.createPod(t, "other", "n0")
		f.createPolicy(t)
		var stalled atomic.Bool
		f.startElected(t, &stalled, func() {})
		f.settle()
		stalled.Store(true)
		time.Sleep(lapse)
		f.create(t, nodeWright("loud", withInterrupt, func(spec *nodewrightv1alpha1.NodeWrightSpec) {
			spec.PodNonInterruptLabels = metav1.LabelSelector{MatchLabels: map[string]string{"app": "training"}}
		}))
		f.settle()
		if f.admissionOf(t, "n0", "loud") != nil {
			t.Error("a node was admitted while leadership was uncertain")
		}
		stalled.Store(false)
		f.awaitCondition(t, "loud", status.Blocked, planner.NonInterruptPodsRunning)
		f.settle()
		if n := f.node(t, "n0"); !n.Spec.Unschedulable {
			t.Error("the node is schedulable while it waits for protected pods")
		}
		if err := f.Get(t.Context(), client.ObjectKeyFromObject(other), other); err != nil {
			t.Errorf("a pod was evicted during the wait for protected pods: %v", err)
		}
		f.setOverride(t, breaker.Suspended, "test", time.Now().Add(time.Hour))
		f.settle()
		if err := f.Delete(t.Context(), training); err != nil {
			t.Fatal(err)
		}
		f.settle()
		if err := f.Get(t.Context(), client.ObjectKeyFromObject(other), other); err != nil {
			t.Errorf("a pod was evicted while disruption is forbidden: %v", err)
		}
		f.setOverride(t, breaker.Normal, "test", time.Now().Add(time.Hour))
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	})
}

// A new version resets the batches no matter at which point leadership is lost, briefly or permanently.
func TestNewVersionResetsBatchesDespiteLeadershipLapse(t *testing.T) {
	t.Parallel()
	tier.Integration(t)
	const points = 6 // writes after the edit; more than happen before nodes are admitted
	for _, permanent := range []bool{false, true} {
		for point := range points {
			t.Run(fmt.Sprintf("permanent %v, after write %d", permanent, point), func(t *testing.T) {
				simulateAllTimers(t, func(t *testing.T, f *fixture) {
					f.createNodes(t, 2)
					f.agents.setBehavior("n0", failsVersion("1.0.0"))
					f.create(t, batchedPolicy("careful"), nodeWright("calm", withPolicy("careful")))
					var stalled atomic.Bool
					var writesLeft atomic.Int64
					lapsed := make(chan struct{})
					beginLapse := func() {
						stalled.Store(true)
						time.Sleep(lapse)
						close(lapsed)
					}
					l := f.startElected(t, &stalled, func() {
						if writesLeft.Add(-1) == 0 {
							beginLapse()
						}
					})
					f.awaitCondition(t, "calm", status.Halted, status.BatchesFailed)
					writesLeft.Store(int64(point))
					if point == 0 {
						beginLapse()
					}
					f.setVersion(t, "calm", "2.0.0")
					select {
					case <-lapsed:
					case <-time.After(time.Minute):
						t.Fatal("the controller made too few writes")
					}
					time.Sleep(lapse)
					if permanent {
						time.AfterFunc(time.Second, func() { stalled.Store(false) })
						l.Stop()
						f.startController(t)
					}
					stalled.Store(false)
					f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "2/2")
				})
			})
		}
	}
}
