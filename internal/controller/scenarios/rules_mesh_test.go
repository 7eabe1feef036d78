package scenarios

import (
	"os"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/must"
)

// createMeshAgent creates a DaemonSet with the placement of Istio's charts, and its pod on one node.
func (f *fixture) createMeshAgent(t *testing.T, name, node string) (setReady func(corev1.ConditionStatus)) {
	t.Helper()
	labels := map[string]string{"app": name}
	meta := metav1.ObjectMeta{Namespace: "istio-system", Name: name}
	d := &appsv1.DaemonSet{ObjectMeta: meta}
	d.Spec.Selector = &metav1.LabelSelector{MatchLabels: labels}
	d.Spec.Template.Labels = labels
	d.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelOSStable: "linux"}
	d.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists, Effect: corev1.TaintEffectNoSchedule}}
	f.create(t, d)
	status := f.objects(t).Client.Status()
	d.Status.ObservedGeneration = d.Generation
	must.NoError(t, status.Update(t.Context(), d))

	meta.Labels = map[string]string{"app": name, appsv1.ControllerRevisionHashLabelKey: "first"}
	meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(d, appsv1.SchemeGroupVersion.WithKind("DaemonSet"))}
	f.create(t, &appsv1.ControllerRevision{ObjectMeta: meta, Revision: 1})
	pod := &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: node}}
	f.create(t, pod)
	return func(ready corev1.ConditionStatus) {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
		must.NoError(t, status.Update(t.Context(), pod))
		f.settle()
	}
}

func TestServiceMeshExample(t *testing.T) {
	t.Parallel()
	manifest, err := os.ReadFile(repoRoot + "examples/service-mesh/istio-ambient.yaml")
	must.NoError(t, err)
	withController(t, "a node waits for both agents", func(t *testing.T, f *fixture) {
		const taint = "readiness.k8s.io/service-mesh:NoSchedule"
		linux := map[string]string{corev1.LabelOSStable: "linux"}
		f.createLabelledNode(t, "a", linux)
		f.createLabelledNode(t, "windows", map[string]string{corev1.LabelOSStable: "windows"})
		cni := f.createMeshAgent(t, "istio-cni-node", "a")
		ztunnel := f.createMeshAgent(t, "ztunnel", "a")
		f.objects(t).apply("%s", manifest)
		f.waitForTaints(t, "a", taint)
		cni("True")
		f.waitForTaints(t, "a", taint)
		ztunnel("True")
		f.waitForTaints(t, "a")
		f.waitForRuleStatus(t, "istio-ambient", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
		cni("False")
		f.waitForTaints(t, "a", taint)

		time.Sleep(time.Second) // a node from the rule's second is not new
		f.createLabelledNode(t, "new", linux)
		f.waitForTaints(t, "new", taint)
	})
}
