package repair

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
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

// readHistory sets the earlier repairs of a candidate. A released quarantine resets the history, and a new part does not have that
// of the old one.
func (e *evaluation) readHistory(c *candidate) {
	for _, m := range e.History[c.node.Node.Name] {
		ofRule := e.isRepairOf(m, c.rule)
		if ofRule {
			c.last = m
		}
		if resetsHistory(m) {
			c.repairs = 0
			c.cure = nil
			continue
		}
		if !e.owns(m) || wasForOldPart(m, c.parts) {
			continue
		}
		if ofRule && hasWorked(m) {
			c.cure = m
		}
		if e.countsForNode(m) && e.isWithin(m.Status.StartTime, e.limits.Within) {
			c.repairs++
		}
	}
}

// hasWorked reports whether a repair has ended its fault, which did not just end by itself.
func hasWorked(m *fettlev1alpha1.Maintenance) bool {
	verified := m.Status.Reason == maintenance.Verified || m.Status.Reason == maintenance.NotTested
	return succeeded(m) && (verified || maintenance.ReplacedByProvider(m))
}

// resetsHistory reports whether a Maintenance shows that a person has fixed or replaced the node.
func resetsHistory(m *fettlev1alpha1.Maintenance) bool {
	switch maintenance.ReleaseReasonOf(m) {
	case fettlev1alpha1.ReleasedByUser, fettlev1alpha1.ReleasedPartReplaced, fettlev1alpha1.ReleasedNodeDeleted:
		return true
	}
	return false
}

// countsForNode reports whether a repair that has started counts against limits.perNode. One whose fault ended by itself does,
// because a fault that keeps returning drains the node each time.
func (e *evaluation) countsForNode(m *fettlev1alpha1.Maintenance) bool {
	if m.Status.Reason == maintenance.DrainTimedOut { // the repair that continues it counts
		return false
	}
	if m.Status.ReleaseReason == fettlev1alpha1.ReleasedSilenced {
		return false
	}
	if maintenance.HasSharedCause(m) && (!succeeded(m) || e.hasMovedOn(IncidentOf(m))) { // the fault was not the node's own
		return false
	}
	calledOff := m.Status.Phase == fettlev1alpha1.MaintenanceCancelled && !maintenance.Acted(m)
	return maintenance.IsUrgent(m) && !calledOff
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

// suppresses reports whether the cancellation of the last repair rules out another one. If that is temporary, it defers the node.
func (e *evaluation) suppresses(c *candidate) bool {
	last := c.last
	if last == nil || last.Status.Phase != fettlev1alpha1.MaintenanceCancelled {
		return false
	}
	defersFor := func(d time.Duration) bool { return e.defers(last.Spec.NodeName, last.Status.EndTime.Add(d)) }
	switch last.Status.Reason {
	case maintenance.Requested:
		return hasSameOnset(last, c.fault) && (maintenance.IsUrgent(last) || defersFor(postponement))
	case maintenance.FaultPersists, maintenance.NotTested:
		return hasSameOnset(last, c.fault) || defersFor(c.probation)
	case maintenance.NotStarted:
		return defersFor(retryDelay)
	}
	return false
}

// awaitsReleaseByAgent reports whether a user has just released the node, and its agent may yet end the remembered fault. If so, it
// defers the node.
func (e *evaluation) awaitsReleaseByAgent(c *candidate) bool {
	if c.last == nil || maintenance.ReleaseReasonOf(c.last) != fettlev1alpha1.ReleasedByUser {
		return false
	}
	remembersFault := len(hoststatus.Releasable(c.node.Host)) > 0
	return remembersFault && e.defers(c.node.Node.Name, c.last.Status.ReleaseTime.Add(releaseDelay))
}
