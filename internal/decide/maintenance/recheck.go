package maintenance

import (
	"cmp"
	"fmt"
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// A recheck verifies a quarantined node against the baseline of its admission, and ends the quarantine if the node passes. The
// Maintenance stays finished and Quarantined meanwhile, so the node keeps its cordon and counts against every limit.

// startsRecheck reports whether a quarantined node must be verified now. It is asked again after a recheck has failed, so each of
// its reasons must end with status.recheck.
func (v *view) startsRecheck() bool {
	switch {
	case ReleasePending(v.m):
		return true
	case v.Health.IsUnreachable(), v.Unreported, v.hasFailedSpare():
		return false
	case v.startsAutoRelease():
		return true
	}
	last := v.m.Status.Recheck
	if v.isFailedTest(last) { // no check may show that
		return false
	}
	if FailedWhileAway(v.m) && v.missedReturn(last) {
		return !agentPrecedesBoot(v.Health, lastAttempt(&v.m.Status))
	}
	return v.faultHasEnded() || v.wasFalseAlarm()
}

// missedReturn reports whether no recheck has seen the node since it was away. A release can come too early for that.
func (v *view) missedReturn(last *fettlev1alpha1.Attempt) bool {
	return last == nil || last.NodeAway && v.Health.WasUnreachableSince(last.EndTime.Time)
}

// FailedWhileAway reports whether the steps of a quarantined Maintenance failed while its node was away.
func FailedWhileAway(m *fettlev1alpha1.Maintenance) bool {
	last := lastAttempt(&m.Status)
	return m.Status.Reason == StepsFailed && last != nil && last.NodeAway
}

// faultHasEnded reports whether the node was quarantined for a fault that can end by itself, and now looks healthy. That is one which
// many nodes had, or one that let jobs finish.
func (v *view) faultHasEnded() bool {
	if v.m.Status.Reason == DrainTimedOut || v.activeTestFailed() { // the quarantine has another cause
		return false
	}
	mayEnd := v.endsWithIncident() || v.mildFaultMayEnd()
	return mayEnd && v.looksHealthy()
}

// mildFaultMayEnd reports whether the fault lets jobs finish, and its end would be real. A reboot only erases some such faults, and
// one that keeps returning needs a person.
func (v *view) mildFaultMayEnd() bool {
	s := &v.m.Status
	if !FinishesJobs(v.m) || s.Reason == Relapse || IsHandedOver(v.m) && v.partStillNeedsVisit() {
		return false
	}
	return s.Trigger != nil && s.Trigger.BootID == reportedBoot(v.Health)
}

// partStillNeedsVisit reports whether a part for which the node was quarantined is still failed, although others now do its work.
// The technician may be about to pull it.
func (v *view) partStillNeedsVisit() bool {
	named := triggerOf(v.m).Subjects
	for _, c := range savedFaults(v.m) {
		named = slices.Concat(named, c.Subjects)
	}
	return slices.ContainsFunc(hoststatus.OpenFaults(v.Health.Host), func(f fettlev1alpha1.HostFault) bool {
		return f.Class == fettlev1alpha1.ClassNeedsVisit && slices.Contains(named, f.Part)
	})
}

func (v *view) looksHealthy() bool {
	return v.fault() == faultGone && !v.isWorse()
}

// recordFaultBoot stores the boot in which the node shows a fault that lets jobs finish.
func (v *view) recordFaultBoot() {
	if t := v.m.Status.Trigger; t != nil && FinishesJobs(v.m) && (v.ownFault() != nil || v.partStillNeedsVisit()) {
		t.BootID = reportedBoot(v.Health)
	}
}

// Rechecking returns the attempt that verifies a quarantined node now, or nil.
func Rechecking(m *fettlev1alpha1.Maintenance) *fettlev1alpha1.Attempt {
	if !m.Quarantines() || m.Status.Admission == nil {
		return nil
	}
	if a := m.Status.Recheck; isOpen(a) {
		return a
	}
	return nil
}

// lacksTest reports whether an edit of the policy has removed the active test that a recheck runs.
func lacksTest(m *fettlev1alpha1.Maintenance) bool {
	a := Rechecking(m)
	return isTest(a) && !hasTest(m, a.Action)
}

// HasOtherWork reports whether another Maintenance in a node's history needs the node's agent.
func HasOtherWork(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) bool {
	return slices.ContainsFunc(history, func(other *fettlev1alpha1.Maintenance) bool { return other.UID != m.UID && running(other) != nil })
}

// recheck starts or continues the verification of a quarantined node.
func (v *view) recheck() bool {
	switch admission := v.m.Status.Admission; {
	case admission == nil && ReleasePending(v.m): // a stored quarantine may lack its baseline
		v.m.Status.Admission = v.newAdmission()
		v.m.Status.Admission.ID = string(firstUID(v.m))
		return true
	case admission == nil:
		return false
	case v.OtherWork && ReleasePending(v.m):
		v.abandonRecheck()
		v.waitFor(fettlev1alpha1.MaintenanceQuarantined, planner.AwaitsHealth, "the node is verified when the other work on it has ended")
		return false
	case v.OtherWork, lacksTest(v.m), planner.Uncordoned(admission, v.Health.Node):
		v.abandonRecheck()
		return false
	}
	switch a := Rechecking(v.m); attemptStateOf(a) {
	case preparing:
		return v.startTest(a)
	case acting:
		return v.awaitTest(a)
	case verifying:
		return v.verifyRecheck(a)
	}
	if v.startsRecheck() {
		return v.beginRecheck(fettlev1alpha1.StepVerify)
	}
	return false
}

// beginRecheck starts an attempt under a new admission ID, for which the agent runs its checks again.
func (v *view) beginRecheck(action fettlev1alpha1.StepAction) bool {
	s := &v.m.Status
	s.Recheck = &fettlev1alpha1.Attempt{Action: action, StartTime: v.now}
	if last := lastAttempt(s); last != nil {
		s.Recheck.Step = last.Step
	}
	if action == fettlev1alpha1.StepVerify {
		s.Recheck.VerifyTime = &v.now
	}
	if action == fettlev1alpha1.StepVerifyGPUs {
		s.GPUTest = nil
	}
	s.Admission.ID = fmt.Sprintf("%s-%s-%d", firstUID(v.m), action, v.now.Unix())
	v.Observed = Observed{}
	return true
}

// abandonRecheck drops a recheck without a result, so that it can start again.
func (v *view) abandonRecheck() {
	if Rechecking(v.m) != nil {
		v.m.Status.Recheck = nil
		v.m.Status.Admission.Drained = false
	}
}

// verifyRecheck runs the health gate. As after a step, the soak follows the active test if there is one.
func (v *view) verifyRecheck(a *fettlev1alpha1.Attempt) bool {
	if v.stoppedBy(planner.OtherController) { // its work says nothing about ours
		return v.recheckWaitsFor(v.Stop)
	}
	test := nextTest(v.m, a)
	in := v.gateInput(a, test == "")
	mustEnd := RepairOfFault(v.m) != nil || !v.isServiced()
	if mustEnd && v.fault() != faultGone {
		in.Problem = cmp.Or(in.Problem, v.describeRemaining())
	}
	next := planner.Verify(in)
	switch failure, isOnHost := v.gpuTestFailure(a); {
	case isOnHost:
		return v.failRecheck(fettlev1alpha1.AttemptFailed, failure)
	case next.Action == planner.Close && test != "":
		return v.beginRecheck(test)
	case next.Action == planner.Close:
		v.endRecheck(v.passedResult(a))
		v.m.Status.Message = text.Join("; ", "the node passed its verification during the quarantine", v.describeGPUTest()) + v.describeParts()
		v.endQuarantine(v.releaseReason())
		return false
	case next.Summary.Phase != planner.PhaseFailed && !v.cannotPass(a, in):
	case v.fleetStopped():
		next.RequeueAfter = pollInterval
	case v.isServiced() && v.faultRemains(in):
		return v.failRecheck(fettlev1alpha1.AttemptFailed, describeGateFailure(in))
	default:
		return v.failRecheck(fettlev1alpha1.AttemptNotVerified, describeGateFailure(in))
	}
	v.awaitHealth(fettlev1alpha1.MaintenanceQuarantined, in, next)
	if planner.HealthProblems(in) != "" || !v.hasFirstResults(a) {
		v.poll() // cannotPass has several deadlines
	}
	return false
}

// startTest requests an active test. Only admitted work may evict pods, so a package waits until the node is empty. The load test
// leaves out the GPUs of the pods instead.
func (v *view) startTest(a *fettlev1alpha1.Attempt) bool {
	if problem := v.unable(a); problem != "" {
		return v.failRecheck(fettlev1alpha1.AttemptFailed, problem)
	}
	switch stop := cmp.Or(v.FleetWait(), v.Stop); {
	case stop != planner.Wait{}:
		return v.recheckWaitsFor(stop)
	case !v.agentIsCurrent():
		v.waitFor(fettlev1alpha1.MaintenanceQuarantined, planner.AgentSilent, agentSilentMessage)
		return false
	case testsGPUs(a) && !v.Cordoned:
		v.waitFor(fettlev1alpha1.MaintenanceQuarantined, planner.AwaitsHealth, "the GPUs are tested when the node is cordoned")
		return false
	case testsGPUs(a):
	case !v.isEmpty() || !v.Cordoned:
		v.waitFor(fettlev1alpha1.MaintenanceQuarantined, AwaitsEmpty, "verify.package runs when the node is empty; to evict all pods, including running jobs, run: kubectl drain --ignore-daemonsets "+v.m.Spec.NodeName)
		return false
	default:
		v.m.Status.Admission.Drained = true
	}
	a.ActionTime = &v.now
	a.BootIDBefore = bootID(v.Health)
	return true
}

// PausedBy returns why a policy lets the active test of a recheck wait, or the zero Wait. A halt does not, because the recovery of
// its nodes can end it.
func PausedBy(policy *fettlev1alpha1.RepairPolicy) planner.Wait {
	switch {
	case policy.Spec.Paused:
		return planner.Wait{Reason: planner.PolicyPaused, Detail: policy.Name + " is paused"}
	case cmp.Or(policy.Spec.Mode, fettlev1alpha1.RepairDryRun) == fettlev1alpha1.RepairDryRun:
		return planner.Wait{Reason: planner.PolicyPaused, Detail: policy.Name + " is in dry run"}
	}
	return planner.Wait{}
}

// awaitTest waits until the active test has finished.
func (v *view) awaitTest(a *fettlev1alpha1.Attempt) bool {
	done, failure, wait := v.actionState(a, v.reported())
	switch {
	case done:
		return v.endAction(a, v.reported())
	case failure != "":
		return v.failRecheck(fettlev1alpha1.AttemptFailed, failure)
	case v.isOverdue(a, a.ActionTime.Time):
		return v.failRecheck(fettlev1alpha1.AttemptTimedOut, fmt.Sprintf("not finished within %s", timeoutOf(v.m, a)))
	}
	v.waitFor(fettlev1alpha1.MaintenanceQuarantined, cmp.Or(wait.Reason, planner.AwaitsHealth), cmp.Or(wait.Message, string(a.Action)+" is running"))
	return false
}

func (v *view) recheckWaitsFor(wait planner.Wait) bool {
	v.waitFor(fettlev1alpha1.MaintenanceQuarantined, string(wait.Reason), wait.Message())
	return false
}

// failRecheck leaves the node in quarantine, with the reason.
func (v *view) failRecheck(result, message string) bool {
	if v.skipGPUTest(v.m.Status.Recheck, message) {
		return true
	}
	v.endRecheck(result, message)
	s := &v.m.Status
	s.Message = text.Truncate(fmt.Sprintf("%s during the quarantine: %.550s", s.Recheck.Action, message)+v.describeParts()+releaseHint(v.m), maxMessage)
	s.FailedReleases = max(s.FailedReleases, releaseRequests(v.m))
	return false
}

func (v *view) endRecheck(result, message string) {
	v.recordResult(v.m.Status.Recheck, result, message)
	v.m.Status.Admission.Drained = false
}
