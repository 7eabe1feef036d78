package maintenance

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// IsOnHold reports whether a Maintenance has drained its node and waits for its release.
func IsOnHold(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.Phase == fettlev1alpha1.MaintenanceOnHold && !isHoldOver(m)
}

// HasNewPods reports whether pods have arrived on a node on hold that its drain had emptied.
func HasNewPods(m *fettlev1alpha1.Maintenance) bool { return hasPods(m) && DescribePodsLeft(m) == "" }

// isHoldOver reports whether a user has ended a hold in any way.
func isHoldOver(m *fettlev1alpha1.Maintenance) bool { return isReleased(m) || IsCancelled(m) }

// keepOnHold reports that a hold waits for its release, or drains its node again.
func (v *view) keepOnHold(a *fettlev1alpha1.Attempt) {
	if draining, _ := v.drain(a, true); draining {
		return
	}
	state := "the node is drained and on hold"
	if IsOnHold(v.Maintenance) && v.Pods != nil && !v.isEmpty() { // at the end of the drain, their list can lag
		state = "pods have arrived since the drain: " + eviction.Progress{Remaining: v.Pods.Remaining}.Fill(maxPodsLeft)
	}
	message := cmp.Or(DescribePodsLeft(v.m), state) + reasons.Plugin.Run("when the work is done", "release "+v.m.Spec.NodeName).Clause()
	v.waitFor(fettlev1alpha1.MaintenanceOnHold, AwaitsRelease, message)
}

// mayRunDuringHold reports whether a Maintenance is a requested reboot or load test.
func mayRunDuringHold(m *fettlev1alpha1.Maintenance) bool {
	onlyReboots := len(m.Spec.Steps) == 1 && firstAction(m) == fettlev1alpha1.StepReboot
	return !isRepair(m) && (onlyReboots || OnlyTestsGPUs(m))
}

// EnclosingHold returns the name of the hold in a node's history during which m may run, or "". That is only a reboot or a test that
// was requested for that node after the hold began. Other work would surprise the person who works on the node.
func EnclosingHold(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) string {
	if m.Finished() || !mayRunDuringHold(m) {
		return ""
	}
	at := slices.IndexFunc(history, IsOnHold)
	if at < 0 || !isRequestedDuring(m, history[at]) {
		return ""
	}
	return history[at].Name
}

// EnclosesWork reports whether m is an active hold whose node another Maintenance reboots or tests. The hold does not proceed, even if
// it is released, until that one has ended.
func EnclosesWork(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) bool {
	works := func(other *fettlev1alpha1.Maintenance) bool { return other.Active() && mayRunDuringHold(other) }
	return isAttemptOf(Current(m), fettlev1alpha1.StepHold) && slices.ContainsFunc(history, works)
}

// IsDrained reports whether a Maintenance is active and has drained its node.
func IsDrained(m *fettlev1alpha1.Maintenance) bool {
	return Current(m) != nil && m.Status.Admission.Drained
}

// DuringWork returns the status of a hold that EnclosesWork: its node is not safe to switch off, and must be drained again if an uncordon
// or a restore has undone the drain. changed is false for a hold that has that status.
func DuringWork(hold *fettlev1alpha1.Maintenance, node *corev1.Node, now time.Time) (_ fettlev1alpha1.MaintenanceStatus, changed bool) {
	v := &view{m: hold.DeepCopy(), now: metav1.NewTime(now.Truncate(time.Second))}
	drainsSilently := hold.Status.Phase == fettlev1alpha1.MaintenanceDraining && hold.Status.WaitingFor == nil
	switch {
	case drainsSilently, planner.Uncordoned(hold.Status.Admission, node):
		planner.Undrain(v.m.Status.Admission)
		ForgetDrain(v.m)
		v.waitFor(fettlev1alpha1.MaintenanceDraining, string(planner.MaintenanceOpen), "the hold drains the node again after the reboot or the test")
		v.setConditions()
	case IsSafeToSwitchOff(hold):
		v.setSwitchOff(metav1.ConditionFalse, WorkInProgress, unsafe+otherWork)
	default:
		return hold.Status, false
	}
	return WithProgress(hold, v.m.Status, now), true
}

// AwaitsNewNode reports whether a hold has lost its Node, and waits for another one with the same name.
func AwaitsNewNode(m *fettlev1alpha1.Maintenance) bool {
	return m.Active() && m.Status.NodeUID == "" && Holds(m)
}

// outlivesNode reports whether an attempt is a hold that belongs to the node's name, because reimaging replaces the Node. A repair
// does so only once a person has the node. a may be nil.
func (v *view) outlivesNode(a *fettlev1alpha1.Attempt) bool {
	if isRepair(v.m) {
		return hasRequested(a, fettlev1alpha1.StepHold)
	}
	return isAttemptOf(a, fettlev1alpha1.StepHold)
}

// followName moves a hold to the Node that has its name now, or waits for one. The new Node is drained again, and is compared with
// the health of the old one on release.
func (v *view) followName(a *fettlev1alpha1.Attempt) bool {
	s := &v.m.Status
	node := v.Health.Node
	if node == nil && isHoldOver(v.m) {
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, "the Node was deleted, and the hold ended before it returned")
	}
	planner.Undrain(s.Admission)
	ForgetDrain(v.m)
	a.VerifyTime = nil
	if node == nil {
		s.NodeUID = ""
		v.waitFor(fettlev1alpha1.MaintenanceOnHold, AwaitsNode, "the Node was deleted, and the hold takes the next Node with its name"+
			reasons.Plugin.Run("if none will come", "release maintenance/"+v.m.Name).Clause())
		return false
	}
	s.NodeUID = node.UID
	v.waitFor(fettlev1alpha1.MaintenanceDraining, "", "")
	return false
}
