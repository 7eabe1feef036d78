package maintain

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestResumeEndsAPauseDuringAStorm(t *testing.T) {
	policy := &fettlev1alpha1.RepairPolicy{Status: fettlev1alpha1.RepairPolicyStatus{Storms: []fettlev1alpha1.Storm{{Reason: "GPULost"}}}}
	for _, paused := range []bool{true, false} {
		policy.Spec.Paused = paused
		if got := needsResumeOperation(policy); got == paused {
			t.Errorf("paused=%t: got %t", paused, got)
		}
	}
}
