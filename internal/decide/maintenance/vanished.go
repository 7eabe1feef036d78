package maintenance

import (
	"fmt"
	"slices"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// finishWithoutNode ends a Maintenance whose Node does not exist. Managed clusters delete broken nodes, so a deletion after an
// action is a failure unless something else explains it. a is the current attempt, or nil.
func (v *view) finishWithoutNode(a *fettlev1alpha1.Attempt) bool {
	s := &v.m.Status
	announced := apimeta.IsStatusConditionTrue(s.Conditions, fettlev1alpha1.MaintenanceRemovalAnnounced)
	switch {
	case s.NodeUID == "":
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, fmt.Sprintf("node %s not found", v.m.Spec.NodeName))
	case a != nil && a.Action == fettlev1alpha1.StepExternal && a.ActionTime != nil:
		v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, NodeReplaced, "the Node was deleted during the external step")
	case IsReplacing(v.m):
		v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, NodeReplaced, "the Node was deleted, so that Karpenter replaces it")
	case a == nil, a.Action == fettlev1alpha1.StepReplace, !Acted(v.m), Holds(v.m), announced:
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, "the Node was deleted")
	}
	const message = "the Node was deleted after a step had started"
	v.endAttempt(fettlev1alpha1.AttemptFailed, message)
	return v.finish(fettlev1alpha1.MaintenanceQuarantined, NodeLost, message)
}

// recordRemovalNotice stores in the status that a healthy node is about to be removed, because the taint vanishes with the Node.
func (v *view) recordRemovalNotice() {
	s := &v.m.Status
	switch node := v.Health.Node; {
	case !v.m.Active() || node == nil || node.UID != s.NodeUID, IsReplacing(v.m):
	case !nodemeta.RemovalAnnounced(node):
		apimeta.RemoveStatusCondition(&s.Conditions, fettlev1alpha1.MaintenanceRemovalAnnounced)
	case v.Health.ready() && !slices.ContainsFunc(v.Health.Checks, v.isOtherFault) && !v.hasRegressed():
		apimeta.SetStatusCondition(&s.Conditions, metav1.Condition{
			Type: fettlev1alpha1.MaintenanceRemovalAnnounced, Status: metav1.ConditionTrue, Reason: "Tainted", LastTransitionTime: v.now,
		})
	}
}

// isOtherFault reports whether a check is fatal and is not the one that the current step has yet to repair.
func (v *view) isOtherFault(c fettlev1alpha1.HostCheck) bool {
	t := v.m.Status.Trigger
	expected := t != nil && t.Check == c.Check && v.m.Status.Phase != fettlev1alpha1.MaintenanceVerifying
	return c.Status == checkFatal && !expected
}

// DeletedInQuarantine reports whether a quarantine has ended because its Node was deleted. A drain that timed out is no failure, so
// its quarantine does not count.
func DeletedInQuarantine(m *fettlev1alpha1.Maintenance) bool {
	return ReleaseReasonOf(m) == fettlev1alpha1.ReleasedNodeDeleted && m.Status.Reason != DrainTimedOut
}

func (v *view) hasRegressed() bool {
	in := v.verifyInput()
	return in.Admission != nil && len(in.Regressions()) > 0
}
