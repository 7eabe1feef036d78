package maintenance

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestWhyAQuarantineHasEnded(t *testing.T) {
	for name, tc := range map[string]struct {
		reason                       string
		stored, want                 fettlev1alpha1.ReleaseReason
		released, recovered, deleted bool
	}{
		"recovered":                    {reason: StepsFailed, stored: "Recovered", want: "Recovered", recovered: true},
		"released after its recovery":  {reason: StepsFailed, stored: "Recovered", released: true, want: "Recovered", recovered: true},
		"deleted":                      {reason: StepsFailed, stored: "NodeDeleted", want: "NodeDeleted", deleted: true},
		"earlier release: deleted":     {reason: StepsFailed, want: "NodeDeleted", deleted: true},
		"earlier release: released":    {reason: StepsFailed, released: true, want: "Released"},
		"earlier release: after drain": {reason: DrainTimedOut, want: "Superseded"},
	} {
		m := &fettlev1alpha1.Maintenance{
			Spec:   fettlev1alpha1.MaintenanceSpec{Released: tc.released},
			Status: fettlev1alpha1.MaintenanceStatus{Reason: tc.reason, ReleaseTime: new(metav1.Unix(1, 0)), ReleaseReason: tc.stored},
		}
		if got := ReleaseReasonOf(m); got != tc.want || Recovered(m) != tc.recovered || DeletedInQuarantine(m) != tc.deleted {
			t.Errorf("%s: got %s, recovered %t, deleted %t", name, got, Recovered(m), DeletedInQuarantine(m))
		}
	}
}
