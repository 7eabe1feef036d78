package planner

import (
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Barrier configures the wait for the pods that spec.podNonInterruptLabels protects. The zero value cordons the node
// and waits without a timeout.
type Barrier struct {
	// BeforeCordon keeps the node schedulable during the wait.
	BeforeCordon bool
	// Timeout limits the wait; zero means no limit. OnTimeout is the action on expiry; empty means Wait.
	Timeout   time.Duration
	OnTimeout nodewrightv1alpha1.OnTimeout
}

// hasProtectedPods reports whether protected pods are, or may be, on the node.
func (d *DrainInput) hasProtectedPods() bool {
	return d.Drain == nil && (d.Protected == nil || d.Protected.Left > 0) && !d.protectionExpired()
}

// waitExpired reports whether the wait for protected pods has reached its timeout.
func (d *DrainInput) waitExpired() bool {
	open := d.Admission != nil && d.Admission.Outcome == ""
	return open && d.Barrier.Timeout > 0 && d.waitElapsed() >= d.Barrier.Timeout
}

// protectionExpired reports whether the wait has expired and protected pods are to be drained.
func (d *DrainInput) protectionExpired() bool {
	return d.waitExpired() && d.Barrier.OnTimeout == nodewrightv1alpha1.OnTimeoutDrain
}

// waitFailed reports whether the wait has expired, the last check still found protected pods, and the node keeps its
// admission.
func (d *DrainInput) waitFailed() bool {
	podsFound := d.hasProtectedPods() && d.Protected != nil
	return d.waitExpired() && podsFound && d.Barrier.OnTimeout != nodewrightv1alpha1.OnTimeoutAbort
}

// waitRecorded reports whether the admission shows the wait as in progress. A wait is recorded only if it has a timeout
// or precedes the cordon.
func (d *DrainInput) waitRecorded() bool {
	a := d.Admission
	return d.Barrier.BeforeCordon && !a.Waited || (a.WaitBegan != nil || a.WaitTook != nil) && !d.protectionExpired()
}

// waitForProtected waits for protected pods. It keeps checking for them after they have made the node fail, because the
// node resumes when they finish.
func (d *DrainInput) waitForProtected() nextAction {
	m := nextAction{phase: PhaseProtecting, action: ListProtected}
	p := d.Protected
	if p == nil {
		return m
	}
	m.parked = ParkedForPods
	m.requeueAfter = p.RequeueAfter
	m.reason = NonInterruptPodsRunning
	m.message = p.Message
	m.blocked = p.Blocked
	switch {
	case d.waitExpired():
		then := "the node resumes when they finish: "
		if d.Barrier.OnTimeout == nodewrightv1alpha1.OnTimeoutAbort {
			m.action = Close
			m.outcome = fettlev1alpha1.AdmissionAborted
			m.requeueAfter = 0
			then = "the node is released: "
		}
		m.phase = PhaseFailed
		m.reason = NonInterruptTimeout
		m.message = waitTimeoutMessage + "; " + then + p.Message
	case d.Barrier.Timeout <= 0, d.Paused:
	case d.Admission.WaitBegan == nil:
		m.action = RecordWaitStart
		m.requeueAfter = 0
	default:
		m.requeueAfter = min(m.requeueAfter, d.Barrier.Timeout-d.waitElapsed())
	}
	return m
}

const waitTimeoutMessage = "protected pods did not finish within podNonInterruptConfig.timeout"

// waitsBeforeCordon reports whether the node stays schedulable while its protected pods run.
func (d *DrainInput) waitsBeforeCordon() bool {
	return d.Barrier.BeforeCordon && !d.Admission.Waited && d.Drain == nil
}
