package maintenance

import (
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// nextReboot returns the step of an active Maintenance that reboots the node: the current one, or one of a repair that follows without
// a user.
func nextReboot(m *fettlev1alpha1.Maintenance) (step int, found bool) {
	a := Current(m)
	switch {
	case a == nil:
		return 0, false
	case endsPods(a.Action):
		return int(a.Step), true
	case !isRepair(m), a.Action == fettlev1alpha1.StepHold, hasActed(a):
		return 0, false
	}
	return rebootFrom(m, int(a.Step)+1)
}

// rebootsAfterTimeout reports whether a drain has timed out, and a reboot follows that can end stuck pods.
func rebootsAfterTimeout(m *fettlev1alpha1.Maintenance, clock planner.DrainInput) bool {
	_, reboots := nextReboot(m)
	return reboots && clock.Expired()
}

// LeadsToReboot reports whether the steps of a Maintenance reach a reboot by its agent without a user or another system.
func LeadsToReboot(m *fettlev1alpha1.Maintenance) bool {
	step, _ := rebootFrom(m, firstStep(m))
	return actionAt(m, step) == fettlev1alpha1.StepReboot
}

// rebootFrom returns the first step from an index on that ends all pods, if the steps reach it without a user.
func rebootFrom(m *fettlev1alpha1.Maintenance, first int) (step int, found bool) {
	step = first
	for stepKinds[actionAt(m, step)].agent && !endsPods(actionAt(m, step)) {
		step++
	}
	return step, endsPods(actionAt(m, step))
}

// rebootsOnceEmpty reports whether a repair that reboots the node starts again once that is empty.
func rebootsOnceEmpty(m *fettlev1alpha1.Maintenance) bool {
	reboots := func(s fettlev1alpha1.MaintenanceStep) bool { return endsPods(s.Action()) }
	return Current(m) == nil && AwaitsEmptyNode(m) && slices.ContainsFunc(m.Spec.Steps, reboots)
}

// onlyStuckPodsRemain reports whether the last drain step found nothing but pods that have outlasted their grace period.
func (v *view) onlyStuckPodsRemain() bool {
	return v.Drain != nil && slices.Contains(v.Drain.Blocked, string(eviction.StuckTerminating))
}

// blockedByStuckPods reports whether the node counts as drained only for a reboot, which has not happened and is not this attempt.
func (v *view) blockedByStuckPods(a *fettlev1alpha1.Attempt) bool {
	needsEmptyNode := stepKinds[a.Action].cordons && !endsPods(a.Action)
	if !needsEmptyNode || !hasLeft(v.m, eviction.StuckTerminating) {
		return false
	}
	left := apimeta.FindStatusCondition(v.m.Status.Conditions, PodsLeft)
	hasEndedPods := func(earlier fettlev1alpha1.Attempt) bool {
		return rebootedAfter(v.Health, &earlier) && !earlier.ActionTime.Before(&left.LastTransitionTime)
	}
	return !slices.ContainsFunc(v.m.Status.Attempts, hasEndedPods)
}

// skipToReboot continues with the step that ends the stuck pods. Without one, the drain waits for them again.
func (v *view) skipToReboot() bool {
	if step, found := nextReboot(v.m); found {
		return v.failTo(step, fettlev1alpha1.AttemptTimedOut, DescribePodsLeft(v.m))
	}
	v.waitFor(fettlev1alpha1.MaintenanceDraining, "", "")
	v.step.Drain = planner.Step{Action: planner.RecordUndrained}
	return false
}

// PassesStuckPodsAt returns when a waiting Maintenance stops waiting for pods whose grace period ends at the given time, and
// whether it ever does. graceEnds is zero for pods that are not terminating.
func PassesStuckPodsAt(m *fettlev1alpha1.Maintenance, h faults.Health, graceEnds time.Time) (_ time.Time, passes bool) {
	step, found := rebootFrom(m, firstStep(m))
	reboots := found && (isRepair(m) || step == firstStep(m))
	return h.Unobserved.Deadline(graceEnds, stuckAfter+time.Second), reboots && !graceEnds.IsZero()
}
