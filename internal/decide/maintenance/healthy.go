package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// healthBefore returns Admission.Before. The gate rejects every change of a condition whose healthy status it does not know, so
// one that a repair must change is recorded as Unknown.
func (v *view) healthBefore() []fettlev1alpha1.ConditionBefore {
	all := planner.Before(v.Health.Node, v.Health.Host, v.Gate)
	if !isRepair(v.m) {
		return all
	}
	for i, b := range all {
		isFault := func(m fettlev1alpha1.FaultMatch) bool { return m.Condition == b.Type && m.Status == b.Status }
		if faults.HealthyStatus(b.Type) == "" && slices.ContainsFunc(v.m.Spec.Repair.When, isFault) {
			all[i].Status = string(corev1.ConditionUnknown)
		}
	}
	return all
}
