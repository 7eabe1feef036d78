package scenarios

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
)

// On one node, a PodDisruptionBudget blocks the eviction of a StatefulSet pod until a second replica runs, and then the
// node is deleted. On a node that another client has cordoned, a finalizer blocks a pod's deletion.
func drainsWorkloads(t *testing.T, f *fixture) {
	merge := func(o client.Object, patch string) {
		t.Helper()
		if err := f.Patch(t.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
			t.Fatal(err)
		}
	}
	f.join(t, readyNode("lost", "a", false), readyNode("spare", "b", true))
	db := f.createDatabase(t)
	first := f.awaitPodOnNode(t, "db-0", "lost")
	f.join(t, readyNode("cordoned", "a", false))
	f.cordonLongAgo(t, "cordoned")
	stuckPod := f.createPod(t, "stays", "cordoned", "example.com/stays")

	f.create(t, nodeWright("loud", withInterrupt))
	f.startController(t)
	f.awaitReport(t, "loud", "db-0")
	await.That(t, "the drain to wait for the finalizer", func() bool {
		return f.Get(t.Context(), client.ObjectKeyFromObject(stuckPod), stuckPod) == nil && stuckPod.DeletionTimestamp != nil
	})
	evicted := func() bool {
		return f.Get(t.Context(), client.ObjectKeyFromObject(first), first) == nil && first.DeletionTimestamp != nil
	}
	if evicted() {
		t.Fatal("a pod was evicted in violation of its PodDisruptionBudget")
	}
	merge(f.node(t, "spare"), `{"spec":{"unschedulable":false}}`)
	merge(db, `{"spec":{"replicas":2}}`)
	f.awaitPodOnNode(t, "db-1", "spare")
	await.That(t, "the first pod to be evicted", evicted)
	if f.admissionOf(t, "lost", "loud").Drained || f.admissionOf(t, "cordoned", "loud").Drained {
		t.Error("a node that still has a pod is marked as drained")
	}

	if err := f.Delete(t.Context(), f.node(t, "lost")); err != nil {
		t.Fatal(err)
	}
	merge(stuckPod, `{"metadata":{"finalizers":null}}`)
	f.awaitStatus(t, "loud", nodewrightv1alpha1.StatusComplete, "1/1")
	await.That(t, "the cordon annotation to be removed", func() bool {
		return f.node(t, "cordoned").Annotations[nodewrightv1alpha1.CordonAnnotation("loud")] == ""
	})
	if !f.node(t, "cordoned").Spec.Unschedulable {
		t.Error("another client's cordon was removed")
	}
}

// readyNode returns a ready node with capacity for pods.
func readyNode(name, pool string, cordoned bool) *corev1.Node {
	return &corev1.Node{
		Name: name, Labels: map[string]string{"pool": pool},
		Spec: corev1.NodeSpec{Unschedulable: cordoned},
		Status: corev1.NodeStatus{
			Capacity:   corev1.ResourceList{corev1.ResourcePods: resource.MustParse("10")},
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}},
		},
	}
}

// createDatabase creates a StatefulSet with one replica and a PodDisruptionBudget that requires one.
func (f *fixture) createDatabase(t *testing.T) *appsv1.StatefulSet {
	t.Helper()
	meta, selector := metav1.ObjectMeta{Namespace: namespace, Name: "db"}, &metav1.LabelSelector{MatchLabels: map[string]string{"app": "db"}}
	db := &appsv1.StatefulSet{ObjectMeta: meta, Spec: appsv1.StatefulSetSpec{Selector: selector, Template: corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: selector.MatchLabels},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "main", Image: "example.com/db"}}},
	}}}
	f.create(t, db, &policyv1.PodDisruptionBudget{ObjectMeta: meta, Spec: policyv1.PodDisruptionBudgetSpec{Selector: selector, MinAvailable: new(intstr.FromInt32(1))}})
	return db
}

// awaitPodOnNode waits until a pod is scheduled to a node, and then marks it ready as the kubelet would.
func (f *fixture) awaitPodOnNode(t *testing.T, pod, node string) *corev1.Pod {
	t.Helper()
	p := &corev1.Pod{}
	await.That(t, pod+" to run on node "+node, func() bool {
		if f.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: pod}, p) != nil || p.Spec.NodeName != node {
			return false
		}
		p.Status.Phase, p.Status.Conditions = corev1.PodRunning, []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		return f.Status().Update(t.Context(), p) == nil
	})
	return p
}
