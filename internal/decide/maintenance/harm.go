package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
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

// OnlyQuarantines reports whether a Maintenance is an urgent repair that runs no step, so that it can share its node with other work.
func OnlyQuarantines(m *fettlev1alpha1.Maintenance) bool {
	return IsUrgentRepair(m) && firstAction(m) == fettlev1alpha1.StepQuarantine
}

// faultWasErased reports whether a fault that calls for a quarantine is gone only because of other work or a reboot. A person
// may reboot nodes to end a fault that they share.
func (v *view) faultWasErased() bool {
	if !OnlyQuarantines(v.m) || FinishesJobs(v.m) || v.Stop.Reason == planner.Storm || isRemembered(v.m) || v.isSilenced() {
		return false
	}
	return SeenDuringWork(v.m) || v.rebooted() && !v.endsWithIncident()
}

// endsWithIncident reports whether the end of a shared fault returns the node. It does not if an agent has only forgotten the fault.
func (v *view) endsWithIncident() bool {
	fault := FaultOf(v.m)
	forgotten := fault != nil && builtin.Reason(fault.Reason).OutlivesReboot && !isRemembered(v.m) && v.rebooted()
	return HasSharedCause(v.m) && !forgotten
}

// isRemembered reports whether the agent keeps the fault of a repair across reboots, so that its end is real. Agents that publish
// no class keep none.
func isRemembered(m *fettlev1alpha1.Maintenance) bool {
	e := m.Status.Evidence
	return e != nil && len(e.Faults) > 0 && !slices.ContainsFunc(e.Faults, func(c fettlev1alpha1.HostCheck) bool {
		return c.Class == "" || !builtin.Reason(c.Reason).OutlivesReboot
	})
}

// SeenDuringWork reports whether other work may have erased the fault of a repair that only quarantines.
func SeenDuringWork(m *fettlev1alpha1.Maintenance) bool {
	return OnlyQuarantines(m) && m.Annotations[fettlev1alpha1.DuringWorkAnnotation] != ""
}

// HasSharedCause reports whether the fault of a repair began on many nodes at once, so that its end returns the node.
func HasSharedCause(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Annotations[fettlev1alpha1.SharedCauseAnnotation] != "" && !SeenDuringWork(m)
}

// IsResumed reports whether a user has ended the halt of a request, or has taken a repair out of its incident.
func IsResumed(m *fettlev1alpha1.Maintenance) bool {
	return m.Annotations[fettlev1alpha1.ResumedAnnotation] == "true"
}
