package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsHealthyMatch reports whether an entry of a rule names the healthy status of a known condition. Such an entry is no fault. The
// zero Health knows the types of planner.HealthyStatus. A Host adds those that its agent publishes.
func (h Health) IsHealthyMatch(m *fettlev1alpha1.FaultMatch) bool {
	switch corev1.ConditionStatus(m.Status) {
	case corev1.ConditionTrue:
		return planner.Unhealthy(m.Condition, corev1.ConditionFalse) || h.publishes(m.Condition)
	case corev1.ConditionFalse:
		return planner.Unhealthy(m.Condition, corev1.ConditionTrue)
	}
	return false
}

// publishes reports whether the node's agent sets a condition.
func (h Health) publishes(conditionType string) bool {
	return h.Host != nil && slices.Contains(h.Host.Status.ConditionTypes, conditionType)
}

// healthBefore returns Admission.Before. The gate rejects every change of a condition whose healthy status it does not know, so
// one that a repair must change is recorded as Unknown.
func (v *view) healthBefore() []fettlev1alpha1.ConditionBefore {
	all := planner.Before(v.Health.Node, v.Health.Host, v.Gate)
	if !isRepair(v.m) {
		return all
	}
	for i, b := range all {
		isFault := func(m fettlev1alpha1.FaultMatch) bool { return m.Condition == b.Type && m.Status == b.Status }
		if planner.HealthyStatus(b.Type) == "" && slices.ContainsFunc(v.m.Spec.Repair.When, isFault) {
			all[i].Status = string(corev1.ConditionUnknown)
		}
	}
	return all
}
