package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// hasHarmed reports whether the steps, all of which have failed, have left the node worse than they found it. A fault that only
// remains is no harm: many need a part.
func (v *view) hasHarmed() bool {
	switch {
	case !Acted(v.m):
		return false
	case IsUrgentRepair(v.m):
		return v.wentDown() || slices.ContainsFunc(v.Health.Checks, v.isUnrelatedFault)
	}
	in := v.verifyInput()
	in.Problem = ""
	return Current(v.m).Result != fettlev1alpha1.AttemptNotVerified || planner.HealthProblems(in) != ""
}

// wentDown reports whether the kubelet or the agent has stopped reporting since the admission.
func (v *view) wentDown() bool {
	was := func(conditionType string) bool {
		return slices.ContainsFunc(v.m.Status.Admission.Before, func(b fettlev1alpha1.ConditionBefore) bool {
			return b.Type == conditionType && b.Status == string(corev1.ConditionTrue)
		})
	}
	return was(string(corev1.NodeReady)) && !v.Health.ready() || was(fettlev1alpha1.ConditionAgentReady) && !v.Health.Reporting
}

// isUnrelatedFault reports whether a check newly stops jobs, and is not another form of the fault. A GPU that has fallen off the bus
// is often missing after the reboot.
func (v *view) isUnrelatedFault(c fettlev1alpha1.HostCheck) bool {
	before := planner.HostBefore(v.m.Status.Admission)
	if before == nil || !v.Health.Reporting || !planner.StopsJobs(v.Gate, c) || matchesAny(v.m.Spec.Repair.When, &c) {
		return false
	}
	return !slices.ContainsFunc(before.Failing, func(b fettlev1alpha1.FailingCheck) bool {
		isTrigger := v.m.Status.Trigger != nil && v.m.Status.Trigger.Check == b.Check
		sameSubject := b.Check == c.Check || b.Condition != "" && b.Condition == c.Condition
		return b.Check == c.Check && b.Reason == c.Reason || sameSubject && (b.Status == planner.CheckFatal || isTrigger)
	})
}

// recordKnownFaults stores which later faults do not count against planned work.
func (v *view) recordKnownFaults() {
	a := v.m.Status.Admission
	isWatched := Acted(v.m) && !IsUrgent(v.m)
	if isWatched && a != nil && v.Health.Node != nil {
		a.KnownFaults = planner.KnownFaults(a, v.Health.Node, v.Health.Host)
	}
}
