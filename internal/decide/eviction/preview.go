package eviction

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/fettle-dev/fettle/internal/decide/podstate"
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
	if refusal, refused := Refusal(pod, budgets); refused && !c.DisableEviction {
		return true, refusal
	}
	return true, afterEviction
}

// Refusal reports whether the API server would refuse to evict a pod because of the budgets of its namespace, and explains that.
func Refusal(pod *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (_ Remaining, refused bool) {
	selecting := BudgetsOf(pod, budgets)
	unprotected := len(selecting) == 0 || pod.Status.Phase == corev1.PodPending
	if unprotected || len(selecting) == 1 && allowsEviction(selecting[0], pod) {
		return Remaining{}, false
	}
	return BlockedBy(pod, selecting), true
}

func allowsEviction(b *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	enoughHealthy := b.Status.DesiredHealthy > 0 && b.Status.CurrentHealthy >= b.Status.DesiredHealthy
	freesUnready := enoughHealthy || ptr.Deref(b.Spec.UnhealthyPodEvictionPolicy, "") == policyv1.AlwaysAllow
	return b.Status.DisruptionsAllowed > 0 || !podstate.IsReady(pod) && freesUnready
}

// BudgetsOf returns the budgets that select a pod, among those of its namespace.
func BudgetsOf(pod *corev1.Pod, budgets []policyv1.PodDisruptionBudget) (selecting []*policyv1.PodDisruptionBudget) {
	for i := range budgets {
		if selector, err := metav1.LabelSelectorAsSelector(budgets[i].Spec.Selector); err == nil && selector.Matches(labels.Set(pod.Labels)) {
			selecting = append(selecting, &budgets[i])
		}
	}
	return selecting
}

// BlockedBy explains why the budgets that select a pod allow no eviction now. There must be at least one.
func BlockedBy(pod *corev1.Pod, selecting []*policyv1.PodDisruptionBudget) Remaining {
	switch {
	case slices.ContainsFunc(selecting, guardsSlurmJobs):
		return RemainingPod(pod, NonInterruptPodsRunning, slurmJobsMessage)
	case len(selecting) > 1:
		return RemainingPod(pod, ManyPodDisruptionBudgets, "cannot be evicted because more than one PodDisruptionBudget selects it")
	}
	b := selecting[0]
	if c := apimeta.FindStatusCondition(b.Status.Conditions, policyv1.DisruptionAllowedCondition); c != nil && c.Reason == policyv1.SyncFailedReason {
		return RemainingPod(pod, PodDisruptionBudgetDeadlock, fmt.Sprintf("PodDisruptionBudget %s never allows an eviction, because Kubernetes cannot evaluate it: %s; if the pods' owner has no scale, set minAvailable to a whole number", b.Name, c.Message))
	}
	if isStorageDaemon(pod) { // Longhorn's budget allows no eviction until Longhorn removes it
		return RemainingPod(pod, PodDisruptionBudget, fmt.Sprintf("PodDisruptionBudget %s currently allows no disruptions; the storage operator may wait for a volume to detach, or protect the last copy of one", b.Name))
	}
	if b.Status.ObservedGeneration == b.Generation && b.Status.ExpectedPods > 0 && b.Status.ExpectedPods <= b.Status.DesiredHealthy {
		return RemainingPod(pod, PodDisruptionBudgetDeadlock, fmt.Sprintf("PodDisruptionBudget %s requires %d healthy pods of %d and never allows an eviction: add replicas or change the budget", b.Name, b.Status.DesiredHealthy, b.Status.ExpectedPods))
	}
	return RemainingPod(pod, PodDisruptionBudget, fmt.Sprintf("PodDisruptionBudget %s currently allows no disruptions", b.Name))
}
