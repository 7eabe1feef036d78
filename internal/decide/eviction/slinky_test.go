package eviction

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOnlySlinkysBudgetIsAWaitForJobs(t *testing.T) {
	type budgets = []policyv1.PodDisruptionBudget
	allowsNone := func(key, value string) policyv1.PodDisruptionBudget {
		return policyv1.PodDisruptionBudget{
			Spec:   policyv1.PodDisruptionBudgetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{key: value}}},
			Status: policyv1.PodDisruptionBudgetStatus{ExpectedPods: 1, DesiredHealthy: 1},
		}
	}
	slinky := allowsNone(slinkyBusyLabel, "true")
	other := allowsNone("app", "web")
	worker := pod("worker", func(p *corev1.Pod) { p.Labels[slinkyBusyLabel] = "true" })
	for name, tc := range map[string]struct {
		budgets budgets
		want    Reason
	}{
		"Slinky's":            {budgets{slinky}, NonInterruptPodsRunning},
		"Slinky's and a user": {budgets{other, slinky}, NonInterruptPodsRunning},
		"a user's":            {budgets{other}, PodDisruptionBudgetDeadlock},
		"two of a user":       {budgets{other, other}, ManyPodDisruptionBudgets},
	} {
		if _, got := DefaultConfig().Preview(&worker, tc.budgets); got.Reason != tc.want {
			t.Errorf("%s: got %s, want %s", name, got.Reason, tc.want)
		}
	}
}
