package maintenance

import (
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// finishWithoutNode ends a Maintenance whose Node does not exist. Managed clusters delete broken nodes, so a deletion after an
// action is a failure unless something else explains it. a is the current attempt, or nil.
func (v *view) finishWithoutNode(a *fettlev1alpha1.Attempt) bool {
	s := &v.m.Status
	switch {
	case s.NodeUID == "":
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, fmt.Sprintf("node %s not found", v.m.Spec.NodeName))
	case hasRequested(a, fettlev1alpha1.StepExternal):
		v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, NodeReplaced, "the Node was deleted during the external step")
	case asksProvider(a):
		v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, NodeReplaced, "the Node was deleted after the request to the provider")
	case IsReplacing(v.m):
		v.endAttempt(fettlev1alpha1.AttemptSucceeded, "")
		return v.finish(fettlev1alpha1.MaintenanceSucceeded, NodeReplaced, "the Node was deleted, so that Karpenter replaces it")
	case !AnswersForNode(v.m):
		return v.finish(fettlev1alpha1.MaintenanceCancelled, NodeGone, "the Node was deleted")
	}
	const message = "the Node was deleted after a step had started"
	v.endAttempt(fettlev1alpha1.AttemptFailed, message)
	return v.finish(fettlev1alpha1.MaintenanceQuarantined, NodeLost, message)
}

// AnswersForNode reports whether the deletion of the Node would count as harm by an active Maintenance.
func AnswersForNode(m *fettlev1alpha1.Maintenance) bool {
	a := Current(m)
	if a == nil || !Acted(m) {
		return false
	}
	return removalOf(m) != nodemeta.UnrelatedRemoval && !explainsDeletion(a)
}

// explainsDeletion reports whether the Node may be deleted as a part of an attempt.
func explainsDeletion(a *fettlev1alpha1.Attempt) bool {
	switch a.Action {
	case fettlev1alpha1.StepReplace, fettlev1alpha1.StepHold:
		return true
	case fettlev1alpha1.StepProvider, fettlev1alpha1.StepExternal:
		return hasActed(a)
	}
	return false
}

func removalOf(m *fettlev1alpha1.Maintenance) nodemeta.Removal {
	switch c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceRemovalAnnounced); {
	case c == nil:
		return nodemeta.NoRemoval
	case c.Status == metav1.ConditionTrue:
		return nodemeta.UnrelatedRemoval
	}
	return nodemeta.RemovalAfterHarm
}

// recordRemovalNotice stores in the status what another tool has announced about the node.
func (v *view) recordRemovalNotice() (due time.Time) {
	s := &v.m.Status
	node := v.Health.Node
	worksOnNode := v.m.Active() && isOwnNode(s, node)
	if !worksOnNode || IsReplacing(v.m) {
		return due
	}
	faulty := slices.ContainsFunc(v.Health.Checks, v.isOtherFault) || v.hasRegressed()
	removal, due := nodemeta.NextRemoval(removalOf(v.m), node, faulty, v.Now)
	c := metav1.Condition{Type: fettlev1alpha1.MaintenanceRemovalAnnounced, Status: metav1.ConditionTrue, Reason: "Tainted", LastTransitionTime: v.now}
	switch removal {
	case nodemeta.NoRemoval:
		apimeta.RemoveStatusCondition(&s.Conditions, c.Type)
		return due
	case nodemeta.RemovalAfterHarm:
		c.Status = metav1.ConditionFalse
		c.Reason = "NodeUnhealthy"
	}
	apimeta.SetStatusCondition(&s.Conditions, c)
	return due
}

// isOtherFault reports whether a check is fatal and is not the one that the current step has yet to repair.
func (v *view) isOtherFault(c fettlev1alpha1.HostCheck) bool {
	expected := isTriggeredBy(v.m, c.Check) && v.m.Status.Phase != fettlev1alpha1.MaintenanceVerifying
	return c.Status == faults.CheckFatal && !expected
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
