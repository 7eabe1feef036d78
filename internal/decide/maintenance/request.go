package maintenance

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// isRepair reports whether a Maintenance is for a fault that a rule has matched.
func isRepair(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil }

// IsUrgent reports whether a Maintenance ignores windows and freezes.
func IsUrgent(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Urgency == fettlev1alpha1.UrgencyUrgent
}

// IsUrgentRepair reports whether a Maintenance repairs a fault, and is not planned work.
func IsUrgentRepair(m *fettlev1alpha1.Maintenance) bool { return isRepair(m) && IsUrgent(m) }

// AnswersForHarm reports whether a fault soon after a Maintenance counts towards a halt. That holds for planned work, and for requests
// for several nodes.
func AnswersForHarm(m *fettlev1alpha1.Maintenance) bool {
	return !IsUrgent(m) || m.Spec.Bulk && !isRepair(m)
}

// FinishesJobs reports whether a Maintenance is the repair of a fault with which running jobs can finish.
func FinishesJobs(m *fettlev1alpha1.Maintenance) bool {
	return isRepair(m) && m.Spec.Repair.FinishJobs
}

// RankOf returns the rank of a Maintenance until spec.evictAfter.
func RankOf(m *fettlev1alpha1.Maintenance) planner.Rank {
	return planner.RankOf(IsUrgent(m), FinishesJobs(m) || m.Spec.WhenIdle || m.Spec.EvictAfter != nil)
}

// KindOf returns the kind of work that a Maintenance is for the planner's guards.
func KindOf(m *fettlev1alpha1.Maintenance) planner.Kind {
	switch {
	case IsUrgentRepair(m):
		return planner.UrgentRepair
	case IsUrgent(m):
		return planner.UrgentRequest
	case isRepair(m):
		return planner.PlannedRepair
	}
	return planner.PlannedRequest
}

// keepsNodeInService reports whether a Maintenance is a Planned repair that only restarts units. Its node works, so it is
// quarantined only if it has become worse.
func keepsNodeInService(m *fettlev1alpha1.Maintenance) bool {
	if KindOf(m) != planner.PlannedRepair {
		return false
	}
	cordons := func(s fettlev1alpha1.MaintenanceStep) bool { return StepCordons(s.Action()) }
	return !slices.ContainsFunc(m.Spec.Steps, cordons) && !Cordons(m)
}

// isReleased reports whether a user has ended the hold or the quarantine.
func isReleased(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Released || isDeleted(m) }

// skipsVerification reports whether a user has both cancelled and released a Maintenance, which returns its node as it is.
func skipsVerification(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Released && m.Spec.Cancelled
}

func isDeleted(m *fettlev1alpha1.Maintenance) bool { return m.DeletionTimestamp != nil }

// IsCancelled reports whether a user has stopped the Maintenance. Deleting a hold only releases it.
func IsCancelled(m *fettlev1alpha1.Maintenance) bool {
	if m.Spec.Cancelled {
		return true
	}
	return isDeleted(m) && !Holds(m)
}

// isStopping reports whether a cancellation applies. A quarantined node needs the full verification regardless.
func isStopping(m *fettlev1alpha1.Maintenance) bool { return IsCancelled(m) && !m.Finished() }

// IsResumed reports whether a user has ended the halt of a request, or has taken a repair out of its incident.
func IsResumed(m *fettlev1alpha1.Maintenance) bool {
	return m.Annotations[fettlev1alpha1.ResumedAnnotation] == "true"
}

// stoppedBy reports whether Stop has one of the reasons.
func (v *view) stoppedBy(reasons ...planner.Reason) bool {
	return slices.Contains(reasons, v.Stop.Reason)
}

// isCalledOff reports whether a user or a change of the policy has withdrawn the Maintenance.
func (v *view) isCalledOff() bool { return IsCancelled(v.m) || v.stoppedBy(planner.PolicyChanged) }
