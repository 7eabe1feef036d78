package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// verify runs the health gate after the action of an attempt.
func (v *view) verify(a *fettlev1alpha1.Attempt) bool {
	stopped := IsCancelled(v.m) || a.ActionTime == nil && v.Stop.Reason == planner.PolicyChanged
	tests := !stopped && testFollows(v.m, a)
	in := v.gateInput(a, !stopped && !tests)
	if stopped {
		in.Problem = ""
	}
	next := planner.Verify(in)
	switch {
	case next.Action == planner.RecordUndrained:
		v.step.Drain = next
	case v.Stop.Reason == planner.OtherController && !stopped: // its work says nothing about ours
		v.waitFor(fettlev1alpha1.MaintenanceVerifying, string(v.Stop.Reason), v.Stop.Message())
		return false
	case next.Action == planner.Close:
		return v.conclude(a, stopped, tests)
	case next.Summary.Phase != planner.PhaseFailed && (stopped || !v.rebootHasFailed(a, in)), a.Action == fettlev1alpha1.StepHold && !stopped: // a hold never ends by itself
	case v.FleetStop != "" || v.defersNextStep() || !v.Evaluated:
		next.RequeueAfter = pollInterval
	default:
		return v.fail(fettlev1alpha1.AttemptNotVerified, describeGateFailure(in))
	}
	v.awaitHealth(fettlev1alpha1.MaintenanceVerifying, in, next)
	return false
}

// rebootHasFailed reports whether more time would not cure a repair's node: after its reboot it lacks GPUs, or its hardware has had
// the fault again for as long as the rule waits. Drivers and services may need the whole timeout.
func (v *view) rebootHasFailed(a *fettlev1alpha1.Attempt, in planner.VerifyInput) bool {
	rebooted := a.ActionTime != nil && a.BootIDBefore != v.Health.bootID()
	if !IsUrgentRepair(v.m) || !rebooted || v.Unreported || planner.HealthProblems(in) == "" {
		return false
	}
	v.requeueAt(v.Now.Add(pollInterval))
	if !v.hasFirstResults(a) {
		return false
	}
	hardware := v.Health
	hardware.Checks = nil
	for _, c := range v.Health.Checks {
		if builtin.ClassOf(c).OfHardware() && builtin.Reason(c.Reason).Grace == 0 {
			c.Since = *a.VerifyTime
			hardware.Checks = append(hardware.Checks, c)
		}
	}
	fault := hardware.Match(v.m.Spec.Repair.When)
	return in.LostGPUs() || fault != nil && fault.Trigger.Check != "" && (!fault.Due.After(v.Now) || builtin.Reason(fault.Trigger.Reason).Shortage && in.LacksGPUs())
}

// hasFirstResults reports whether the node has been back for long enough to report the results of its checks after an attempt.
func (v *view) hasFirstResults(a *fettlev1alpha1.Attempt) bool {
	settled := v.Now.Add(-firstResultsTime)
	return !a.VerifyTime.After(settled) && !v.Health.awaySince(settled) && !v.awaitsChecks()
}

// testFollows reports whether the active test must run after an attempt.
func testFollows(m *fettlev1alpha1.Maintenance, a *fettlev1alpha1.Attempt) bool {
	return a.Action != fettlev1alpha1.StepVerifyPackage && m.Spec.Verify != nil && m.Spec.Verify.Package != nil
}

// awaitHealth reports a verification that has no result yet.
func (v *view) awaitHealth(phase fettlev1alpha1.MaintenancePhase, in planner.VerifyInput, next planner.Step) {
	s := next.Summary
	if s.Phase == planner.PhaseFailed {
		s.Message = cmp.Or(planner.HealthProblems(in), planner.SoakMessage)
	}
	v.waitFor(phase, planner.AwaitsHealth, s.Message)
	v.step.Recovered = in.Problem == "" && len(in.Regressions()) == 0 && !in.LostGPUOffer()
	v.requeueAt(v.Now.Add(next.RequeueAfter))
}

// conclude ends an attempt whose node has passed the health gate.
func (v *view) conclude(a *fettlev1alpha1.Attempt, stopped, tests bool) bool {
	switch {
	case stopped && IsCancelled(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled; the node is as healthy as before")
	case stopped:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, string(planner.PolicyChanged), v.Stop.Message())
	case v.fault() != faultGone && v.hostLags():
		v.waitFor(fettlev1alpha1.MaintenanceVerifying, planner.AwaitsHealth, "waiting for the agent to update the Host")
		v.step.Recovered = true
		v.step.RequeueAfter = time.Second
		return false
	case v.fault() != faultGone:
		v.step.Recovered = true // a pause must not restart the soak
		message := v.describeRemaining()
		if int(a.Step)+1 < len(v.m.Spec.Steps) {
			return v.fail(fettlev1alpha1.AttemptNotVerified, message)
		}
		v.endAttempt(fettlev1alpha1.AttemptNotVerified, message)
		return v.finish(fettlev1alpha1.MaintenanceCancelled, FaultPersists, message)
	case tests && v.defersNextStep():
		v.step.Recovered = true
		return v.waitForResume()
	}
	v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
	switch {
	case tests:
		return v.beginAttempt(int(a.Step), fettlev1alpha1.StepVerifyPackage)
	case a.ActionTime == nil && v.mayBeCuredByReboot():
		return v.finish(fettlev1alpha1.MaintenanceSelfHealed, FaultGone, "the fault ended with a reboot before the first step")
	case a.ActionTime == nil && a.Action == fettlev1alpha1.StepReboot:
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, AlreadyRebooted, "the node has rebooted since the request")
	}
	result := "the node is no less healthy than before"
	if v.m.Spec.Repair != nil {
		result = "the fault is gone"
	}
	return v.finish(fettlev1alpha1.MaintenanceSucceeded, Verified, fmt.Sprintf("%s worked and %s", actionAt(v.m, int(a.Step)), result))
}

// maxHostLag is how long the Host may show a fault that the agent's report on the attempt no longer has.
const maxHostLag = time.Minute

// hostLags reports whether only the Host still shows the fault, and its update is probably on the way.
func (v *view) hostLags() bool {
	p := v.reported()
	t := v.m.Status.Trigger
	return p != nil && t != nil && t.Check != "" && v.Now.Sub(cmp.Or(v.Recovered, v.Now)) < maxHostLag &&
		!slices.ContainsFunc(p.Failing, func(c fettlev1alpha1.FailingCheck) bool { return c.Check == t.Check })
}
