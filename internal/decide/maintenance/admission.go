package maintenance

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// awaitAdmission starts a waiting Maintenance once it is admitted, unless it is no longer needed.
func (v *view) awaitAdmission() bool {
	s := &v.m.Status
	s.NodeUID = v.Health.Node.UID
	s.BootID = cmp.Or(s.BootID, bootID(v.Health))
	scheduled := IsScheduled(v.m, v.Now)
	if scheduled { // an earlier boot may lack the update for which the user waits
		s.BootID = ""
	}
	if s.Trigger == nil {
		v.recordTrigger()
	}
	if !isRepair(v.m) && !ClosesEarly(v.m) { // its plan has changed
		s.CloseTime = nil
	}
	v.updateExpiry()
	if v.endBeforeAdmission() {
		return true
	}
	expires := expiry(v.m)
	wait := cmp.Or(ScheduleWait(v.m, v.Now), v.Stop, v.FleetWait(), Precondition(v.m, v.Health), v.Wait)
	mustWait := wait != planner.Wait{}
	switch {
	case v.Granted && !mustWait:
		return v.start()
	case v.Evaluated && mustWait, scheduled: // no pass evaluates a scheduled request
		v.waitForAdmission(wait)
	case v.Maintenance.Status.StartTime == nil: // the next pass decides, so a write now would be wasted
		*s = *v.Maintenance.Status.DeepCopy()
		v.undecided = true
	}
	v.requeueAt(expires)
	if v.fleetStopped() { // its end triggers nothing if the pass has another reason to wait
		v.poll()
	}
	return false
}

// endBeforeAdmission ends a waiting Maintenance that is no longer needed.
func (v *view) endBeforeAdmission() bool {
	releasedHold := v.m.Spec.Released && Holds(v.m)
	switch {
	case v.m.Spec.Cancelled, isDeleted(v.m), releasedHold:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled before it started")
	case v.hasHealed() && !v.faultWasErased():
		return v.finish(fettlev1alpha1.MaintenanceSelfHealed, FaultGone, "the fault ended before the repair started")
	case v.rebootedSinceRequest(firstAction(v.m)):
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, AlreadyRebooted, "the node has rebooted since the request")
	case v.stoppedBy(planner.PolicyChanged):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, string(v.Stop.Reason), v.Stop.Message())
	case isUntestable(v.m, v.Health) && !IsScheduled(v.m, v.Now):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NotTested, v.recordNotTested(CannotTestGPUs(v.Health.Host)))
	case v.hasReached(expiry(v.m)):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Expired, "expired before it could start"+previousWait(v.Maintenance))
	}
	return false
}

func (v *view) waitForAdmission(wait planner.Wait) {
	message := wait.Message()
	switch awaitsJobs := wait.Reason == planner.NonInterruptPodsRunning; {
	case awaitsJobs && v.Evicter != nil:
		message = "the node is broken, so the repair " + v.Evicter.Name + " evicts its jobs"
	case v.m.Spec.EvictAfter != nil && !IsEvictionDue(v.m, v.Now):
		message += "; " + DescribeEviction(v.m)
	}
	if wait.Reason == planner.WindowClosed && !isRepair(v.m) { // it can expire before the window opens
		message += v.describeExpiry()
	} else {
		v.closeNode()
		message += v.describeClosing()
	}
	v.waitFor(fettlev1alpha1.MaintenanceWaiting, string(wait.Reason), message)
}

// start uses the grant, and begins the first step.
func (v *view) start() bool {
	s := &v.m.Status
	s.StartTime = &v.now
	if isRepair(v.m) && v.Restored.IsZero() {
		s.BootID = bootID(v.Health)
	}
	s.Admission = v.newAdmission()
	v.Unready.Record(s.Admission)
	v.Granted = false
	if v.Permit.SkipsSteps && !OnlyQuarantines(v.m) {
		return v.finish(fettlev1alpha1.MaintenanceQuarantined, string(planner.SharedCause), v.m.Spec.Reason+"; the steps are skipped, because they did not cure another node"+sharedCauseNote+releaseHint(v.m))
	}
	return v.beginStep(firstStep(v.m))
}

func (v *view) newAdmission() *fettlev1alpha1.Admission {
	a := &fettlev1alpha1.Admission{NotAfter: metav1.NewTime(v.now.Add(planner.AdmissionTime)), Picked: v.now, Before: v.healthBefore()}
	if RepairOfFault(v.m) == nil || keepsNodeInService(v.m) {
		return a
	}
	if before := planner.HostBefore(a); before != nil && v.Health.OfferedGPUsUntil(v.m.Status.Trigger) {
		before.OfferedGPUs = true
	}
	return a
}

func previousWait(m *fettlev1alpha1.Maintenance) string {
	if w := m.Status.WaitingFor; w != nil {
		return ": " + w.Message
	}
	return ""
}

// Precondition returns why a Maintenance cannot start on a node in this state, or the zero Wait.
func Precondition(m *fettlev1alpha1.Maintenance, h faults.Health) planner.Wait {
	if r := m.Spec.Repair; r != nil && stateOfFault(h, r.When, m.Status.Trigger) == faultUnclear {
		return planner.Wait{Reason: planner.FaultUnclear, Detail: m.Status.Trigger.Check}
	}
	if !h.Reporting && !startsWithoutAgent(m) {
		return planner.Wait{Reason: planner.NoAgent}
	}
	return planner.Wait{}
}

// startsWithoutAgent reports whether a Maintenance may start while the agent is silent. Only the repair of a broken node starts
// without the agent that all its steps need, because it ends in quarantine.
func startsWithoutAgent(m *fettlev1alpha1.Maintenance) bool {
	isBroken := IsUrgentRepair(m) && !FinishesJobs(m)
	needsNoAgent := func(s fettlev1alpha1.MaintenanceStep) bool { return !stepKinds[s.Action()].agent }
	return isBroken || OnlyQuarantines(m) || slices.ContainsFunc(m.Spec.Steps, needsNoAgent)
}
