package eviction

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// Preview reports whether a drain would remove a pod, and what would block that now. obstacle has no reason if nothing would.
// budgets are those of the pod's namespace.
func (c Config) Preview(pod *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (leaves bool, obstacle Remaining) {
	if c.skips(pod) {
		return false, Remaining{}
	}
	var afterEviction Remaining
	if c.NodeNotReady {
		afterEviction = c.TerminatingPod(pod)
	}
	if pod.DeletionTimestamp != nil {
		return false, afterEviction
	}
	if reason := c.blockReason(pod); reason != "" {
		return true, RemainingPod(pod, reason, reasonMessages[reason])
	}
	if c.DisableEviction || pod.Status.Phase == corev1.PodPending { // budgets do not protect pending pods
		return true, afterEviction
	}
	var selecting []*policyv1.PodDisruptionBudget
	for i := range budgets {
		if selector, err := metav1.LabelSelectorAsSelector(budgets[i].Spec.Selector); err == nil && selector.Matches(labels.Set(pod.Labels)) {
			selecting = append(selecting, &budgets[i])
		}
	}
	switch {
	case len(selecting) > 1:
		return true, RemainingPod(pod, ManyPodDisruptionBudgets, "cannot be evicted because more than one PodDisruptionBudget selects it")
	case len(selecting) == 1 && selecting[0].Status.DisruptionsAllowed == 0:
		return true, BlockedBy(pod, selecting[0])
	}
	return true, afterEviction
}

// BlockedBy explains a budget that allows no eviction now.
func BlockedBy(pod *corev1.Pod, b *policyv1.PodDisruptionBudget) Remaining {
	if b.Status.ObservedGeneration == b.Generation && b.Status.ExpectedPods > 0 && b.Status.ExpectedPods <= b.Status.DesiredHealthy {
		return RemainingPod(pod, PodDisruptionBudgetDeadlock, fmt.Sprintf("PodDisruptionBudget %s requires %d healthy pods of %d and never allows an eviction: add replicas or change the budget", b.Name, b.Status.DesiredHealthy, b.Status.ExpectedPods))
	}
	return RemainingPod(pod, PodDisruptionBudget, fmt.Sprintf("PodDisruptionBudget %s currently allows no disruptions", b.Name))
}
