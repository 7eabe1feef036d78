package repair

import (
	"testing"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestDeletedQuarantinedNodeCountsForADay(t *testing.T) {
	for after, want := range map[time.Duration]bool{20 * time.Hour: true, 25 * time.Hour: false} {
		w := newWorld(t, 3, newRule("Xid", reboot))
		w.policy.Spec.Limits.MaxQuarantined = count(1)
		h := w.breakHost(0, "Xid", "")
		w.run(time.Hour)
		h.node.UID = "replacement"
		h.checks = nil
		w.run(after)
		w.breakHost(1, "Xid", "")
		w.run(time.Hour)
		if got := apimeta.IsStatusConditionTrue(w.policy.Status.Conditions, fettlev1alpha1.RepairPolicyHalted); got != want {
			t.Errorf("a second quarantine %s after the deletion: halted is %t, want %t", after, got, want)
		}
	}
}
