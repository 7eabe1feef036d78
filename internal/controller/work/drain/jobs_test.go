package drain

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/test/await"
)

// Job pods are evicted like other pods unless they are protected, and the Job recreates them elsewhere. Terminated pods
// do not block the drain.
func TestJobPodsAreEvictedAndRecreated(t *testing.T) {
	c := newCluster(t)
	job := &batchv1.Job{
		Namespace: "work", Name: "train",
		Spec: batchv1.JobSpec{BackoffLimit: new(int32(0)), Template: corev1.PodTemplateSpec{
			ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"app": "train"}},
			Spec:       corev1.PodSpec{RestartPolicy: corev1.RestartPolicyNever, Containers: []corev1.Container{{Name: "main", Image: "example.com/train"}}}},
			PodFailurePolicy: &batchv1.PodFailurePolicy{Rules: []batchv1.PodFailurePolicyRule{{
				Action:          batchv1.PodFailurePolicyActionIgnore,
				OnPodConditions: []batchv1.PodFailurePolicyOnPodConditionsPattern{{Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue}}}}}},
	}
	c.create(t, job)
	first := c.jobPod(t, "")
	binding := &corev1.Binding{Namespace: "work", Name: first.Name, Target: corev1.ObjectReference{Kind: "Node", Name: node}}
	if err := c.SubResource("binding").Create(t.Context(), first, binding); err != nil {
		t.Fatal(err)
	}
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(first), first); err != nil {
		t.Fatal(err)
	}
	c.markReady(t, first)

	if progress := c.step(t, eviction.Config{IgnoreDaemonSets: true}); len(progress.Remaining) != 1 || progress.Remaining[0].Reason != eviction.Terminating {
		t.Errorf("without force: got %s, want the Job's pod terminating", progress)
	}
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(first), first); err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(first.Status.Conditions, func(p corev1.PodCondition) bool { return p.Type == corev1.DisruptionTarget }) {
		t.Error("the pod has no DisruptionTarget condition, so its Job counts a failure")
	}
	first.Status.Phase = corev1.PodFailed // as the kubelet reports after the containers have exited
	if err := c.Status().Update(t.Context(), first); err != nil {
		t.Fatal(err)
	}
	second := c.jobPod(t, string(first.UID))
	if second.Spec.NodeName != "" {
		t.Errorf("the replacement pod is on node %s, want it unscheduled", second.Spec.NodeName)
	}
	if progress := c.step(t, eviction.DefaultConfig()); !progress.Drained() {
		t.Errorf("a terminated pod blocks the drain: %s", progress)
	}
	if err := c.Get(t.Context(), client.ObjectKeyFromObject(job), job); err != nil || job.Status.Failed > 0 || fmt.Sprint(job.Status.Conditions) != "[]" {
		t.Errorf("the Job has failed: %+v (%v)", job.Status, err)
	}
}

// jobPod waits for a pod of the Job whose UID differs from the given one.
func (c *cluster) jobPod(t *testing.T, not string) *corev1.Pod {
	t.Helper()
	var found *corev1.Pod
	await.That(t, "the Job to create a pod", func() bool {
		var pods corev1.PodList
		if err := c.List(t.Context(), &pods, client.InNamespace("work"), client.MatchingLabels{"app": "train"}); err != nil {
			t.Fatal(err)
		}
		i := slices.IndexFunc(pods.Items, func(p corev1.Pod) bool {
			return string(p.UID) != not && p.DeletionTimestamp == nil && strings.HasPrefix(p.Name, "train-")
		})
		if i >= 0 {
			found = &pods.Items[i]
		}
		return i >= 0
	})
	return found
}
