package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
	"github.com/fettle-dev/fettle/internal/text"
)

// verification is what follows if the node passes the health gate. The values are in the order of how much is required of the node.
type verification uint8

const (
	// verifiesStop returns the node of a Maintenance that was called off, with or without its fault.
	verifiesStop verification = iota
	// verifiesBeforeTest starts the active test.
	verifiesBeforeTest
	// verifiesResult ends the Maintenance, and so includes the soak.
	verifiesResult
)

func (v *view) verificationOf(a *fettlev1alpha1.Attempt) verification {
	switch {
	case IsCancelled(v.m), v.stoppedBy(planner.PolicyChanged) && !hasActed(a):
		return verifiesStop
	case nextTest(v.m, a) != "":
		return verifiesBeforeTest
	}
	return verifiesResult
}

// verify runs the health gate after the action of an attempt.
func (v *view) verify(a *fettlev1alpha1.Attempt) bool {
	kind := v.verificationOf(a)
	in := v.gateInput(a, kind == verifiesResult)
	if kind == verifiesStop {
		in.Problem = ""
	}
	next := planner.Verify(in)
	switch failure, isOnHost := v.gpuTestFailure(a); {
	case next.Action == planner.RecordUndrained:
		v.step.Drain = next
	case isOnHost && v.Evaluated:
		return v.fail(fettlev1alpha1.AttemptFailed, failure)
	case v.stoppedBy(planner.OtherController) && kind != verifiesStop: // its work says nothing about ours
		v.waitFor(fettlev1alpha1.MaintenanceVerifying, string(v.Stop.Reason), v.Stop.Message())
		return false
	case next.Action == planner.Close:
		return v.conclude(a, kind)
	case v.mayStillPass(a, kind, in, next):
	case v.fleetStopped(), v.defersNextStep(), !v.Evaluated:
		next.RequeueAfter = pollInterval
	default:
		return v.fail(fettlev1alpha1.AttemptNotVerified, describeGateFailure(in))
	}
	v.awaitHealth(fettlev1alpha1.MaintenanceVerifying, in, next)
	return false
}

// mayStillPass reports whether a node that has not passed the health gate gets more time.
func (v *view) mayStillPass(a *fettlev1alpha1.Attempt, kind verification, in planner.VerifyInput, next planner.Step) bool {
	timedOut := next.Summary.Phase == planner.PhaseFailed
	if kind == verifiesStop {
		return !timedOut
	}
	failed := timedOut || v.rebootHasFailed(a, in)
	return !failed || a.Action == fettlev1alpha1.StepHold // a hold never ends by itself
}

// rebootHasFailed reports whether more time would not cure a repair's node: after its reboot it lacks GPUs, or its hardware has had
// the fault again for as long as the rule waits. Drivers and services may need the whole timeout.
func (v *view) rebootHasFailed(a *fettlev1alpha1.Attempt, in planner.VerifyInput) bool {
	repairHasRebooted := IsUrgentRepair(v.m) && rebootedAfter(v.Health, a)
	if !repairHasRebooted || v.Unreported {
		return false
	}
	if planner.HealthProblems(in) == "" {
		return false
	}
	v.poll()
	if !v.hasFirstResults(a) {
		return false
	}
	return in.LostGPUs() || v.hardwareFaultIsBack(a, in)
}

// hardwareFaultIsBack reports whether a check of the hardware has matched the rule for long enough since the verification began.
func (v *view) hardwareFaultIsBack(a *fettlev1alpha1.Attempt, in planner.VerifyInput) bool {
	hardware := v.Health
	hardware.Checks = nil
	for _, c := range v.Health.Checks {
		if builtin.ClassOf(c).OfHardware() && builtin.Reason(c.Reason).Grace == 0 {
			c.Since = *a.VerifyTime
			hardware.Checks = append(hardware.Checks, c)
		}
	}
	fault := hardware.Match(v.m.Spec.Repair.When)
	switch {
	case fault == nil, fault.Trigger.Check == "":
		return false
	case fault.IsDue(v.Now):
		return true
	}
	return builtin.Reason(fault.Trigger.Reason).Shortage && in.LacksGPUs()
}

// hasFirstResults reports whether the node has been back for long enough to report the results of its checks after an attempt.
func (v *view) hasFirstResults(a *fettlev1alpha1.Attempt) bool {
	settled := v.Now.Add(-firstResultsTime)
	return !a.VerifyTime.After(settled) && !v.Health.WasUnreachableSince(settled) && !v.awaitsChecks()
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
func (v *view) conclude(a *fettlev1alpha1.Attempt, kind verification) bool {
	switch {
	case IsCancelled(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled; the node is as healthy as before")
	case kind == verifiesStop:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, string(planner.PolicyChanged), v.Stop.Message())
	case v.fault() != faultGone && !v.endsUntested():
		return v.concludeWithFault(a)
	case kind == verifiesBeforeTest:
		return v.beginTest(a)
	}
	v.endAttempt(v.passedResult(a))
	switch {
	case OnlyTestsGPUs(v.m):
		return v.concludeGPUTest()
	case hasActed(a):
	case v.mayBeCuredByReboot():
		return v.finish(fettlev1alpha1.MaintenanceSelfHealed, FaultGone, "the fault ended with a reboot before the first step")
	case a.Action == fettlev1alpha1.StepReboot:
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, AlreadyRebooted, "the node has rebooted since the request")
	}
	result := "the node is no less healthy than before"
	if isRepair(v.m) {
		result = "the fault is gone"
	}
	reason := Verified
	if v.gpuOutcome() == fettlev1alpha1.GPUNotTested {
		reason = NotTested
	}
	message := fmt.Sprintf("%s worked and %s", actionAt(v.m, int(a.Step)), result)
	return v.finish(fettlev1alpha1.MaintenanceSucceeded, reason, text.Join("; ", message, v.describeGPUTest()))
}

// concludeWithFault ends an attempt whose node has passed the health gate, although its fault remains.
func (v *view) concludeWithFault(a *fettlev1alpha1.Attempt) bool {
	v.step.Recovered = true // a pause must not restart the soak
	if v.hostLags() {
		v.waitFor(fettlev1alpha1.MaintenanceVerifying, planner.AwaitsHealth, "waiting for the agent to update the Host")
		v.step.RequeueAfter = time.Second
		return false
	}
	message := v.describeRemaining()
	if int(a.Step)+1 < len(v.m.Spec.Steps) {
		return v.fail(fettlev1alpha1.AttemptNotVerified, message)
	}
	v.endAttempt(fettlev1alpha1.AttemptNotVerified, message)
	return v.finish(fettlev1alpha1.MaintenanceCancelled, FaultPersists, message)
}

// beginTest continues with the next active test after an attempt that has worked.
func (v *view) beginTest(a *fettlev1alpha1.Attempt) bool {
	if v.defersNextStep() {
		v.step.Recovered = true
		return v.waitForResume()
	}
	v.endAttempt(v.passedResult(a))
	return v.beginAttempt(int(a.Step), nextTest(v.m, a))
}

// maxHostLag is how long the Host may show a fault that the agent's report on the attempt no longer has.
const maxHostLag = time.Minute

// hostLags reports whether only the Host still shows the fault, and its update is probably on the way.
func (v *view) hostLags() bool {
	p := v.reported()
	check := triggerOf(v.m).Check
	if p == nil || check == "" {
		return false
	}
	stillFails := slices.ContainsFunc(p.Failing, func(c fettlev1alpha1.FailingCheck) bool { return c.Check == check })
	lag := v.Now.Sub(cmp.Or(v.Recovered, v.Now))
	return !stillFails && lag < maxHostLag
}

// firstResultsTime is how long a node may need after its return to report on its work and its checks.
const firstResultsTime = time.Minute
