package planner

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/observed"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// DrainInput is the input of Drain. The fields that Input has too mean the same.
type DrainInput struct {
	Now        time.Time
	Unobserved observed.Gaps
	// Admission holds the clocks of the wait and the drain.
	Admission        *fettlev1alpha1.Admission
	Drain, Protected *DrainProgress
	Barrier          Barrier
	// Timeout limits the drain; zero means no limit.
	Timeout   time.Duration
	OnTimeout nodewrightv1alpha1.OnTimeout
	// Paused is true while no node may be drained.
	Paused bool
	// Wait is why this node must not be drained once its protected pods have finished, or zero.
	Wait Wait
}

// Drain returns the next step for an admitted node that must be drained. The summary has only the phase, the cordon and
// the reason to wait.
func Drain(d DrainInput) Step {
	m := d.evict()
	d.Paused = d.Paused || m.parked == ParkedForTurn && m.reason != ""
	if d.clockRuns() && d.Paused && !d.drainExpiredUnchecked() {
		m = nextAction{phase: d.phase(), action: RecordClockStop}
	}
	step := d.failIfTimedOut(m).step()
	step.Summary.Cordoned = !d.waitsBeforeCordon()
	step.Unprotected = d.protectionExpired()
	return step
}

// Uncordoned reports whether another client has uncordoned a drained node. The caller must then run RecordUndrained
// before any other action.
func Uncordoned(a *fettlev1alpha1.Admission, node *corev1.Node) bool {
	return a.Drained && node != nil && !nodemeta.IsClosed(node)
}

func (d *DrainInput) phase() Phase {
	if d.hasProtectedPods() {
		return PhaseProtecting
	}
	return PhaseDraining
}

// evict removes the pods of the node after the protected pods have finished.
func (d *DrainInput) evict() nextAction {
	m := nextAction{phase: d.phase(), action: DrainSlice}
	switch last := d.Drain; {
	case d.hasProtectedPods():
		return d.waitForProtected()
	case d.Wait != Wait{}:
		return d.waitForTurn()
	case d.waitRecorded():
		m.action = RecordWaitEnd
	case last == nil:
	case last.Left == 0:
		m.action = RecordDrained
	case d.awaitsJobs() && d.Admission.DrainBegan != nil:
		m.action = RecordClockStop
	case d.Timeout > 0 && d.Admission.DrainBegan == nil && !d.Paused && !d.awaitsJobs():
		m.action = RecordDrainStart
	default:
		m.requeueAfter = last.RequeueAfter
		m.reason = drainReason(last)
		m.message = last.Message
		m.blocked = last.Blocked
		if d.Timeout > 0 && d.Admission.DrainBegan != nil {
			d.applyDrainTimeout(&m)
		}
	}
	return m
}

// awaitsJobs reports whether a scheduler's PodDisruptionBudget keeps a pod until its jobs have finished. As with protected pods, that
// time does not count as part of the drain, unless the user's limit for the wait has passed.
func (d *DrainInput) awaitsJobs() bool {
	return d.Drain != nil && slices.Contains(d.Drain.Blocked, NonInterruptPodsRunning) && !d.protectionExpired()
}

// ResyncInterval is the longest time between two decisions on a node that waits for an event, such as the end of a job. It is less
// than the part of AdmissionTime that remains when a renewal is due.
const ResyncInterval = AdmissionTime / 4

// waitForTurn delays the drain. Turn lasts only until the next pass, so reporting it would waste a write.
func (d *DrainInput) waitForTurn() nextAction {
	m := nextAction{phase: d.phase(), action: ListProtected, requeueAfter: ResyncInterval, parked: ParkedForTurn}
	if d.Wait.Reason != Turn {
		return m.waitingFor(d.Wait)
	}
	return m
}

// minDeleteSlices is the minimum number of drain slices that bypass PodDisruptionBudgets: one to delete the pods and
// one to check what remains.
const minDeleteSlices = 2

// applyDrainTimeout applies drainConfig.onTimeout to m once the drain has timed out.
func (d *DrainInput) applyDrainTimeout(m *nextAction) {
	left := d.Timeout - d.drainElapsed()
	if left <= 0 && d.OnTimeout == nodewrightv1alpha1.OnTimeoutDelete {
		m.action = DeleteSlice
		left += d.Timeout
		if d.Drain.Deletes < minDeleteSlices {
			left = max(left, m.requeueAfter) // even a late pass must check the result of the deletes first
		}
	}
	m.requeueAfter = min(m.requeueAfter, left)
	if left > 0 {
		if d.OnTimeout == nodewrightv1alpha1.OnTimeoutDelete && len(m.blocked) > 0 {
			m.message += "; pods that remain after drainConfig.timeout are deleted"
		}
		return
	}
	m.phase = PhaseFailed
	m.action = NoAction
	m.reason = DrainTimeout
	m.requeueAfter = 0
	then := resetHint
	if d.OnTimeout == nodewrightv1alpha1.OnTimeoutAbort {
		m.action = Close
		m.outcome = fettlev1alpha1.AdmissionAborted
		then = "the node is released"
	}
	m.message = drainTimeoutMessage + then + "; " + m.message
}

// drainTimedOut reports whether the drain timed out with pods remaining and the node keeps its admission. If the pods
// have not been listed yet, only a stopped clock counts: while the clock was running, the pods may have left
// unobserved.
func (d *DrainInput) drainTimedOut() bool {
	if d.Timeout == 0 || d.OnTimeout == nodewrightv1alpha1.OnTimeoutAbort {
		return false
	}
	limit := d.Timeout
	deletes := 0
	if d.OnTimeout == nodewrightv1alpha1.OnTimeoutDelete {
		limit = 2 * limit
		deletes = minDeleteSlices
	}
	switch {
	case d.drainElapsed() < limit:
		return false
	case d.Drain == nil:
		return d.Admission.DrainBegan == nil
	}
	return d.Drain.Left > 0 && d.Drain.Deletes >= deletes
}

// drainExpiredUnchecked reports whether the drain time ran out before this leader listed the pods. It lists them as
// soon as it is allowed to.
func (d *DrainInput) drainExpiredUnchecked() bool {
	return d.Drain == nil && d.Timeout > 0 && d.drainElapsed() >= d.Timeout
}

// drainTimeoutMessage explains a failed drain.
const drainTimeoutMessage = "pods did not leave within drainConfig.timeout; "

// resetHint is the advice for a node that keeps its admission.
var resetHint = reasons.Plugin.Run("raise it, or to start the drain again", "retry").String()

// abortedMessage is the message for a node that was released after a timeout.
var abortedMessage = "pods did not leave in time and the node was released" + reasons.Plugin.Run("when they can leave", "retry").Clause()

// drainReason returns the reason that a drain has not finished. A wait for jobs hides no reason that needs a user.
func drainReason(d *DrainProgress) string {
	blocked := slices.DeleteFunc(slices.Clone(d.Blocked), func(reason string) bool { return reason == NonInterruptPodsRunning })
	switch {
	case d.Detaching:
		return VolumeAttached
	case len(d.Blocked) == 0:
		return Draining
	case len(blocked) == 0:
		return NonInterruptPodsRunning
	case len(blocked) == 1:
		return blocked[0]
	}
	return MultipleCauses
}

// failIfTimedOut marks the node as failed if the wait or the drain has timed out, even if m writes something else.
func (d *DrainInput) failIfTimedOut(m nextAction) nextAction {
	// An agent on hold does not request a drain, and a new leader starts by checking for protected pods.
	undrained := m.phase == PhaseAdmitted || m.phase == PhaseProtecting || m.phase == PhaseDraining
	switch {
	case !undrained || m.action == Close:
		return m
	case d.waitFailed():
		failed := d.waitForProtected()
		failed.action = m.action
		failed.requeueAfter = m.requeueAfter
		return failed
	case !d.drainTimedOut():
		return m
	}
	if m.action == RecordDrainStart || m.action == DrainSlice && d.Drain != nil { // if the pods were not listed yet, list them once
		m.action = NoAction
		m.requeueAfter = 0
	}
	m.phase = PhaseFailed
	m.wait = Wait{}
	m.reason = DrainTimeout
	m.message = drainTimeoutMessage + resetHint
	if d.Drain != nil {
		m.message = m.message + "; " + d.Drain.Message
		m.blocked = d.Drain.Blocked
	}
	return m
}

// clockRuns reports whether the clock of the drain, or of the wait before it, is running.
func (d *DrainInput) clockRuns() bool {
	return (d.Admission.DrainBegan != nil || d.Admission.WaitBegan != nil) && !d.Admission.Drained
}
