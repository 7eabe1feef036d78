package maintenance

import (
	"cmp"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// Reasons of the condition SafeToSwitchOff, besides those of the guards.
const (
	NoPodsRemain   = "NoPodsRemain"
	PodsRemain     = "PodsRemain"
	PodsUnknown    = "PodsUnknown"
	WorkInProgress = "WorkInProgress"
)

// Pods describes the pods of a node in quarantine or on hold.
type Pods struct {
	// Remaining has those that a drain would wait for, and Left those that it would leave.
	Remaining, Left []eviction.Remaining
	// Kept is the wait of the Permit for which pods remain, or zero.
	Kept planner.Wait
}

// isEmpty reports whether a quarantined node is known to have no pod left to drain.
func (v *view) isEmpty() bool { return v.Pods != nil && len(v.Pods.Remaining) == 0 }

// switchOff returns the status, the reason and the message of SafeToSwitchOff.
func (v *view) switchOff() (_ metav1.ConditionStatus, reason, message string) {
	if v.Pods == nil || !v.Cordoned {
		return metav1.ConditionUnknown, PodsUnknown, unknown + "its pods have not been listed since the cordon"
	}
	pods := eviction.Progress{Remaining: slices.Concat(v.Pods.Remaining, v.Pods.Left)}
	pods.Sort()
	switch {
	case !pods.Drained() && v.Health.IsDead(v.Now):
		return metav1.ConditionUnknown, PodsUnknown, unknown + pods.Fill(maxPodsLeft)
	case !pods.Drained():
		return metav1.ConditionFalse, PodsRemain, unsafe + pods.Fill(maxPodsLeft)
	case v.Busy:
		return metav1.ConditionFalse, WorkInProgress, unsafe + otherWork
	case quarantinesUndrained(v.m) && !v.OtherWork && !IsHandedOver(v.m):
		return metav1.ConditionFalse, WorkInProgress, unsafe + "its repair continues on the empty node, unless you put it on hold"
	case Rechecking(v.m) != nil:
		return metav1.ConditionFalse, WorkInProgress, unsafe + "the node is being verified, and takes pods if it passes"
	case v.stoppedBy(planner.OtherController, planner.ControlPlaneBusy):
		return metav1.ConditionFalse, string(v.Stop.Reason), unsafe + v.Stop.Message()
	}
	return metav1.ConditionTrue, NoPodsRemain, SafeMessage
}

// setSafeToSwitchOff sets the condition during a quarantine or a hold, with the rule that keeps its pods, and removes it afterwards.
func (v *view) setSafeToSwitchOff() {
	if !v.m.Quarantines() && !IsOnHold(v.m) {
		apimeta.RemoveStatusCondition(&v.m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
		return
	}
	if v.Pods != nil && v.m.Status.WaitingFor == nil {
		v.waitFor(fettlev1alpha1.MaintenanceQuarantined, string(v.Pods.Kept.Reason), v.Pods.Kept.Message())
	}
	status, reason, message := v.switchOff()
	if status == metav1.ConditionTrue && v.m.Quarantines() {
		v.m.Status.HandoverTime = cmp.Or(v.m.Status.HandoverTime, &v.now)
	}
	v.setSwitchOff(status, reason, message)
}

func (v *view) setSwitchOff(status metav1.ConditionStatus, reason, message string) {
	apimeta.SetStatusCondition(&v.m.Status.Conditions, metav1.Condition{
		Type: fettlev1alpha1.MaintenanceSafeToSwitchOff, Status: status, Reason: reason, Message: text.Truncate(message, maxMessage), LastTransitionTime: v.now,
	})
}

// hasPods reports whether pods are known to run on the node of a quarantine or a hold.
func hasPods(m *fettlev1alpha1.Maintenance) bool {
	c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	return c != nil && c.Reason == PodsRemain
}

// DescribeQuarantine returns the message of the Node's condition. It never calls the node safe, because it stays when the controller stops.
func DescribeQuarantine(m *fettlev1alpha1.Maintenance) string {
	var all []string
	if fault := FaultOf(m); fault != nil && !strings.Contains(m.Status.Message, faults.Describe(fault)) {
		all = append(all, faults.Describe(fault))
	}
	all = append(all, strings.TrimSuffix(m.Status.Message, releaseHint(m)))
	if c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff); c != nil && c.Status != metav1.ConditionTrue {
		all = append(all, c.Message)
	}
	return "Maintenance " + m.Name + ": " + strings.Join(all, "; ") + releaseHint(m)
}

// The message of the condition SafeToSwitchOff starts with one of these.
const (
	safe    = "yes, safe to switch off: "
	unsafe  = "not safe to switch off: "
	unknown = "it is unknown whether the node is safe to switch off: "
)

// SafeMessage is the message of the condition SafeToSwitchOff while that is True.
const SafeMessage = safe + "only pods of DaemonSets, the kubelet and Fettle remain"

const otherWork = "a rollout or another Maintenance works on the node"

// SwitchOffCause returns the message of the condition SafeToSwitchOff without the words that repeat its status.
func SwitchOffCause(message string) string {
	for _, verdict := range []string{safe, unsafe, unknown} {
		message = strings.TrimPrefix(message, verdict)
	}
	return message
}

// IsSafeToSwitchOff reports whether the condition SafeToSwitchOff is True.
func IsSafeToSwitchOff(m *fettlev1alpha1.Maintenance) bool {
	return apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
}

// DoubtSwitchOff sets the condition SafeToSwitchOff, which must exist, to Unknown in a shallow copy of a Maintenance.
func DoubtSwitchOff(m *fettlev1alpha1.Maintenance, cause string) {
	m.Status.Conditions = slices.Clone(m.Status.Conditions)
	c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	c.Status = metav1.ConditionUnknown
	c.Reason = PodsUnknown
	c.Message = unknown + cause
	if IsOnHold(m) { // its message calls the node drained
		m.Status.WaitingFor = &fettlev1alpha1.WaitingFor{Reason: AwaitsRelease, Message: c.Message}
	}
}
