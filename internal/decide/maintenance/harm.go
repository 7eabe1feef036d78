package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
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
	lostKubelet := hadCondition(v.m, string(corev1.NodeReady), corev1.ConditionTrue) && !v.Health.IsReady()
	lostAgent := hadCondition(v.m, fettlev1alpha1.ConditionAgentReady, corev1.ConditionTrue) && !v.Health.Reporting
	return lostKubelet || lostAgent
}

// hadCondition reports whether a condition of the node had a status at the admission.
func hadCondition(m *fettlev1alpha1.Maintenance, conditionType string, status corev1.ConditionStatus) bool {
	return slices.ContainsFunc(m.Status.Admission.Before, func(b fettlev1alpha1.ConditionBefore) bool {
		return b.Type == conditionType && b.Status == string(status)
	})
}

// isUnrelatedFault reports whether a check newly stops jobs, and is not another form of the fault.
func (v *view) isUnrelatedFault(c fettlev1alpha1.HostCheck) bool {
	before := planner.HostBefore(v.m.Status.Admission)
	if before == nil || !v.Health.Reporting {
		return false
	}
	if !planner.StopsJobs(v.Gate, c) || faults.MatchesAny(v.m.Spec.Repair.When, &c) {
		return false
	}
	return !slices.ContainsFunc(before.Failing, func(earlier fettlev1alpha1.FailingCheck) bool { return v.isFormOf(c, earlier) })
}

// isFormOf reports whether a check shows an earlier fault, possibly in another form. A GPU that has fallen off the bus is often
// missing after the reboot.
func (v *view) isFormOf(c fettlev1alpha1.HostCheck, earlier fettlev1alpha1.FailingCheck) bool {
	sameCheck := earlier.Check == c.Check
	sameCondition := earlier.Condition != "" && earlier.Condition == c.Condition
	if earlier.Status == faults.CheckFatal || isTriggeredBy(v.m, earlier.Check) {
		return sameCheck || sameCondition
	}
	return sameCheck && earlier.Reason == c.Reason
}

// recordKnownFaults stores which later faults do not count against work that AnswersForHarm.
func (v *view) recordKnownFaults() {
	a := v.m.Status.Admission
	if a == nil || v.Health.Node == nil {
		return
	}
	if Acted(v.m) && AnswersForHarm(v.m) {
		a.KnownFaults = planner.KnownFaults(a, v.Health.Node, v.Health.Host)
	}
}
