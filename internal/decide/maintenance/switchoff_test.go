package maintenance

import (
	"cmp"
	"testing"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestQuarantineReportsWhyItKeepsPods(t *testing.T) {
	pods := []eviction.Remaining{{}}
	storm := planner.Wait{Reason: planner.Storm}
	otherWork := func(in *Input) { in.OtherWork = true }
	for name, tc := range map[string]struct {
		pods            *Pods
		changes         []change
		wait, switchOff string
	}{
		"the pods are not listed":       {switchOff: PodsUnknown},
		"the node is empty":             {pods: &Pods{}, switchOff: NoPodsRemain},
		"no rule keeps the pods":        {pods: &Pods{Remaining: pods}, switchOff: PodsRemain},
		"a storm keeps the pods":        {pods: &Pods{Remaining: pods, Kept: storm}, wait: string(planner.Storm), switchOff: PodsRemain},
		"the wait of a release is kept": {pods: &Pods{Remaining: pods, Kept: storm}, changes: []change{released, otherWork}, wait: planner.AwaitsHealth, switchOff: PodsRemain},
	} {
		in := with(quarantined(), tc.changes...)
		in.Pods = tc.pods
		s := Next(in).Status
		wait := cmp.Or(s.WaitingFor, &fettlev1alpha1.WaitingFor{}).Reason
		switchOff := apimeta.FindStatusCondition(s.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff).Reason
		if wait != tc.wait || switchOff != tc.switchOff {
			t.Errorf("%s: got wait %q and SafeToSwitchOff %q", name, wait, switchOff)
		}
	}
}
