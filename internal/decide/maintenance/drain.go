package maintenance

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// drain asks the planner for the next step of the drain, and notices a drained node that was uncordoned or is no longer dead.
// waits is false if there is nothing to do.
func (v *view) drain(a *fettlev1alpha1.Attempt, needed bool) (waits, again bool) {
	var next planner.Step
	switch admission := v.m.Status.Admission; {
	case planner.Uncordoned(admission, v.Health.Node):
		next.Action = planner.RecordUndrained
	case !needed:
		return false, false
	case !admission.Drained:
		next = planner.Drain(v.drainInput())
	case v.returnedUndrained():
		next.Action = planner.RecordUndrained
	default:
		return false, false
	}
	if next.Summary.Phase == planner.PhaseFailed && !hasActed(a) {
		return true, v.failDrain(a)
	}
	v.waitForDrain(a, next)
	if next.Action != planner.Close {
		v.step.Drain = next
	}
	return true, false
}

// waitForDrain reports what delays a drain.
func (v *view) waitForDrain(a *fettlev1alpha1.Attempt, next planner.Step) {
	s := next.Summary
	awaitsJobs := s.Reason == planner.NonInterruptPodsRunning && s.Phase == planner.PhaseProtecting
	awaitsPodList := s.Reason == "" && next.Action != planner.RecordDrained
	switch {
	case v.fleetWaits():
		s.Reason = string(v.FleetWait().Reason)
		s.Message = v.FleetWait().Message()
	case isRepair(v.m) && planner.StaysSchedulable(v.Health.Node):
		s.Reason = string(planner.Ignored)
		s.Message = planner.Wait{Reason: planner.Ignored}.Message()
	case awaitsJobs && v.Permit.KeepsJobs != planner.Wait{}:
		s.Reason = string(v.Permit.KeepsJobs.Reason)
		s.Message = v.Permit.KeepsJobs.Message() + "; waiting for " + s.Message
	case s.Reason == planner.Draining && v.Now.Sub(a.StartTime.Time) < quietDrain:
		s.Message = "pods are terminating"
	case awaitsPodList && v.Maintenance.Status.Phase == fettlev1alpha1.MaintenanceDraining:
		v.m.Status.WaitingFor = v.Maintenance.Status.WaitingFor
	}
	v.waitFor(fettlev1alpha1.MaintenanceDraining, s.Reason, s.Message)
}

// awaitsDrain reports whether an attempt needs a drain that has not finished.
func (v *view) awaitsDrain(a *fettlev1alpha1.Attempt) bool {
	return drains(a.Action, v.Health) && !v.m.Status.Admission.Drained
}

func (v *view) drainInput() planner.DrainInput {
	in := drainClock(v.m, v.Health, v.Now)
	in.Drain = v.Drain
	in.Protected = v.Protected
	in.Paused = v.fleetWaits()
	in.Wait = v.DrainWait
	// The next drain step counts stuck pods as gone. The later rounds end within their grace periods, which must not add up to a timeout.
	if rebootsAfterTimeout(v.m, in) && (v.onlyStuckPodsRemain() || v.Drain != nil && v.Drain.InLaterRounds) {
		in.Timeout = 0
	}
	return in
}

// failDrain continues with the next step that needs no drain.
func (v *view) failDrain(a *fettlev1alpha1.Attempt) bool {
	message := "pods did not leave within drainConfig.timeout"
	if v.Drain != nil {
		message += ": " + v.Drain.Message
	}
	if v.m.Spec.DrainConfig.OnTimeout == nodewrightv1alpha1.OnTimeoutAbort && !Acted(v.m) {
		v.endAttempt(fettlev1alpha1.AttemptTimedOut, message)
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NotStarted, v.lastFailure())
	}
	step := int(a.Step) + 1
	for drains(actionAt(v.m, step), v.Health) {
		step++
	}
	return v.failTo(step, fettlev1alpha1.AttemptTimedOut, message)
}

// drainedSince returns when an attempt became ready for its action.
func (v *view) drainedSince(a *fettlev1alpha1.Attempt) time.Time {
	v.setConditions()
	if c := apimeta.FindStatusCondition(v.m.Status.Conditions, fettlev1alpha1.MaintenanceDrained); c.LastTransitionTime.After(a.StartTime.Time) {
		return c.LastTransitionTime.Time
	}
	return a.StartTime.Time
}
