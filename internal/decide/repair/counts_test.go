package repair

import (
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestMatchingIncludesOpenRepairs(t *testing.T) {
	type counts = fettlev1alpha1.RepairCounts
	for name, test := range map[string]struct {
		steps   fettlev1alpha1.MaintenanceStep
		mode    fettlev1alpha1.RepairMode
		curedBy fettlev1alpha1.StepAction
		want    counts
	}{
		"quarantined at once":        {quarantine, fettlev1alpha1.RepairAutomatic, "", counts{Matching: 1, Quarantined: 1}},
		"quarantined after a reboot": {reboot, fettlev1alpha1.RepairAutomatic, "", counts{Matching: 1, Quarantined: 1}},
		"waiting for approval":       {reboot, fettlev1alpha1.RepairApprove, "", counts{Matching: 1, Waiting: 1}},
		"in a dry run":               {reboot, fettlev1alpha1.RepairDryRun, "", counts{Matching: 1, WouldRepair: 1}},
		"repaired":                   {reboot, fettlev1alpha1.RepairAutomatic, rebooted, counts{}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, 48, newRule("Xid", test.steps))
			w.policy.Spec.Mode = test.mode
			w.breakHost(0, "Xid", test.curedBy)
			for range 360 {
				w.run(10 * time.Second)
				if s := w.policy.Status; s.Matching < s.Active+s.Waiting+s.Quarantined {
					t.Fatalf("fewer nodes match than have a repair: %+v", s.RepairCounts)
				}
			}
			if s := w.policy.Status; s.RepairCounts != test.want || s.Rules[0].RepairCounts != test.want {
				t.Errorf("the policy has %+v and its rule %+v, want %+v", s.RepairCounts, s.Rules[0].RepairCounts, test.want)
			}
		})
	}
}
