package drains

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
)

func TestPodsAreProtectedUntilEvictAfter(t *testing.T) {
	deadline := time.Date(2027, 1, 8, 10, 0, 0, 0, time.UTC)
	fleet := eviction.OwnJobs(&metav1.LabelSelector{MatchLabels: map[string]string{"kind": "fleet"}})
	var pods []corev1.Pod
	for _, kind := range []string{"own", "fleet", "unnamed"} {
		job := metav1.OwnerReference{APIVersion: "batch/v1", Kind: "Job", Controller: new(true)}
		pods = append(pods, corev1.Pod{Name: kind, Labels: map[string]string{"kind": kind}, OwnerReferences: []metav1.OwnerReference{job}})
	}
	noBudgets := func(string) []policyv1.PodDisruptionBudget { return nil }
	for _, spec := range []string{"{}", "urgency: Urgent", "whenIdle: true", "{urgency: Urgent, whenIdle: true}"} {
		m := &fettlev1alpha1.Maintenance{}
		if err := yaml.UnmarshalStrict([]byte(spec), &m.Spec); err != nil {
			t.Fatal(err)
		}
		m.Spec.EvictAfter = new(metav1.NewTime(deadline))
		m.Spec.PodNonInterruptLabels = &metav1.LabelSelector{MatchLabels: map[string]string{"kind": "own"}}
		before := RulesAt(fleet, m, false, deadline.Add(-time.Second)).Protected(pods, noBudgets)
		if len(before) != len(pods) || !strings.Contains(before[0].Message, "evicted after 2027-01-08T10:00:00Z") {
			t.Errorf("%s: before the time, got %+v", spec, before)
		}
		if after := RulesAt(fleet, m, false, deadline).Protected(pods, noBudgets); len(after) > 0 {
			t.Errorf("%s: at the time, got %+v", spec, after)
		}
	}
}
