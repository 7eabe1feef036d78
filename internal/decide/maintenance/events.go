package maintenance

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// Event is a change of a Maintenance that is worth an event on its node.
type Event struct {
	// Type is Normal or Warning.
	Type, Reason, Note string
}

// Reasons of events. They are part of the API, because alerts match on them.
const (
	EventStarted     = "MaintenanceStarted"
	EventStepFailed  = "MaintenanceStepFailed"
	EventFinished    = "MaintenanceFinished"
	EventQuarantined = "NodeQuarantined"
	EventReleased    = "QuarantineReleased"
	EventPartChanged = "PartChanged"
	EventFailedPart  = "FailedPartInstalled"
	EventPodEvicted  = "PodEvicted"
	EventPodHit      = "PodHitByFault"
	EventPodAwaited  = "PodAwaited"
	EventPodSpared   = "EvictionCalledOff"
)

// Events returns the events for the change between two versions of a Maintenance.
func Events(was, is *fettlev1alpha1.Maintenance) []Event {
	var all []Event
	s := &is.Status
	if is.Active() && !was.Active() {
		all = append(all, Event{corev1.EventTypeNormal, EventStarted, is.Spec.Reason})
	}
	for _, a := range EndedAttempts(was, is) {
		if !a.Passed() && a.Result != fettlev1alpha1.AttemptStopped {
			all = append(all, Event{corev1.EventTypeWarning, EventStepFailed, fmt.Sprintf("%s: %s", a.Action, a.Message)})
		}
	}
	isNew := func(c fettlev1alpha1.PartChange) bool {
		return !slices.ContainsFunc(was.Status.ChangedParts, func(known fettlev1alpha1.PartChange) bool { return known.New == c.New })
	}
	if slices.ContainsFunc(s.ChangedParts, isNew) {
		all = append(all, Event{corev1.EventTypeNormal, EventPartChanged, parts.DescribeChanges(s.Evidence, s.ChangedParts)})
	}
	switch {
	case was.Quarantines() && s.ReleaseReason == fettlev1alpha1.ReleasedSilenced:
		all = append(all, Event{corev1.EventTypeNormal, EventReleased, "the quarantine has ended, because its fault is silenced"})
	case was.Quarantines() && Recovered(is):
		all = append(all, Event{corev1.EventTypeNormal, EventReleased, "the quarantine has ended, because the node has recovered"})
	case was.Quarantines() && !is.Quarantines():
		all = append(all, Event{corev1.EventTypeNormal, EventReleased, "the quarantine has ended"})
	case Rechecking(was) != nil && hasEnded(s.Recheck):
		all = append(all, Event{corev1.EventTypeWarning, EventStepFailed, s.Message})
	case was.Finished() || !is.Finished():
	case s.Phase == fettlev1alpha1.MaintenanceQuarantined:
		all = append(all, Event{corev1.EventTypeWarning, EventQuarantined, s.Message})
	case s.Reason == FaultPersists, s.Reason == NotStarted, s.Reason == Expired, s.Reason == StillTerminating:
		all = append(all, Event{corev1.EventTypeWarning, EventFinished, fmt.Sprintf("%s: %s", s.Phase, s.Message)})
	default:
		all = append(all, Event{corev1.EventTypeNormal, EventFinished, fmt.Sprintf("%s: %s", s.Phase, s.Message)})
	}
	return all
}

// EndedAttempts returns the attempts that have ended between two versions of a Maintenance.
func EndedAttempts(was, is *fettlev1alpha1.Maintenance) []fettlev1alpha1.Attempt {
	var ended []fettlev1alpha1.Attempt
	for i, a := range is.Status.Attempts {
		hadEnded := i < len(was.Status.Attempts) && hasEnded(&was.Status.Attempts[i])
		if hasEnded(&a) && !hadEnded {
			ended = append(ended, a)
		}
	}
	return ended
}
