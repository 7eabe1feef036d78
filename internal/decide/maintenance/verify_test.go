package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestWhatAVerificationIsFor(t *testing.T) {
	hasTest := func(in *Input) {
		in.Maintenance.Spec.Verify = &fettlev1alpha1.Verification{Package: &fettlev1alpha1.MaintenancePackage{}}
	}
	afterTest := func(in *Input) { Current(in.Maintenance).Action = fettlev1alpha1.StepVerifyPackage }
	for name, tc := range map[string]struct {
		changes []change
		want    verification
	}{
		"no active test":                     {nil, verifiesResult},
		"before the active test":             {[]change{hasTest}, verifiesBeforeTest},
		"after the active test":              {[]change{hasTest, afterTest}, verifiesResult},
		"a cancellation skips the test":      {[]change{hasTest, afterAction, cancelled}, verifiesStop},
		"a changed policy before the action": {[]change{stopFor(planner.PolicyChanged)}, verifiesStop},
		"a changed policy after the action":  {[]change{stopFor(planner.PolicyChanged), afterAction}, verifiesResult},
	} {
		v := viewOf(with(repairing(rebootStep), tc.changes...))
		if got := v.verificationOf(Current(v.m)); got != tc.want {
			t.Errorf("%s: got %d, want %d", name, got, tc.want)
		}
	}
}
