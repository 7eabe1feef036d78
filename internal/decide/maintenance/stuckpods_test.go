package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestWhichStepsLeadToAReboot(t *testing.T) {
	type steps = []fettlev1alpha1.MaintenanceStep
	for name, tc := range map[string]struct {
		steps steps
		first int32
		want  bool
	}{
		"a reboot":                         {steps: steps{rebootStep}, want: true},
		"a reboot after a package":         {steps: steps{packageStep, rebootStep}, want: true},
		"only a package":                   {steps: steps{packageStep}},
		"a hold comes first":               {steps: steps{holdStep, rebootStep}},
		"a remediator comes first":         {steps: steps{externalStep, rebootStep}},
		"a replacement":                    {steps: steps{replaceStep}},
		"a relapse skips the reboot":       {steps: steps{rebootStep, packageStep}, first: 1},
		"a relapse starts with the reboot": {steps: steps{holdStep, rebootStep}, first: 1, want: true},
	} {
		m := repairing(tc.steps...).Maintenance
		m.Spec.Repair.FirstStep = tc.first
		if got := LeadsToReboot(m); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
