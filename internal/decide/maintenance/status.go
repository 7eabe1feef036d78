package maintenance

import (
	"cmp"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// waitFor sets the phase, and the reason to wait unless it is empty.
func (v *view) waitFor(phase fettlev1alpha1.MaintenancePhase, reason, message string) {
	v.m.Status.Phase = phase
	if reason != "" {
		v.m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: text.Truncate(reason, maxReason), Message: text.Truncate(message, maxMessage)}
	}
}

// finish ends the Maintenance.
func (v *view) finish(phase fettlev1alpha1.MaintenancePhase, reason, message string) bool {
	v.endAttempt(fettlev1alpha1.AttemptStopped, "")
	if phase != fettlev1alpha1.MaintenanceSucceeded {
		v.recordTrigger() // the policy compares later faults with it
	}
	s := &v.m.Status
	s.Phase = phase
	s.Reason = reason
	s.Message = text.Truncate(message+describeUnendedPods(v.m), maxMessage)
	s.EndTime = &v.now
	if phase == fettlev1alpha1.MaintenanceQuarantined { // the node must be no worse than at the admission to return
		s.Admission.ID = cmp.Or(s.Admission.ID, string(firstUID(v.m)))
		s.Admission.Drained = false
		if len(s.Attempts) > 0 { // the release was that of a hold, or came before the failure
			s.FailedReleases = releaseRequests(v.m)
		}
	} else {
		v.dropOtherParts()
		v.recordKnownFaults()
		s.Admission = planner.Remainder(s.Admission) // the gate of waiting Maintenances needs it
	}
	return true
}

// endAttempt records the result of the current attempt, unless it has one.
func (v *view) endAttempt(result, message string) {
	if a := Current(v.m); isOpen(a) {
		v.recordResult(a, result, message)
	}
}

func (v *view) recordResult(a *fettlev1alpha1.Attempt, result, message string) {
	a.EndTime = &v.now
	a.Result = result
	a.Message = text.Truncate(message, maxMessage)
	if v.Health.Node == nil {
		return
	}
	if a.ActionTime != nil {
		a.BootIDAfter = bootID(v.Health)
	}
	switch result {
	case fettlev1alpha1.AttemptTimedOut, fettlev1alpha1.AttemptNotVerified:
		a.NodeAway = v.Health.WasUnreachableSince(v.Now.Add(-firstResultsTime)) || agentPrecedesBoot(v.Health, a)
	case fettlev1alpha1.AttemptFailed:
		a.NodeAway = v.Health.IsUnreachable()
	}
}

// recordDigest stores the image that the agent runs for the current attempt.
func (v *view) recordDigest() {
	a := running(v.m)
	p := v.reported()
	if p == nil || packageOf(v.m, a) == nil {
		return
	}
	for i := range p.Packages {
		if digest := p.Packages[i].Digest; digest != "" && len(digest) <= maxDigest {
			a.Digest = digest
		}
	}
}

// setConditions derives the conditions from the rest of the status.
func (v *view) setConditions() {
	s := &v.m.Status
	if s.Phase == "" {
		return
	}
	drained := s.Admission != nil && s.Admission.Drained
	set := func(conditionType string, isTrue bool) {
		status := metav1.ConditionFalse
		if isTrue {
			status = metav1.ConditionTrue
		}
		apimeta.SetStatusCondition(&s.Conditions, metav1.Condition{Type: conditionType, Status: status, Reason: string(s.Phase), LastTransitionTime: v.now})
	}
	set(fettlev1alpha1.MaintenanceDrained, drained || v.isEmptied())
	set(fettlev1alpha1.MaintenanceFinished, v.m.Finished())
	v.setSafeToSwitchOff()
}
