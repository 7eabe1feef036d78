package maintenance

import (
	"cmp"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/progress"
)

// WithProgress returns the next status of a stored Maintenance with its observed generation, and Reconciling or Stalled.
func WithProgress(stored *fettlev1alpha1.Maintenance, s fettlev1alpha1.MaintenanceStatus, now time.Time) fettlev1alpha1.MaintenanceStatus {
	if s.Phase == "" && s.WaitingFor == nil { // the default of the CRD still applies
		return s
	}
	s.Conditions = stateOf(&s).Apply(s.Conditions, stored.Status.Conditions, 0, now)
	// The generation alone is not worth a write during a deletion, or for a stored status without one, which reads as current.
	needsGeneration := stored.Status.ObservedGeneration != 0 && stored.DeletionTimestamp == nil
	if needsGeneration || !equality.Semantic.DeepEqual(s, stored.Status) {
		s.ObservedGeneration = stored.Generation
	}
	return s
}

// stateOf counts a hold, a quarantine that is the only step, and a withdrawn request as done. So is one that release 0.7.0
// has ended for a hold or a quarantine.
func stateOf(s *fettlev1alpha1.MaintenanceStatus) progress.State {
	switch s.Phase {
	case fettlev1alpha1.MaintenanceSucceeded, fettlev1alpha1.MaintenanceSelfHealed, fettlev1alpha1.MaintenanceOnHold:
		return progress.State{}
	case fettlev1alpha1.MaintenanceCancelled, fettlev1alpha1.MaintenanceQuarantined:
		switch s.Reason {
		case Requested, NeedsTechnician, string(planner.PolicyChanged), string(planner.NodeQuarantined), string(planner.NodeOnHold):
			return progress.State{}
		}
		return progress.Failed(string(s.Phase), s.Message)
	default:
		message := ""
		if s.WaitingFor != nil {
			message = s.WaitingFor.Message
		}
		return progress.InProgress(string(cmp.Or(s.Phase, fettlev1alpha1.MaintenanceWaiting)), message)
	}
}
