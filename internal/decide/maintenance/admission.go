package maintenance

import (
	"cmp"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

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

// Precondition returns why a Maintenance cannot start on a node in this state, or the zero Wait. Only the repair of a broken
// node starts without the agent that all its steps need, because it ends in quarantine.
func Precondition(m *fettlev1alpha1.Maintenance, h Health) planner.Wait {
	if r := m.Spec.Repair; r != nil && h.faultState(r.When, m.Status.Trigger) == faultUnclear {
		return planner.Wait{Reason: planner.FaultUnclear, Detail: m.Status.Trigger.Check}
	}
	withoutAgent := slices.ContainsFunc(m.Spec.Steps, func(s fettlev1alpha1.MaintenanceStep) bool { return !stepKinds[s.Action()].agent })
	if !h.Reporting && !withoutAgent && !OnlyQuarantines(m) && (!IsUrgentRepair(m) || FinishesJobs(m)) {
		return planner.Wait{Reason: planner.NoAgent}
	}
	return planner.Wait{}
}
