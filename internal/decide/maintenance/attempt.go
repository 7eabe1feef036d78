package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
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
	stop := v.stopBeforeAction()
	released := a.Action == fettlev1alpha1.StepHold && isReleased(v.m)
	switch {
	case v.endEarly():
		return true
	case released && !Acted(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "released before the node was drained")
	case released, v.isCalledOff(), v.rebootHasHappened(a), v.mayBeCuredByReboot():
		a.VerifyTime = &v.now
		return true
	case testsGPUs(a) && v.Health.Reporting && v.unable(a) != "": // also while the drain waits for jobs
		return v.skipGPUTest(a, v.unable(a))
	case !v.Evaluated:
		v.m.Status.WaitingFor = v.Maintenance.Status.WaitingFor
		return false
	case v.losesAdmission(stop):
		ForgetDrain(v.m)
		if stop.Reason == planner.PlaceTaken {
			return v.endTurn()
		}
		return v.returnToWaiting()
	case stop != planner.Wait{}:
		phase := fettlev1alpha1.MaintenanceWorking
		if v.awaitsDrain(a) {
			phase = fettlev1alpha1.MaintenanceDraining
		}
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
	if Acted(v.m) && v.stoppedBy(planner.WindowClosed, planner.Storm) { // started work runs to its end
		return v.Pause
	}
	return cmp.Or(ScheduleWait(v.m, v.Now), v.Stop, v.Pause)
}

// losesAdmission reports whether a Maintenance that has done nothing yet must wait for another admission.
func (v *view) losesAdmission(stop planner.Wait) bool {
	if Acted(v.m) {
		return false
	}
	return stop != planner.Wait{} || v.fault() == faultUnclear || v.brokeDuringWait()
}

// brokeDuringWait reports whether hardware has broken while planned work waited for jobs, before it evicted any pod.
func (v *view) brokeDuringWait() bool {
	if IsUrgent(v.m) || Holds(v.m) {
		return false
	}
	untouched := !hasStartedDrain(v.m) && !v.rebooted()
	return untouched && planner.BrokeSince(v.m.Status.Admission, v.Health.Host)
}

// mayBeCuredByReboot reports whether the node of a repair has rebooted before the first action, and no longer shows the fault.
func (v *view) mayBeCuredByReboot() bool {
	isFirstOfRepair := isRepair(v.m) && len(v.m.Status.Attempts) == 1
	if !isFirstOfRepair || !v.rebooted() {
		return false
	}
	return v.Health.Reporting && v.Health.Match(v.m.Spec.Repair.When) == nil
}

// rebootHasHappened reports whether an attempt is the first reboot of a request, and the node has rebooted without it.
func (v *view) rebootHasHappened(a *fettlev1alpha1.Attempt) bool {
	return v.rebootedSinceRequest(a.Action) && v.rebootAttempts() == 1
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
	case (kind.cordons || testsGPUs(a)) && !v.Cordoned:
		v.waitFor(fettlev1alpha1.MaintenanceDraining, "", "")
		return false
	case v.fleetStopped():
		v.waitFor(fettlev1alpha1.MaintenanceWorking, string(planner.FleetStopped), v.FleetWait().Message())
		v.poll()
		return false
	case kind.replaces && v.awaitsKubelet():
		return false
	case IsLateReplacement(v.m, v.Now) && !v.Permit.HourlySlot:
		v.waitFor(fettlev1alpha1.MaintenanceWorking, string(planner.MaxPerHour), "waiting for a slot of limits.maxPerHour")
		return false
	case kind.agent && !v.agentIsCurrent():
		v.waitFor(fettlev1alpha1.MaintenanceWorking, planner.AgentSilent, agentSilentMessage)
		return v.timeOut(a, v.drainedSince(a), agentSilentMessage)
	}
	if problem := v.unable(a); problem != "" {
		return v.fail(fettlev1alpha1.AttemptFailed, problem)
	}
	v.recordTrigger()
	a.ActionTime = &v.now
	a.BootIDBefore = bootID(v.Health)
	return true
}

// timeOut fails an attempt whose time is up.
func (v *view) timeOut(a *fettlev1alpha1.Attempt, since time.Time, state string) bool {
	if !v.isOverdue(a, since) {
		return false
	}
	return v.fail(fettlev1alpha1.AttemptTimedOut, fmt.Sprintf("not finished within %s: %s", timeoutOf(v.m, a), state))
}

// isOverdue reports whether the time of an attempt is up. It is not while the controller may have a wrong view of the node.
func (v *view) isOverdue(a *fettlev1alpha1.Attempt, since time.Time) bool {
	awaitsPass := v.m.Active() && !v.Evaluated
	switch deadline := v.Health.Unobserved.Deadline(since, timeoutOf(v.m, a)); {
	case v.Now.Before(deadline):
		v.requeueAt(deadline)
		return false
	case v.fleetStopped(), awaitsPass:
		v.poll()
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
		return v.endAction(a, p)
	case failure != "":
		return v.fail(fettlev1alpha1.AttemptFailed, failure)
	case a.Action == fettlev1alpha1.StepHold:
		v.keepOnHold(a)
		return false
	}
	agentNeedsDrain := p != nil && p.NeedsDrain
	if draining, _ := v.drain(a, agentNeedsDrain && !IsCancelled(v.m)); !draining {
		v.waitFor(fettlev1alpha1.MaintenanceWorking, wait.Reason, wait.Message)
	}
	return v.timeOut(a, a.ActionTime.Time, cmp.Or(wait.Message, "the agent has not reported the end of the action"))
}

// actionState returns whether an action has finished, why it has failed, or what it waits for. p is the agent's report, or nil.
func (v *view) actionState(a *fettlev1alpha1.Attempt, p *fettlev1alpha1.WorkProgress) (done bool, failure string, wait fettlev1alpha1.WaitingFor) {
	switch a.Action {
	case fettlev1alpha1.StepHold:
		return isHoldOver(v.m), "", wait
	case fettlev1alpha1.StepExternal:
		return v.requestState()
	}
	if p != nil {
		switch {
		case p.Status == nodewrightv1alpha1.StatusComplete, p.Ended:
			return true, "", wait
		case p.Status == nodewrightv1alpha1.StatusErroring, p.Reason == fettlev1alpha1.ReasonNotCarriedOut:
			return false, cmp.Or(p.Message, p.Reason, "the agent reported a failure"), wait
		}
		wait = fettlev1alpha1.WaitingFor{Reason: p.Reason, Message: p.Message}
	}
	if v.Rejected != nil {
		if v.Rejected.Reason == fettlev1alpha1.ReasonUnknownPlanFormat {
			return false, v.Rejected.Message, fettlev1alpha1.WaitingFor{}
		}
		return false, "", *v.Rejected
	}
	if !v.Health.Reporting {
		wait = fettlev1alpha1.WaitingFor{Reason: planner.AgentSilent, Message: agentSilentMessage}
	}
	return false, "", wait
}

// requestState is actionState for an external step.
func (v *view) requestState() (done bool, failure string, wait fettlev1alpha1.WaitingFor) {
	if v.Request.Failed {
		failure = v.Request.Message
	}
	recovered := v.hasHealed() && !v.activeTestFailed()
	done = v.Request.Succeeded || recovered || IsCancelled(v.m)
	return done, failure, fettlev1alpha1.WaitingFor{Reason: AwaitsRemediator, Message: v.Request.Message}
}

// activeTestFailed reports whether the ladder continues because of an active test, which no check may show.
func (v *view) activeTestFailed() bool {
	return slices.ContainsFunc(v.m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool {
		return v.isFailedTest(&a) && hasEnded(&a) && !a.Passed()
	})
}
