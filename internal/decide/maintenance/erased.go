package maintenance

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// OnlyQuarantines reports whether a Maintenance is an urgent repair that runs no step, so that it can share its node with other work.
func OnlyQuarantines(m *fettlev1alpha1.Maintenance) bool {
	return IsUrgentRepair(m) && firstAction(m) == fettlev1alpha1.StepQuarantine
}

// quarantinesAtOnce reports whether a Maintenance only quarantines, and does not let jobs finish.
func quarantinesAtOnce(m *fettlev1alpha1.Maintenance) bool {
	return OnlyQuarantines(m) && !FinishesJobs(m)
}

// faultWasErased reports whether a fault that calls for a quarantine is gone only because of other work or a reboot. A person
// may reboot nodes to end a fault that they share.
func (v *view) faultWasErased() bool {
	switch {
	case !quarantinesAtOnce(v.m):
		return false
	case v.stoppedBy(planner.Storm), isRemembered(v.m), v.isSilenced(): // the end of such a fault is accepted
		return false
	case SeenDuringWork(v.m):
		return true
	}
	return v.rebooted() && !v.endsWithIncident()
}

// endsWithIncident reports whether the end of a shared fault returns the node. It does not if an agent has only forgotten the fault.
func (v *view) endsWithIncident() bool {
	return HasSharedCause(v.m) && !v.faultWasForgotten()
}

// faultWasForgotten reports whether a reboot has hidden a fault that it cannot cure, because the agent does not keep it.
func (v *view) faultWasForgotten() bool {
	fault := FaultOf(v.m)
	if fault == nil || !builtin.Reason(fault.Reason).OutlivesReboot {
		return false
	}
	return v.rebooted() && !isRemembered(v.m)
}

// isRemembered reports whether the agent keeps the fault of a repair across reboots, so that its end is real. Agents that publish
// no class keep none.
func isRemembered(m *fettlev1alpha1.Maintenance) bool {
	faults := savedFaults(m)
	endsWithReboot := func(c fettlev1alpha1.HostCheck) bool {
		return c.Class == "" || !builtin.Reason(c.Reason).OutlivesReboot
	}
	return len(faults) > 0 && !slices.ContainsFunc(faults, endsWithReboot)
}

// SeenDuringWork reports whether other work may have erased the fault of a repair that only quarantines.
func SeenDuringWork(m *fettlev1alpha1.Maintenance) bool {
	return OnlyQuarantines(m) && m.Annotations[fettlev1alpha1.DuringWorkAnnotation] != ""
}

// HasSharedCause reports whether the fault of a repair began on many nodes at once, so that its end returns the node.
func HasSharedCause(m *fettlev1alpha1.Maintenance) bool {
	return isRepair(m) && m.Annotations[fettlev1alpha1.SharedCauseAnnotation] != "" && !SeenDuringWork(m)
}
