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

func TestWhatAQuarantineNeeds(t *testing.T) {
	rechecks := func(action fettlev1alpha1.StepAction) change {
		return func(in *Input) { in.Maintenance.Status.Recheck = &fettlev1alpha1.Attempt{Action: action} }
	}
	failedRelease := func(in *Input) { in.Maintenance.Status.FailedReleases = 1 }
	for name, tc := range map[string]struct {
		changes               []change
		drain, releasesFaults bool
	}{
		"no release":                  {drain: true},
		"a release":                   {changes: []change{released}, releasesFaults: true},
		"a release that has failed":   {changes: []change{released, failedRelease}, drain: true},
		"a release before its test":   {changes: []change{released, rechecks(fettlev1alpha1.StepVerifyPackage)}, drain: true},
		"a forced release":            {changes: []change{released, cancelled}, releasesFaults: true},
		"a recheck without a release": {changes: []change{rechecks(fettlev1alpha1.StepVerify)}},
		"a deletion":                  {changes: []change{deleted}},
	} {
		m := with(quarantined(), tc.changes...).Maintenance
		if releases := ReleasesFaults([]*fettlev1alpha1.Maintenance{m}); NeedsDrain(m) != tc.drain || releases != tc.releasesFaults {
			t.Errorf("%s: needs a drain: %t, releases its faults: %t", name, NeedsDrain(m), releases)
		}
	}
}
