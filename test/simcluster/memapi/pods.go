package memapi

import (
	"cmp"
	"errors"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// kubeletInterval is how soon a node that is Ready again removes its terminated pods.
const kubeletInterval = 10 * time.Second

func inGracePeriod(object client.Object) bool {
	return ptr.Deref(object.GetDeletionGracePeriodSeconds(), 0) > 0
}

// deletePod starts the termination of a pod, which takes its whole grace period. requested may be nil.
func (a *API) deletePod(old *stored, requested *int64) {
	pod := old.object.(*corev1.Pod).DeepCopy()
	seconds := ptr.Deref(cmp.Or(requested, pod.Spec.TerminationGracePeriodSeconds), corev1.DefaultTerminationGracePeriodSeconds)
	if pod.Spec.NodeName == "" || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		seconds = 0
	}
	switch {
	case seconds == 0 && len(pod.Finalizers) == 0:
		a.commit(a.collections[pods], old, nil)
	case pod.DeletionTimestamp == nil || seconds < *pod.DeletionGracePeriodSeconds:
		grace := time.Duration(seconds) * time.Second
		pod.DeletionTimestamp = &metav1.Time{Time: time.Now().Add(grace).Truncate(time.Second)}
		pod.DeletionGracePeriodSeconds = &seconds
		a.put(a.collections[pods], pod)
		a.later(grace, "kubelet", func() { a.finishPod(pod) })
	}
}

// finishPod ends the grace period of a pod as soon as its node is Ready or gone.
func (a *API) finishPod(pod *corev1.Pod) {
	current, err := a.collections[pods].get(pod.Namespace, pod.Name)
	if err != nil || current.object.GetUID() != pod.UID {
		return
	}
	ready := func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	}
	node, err := a.collections[nodes].get("", pod.Spec.NodeName)
	if err == nil && !slices.ContainsFunc(node.object.(*corev1.Node).Status.Conditions, ready) {
		a.later(kubeletInterval, "kubelet", func() { a.finishPod(pod) })
		return
	}
	a.deletePod(current, new(int64(0)))
}

// evict deletes a pod unless a PodDisruptionBudget forbids it. Budgets protect only healthy pods.
func (a *API) evict(old *stored, body []byte) error {
	var eviction policyv1.Eviction
	if err := unmarshal(body, &eviction); err != nil {
		return err
	}
	pod := old.object.(*corev1.Pod)
	var protecting []*policyv1.PodDisruptionBudget
	for _, s := range a.collections[budgets].objects {
		if budget := s.object.(*policyv1.PodDisruptionBudget); selects(budget, pod) && isHealthy(pod) {
			protecting = append(protecting, budget)
		}
	}
	switch {
	case len(protecting) > 1:
		return apierrors.NewInternalError(errors.New("several PodDisruptionBudgets select the pod"))
	case len(protecting) == 1 && protecting[0].Status.DisruptionsAllowed == 0:
		return apierrors.NewTooManyRequests("the PodDisruptionBudget allows no disruption", 0)
	}
	return a.delete(a.collections[pods], old, ptr.Deref(eviction.DeleteOptions, metav1.DeleteOptions{}))
}

// syncBudgets updates the status of all PodDisruptionBudgets. Each expects the most pods that it has selected at once.
func (a *API) syncBudgets() {
	for _, s := range a.collections[budgets].objects {
		budget := s.object.(*policyv1.PodDisruptionBudget).DeepCopy()
		var selected, healthy int32
		for _, p := range a.collections[pods].objects {
			if pod := p.object.(*corev1.Pod); selects(budget, pod) && pod.DeletionTimestamp == nil {
				selected++
				if isHealthy(pod) {
					healthy++
				}
			}
		}
		expected := max(selected, budget.Status.ExpectedPods)
		limit, _ := intstr.GetScaledValueFromIntOrPercent(cmp.Or(budget.Spec.MaxUnavailable, budget.Spec.MinAvailable), int(expected), true) // 0 without either
		desired := int32(limit)
		if budget.Spec.MaxUnavailable != nil {
			desired = max(expected-desired, 0)
		}
		budget.Status = policyv1.PodDisruptionBudgetStatus{
			ObservedGeneration: budget.Generation, ExpectedPods: expected, CurrentHealthy: healthy, DesiredHealthy: desired, DisruptionsAllowed: max(healthy-desired, 0),
		}
		a.put(a.collections[budgets], budget)
	}
}

func selects(budget *policyv1.PodDisruptionBudget, pod *corev1.Pod) bool {
	selector, err := metav1.LabelSelectorAsSelector(budget.Spec.Selector)
	return err == nil && budget.Namespace == pod.Namespace && selector.Matches(labels.Set(pod.Labels))
}

func isHealthy(pod *corev1.Pod) bool {
	ready := func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue }
	return pod.DeletionTimestamp == nil && slices.ContainsFunc(pod.Status.Conditions, ready)
}
