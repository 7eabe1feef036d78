package nodemeta

import (
	"strings"
	"testing"
)

func cordonFor(reason string) Desired {
	return Desired{Maintenance: &Maintenance{Cordon: "m"}, Disruption: &Disruption{Reason: reason, SkipDriverUpgrade: true}}
}

func TestSlurmReasonFollowsTheWorkUntilCleanup(t *testing.T) {
	n := node(nil)
	for _, reason := range []string{"fan", "dimm\nb2\x1b[0m", strings.Repeat("long", 200)} {
		n, _ = decideAndApply(t, n, cordonFor(reason), settings)
		got := n.Annotations[SlurmReasonAnnotation]
		if !strings.HasPrefix(got, "fettle: "+reason[:3]) || strings.ContainsAny(got, "\n\x1b") || len(got) > maxSlurmReason {
			t.Errorf("got %q for %q", got, reason)
		}
	}
	n, _ = decideAndApply(t, n, Desired{Disruption: &Disruption{}}, settings)
	if n.Annotations[SlurmReasonAnnotation] != "" || len(n.Labels) > 0 {
		t.Errorf("cleanup has left %v and %v", n.Annotations, n.Labels)
	}
}

func TestCordonOfOthersGetsNoSlurmReason(t *testing.T) {
	n := node(map[string]string{FoundCordonedAnnotation: "true"})
	n.Spec.Unschedulable = true
	n, _ = decideAndApply(t, n, cordonFor("fan"), settings)
	if n.Annotations[SlurmReasonAnnotation] != "" || n.Labels[SkipDriverUpgradeLabel] != "true" {
		t.Errorf("got %v and %v, want only the opt-out", n.Annotations, n.Labels)
	}
	done := cordonFor("fan")
	done.Maintenance.Cordon = ""
	n, _ = decideAndApply(t, n, done, settings)
	if n.Annotations[FoundCordonedAnnotation] == "" || len(n.Labels) > 0 {
		t.Errorf("got %v and %v, want the node as it was", n.Annotations, n.Labels)
	}
}
