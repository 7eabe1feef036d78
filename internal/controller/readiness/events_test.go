package readiness

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

func TestOneEventForAllTaintsOfAWrite(t *testing.T) {
	c := newFakeCluster(t, ruleNamed("a", "A"), ruleNamed("b", "A"))
	c.reconcile(nil, nodeNamed("n", ""))
	if len(c.emitted) != 1 {
		t.Fatalf("got %d events, want 1: %v", len(c.emitted), c.emitted)
	}
	const want = "added taint r.example.com/a:NoSchedule: required by rule a; added taint r.example.com/b:NoSchedule: required by rule b"
	if e := c.emitted[0]; e.Reason != EventTaintAdded || e.Note != want {
		t.Errorf("unexpected event %s: %s", e.Reason, e.Note)
	}
}

func TestLimitIsAWarningOnceTheRuleIsEnforced(t *testing.T) {
	below := ruleNamed("a", "A")
	enforced := below.DeepCopy()
	enforced.Status.Conditions = []metav1.Condition{{Type: ConditionAtBound, Reason: ReasonMaxTaintedReached}}
	dryRun := enforced.DeepCopy()
	dryRun.Spec.DryRun = true
	dryRun.Status.DryRunResults = &readinessv1alpha1.DryRunResults{}
	for name, tc := range map[string]struct {
		was, is *readinessv1alpha1.NodeReadinessRule
		want    string
	}{
		"reached in a dry run": {below, dryRun, corev1.EventTypeNormal},
		"the dry run goes on":  {dryRun, dryRun, ""},
		"the dry run ends":     {dryRun, enforced, corev1.EventTypeWarning},
		"reached":              {below, enforced, corev1.EventTypeWarning},
		"still at the limit":   {enforced, enforced, ""},
	} {
		var got string
		for _, e := range transitionEvents(tc.was, tc.is, noon) {
			got += e.Type
		}
		if got != tc.want {
			t.Errorf("%s: got the events %q, want %q", name, got, tc.want)
		}
	}
}
