package repair

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

const (
	// retryDelay is the time before a repair that could not start is requested again.
	retryDelay = time.Hour
	// releaseDelay is the time that an agent has to end a remembered fault after a forced release.
	releaseDelay = time.Minute
	// postponement is the time before a cancelled Planned repair is requested again. Its fault may never end by itself, and
	// the node would miss all later updates.
	postponement = 24 * time.Hour
)

// resetsHistory reports whether a Maintenance shows that a person has fixed or replaced the node.
func resetsHistory(m *fettlev1alpha1.Maintenance) bool {
	reason := maintenance.ReleaseReasonOf(m)
	return reason == fettlev1alpha1.ReleasedByUser || reason == fettlev1alpha1.ReleasedPartReplaced || reason == fettlev1alpha1.ReleasedNodeDeleted
}

// countsForNode reports whether a repair that has started counts against limits.perNode. One whose fault ended by itself does,
// because a fault that keeps returning drains the node each time.
func countsForNode(m *fettlev1alpha1.Maintenance) bool {
	if m.Status.Reason == maintenance.DrainTimedOut { // the repair that continues it counts
		return false
	}
	if m.Status.ReleaseReason == fettlev1alpha1.ReleasedSilenced {
		return false
	}
	if maintenance.HasSharedCause(m) { // the fault was not the node's own
		return false
	}
	return maintenance.IsUrgent(m) && (m.Status.Phase != fettlev1alpha1.MaintenanceCancelled || maintenance.Acted(m))
}

// defers reports whether a time is in the future, and records it as the earliest for the node's next repair.
func (e *evaluation) defers(node string, until time.Time) bool {
	if !until.After(e.Now) {
		return false
	}
	e.dueAt(until)
	e.Deferred[node] = until
	return true
}

// suppresses reports whether the end of the last repair rules out another one for a fault.
func (e *evaluation) suppresses(last *fettlev1alpha1.Maintenance, fault *maintenance.Fault, probation time.Duration) bool {
	s := &last.Status
	same := hasSameOnset(last, fault)
	within := func(d time.Duration) bool { return e.defers(last.Spec.NodeName, s.EndTime.Add(d)) }
	if s.Phase != fettlev1alpha1.MaintenanceCancelled {
		return false
	}
	switch s.Reason {
	case maintenance.Requested:
		return same && (maintenance.IsUrgent(last) || within(postponement))
	case maintenance.FaultPersists:
		return same || within(probation)
	case maintenance.NotStarted:
		return within(retryDelay)
	}
	return false
}
