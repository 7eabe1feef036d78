package gates

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// minReadyFixture is the gate of a DaemonSet with minReadySeconds 10. Tests feed its caches directly.
type minReadyFixture struct {
	*testing.T
	gate     *daemonSetGate
	owned    *ownedObjects
	notified atomic.Int32 // number of calls to NodeChanged
}

const minReady = 10 * time.Second

func newMinReadyFixture(t *testing.T, pods ...any) *minReadyFixture {
	r := &minReadyFixture{T: t}
	r.gate = newDaemonSetGate(readinessv1alpha1.DaemonSetOnNode{Namespace: "a", Name: "b"}, Options{
		NodeChanged: func(string) { r.notified.Add(1) }, RulesChanged: func([]types.UID) {}, MessageChanged: func() {},
	}, nil)
	r.gate.set.items = map[string]daemonSet{"b": {uid: "set", generation: 1, observed: 1, minReady: minReady}}
	r.gate.set.synced = true
	r.owned = r.gate.newOwnedObjects("set", labels.Everything())
	r.gate.owned = r.owned
	revision := &appsv1.ControllerRevision{Name: "r", OwnerReferences: ownedBySet, Labels: map[string]string{appsv1.ControllerRevisionHashLabelKey: "new"}, Revision: 1}
	_ = r.owned.revisions.Replace([]any{revision}, "")
	_ = r.owned.pods.Replace(pods, "")
	return r
}

var ownedBySet = []metav1.OwnerReference{{UID: "set", Controller: new(true)}}

// podWithReady returns the node's pod with the given Ready status and transition time.
func podWithReady(ready corev1.ConditionStatus, since time.Time) *corev1.Pod {
	return &corev1.Pod{
		Name: "p", OwnerReferences: ownedBySet, Labels: map[string]string{appsv1.ControllerRevisionHashLabelKey: "new"},
		Spec:   corev1.PodSpec{NodeName: "n"},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.Time{Time: since}}}},
	}
}

func (r *minReadyFixture) expect(want corev1.ConditionStatus) {
	r.Helper()
	if got := r.gate.verdict(&corev1.Node{Name: "n"}); got.ready != want {
		r.Errorf("got %s %q, want %s", got.ready, got.message, want)
	}
}

// expectReadyAfter checks that the verdict becomes True and the node is notified after exactly d.
func (r *minReadyFixture) expectReadyAfter(d time.Duration) {
	r.Helper()
	r.expect("False")
	before := r.notified.Load()
	time.Sleep(d - time.Millisecond)
	synctest.Wait()
	r.expect("False")
	if notified := r.notified.Load(); notified != before {
		r.Errorf("got %d notifications before the pod was available, want 0", notified-before)
	}
	time.Sleep(time.Millisecond)
	synctest.Wait()
	r.expect("True")
	if notified := r.notified.Load(); notified != before+1 {
		r.Errorf("got %d notifications when the pod became available, want 1", notified-before)
	}
}

func TestMinReadySeconds(t *testing.T) {
	for _, off := range []time.Duration{0, time.Hour, -time.Hour} {
		t.Run("a pod becomes ready with a kubelet clock skew of "+off.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newMinReadyFixture(t, podWithReady("False", time.Now().Add(off)))
				r.expect("False")
				_ = r.owned.pods.Update(podWithReady("True", time.Now().Add(off)))
				r.expectReadyAfter(minReady)
				_ = r.owned.pods.Update(podWithReady("False", time.Now().Add(off)))
				r.expect("False")
				_ = r.owned.pods.Update(podWithReady("True", time.Now().Add(off)))
				time.Sleep(minReady / 2)
				_ = r.owned.pods.Update(podWithReady("True", time.Now().Add(off-minReady/2))) // for example, a label change
				r.expectReadyAfter(minReady / 2)
			})
		})
	}
	for _, tc := range []struct {
		name        string
		since, want time.Duration // how long the pod has been ready; expected remaining wait
	}{
		{"for long enough", time.Hour, 0},
		{"for part of minReadySeconds", 4 * time.Second, 6 * time.Second},
		{"with a timestamp in the future", -time.Hour, minReady},
	} {
		t.Run("a pod is already ready "+tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newMinReadyFixture(t, podWithReady("True", time.Now().Add(-tc.since)))
				if tc.want == 0 {
					r.expect("True")
				} else {
					r.expectReadyAfter(tc.want)
				}
			})
		})
	}
	t.Run("a pod has no transition time", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			newMinReadyFixture(t, podWithReady("True", time.Time{})).expectReadyAfter(minReady)
		})
	})
	t.Run("the DaemonSet is edited", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			r := newMinReadyFixture(t, podWithReady("True", time.Now().Add(-time.Hour)))
			_ = r.owned.pods.Update(podWithReady("False", time.Now()))
			_ = r.owned.pods.Update(podWithReady("True", time.Now()))
			time.Sleep(minReady)
			synctest.Wait()
			r.expect("True")
			_ = r.gate.set.Update(&appsv1.DaemonSet{
				Name: "b", UID: "set", Generation: 2,
				Spec:   appsv1.DaemonSetSpec{MinReadySeconds: 30},
				Status: appsv1.DaemonSetStatus{ObservedGeneration: 2},
			})
			r.expectReadyAfter(30*time.Second - minReady)
		})
	})
}
