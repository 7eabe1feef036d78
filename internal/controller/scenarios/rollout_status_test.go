package scenarios

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// statusRecorder holds every observed version of the NodeWrights, in order.
type statusRecorder struct {
	mu  sync.Mutex
	all []*nodewrightv1alpha1.NodeWright // guarded by mu
}

// recordStatuses starts recording all updates of NodeWrights.
func (f *fixture) recordStatuses(t *testing.T) *statusRecorder {
	t.Helper()
	watch, err := f.Watch(t.Context(), &nodewrightv1alpha1.NodeWrightList{})
	if err != nil {
		t.Fatal(err)
	}
	s := &statusRecorder{}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for e := range watch.ResultChan() {
			if nw, ok := e.Object.(*nodewrightv1alpha1.NodeWright); ok {
				s.mu.Lock()
				s.all = append(s.all, nw)
				s.mu.Unlock()
			}
		}
	}()
	t.Cleanup(func() {
		watch.Stop()
		<-done
	})
	return s
}

// forGeneration returns the recorded versions with the given observed generation.
func (s *statusRecorder) forGeneration(generation int64) []*nodewrightv1alpha1.NodeWright {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.all), func(nw *nodewrightv1alpha1.NodeWright) bool { return nw.Status.ObservedGeneration != generation })
}

func ready(nw *nodewrightv1alpha1.NodeWright) bool {
	return apimeta.IsStatusConditionTrue(nw.Status.Conditions, status.Ready)
}

// A NodeWright is never reported as complete before all its nodes are, and a complete one does not regress while a new
// leader starts.
func TestStatusIsNeverAheadOfNodes(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 3)
		f.create(t, nodeWright("calm"))
		l := f.startController(t)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
		l.Stop()

		first := f.get(t, "calm")
		s := f.recordStatuses(t)
		f.startController(t)
		f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		})
		await.That(t, "the next leader to report the pause", func() bool {
			all := s.forGeneration(first.Generation)
			return len(all) > 0 && all[len(all)-1].Status.Status == nodewrightv1alpha1.StatusPaused
		})
		for _, nw := range s.forGeneration(first.Generation) {
			if nw.Status.CompleteNodes != "3/3" || !ready(nw) && nw.Status.Status != nodewrightv1alpha1.StatusPaused {
				t.Errorf("the next leader reported %s, %s", nw.Status.Status, nw.Status.CompleteNodes)
			}
		}

		f.agents.setBehavior("n2", func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
			if planned.Packages[0].Spec.Version == "1.1.0" {
				p.Status = nodewrightv1alpha1.StatusInProgress
			}
		})
		f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Annotations = nil
			p := nw.Spec.Packages["tuning"]
			p.Version = "1.1.0"
			nw.Spec.Packages["tuning"] = p
		})
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusInProgress, "2/3")
		for _, nw := range s.forGeneration(first.Generation + 1) {
			if ready(nw) {
				t.Errorf("Ready is True while one node is incomplete: %s, %s", nw.Status.Status, nw.Status.CompleteNodes)
			}
		}
		f.agents.setBehavior("n2", nil)
		f.awaitStatus(t, "calm", nodewrightv1alpha1.StatusComplete, "3/3")
	})
}

// Malformed state that another controller left on a node is reported until it is fixed.
func TestMalformedNodeStateIsReported(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1, func(_ int, n *corev1.Node) {
			n.Annotations = map[string]string{nodewrightv1alpha1.NodeStateAnnotation("calm"): "{"}
		})
		nw := nodeWright("calm")
		nw.Annotations = map[string]string{nodewrightv1alpha1.PauseAnnotation: "true"}
		f.create(t, nw)
		f.startController(t)
		f.awaitCondition(t, "calm", status.NodeStateMalformed, status.ParseError)
		n := f.node(t, "n0")
		previous := n.DeepCopy()
		delete(n.Annotations, nodewrightv1alpha1.NodeStateAnnotation("calm"))
		if err := f.Patch(t.Context(), n, client.MergeFrom(previous)); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the condition to be removed after the fix", func() bool {
			return apimeta.FindStatusCondition(f.get(t, "calm").Status.Conditions, status.NodeStateMalformed) == nil
		})
	})
}

func TestRestartLimitExceededEmitsEventsAndKeepsCordon(t *testing.T) {
	t.Parallel()
	checkFailureEvents(t, "RestartLimitExceeded", "Interrupt", "RestartLimitExceeded")
}

func TestImagePullFailedEmitsEventsAndKeepsCordon(t *testing.T) {
	t.Parallel()
	checkFailureEvents(t, "ImagePullFailed", "ImagePullFailed", "Apply")
}

// checkFailureEvents makes the agent of a drained node fail permanently, and waits for the warning events.
func checkFailureEvents(t *testing.T, verdict, reason, action string) {
	simulate(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.agents.setBehavior("n0", func(planned *fettlev1alpha1.PlannedWork, p *fettlev1alpha1.WorkProgress) {
			if planned.Admission.Drained {
				p.Status, p.Reason = nodewrightv1alpha1.StatusErroring, verdict
			}
		})
		f.create(t, nodeWright("loud", withInterrupt))
		f.startController(t)
		for _, kind := range []string{"Node", "NodeWright"} {
			f.awaitEventThat(t, "that warns about the "+kind, func(e eventsv1.Event) bool {
				warns := e.Regarding.Kind == kind && e.Type == corev1.EventTypeWarning
				return warns && e.Reason == reason && e.Action == action
			})
		}
		await.That(t, "the node's status label to be erroring", func() bool { return f.node(t, "n0").Labels[nodewrightv1alpha1.StatusKey("loud")] == "erroring" })
		if !f.node(t, "n0").Spec.Unschedulable {
			t.Error("the failed node was uncordoned")
		}
	})
}

// The most recent revisions of a spec are kept, including those that a previous leader saved.
func TestRevisionsAreKept(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, f *fixture) {
		const revisionHistoryLimit = 10
		nw := nodeWright("calm")
		f.create(t, nw)
		bumpPriority := func() { f.edit(t, "calm", func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.Priority++ }) }
		first := f.startController(t)
		for range revisionHistoryLimit - 1 {
			time.Sleep(5 * time.Second)
			bumpPriority()
		}
		f.settle()
		first.Stop()
		bumpPriority()
		awaitRevisions := func(first, last int64) {
			t.Helper()
			await.That(t, "only the most recent revisions to remain", func() bool {
				var list appsv1.ControllerRevisionList
				if err := f.List(t.Context(), &list, client.InNamespace(namespace)); err != nil {
					t.Fatal(err)
				}
				return len(list.Items) == revisionHistoryLimit && !slices.ContainsFunc(list.Items, func(r appsv1.ControllerRevision) bool {
					return r.Revision < first || r.Revision > last || !metav1.IsControlledBy(&r, nw)
				})
			})
		}
		f.startController(t)
		awaitRevisions(2, 11)
		bumpPriority()
		awaitRevisions(3, 12)

		nw = f.get(t, "calm")
		var last appsv1.ControllerRevision
		if err := f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: fmt.Sprintf("calm-%.8s-12", nw.UID)}, &last); err != nil {
			t.Fatal(err)
		}
		var kept nodewrightv1alpha1.NodeWright
		if err := json.Unmarshal(last.Data.Raw, &kept); err != nil || !equality.Semantic.DeepEqual(kept.Spec, nw.Spec) {
			t.Errorf("saved revision %s does not match the spec (error: %v)", last.Data.Raw, err)
		}
	})
}

// Rejected writes do not count: conflicts with other writers depend on the order of goroutines.
func TestRolloutWritesLittleForEachNode(t *testing.T) {
	t.Parallel()
	simulateAllTimers(t, func(t *testing.T, f *fixture) {
		f.createNodes(t, 1)
		f.startController(t)
		f.settle()
		mark := f.mark()
		f.create(t, nodeWright("loud", withInterrupt))
		f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
		f.settle()
		writes := f.writesSince(mark).Where(func(r controlplane.Request) bool {
			return r.Name == "n0" && (r.Resource == "nodes" || r.Resource == "hostworks") && r.Code < http.StatusBadRequest
		})
		const most = 8
		if len(writes) == 0 || len(writes) > most {
			t.Errorf("got %d writes for one node, want 1 to %d:\n%s", len(writes), most, writes)
		}
	})
}
