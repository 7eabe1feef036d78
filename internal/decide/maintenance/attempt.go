package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

const (
	// quietDrain is how long the status omits the pods that are merely terminating. Each change of that list is a write.
	quietDrain = time.Minute
	// pollInterval is the time between checks of states that trigger no event.
	pollInterval = 5 * time.Second
)

const agentSilentMessage = "the node's agent does not report"

// prepare drains the node and then requests the action of an attempt. It reads the fault again every time.
func (v *view) prepare(a *fettlev1alpha1.Attempt) bool {
	acted, phase := Acted(v.m), fettlev1alpha1.MaintenanceDraining
	if !drains(a.Action, v.Health) || v.m.Status.Admission.Drained {
		phase = fettlev1alpha1.MaintenanceWorking
	}
	stop := v.stopBeforeAction()
	released := a.Action == fettlev1alpha1.StepHold && isReleased(v.m)
	switch {
	case v.endEarly():
		return true
	case released && !acted:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "released before the node was drained")
	case released, IsCancelled(v.m), stop.Reason == planner.PolicyChanged, a.Action == fettlev1alpha1.StepReboot && v.rebootedSinceRequest() && v.rebootAttempts() == 1:
		a.VerifyTime = &v.now
		return true
	case v.mayBeCuredByReboot():
		a.VerifyTime = &v.now
		return true
	case !v.Evaluated:
		v.m.Status.WaitingFor = v.Maintenance.Status.WaitingFor
		return false
	case !acted && (stop != planner.Wait{} || v.fault() == faultUnclear || v.brokeDuringWait()):
		ForgetDrain(v.m)
		return v.returnToWaiting()
	case stop != planner.Wait{}:
		planner.StopClock(v.m.Status.Admission, v.Now, v.Health.Unobserved...)
		v.waitFor(phase, string(stop.Reason), stop.Message())
		return false
	}
	if waits, again := v.drain(a, drains(a.Action, v.Health)); waits {
		return again
	}
	if v.blockedByStuckPods(a) {
		return v.skipToReboot()
	}
	return v.act(a)
}

// stopBeforeAction returns why no action may begin, or the zero Wait.
func (v *view) stopBeforeAction() planner.Wait {
	if Acted(v.m) && (v.Stop.Reason == planner.WindowClosed || v.Stop.Reason == planner.Storm) { // started work runs to its end
		return v.Pause
	}
	return cmp.Or(v.Stop, v.Pause)
}

// brokeDuringWait reports whether hardware has broken while planned work waited for jobs, before it evicted any pod.
func (v *view) brokeDuringWait() bool {
	untouched := !apimeta.IsStatusConditionTrue(v.m.Status.Conditions, DrainStarted) && !v.rebooted()
	return untouched && !IsUrgent(v.m) && !Holds(v.m) && planner.BrokeSince(v.m.Status.Admission, v.Health.Host)
}

// mayBeCuredByReboot reports whether the node of a repair has rebooted before the first action, and no longer shows the fault.
func (v *view) mayBeCuredByReboot() bool {
	first := v.m.Spec.Repair != nil && len(v.m.Status.Attempts) == 1
	return first && v.rebooted() && v.Health.Reporting && v.Health.Match(v.m.Spec.Repair.When) == nil
}

func (v *view) rebootAttempts() (count int) {
	for _, a := range v.m.Status.Attempts {
		if a.Action == fettlev1alpha1.StepReboot {
			count++
		}
	}
	return count
}

// act requests the action of an attempt on a node that is drained as far as necessary. A silent agent gets no plan, because it
// would run the plan on its return, before it reports whether the fault is still there.
func (v *view) act(a *fettlev1alpha1.Attempt) bool {
	kind := stepKinds[a.Action]
	switch {
	case kind.cordons && !v.Cordoned:
		v.waitFor(fettlev1alpha1.MaintenanceDraining, "", "")
		return false
	case v.FleetStop != "":
		v.waitFor(fettlev1alpha1.MaintenanceWorking, string(planner.FleetStopped), v.FleetWait().Message())
		v.requeueAt(v.Now.Add(pollInterval))
		return false
	case stepKinds[a.Action].replaces && v.awaitsKubelet():
		return false
	case IsLateReplacement(v.m, v.Now) && !v.Permit.HourlySlot:
		v.waitFor(fettlev1alpha1.MaintenanceWorking, string(planner.MaxPerHour), "waiting for a slot of limits.maxPerHour")
		return false
	case kind.agent && (!v.Health.Reporting || v.Unreported):
		v.waitFor(fettlev1alpha1.MaintenanceWorking, planner.AgentSilent, agentSilentMessage)
		return v.timeOut(a, v.drainedSince(a), agentSilentMessage)
	}
	if problem := v.unable(a); problem != "" {
		return v.fail(fettlev1alpha1.AttemptFailed, problem)
	}
	v.recordTrigger()
	a.ActionTime, a.BootIDBefore = &v.now, v.Health.bootID()
	return true
}

// timeOut fails an attempt whose time is up.
func (v *view) timeOut(a *fettlev1alpha1.Attempt, since time.Time, state string) bool {
	return v.isOverdue(a, since) && v.fail(fettlev1alpha1.AttemptTimedOut, fmt.Sprintf("not finished within %s: %s", timeoutOf(v.m, a), state))
}

// isOverdue reports whether the time of an attempt is up. It is not while the controller may have a wrong view of the node.
func (v *view) isOverdue(a *fettlev1alpha1.Attempt, since time.Time) bool {
	switch deadline := v.Health.Unobserved.Deadline(since, timeoutOf(v.m, a)); {
	case v.Now.Before(deadline):
		v.requeueAt(deadline)
		return false
	case v.FleetStop != "" || v.m.Active() && !v.Evaluated:
		v.requeueAt(v.Now.Add(pollInterval))
		return false
	}
	return true
}

// awaitAction waits until the action of an attempt has finished.
func (v *view) awaitAction(a *fettlev1alpha1.Attempt) bool {
	p := v.reported()
	done, failure, wait := v.actionState(a, p)
	switch {
	case done:
		a.VerifyTime = &v.now
		return true
	case failure != "":
		return v.fail(fettlev1alpha1.AttemptFailed, failure)
	}
	holds := a.Action == fettlev1alpha1.StepHold
	draining, _ := v.drain(a, holds || p != nil && p.NeedsDrain && !IsCancelled(v.m))
	switch {
	case holds && !draining:
		message := cmp.Or(DescribePodsLeft(v.m), "the node is drained and on hold") + reasons.Plugin.Run("when the work is done", "release "+v.m.Spec.NodeName).Clause()
		v.waitFor(fettlev1alpha1.MaintenanceOnHold, AwaitsRelease, message)
	case !draining:
		v.waitFor(fettlev1alpha1.MaintenanceWorking, wait.Reason, wait.Message)
	}
	return !holds && v.timeOut(a, a.ActionTime.Time, cmp.Or(wait.Message, "the agent has not reported the end of the action"))
}

// actionState returns whether an action has finished, why it has failed, or what it waits for. p is the agent's report, or nil.
func (v *view) actionState(a *fettlev1alpha1.Attempt, p *fettlev1alpha1.WorkProgress) (done bool, failure string, wait fettlev1alpha1.WaitingFor) {
	switch {
	case a.Action == fettlev1alpha1.StepHold:
		return isReleased(v.m) || IsCancelled(v.m), "", wait
	case a.Action == fettlev1alpha1.StepExternal:
		if v.Request.Failed {
			failure = v.Request.Message
		}
		recovered := v.m.Spec.Repair != nil && v.fault() == faultGone && !v.activeTestFailed()
		return v.Request.Succeeded || recovered || IsCancelled(v.m), failure, fettlev1alpha1.WaitingFor{Reason: AwaitsRemediator, Message: v.Request.Message}
	case p != nil && (p.Status == nodewrightv1alpha1.StatusComplete || p.Ended):
		return true, "", wait
	case p != nil && (p.Status == nodewrightv1alpha1.StatusErroring || p.Reason == fettlev1alpha1.ReasonNotCarriedOut):
		return false, cmp.Or(p.Message, p.Reason, "the agent reported a failure"), wait
	case v.Rejected != nil && v.Rejected.Reason == fettlev1alpha1.ReasonUnknownPlanFormat:
		return false, v.Rejected.Message, wait
	case v.Rejected != nil:
		return false, "", *v.Rejected
	case p != nil:
		wait = fettlev1alpha1.WaitingFor{Reason: p.Reason, Message: p.Message}
	}
	if !v.Health.Reporting {
		wait = fettlev1alpha1.WaitingFor{Reason: planner.AgentSilent, Message: agentSilentMessage}
	}
	return false, "", wait
}

// activeTestFailed reports whether the ladder continues because of the active test, which no check shows.
func (v *view) activeTestFailed() bool {
	return slices.ContainsFunc(v.m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool {
		return a.Action == fettlev1alpha1.StepVerifyPackage && a.EndTime != nil
	})
}
