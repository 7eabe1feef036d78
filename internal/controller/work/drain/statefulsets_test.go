package drain

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// The pod may still be running on a node that is lost during the drain. After it has terminated, the scheduler places
// it elsewhere.
func TestStatefulSetPodOnLostNodeIsNotForceDeleted(t *testing.T) {
	c := clusterOf(t, controlplane.Options{ControllerManager: true, Scheduler: true})
	change := func(name, spec, ready string) {
		t.Helper()
		n := &corev1.Node{Name: name}
		patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":`+spec+`,"status":{"capacity":{"pods":"10"},"conditions":[{"type":"Ready","status":"`+ready+`"}]}}`))
		if err := c.Status().Patch(t.Context(), n, patch); err != nil {
			t.Fatal(err)
		}
		if err := c.Patch(t.Context(), n, patch); err != nil {
			t.Fatal(err)
		}
	}
	scheduled := func(to string) *corev1.Pod {
		t.Helper()
		p := &corev1.Pod{}
		await.That(t, "the pod to be on node "+to, func() bool {
			return c.Get(t.Context(), client.ObjectKey{Namespace: "work", Name: "db-0"}, p) == nil && p.Spec.NodeName == to
		})
		return p
	}
	change(node, `{"taints":null}`, "True")
	labels := map[string]string{"app": "db"}
	c.create(t, &appsv1.StatefulSet{Namespace: "work", Name: "db", Spec: appsv1.StatefulSetSpec{
		Selector: &metav1.LabelSelector{MatchLabels: labels},
		Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: labels}, Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/db"}}}},
	}})
	c.markReady(t, scheduled(node))
	for _, ready := range []string{"True", "Unknown", "Unknown"} {
		change(node, `{"unschedulable":true}`, ready)
		if progress := c.step(t, eviction.DefaultConfig()); reasons(progress)["db-0"] != eviction.Terminating {
			t.Fatalf("while Ready is %s: %s", ready, progress)
		}
	}
	c.create(t, &corev1.Node{Name: "other"})
	change("other", `{"taints":null}`, "True")
	c.finishTermination(t.Context(), t)
	scheduled("other")
	if progress := c.step(t, eviction.DefaultConfig()); !progress.Drained() {
		t.Errorf("node is not drained: %s", progress)
	}
}
