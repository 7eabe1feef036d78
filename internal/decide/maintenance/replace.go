package maintenance

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Replaces reports whether one of the steps is replace.
func Replaces(steps []fettlev1alpha1.MaintenanceStep) bool {
	return slices.ContainsFunc(steps, func(s fettlev1alpha1.MaintenanceStep) bool { return s.Replace != nil })
}

// MayReplace reports whether one of the steps is replace or provider.
func MayReplace(steps []fettlev1alpha1.MaintenanceStep) bool {
	return slices.ContainsFunc(steps, func(s fettlev1alpha1.MaintenanceStep) bool { return stepKinds[s.Action()].replaces })
}

// ReplacementTime returns when a Maintenance last decided to delete its Node or to ask the provider, or zero if it has not.
func ReplacementTime(m *fettlev1alpha1.Maintenance) time.Time {
	for _, a := range slices.Backward(m.Status.Attempts) {
		if stepKinds[a.Action].replaces && a.ActionTime != nil {
			return a.ActionTime.Time
		}
	}
	return time.Time{}
}

// IsLateReplacement reports whether the current step of a repair is replace or provider, has yet to act, and was admitted too long
// ago to count against limits.maxPerHour.
func IsLateReplacement(m *fettlev1alpha1.Maintenance, now time.Time) bool {
	a := Current(m)
	if a == nil || !isRepair(m) {
		return false
	}
	prepares := stepKinds[a.Action].replaces && !hasActed(a)
	return prepares && now.Sub(m.Status.StartTime.Time) >= time.Hour
}

// DeletionTime returns when the last attempt of a Maintenance decided to delete the Node, or zero if it has not.
func DeletionTime(m *fettlev1alpha1.Maintenance) time.Time {
	if a := lastAttempt(&m.Status); hasRequested(a, fettlev1alpha1.StepReplace) {
		return a.ActionTime.Time
	}
	return time.Time{}
}

// IsReplacing reports whether an active Maintenance may have deleted its Node.
func IsReplacing(m *fettlev1alpha1.Maintenance) bool { return m.Active() && !DeletionTime(m).IsZero() }

// awaitsNodeWrite reports whether the action of the current attempt is the controller's deletion or label of the Node.
func awaitsNodeWrite(m *fettlev1alpha1.Maintenance) bool { return IsReplacing(m) || IsLabeling(m) }

// cannotReplace returns why the Node must not or cannot be deleted or labeled, or "".
func (v *view) cannotReplace(a *fettlev1alpha1.Attempt) string {
	provider := v.m.Spec.Steps[a.Step].Provider
	switch node := v.Health.Node; {
	case provider == nil && !nodemeta.IsReplaceable(node):
		return "nothing would replace the node, because it lacks Karpenter's finalizer " + nodemeta.KarpenterFinalizer
	case node.CreationTimestamp.After(v.m.CreationTimestamp.Time):
		return "the Node was created after the request, so it may be another machine; check it, and request the step again"
	case provider != nil:
		return v.cannotLabel(provider)
	}
	return v.CannotDelete
}

// awaitsKubelet keeps a short outage of the kubelet from ending the jobs of a node that is not drained.
func (v *view) awaitsKubelet() bool {
	dead, _ := v.Health.DeadAt()
	if v.m.Status.Admission.Drained || !v.Now.Before(dead) {
		return false
	}
	v.waitFor(fettlev1alpha1.MaintenanceDraining, AwaitsKubelet, "neither the kubelet nor the agent reports; unless the node recovers, the step runs without a drain at "+dead.UTC().Format(time.RFC3339))
	v.requeueAt(dead)
	return true
}

// awaitNodeWrite calls for the deletion or the label until the Node shows it. The guards apply until then, because an error or a leader change
// can delay it.
func (v *view) awaitNodeWrite(a *fettlev1alpha1.Attempt) bool {
	labels := asksProvider(a)
	written := "deleted"
	if labels {
		written = "labeled"
	}
	switch problem := v.cannotReplace(a); {
	case v.Health.Node.DeletionTimestamp != nil && !labels:
		return v.awaitTermination(a)
	case v.isCalledOff():
		return v.fail(fettlev1alpha1.AttemptStopped, "stopped before the Node was "+written)
	case problem != "":
		return v.fail(fettlev1alpha1.AttemptFailed, problem)
	case v.endEarly():
		return true
	}
	draining, _ := v.drain(a, drains(a.Action, v.Health))
	switch stop := cmp.Or(v.FleetWait(), v.stopBeforeAction()); {
	case draining, v.awaitsKubelet():
	case stop != planner.Wait{}:
		v.waitFor(fettlev1alpha1.MaintenanceWorking, string(stop.Reason), stop.Message())
	case !v.Evaluated, !v.Cordoned:
	case labels:
		v.requestProvider(a)
	default:
		v.waitFor(fettlev1alpha1.MaintenanceWorking, DeletingNode, "deleting the Node")
		v.step.DeletesNode = true
	}
	v.poll()
	return v.timeOut(a, a.ActionTime.Time, "the Node could not be "+written+"; see the controller's log")
}

// awaitTermination waits until a deleted Node disappears. A deletion cannot be undone, so the timeout only frees the slot.
func (v *view) awaitTermination(a *fettlev1alpha1.Attempt) bool {
	limit := timeoutOf(v.m, a)
	if deadline := v.Health.Unobserved.Deadline(a.ActionTime.Time, limit); v.Now.Before(deadline) {
		v.waitFor(fettlev1alpha1.MaintenanceWorking, AwaitsTermination, "the Node is deleted; waiting for Karpenter to terminate the instance")
		v.requeueAt(deadline)
		return false
	}
	return v.finish(fettlev1alpha1.MaintenanceCancelled, StillTerminating, fmt.Sprintf("the Node still exists %s after its deletion; check its finalizers and Karpenter's log", limit))
}

// isSuccessor reports whether the Node exists, and may be the replacement that a restored Maintenance has caused since its backup.
// A Node from the same backup has the record of the Maintenance.
func (v *view) isSuccessor() bool {
	mayHaveReplaced := !v.m.Finished() && MayReplace(v.m.Spec.Steps)
	if !mayHaveReplaced || !isOtherNode(&v.m.Status, v.Health.Node) {
		return false
	}
	return !slices.ContainsFunc(entriesOf(v.Health.Node), func(e nodeEntry) bool { return e.Key == keyOf(v.m) })
}
