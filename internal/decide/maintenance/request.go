package maintenance

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsUrgent reports whether a Maintenance ignores windows and freezes.
func IsUrgent(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent
}

// IsUrgentRepair reports whether a Maintenance repairs a fault, and is not planned work.
func IsUrgentRepair(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil && IsUrgent(m) }

// FinishesJobs reports whether a Maintenance is the repair of a fault with which running jobs can finish.
func FinishesJobs(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Spec.Repair.FinishJobs
}

// RankOf returns the rank of a Maintenance.
func RankOf(m *fettlev1alpha1.Maintenance) planner.Rank {
	return planner.RankOf(IsUrgent(m), FinishesJobs(m) || m.Spec.WhenIdle)
}

// KindOf returns the kind of work that a Maintenance is for the planner's guards.
func KindOf(m *fettlev1alpha1.Maintenance) planner.Kind {
	switch {
	case IsUrgentRepair(m):
		return planner.UrgentRepair
	case IsUrgent(m):
		return planner.UrgentRequest
	case m.Spec.Repair != nil:
		return planner.PlannedRepair
	}
	return planner.PlannedRequest
}

// keepsNodeInService reports whether a Maintenance is a Planned repair that only restarts units. Its node works, so it is
// quarantined only if it has become worse.
func keepsNodeInService(m *fettlev1alpha1.Maintenance) bool {
	cordons := func(s fettlev1alpha1.MaintenanceStep) bool { return StepCordons(s.Action()) }
	return KindOf(m) == planner.PlannedRepair && !slices.ContainsFunc(m.Spec.Steps, cordons) && !Cordons(m)
}

// isReleased reports whether a user has ended the hold or the quarantine.
func isReleased(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Released || m.DeletionTimestamp != nil
}

// IsCancelled reports whether a user has stopped the Maintenance. Deleting a hold only releases it.
func IsCancelled(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Cancelled || m.DeletionTimestamp != nil && !Holds(m)
}

// isStopping reports whether a cancellation applies. A quarantined node needs the full verification regardless.
func isStopping(m *fettlev1alpha1.Maintenance) bool { return IsCancelled(m) && !m.Finished() }

// IsResumed reports whether a user has ended the halt of a request, or has taken a repair out of its incident.
func IsResumed(m *fettlev1alpha1.Maintenance) bool {
	return m.Annotations[fettlev1alpha1.ResumedAnnotation] == "true"
}
