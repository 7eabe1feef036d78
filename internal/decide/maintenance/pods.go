package maintenance

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/text"
)

// Conditions of a Maintenance that describe its latest drain. Each is True or absent.
const (
	// DrainStarted is written before the first eviction. Its time separates the node's pods from their replacements.
	DrainStarted = "DrainStarted"
	// PodsLeft names the pods that were still on the node when it counted as drained.
	PodsLeft = "PodsLeft"
)

const (
	// stuckAfter is how long after its grace period a pod delays a reboot that may pass it.
	stuckAfter = 5 * time.Minute
	// maxPodsLeft leaves room in a message for a command with the longest node name.
	maxPodsLeft = maxMessage - 350
)

// Eviction returns which pods the drain of a Maintenance removes now.
func Eviction(m *fettlev1alpha1.Maintenance, h faults.Health, now time.Time) eviction.State {
	e := eviction.State{Now: now, NodeDead: h.IsDead(now), Started: drainStart(m)}
	_, reboots := nextReboot(m)
	stuckBefore := h.Unobserved.Ago(now, stuckAfter)
	switch {
	case rebootsAfterTimeout(m, drainClock(m, h, now)):
		e.StuckBefore = now
	case reboots, rebootsOnceEmpty(m) && h.NotReadyBefore(stuckBefore): // nothing but the reboot can end the pods
		e.StuckBefore = stuckBefore
	}
	return e
}

// drainStart returns the time of DrainStarted, or zero if that is absent or from an earlier attempt.
func drainStart(m *fettlev1alpha1.Maintenance) time.Time {
	started := apimeta.FindStatusCondition(m.Status.Conditions, DrainStarted)
	if started == nil {
		return time.Time{}
	}
	if a := Current(m); a != nil && started.LastTransitionTime.Add(time.Second).Before(a.StartTime.Time) {
		return time.Time{}
	}
	return started.LastTransitionTime.Time
}

func hasStartedDrain(m *fettlev1alpha1.Maintenance) bool {
	return apimeta.IsStatusConditionTrue(m.Status.Conditions, DrainStarted)
}

// drainClock returns the part of the planner's input that decides when a drain times out.
func drainClock(m *fettlev1alpha1.Maintenance, h faults.Health, now time.Time) planner.DrainInput {
	in := planner.DrainInput{Now: now, Unobserved: h.Unobserved, Admission: m.Status.Admission}
	if d := m.Spec.DrainConfig; d != nil && d.Timeout != nil {
		in.Timeout = d.Timeout.Duration
		in.OnTimeout = d.OnTimeout
	}
	return in
}

// RecordDrainStart sets DrainStarted.
func RecordDrainStart(m *fettlev1alpha1.Maintenance, pods []corev1.Pod, now time.Time) {
	at := metav1.NewTime(eviction.StartTime(pods, now))
	ForgetDrain(m)
	apimeta.SetStatusCondition(&m.Status.Conditions, metav1.Condition{
		Type: DrainStarted, Status: metav1.ConditionTrue, Reason: string(fettlev1alpha1.MaintenanceDraining), LastTransitionTime: at,
	})
}

// RecordPodsLeft sets or removes PodsLeft. Its reason is StuckTerminating if any pod has that one.
func RecordPodsLeft(m *fettlev1alpha1.Maintenance, left []eviction.Remaining, now time.Time) {
	apimeta.RemoveStatusCondition(&m.Status.Conditions, PodsLeft)
	if len(left) == 0 {
		return
	}
	stuck := slices.IndexFunc(left, func(r eviction.Remaining) bool { return r.Reason == eviction.StuckTerminating })
	apimeta.SetStatusCondition(&m.Status.Conditions, metav1.Condition{
		Type: PodsLeft, Status: metav1.ConditionTrue, Reason: string(left[max(stuck, 0)].Reason),
		Message:            text.Truncate(eviction.Progress{Remaining: left}.Fill(maxPodsLeft), maxMessage),
		LastTransitionTime: metav1.NewTime(now.Truncate(time.Second)),
	})
}

// ForgetDrain removes the conditions of a drain that must start again.
func ForgetDrain(m *fettlev1alpha1.Maintenance) {
	apimeta.RemoveStatusCondition(&m.Status.Conditions, DrainStarted)
	apimeta.RemoveStatusCondition(&m.Status.Conditions, PodsLeft)
}

// DescribePodsLeft names the pods that the drain has left on the node, or returns "".
func DescribePodsLeft(m *fettlev1alpha1.Maintenance) string {
	if c := apimeta.FindStatusCondition(m.Status.Conditions, PodsLeft); c != nil {
		return "pods are still on the node: " + c.Message
	}
	return ""
}

// describeUnendedPods names the pods whose end the drain did not see, as the end of a message. It returns "" if there were none.
func describeUnendedPods(m *fettlev1alpha1.Maintenance) string {
	if !hasLeft(m, eviction.StuckTerminating, eviction.Unconfirmed) {
		return ""
	}
	return "; the drain had left pods: " + apimeta.FindStatusCondition(m.Status.Conditions, PodsLeft).Message
}

// hasLeft reports whether PodsLeft is present with one of the reasons.
func hasLeft(m *fettlev1alpha1.Maintenance, reasons ...eviction.Reason) bool {
	c := apimeta.FindStatusCondition(m.Status.Conditions, PodsLeft)
	return c != nil && slices.Contains(reasons, eviction.Reason(c.Reason))
}

// returnedUndrained reports whether a node reports again after its drain has left pods on it because it was dead.
func (v *view) returnedUndrained() bool {
	return hasLeft(v.m, eviction.Unconfirmed) && !v.Health.IsSilent()
}

// AwaitsProtectedPods reports whether a Maintenance waits for jobs before its drain. During the drain, it is a scheduler's
// PodDisruptionBudget that makes it wait for them, and no selector changes that.
func AwaitsProtectedPods(m *fettlev1alpha1.Maintenance) bool {
	w := m.Status.WaitingFor
	switch {
	case w == nil, hasStartedDrain(m):
		return false
	case w.Reason == planner.NonInterruptPodsRunning:
		return true
	}
	return m.Active() && planner.Reason(w.Reason).KeepsJobs()
}

// AwaitsJobsUnadmitted reports whether a Maintenance is not admitted until the jobs of its node have ended.
func AwaitsJobsUnadmitted(m *fettlev1alpha1.Maintenance, p Permit) bool {
	w := m.Status.WaitingFor
	if w == nil || m.Status.Phase != fettlev1alpha1.MaintenanceWaiting {
		return false
	}
	switch w.Reason {
	case planner.NonInterruptPodsRunning, string(p.KeepsJobs.Reason):
		return m.Spec.WhenIdle || IsUrgentRepair(m) // for other work, jobs only decide the order
	}
	return false
}
