package maintenance

import (
	"cmp"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxReason, maxMessage and maxDigest are the limits of the CRD.
const maxReason, maxMessage, maxDigest = 64, 1024, 135

// Input is the input of Next.
type Input struct {
	Now         time.Time
	Maintenance *fettlev1alpha1.Maintenance
	// Health.Node is nil if the node does not exist.
	Health Health
	// Cordoned is true once the node is cordoned for this Maintenance.
	Cordoned bool

	// Evaluated is true once a planning pass has seen the Maintenance. Granted is true if the pass has admitted it. Otherwise Wait
	// is why not.
	Evaluated, Granted bool
	Wait               planner.Wait
	// Stop is why no step may begin: the state of the policy, a closed window, or another controller.
	Stop planner.Wait
	// Permit is valid if Evaluated is true.
	Permit Permit
	// DrainWait is planner.DrainInput.Wait.
	DrainWait planner.Wait
	// OverBudget is true if the pass has let the repair start although the budget is spent.
	OverBudget bool
	// Restored is when a restore created the object, or zero.
	Restored time.Time
	// FleetStop is why no node may be disrupted, or empty.
	FleetStop string
	// Pause is the wait of a fleet-wide pause, or zero.
	Pause planner.Wait
	// Frozen is true while a freeze covers the node.
	Frozen bool
	// CannotDelete is why the controller cannot delete Nodes, or empty.
	CannotDelete string
	// ProviderKeys are the Node labels and annotations that a provider step may set.
	ProviderKeys []string
	// Foreign is planner.Node.Foreign, which another reason can hide in Stop.
	Foreign string
	// Gate is the health gate of the FleetPolicy, or nil.
	Gate *fettlev1alpha1.HealthGate
	// Unready has the objects of the health gate that are not ready.
	Unready planner.Unready

	// Progress is the agent's report on the entry for Maintenances, or nil. It may be about an earlier attempt.
	Progress *fettlev1alpha1.WorkProgress
	// Rejected is why the plan cannot be written or the agent cannot run it, or nil.
	Rejected *fettlev1alpha1.WaitingFor
	// Unreported is true if the agent has reported work from a boot for which it has not reported health yet.
	Unreported bool

	// OtherWork is true if a rollout or another Maintenance works on a quarantined node. Busy leaves out a hold, which runs nothing.
	OtherWork, Busy bool
	// Superseded is the result of IsSuperseded.
	Superseded bool
	// Pods and Hardware describe a quarantined node. Each is nil if it is not known.
	Pods     *Pods
	Hardware *fettlev1alpha1.HostHardware
	// AutoRelease is that of the policy which has quarantined the node.
	AutoRelease bool
	Observed
}

// Observed is what the caller has observed during the current attempt. Losing it only causes a delay.
type Observed struct {
	// Drain and Protected are the results of the last drain step; see planner.Input.
	Drain, Protected *planner.DrainProgress
	// Recovered is since when Step.Recovered has been true. Zero means now.
	Recovered time.Time
	// Request is the state of the external request.
	Request Request
}

// Request is the state of the request to a remediator.
type Request struct {
	// Succeeded and Failed are the remediator's result. Failed is also true if the request cannot be made.
	Succeeded, Failed bool
	// Message names the request, or explains the failure.
	Message string
}

// Step is the result of Next.
type Step struct {
	// Status is the status that the Maintenance must have. The caller must write it before it acts on it.
	Status fettlev1alpha1.MaintenanceStatus
	// Drain is the planner's next action for the drain, or NoAction.
	Drain planner.Step
	// DeletesNode is true if the step replace must delete the Node now.
	DeletesNode bool
	// Label has the changes to the Node that a provider step must make now.
	Label nodemeta.Decision
	// Recovered is true during the verification while the checks have run again and the fault is gone.
	Recovered bool
	// RequeueAfter is when to call Next again if nothing changes; zero means never.
	RequeueAfter time.Duration
}

// Next returns the status that a Maintenance must have now, and what to do for its drain.
func Next(in Input) Step {
	v := &view{Input: in, m: in.Maintenance.DeepCopy(), now: metav1.NewTime(in.Now.Truncate(time.Second))}
	v.recordDigest()
	removalDue := v.recordRemovalNotice()
	v.restartTimeoutAfterPause()
	v.restartGateAfterOtherController()
	for again := true; again; { // every round that asks for another one moves forward on the ladder
		v.step, v.m.Status.WaitingFor = Step{Drain: planner.Step{Action: planner.NoAction}}, nil
		v.catchUp()
		again = v.decide()
	}
	v.requeueAt(removalDue)
	if v.OverBudget && v.m.Status.StartTime != nil {
		v.m.Status.OverBudget = true
	}
	v.setConditions()
	v.step.Status = WithProgress(in.Maintenance, v.m.Status, in.Now)
	return v.step
}

// view is one call to Next. Its methods that return a bool report whether they have changed the state, so that decide must run
// again.
type view struct {
	Input
	// m is a copy of the Maintenance with the new status.
	m    *fettlev1alpha1.Maintenance
	now  metav1.Time
	step Step
}

func (v *view) decide() bool {
	s, node := &v.m.Status, v.Health.Node
	nodeGone := node == nil || s.NodeUID != "" && s.NodeUID != node.UID
	a := Current(v.m)
	switch {
	case v.m.Finished():
		return v.m.Quarantines() && v.continueQuarantine(nodeGone)
	case (nodeGone || AwaitsNewNode(v.m)) && v.outlivesNode(a):
		return v.followName(a)
	case nodeGone:
		return v.finishWithoutNode(a)
	case a == nil:
		return v.awaitAdmission()
	case v.m.Spec.Cancelled && v.m.Spec.Released:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled and released without verification")
	case a.VerifyTime != nil:
		return v.verify(a)
	case v.recordLabel(a), IsWithProvider(v.m):
		return v.awaitProvider(a)
	case IsReplacing(v.m), IsLabeling(v.m):
		return v.awaitNodeWrite(a)
	case a.ActionTime != nil:
		return v.awaitAction(a)
	}
	return v.prepare(a)
}

// awaitAdmission starts a waiting Maintenance once it is admitted, unless it is no longer needed.
func (v *view) awaitAdmission() bool {
	s := &v.m.Status
	s.NodeUID, s.BootID = v.Health.Node.UID, cmp.Or(s.BootID, v.Health.bootID())
	if s.Trigger == nil {
		v.recordTrigger()
	}
	v.updateExpiry()
	expires := expiry(v.m)
	wait := cmp.Or(v.Stop, v.FleetWait(), Precondition(v.m, v.Health), v.Wait)
	switch {
	case v.m.Spec.Cancelled, v.m.DeletionTimestamp != nil, v.m.Spec.Released && Holds(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Requested, "cancelled before it started")
	case v.fault() == faultGone && v.m.Spec.Repair != nil && !v.faultWasErased():
		return v.finish(fettlev1alpha1.MaintenanceSelfHealed, FaultGone, "the fault ended before the repair started")
	case firstAction(v.m) == fettlev1alpha1.StepReboot && v.rebootedSinceRequest():
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, AlreadyRebooted, "the node has rebooted since the request")
	case v.Stop.Reason == planner.PolicyChanged, v.Stop.Reason == planner.NodeQuarantined:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, string(v.Stop.Reason), v.Stop.Message())
	case !expires.IsZero() && !v.Now.Before(expires):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, Expired, "expired before it could start"+previousWait(v.Maintenance))
	case v.Granted && wait == planner.Wait{}:
		s.StartTime = &v.now
		if v.m.Spec.Repair != nil && v.Restored.IsZero() {
			s.BootID = v.Health.bootID()
		}
		s.Admission = v.newAdmission()
		v.Unready.Record(s.Admission)
		v.Granted = false
		if v.Permit.SkipsSteps && !OnlyQuarantines(v.m) {
			return v.finish(fettlev1alpha1.MaintenanceQuarantined, string(planner.SharedCause), v.m.Spec.Reason+"; other nodes share that, no step has cured it, and this one is verified when it ends"+releaseHint(v.m))
		}
		return v.beginStep(firstStep(v.m))
	case v.Evaluated && wait.Reason == planner.WindowClosed && v.m.Spec.Repair == nil: // it can expire before the window opens
		v.waitFor(fettlev1alpha1.MaintenanceWaiting, string(wait.Reason), wait.Message()+describeExpiry(expires))
	case v.Evaluated && wait != planner.Wait{}:
		v.closeNode()
		v.waitFor(fettlev1alpha1.MaintenanceWaiting, string(wait.Reason), wait.Message())
	case v.Maintenance.Status.StartTime == nil: // the next pass decides, so a write now would be wasted
		*s = *v.Maintenance.Status.DeepCopy()
	}
	v.requeueAt(expires)
	if v.FleetStop != "" { // its end triggers nothing if the pass has another reason to wait
		v.requeueAt(v.Now.Add(pollInterval))
	}
	return false
}

func (v *view) newAdmission() *fettlev1alpha1.Admission {
	a := &fettlev1alpha1.Admission{NotAfter: metav1.NewTime(v.now.Add(planner.AdmissionTime)), Picked: v.now, Before: v.healthBefore()}
	if before := planner.HostBefore(a); before != nil && RepairOfFault(v.m) != nil && !keepsNodeInService(v.m) {
		before.OfferedGPUs = before.OfferedGPUs || v.Health.offeredGPUsUntil(v.m.Status.Trigger)
	}
	return a
}

func previousWait(m *fettlev1alpha1.Maintenance) string {
	if w := m.Status.WaitingFor; w != nil {
		return ": " + w.Message
	}
	return ""
}

// FleetWait returns why no node may be disrupted, or the zero Wait.
func (in *Input) FleetWait() planner.Wait {
	if in.Pause != (planner.Wait{}) || in.FleetStop == "" {
		return in.Pause
	}
	return planner.Wait{Reason: planner.FleetStopped, Detail: in.FleetStop}
}

// rebootedSinceRequest reports whether a requested reboot is no longer needed. For a repair, only the fault decides that.
func (v *view) rebootedSinceRequest() bool {
	return v.m.Spec.Repair == nil && v.rebooted()
}

// rebooted reports whether the node has rebooted since a user's request, or since the admission of a repair.
func (v *view) rebooted() bool {
	was := v.m.Status.BootID
	is := v.Health.bootID()
	return was != "" && is != "" && was != is
}

// fault reads the fault of a repair again. A Maintenance without one has faultGone.
func (v *view) fault() faultState {
	r := v.m.Spec.Repair
	if r == nil {
		return faultGone
	}
	h := v.Health
	if p := v.reported(); p != nil && len(p.Failing) > 0 {
		h.Checks = append([]fettlev1alpha1.HostCheck(nil), h.Checks...)
		for _, c := range p.Failing {
			h.Checks = append(h.Checks, c.HostCheck())
		}
	}
	return h.faultState(r.When, v.m.Status.Trigger)
}

// recordTrigger stores the present form of the fault, if it matches.
func (v *view) recordTrigger() {
	r := v.m.Spec.Repair
	if r == nil || v.Health.Node == nil {
		return
	}
	if f := v.Health.Match(r.When); f != nil {
		f.Trigger.Policy, f.Trigger.Rule = r.Policy, r.Rule
		v.m.Status.Trigger = &f.Trigger
		v.recordFaultBoot()
	}
}

// reported returns the agent's report on the current attempt, or nil.
func (v *view) reported() *fettlev1alpha1.WorkProgress {
	if p, a := v.Progress, v.m.Status.Admission; p != nil && a != nil && string(p.UID) == a.ID && p.AdmissionID == a.ID {
		return p
	}
	return nil
}

// recordDigest stores the image that the agent runs for the current attempt.
func (v *view) recordDigest() {
	a := running(v.m)
	p := v.reported()
	if a == nil || p == nil || packageOf(v.m, a) == nil {
		return
	}
	for i := range p.Packages {
		if digest := p.Packages[i].Digest; digest != "" && len(digest) <= maxDigest {
			a.Digest = digest
		}
	}
}

// waitFor sets the phase, and the reason to wait unless it is empty.
func (v *view) waitFor(phase fettlev1alpha1.MaintenancePhase, reason, message string) {
	if v.m.Status.Phase = phase; reason != "" {
		v.m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: text.Truncate(reason, maxReason), Message: text.Truncate(message, maxMessage)}
	}
}

func (v *view) requeueAt(at time.Time) {
	if after := at.Sub(v.Now); after > 0 && (v.step.RequeueAfter == 0 || after < v.step.RequeueAfter) {
		v.step.RequeueAfter = after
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
	if a := Current(v.m); a != nil && a.EndTime == nil {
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
		a.BootIDAfter = v.Health.bootID()
	}
	switch result {
	case fettlev1alpha1.AttemptTimedOut, fettlev1alpha1.AttemptNotVerified:
		a.NodeAway = v.Health.awaySince(v.Now.Add(-firstResultsTime)) || v.Health.agentPrecedesBoot(a)
	case fettlev1alpha1.AttemptFailed:
		a.NodeAway = v.Health.away()
	}
}

// setConditions derives the conditions from the rest of the status.
func (v *view) setConditions() {
	s := &v.m.Status
	if s.Phase == "" {
		return
	}
	drained := s.Admission != nil && s.Admission.Drained
	for _, c := range []struct {
		name  string
		holds bool
	}{{fettlev1alpha1.MaintenanceDrained, drained || v.isEmptied()}, {fettlev1alpha1.MaintenanceFinished, v.m.Finished()}} {
		status := metav1.ConditionFalse
		if c.holds {
			status = metav1.ConditionTrue
		}
		apimeta.SetStatusCondition(&s.Conditions, metav1.Condition{Type: c.name, Status: status, Reason: string(s.Phase), LastTransitionTime: v.now})
	}
	v.setSafeToSwitchOff()
}
