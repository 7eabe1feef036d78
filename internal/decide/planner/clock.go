package planner

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/observed"
)

// The elapsed time of a drain is stored in the admission, using the controller's clock, so that the timeout survives a
// leader change. The clock runs only while pods may be evicted, because a paused rollout must not time out. It stops
// when a controller observes the pause. The wait for protected pods is timed in the same way.

// StartClock starts or resumes the drain clock.
func StartClock(a *fettlev1alpha1.Admission, now time.Time) {
	a.DrainBegan = new(metav1.NewTime(now.Truncate(time.Second)))
}

// StartWait starts or resumes the clock of the wait for protected pods.
func StartWait(a *fettlev1alpha1.Admission, now time.Time) {
	a.WaitBegan = new(metav1.NewTime(now.Truncate(time.Second)))
}

// EndWait records that the wait for protected pods is over. If the pods are unprotected because the wait expired, the
// elapsed time is kept as the record of that.
func EndWait(a *fettlev1alpha1.Admission, unprotected bool) {
	if a.Waited = true; !unprotected {
		a.WaitBegan, a.WaitTook = nil, nil
	}
}

// StopClock stops both clocks and records the elapsed times.
func StopClock(a *fettlev1alpha1.Admission, now time.Time, unobserved ...observed.Gap) {
	d := DrainInput{Now: now, Unobserved: unobserved, Admission: a}
	if a.DrainBegan != nil {
		a.DrainBegan, a.DrainTook = nil, &metav1.Duration{Duration: d.drainElapsed().Truncate(time.Second)}
	}
	if a.WaitBegan != nil {
		a.WaitBegan, a.WaitTook = nil, &metav1.Duration{Duration: d.waitElapsed().Truncate(time.Second)}
	}
}

// ClearClock resets the clocks of the wait and the drain.
func ClearClock(a *fettlev1alpha1.Admission) {
	a.WaitBegan, a.WaitTook, a.DrainBegan, a.DrainTook = nil, nil, nil, nil
}

// Undrain records that pods may have been scheduled to a drained node. The wait and the drain restart, both with the
// node cordoned.
func Undrain(a *fettlev1alpha1.Admission) {
	a.Drained, a.Waited = false, true
	ClearClock(a)
}

// drainElapsed returns how long the drain has run.
func (d *DrainInput) drainElapsed() time.Duration {
	return d.elapsed(d.Admission.DrainTook, d.Admission.DrainBegan)
}

// waitElapsed returns how long the wait for protected pods has run.
func (d *DrainInput) waitElapsed() time.Duration {
	return d.elapsed(d.Admission.WaitTook, d.Admission.WaitBegan)
}

// elapsed adds the observed time since began to before. A start in the future counts as zero, because the clock of a previous
// leader may have been ahead.
func (d *DrainInput) elapsed(before *metav1.Duration, began *metav1.Time) time.Duration {
	var sum time.Duration
	if before != nil {
		sum = before.Duration
	}
	if began != nil {
		sum += d.Unobserved.Between(began.Time, d.Now)
	}
	return sum
}
