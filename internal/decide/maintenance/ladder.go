package maintenance

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// beginStep starts the attempt of a step, or gives up if there is none.
func (v *view) beginStep(step int) bool {
	if action := actionAt(v.m, step); action != fettlev1alpha1.StepQuarantine {
		return v.beginAttempt(step, action)
	}
	s := &v.m.Status
	release := releaseHint(v.m)
	if HasSharedCause(v.m) {
		release = "; other nodes share the fault, and the node is verified when it ends" + release
	}
	switch {
	case len(s.Attempts) == 0 && step > 0:
		return v.finish(fettlev1alpha1.MaintenanceQuarantined, Relapse, v.m.Spec.Reason+release)
	case len(s.Attempts) == 0 && v.m.Spec.Repair != nil:
		return v.finish(fettlev1alpha1.MaintenanceQuarantined, NeedsTechnician, v.m.Spec.Reason+release)
	case len(s.Attempts) == 0:
		return v.finish(fettlev1alpha1.MaintenanceQuarantined, Requested, v.m.Spec.Reason+release)
	case !Acted(v.m) && (!IsUrgentRepair(v.m) || v.Permit.Spared) && !v.harmedByReboot(): // nothing shows that the node is broken
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NotStarted, v.lastFailure())
	case keepsNodeInService(v.m) && planner.HealthProblems(v.verifyInput()) == "":
		return v.finish(fettlev1alpha1.MaintenanceCancelled, FaultPersists, v.lastFailure())
	case v.onlyDrainFailed():
		return v.finish(fettlev1alpha1.MaintenanceQuarantined, DrainTimedOut, v.lastFailure()+"; the node is repaired when it is empty"+release)
	case Current(v.m).NodeAway:
		release = "; the node is verified when it is back" + release
	}
	s.Harmed = v.hasHarmed()
	return v.finish(fettlev1alpha1.MaintenanceQuarantined, StepsFailed, v.lastFailure()+release)
}

func (v *view) lastFailure() string {
	a := Current(v.m)
	return fmt.Sprintf("%s: %.800s", a.Action, a.Message)
}

// beginAttempt starts an attempt under a new admission ID. A node that is drained stays so.
func (v *view) beginAttempt(step int, action fettlev1alpha1.StepAction) bool {
	s := &v.m.Status
	s.Attempts = append(s.Attempts, fettlev1alpha1.Attempt{Step: int32(step), Action: action, StartTime: v.now})
	s.Admission.ID = fmt.Sprintf("%s-%d", firstUID(v.m), len(s.Attempts))
	planner.ClearClock(s.Admission)
	v.Observed = Observed{}
	if problem := v.unable(Current(v.m)); problem != "" {
		return v.fail(fettlev1alpha1.AttemptFailed, problem)
	}
	return true
}

// unable returns why an attempt can never work, so that the node is not drained for it, or "".
func (v *view) unable(a *fettlev1alpha1.Attempt) string {
	if stepKinds[a.Action].agent && v.Health.Agent != nil && !v.Health.RunsSteps() {
		return fmt.Sprintf("the node's agent (version %s) is too old for this step; upgrade it", v.Health.Agent.Version)
	}
	if stepKinds[a.Action].replaces {
		return v.cannotReplace(a)
	}
	if errs := ValidatePackage(field.NewPath(string(a.Action)), packageOf(v.m, a)); len(errs) > 0 {
		return errs.ToAggregate().Error()
	}
	return ""
}

// fail ends the current attempt and continues with the next step.
func (v *view) fail(result, message string) bool {
	return v.failTo(int(Current(v.m).Step)+1, result, message)
}

// failTo ends the current attempt and continues with a later step, unless the Maintenance is no longer needed.
func (v *view) failTo(step int, result, message string) bool {
	if v.defersNextStep() {
		return v.endEarly() || v.waitForResume()
	}
	v.endAttempt(result, message)
	if IsCancelled(v.m) || v.Stop.Reason == planner.PolicyChanged || v.Permit.EndsWithReboot && v.rebooted() {
		step = len(v.m.Spec.Steps)
	}
	return v.endEarly() || v.beginStep(step)
}

// endEarly returns the node to service between two steps if there is no reason for the next one. After an action, the node must be
// no worse than before. A failed active test is a reason by itself.
func (v *view) endEarly() bool {
	tested := slices.ContainsFunc(v.m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool { return a.Action == fettlev1alpha1.StepVerifyPackage })
	acted := Acted(v.m)
	switch {
	case acted && (tested || planner.HealthProblems(v.verifyInput()) != ""), v.harmedByReboot():
		return false
	case IsCancelled(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled")
	case v.m.Spec.Repair != nil && v.fault() == faultGone:
		return v.finish(fettlev1alpha1.MaintenanceSelfHealed, FaultGone, "the fault ended before the next step")
	case v.Stop.Reason == planner.PolicyChanged, acted && v.Stop.Reason == planner.Storm:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, string(v.Stop.Reason), v.Stop.Message())
	}
	return false
}

// harmedByReboot reports whether the node is worse after a reboot, which may have been a crash or a power cycle during the drain.
func (v *view) harmedByReboot() bool {
	return v.rebooted() && planner.HealthProblems(v.verifyInput()) != ""
}

// returnToWaiting returns the slot of a node on which nothing was done. The Maintenance waits for another admission.
func (v *view) returnToWaiting() bool {
	s := &v.m.Status
	s.Phase, s.StartTime, s.Admission, s.Attempts = fettlev1alpha1.MaintenanceWaiting, nil, nil, nil
	v.Granted = false
	return true
}
