package maintenance

import (
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestWhichFaultIsAFormOfAnEarlierOne(t *testing.T) {
	type earlier = fettlev1alpha1.FailingCheck
	present := fettlev1alpha1.HostCheck{Check: "gpu", Reason: "GPUMissing", Condition: fettlev1alpha1.ConditionGPUReady}
	for name, tc := range map[string]struct {
		earlier earlier
		want    bool
	}{
		"the same reason":                       {earlier{Check: "gpu", Reason: "GPUMissing", Status: faults.CheckDegraded}, true},
		"the check was fatal":                   {earlier{Check: "gpu", Reason: "GPULost", Status: faults.CheckFatal}, true},
		"the check had only a warning":          {earlier{Check: "gpu", Reason: "GPUHot", Status: faults.CheckDegraded}, false},
		"a fatal check of the same condition":   {earlier{Check: "xid", Condition: present.Condition, Status: faults.CheckFatal}, true},
		"the repair's check, of that condition": {earlier{Check: fanFault.Check, Condition: present.Condition, Status: faults.CheckDegraded}, true},
		"a fatal check of something else":       {earlier{Check: "disk", Status: faults.CheckFatal}, false},
	} {
		if got := viewOf(repairing(rebootStep)).isFormOf(present, tc.earlier); got != tc.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
