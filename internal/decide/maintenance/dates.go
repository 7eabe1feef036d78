package maintenance

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsScheduled reports whether a Maintenance waits for spec.notBefore. Other work must then proceed as if it did not exist.
func IsScheduled(m *fettlev1alpha1.Maintenance, now time.Time) bool {
	isEarly := m.Spec.NotBefore != nil && now.Before(m.Spec.NotBefore.Time)
	return isEarly && !m.Finished() && !Acted(m)
}

// ScheduleWait returns the wait of a Maintenance that IsScheduled, or the zero Wait.
func ScheduleWait(m *fettlev1alpha1.Maintenance, now time.Time) planner.Wait {
	if !IsScheduled(m, now) {
		return planner.Wait{}
	}
	return planner.Wait{Reason: planner.Scheduled, Detail: m.Spec.NotBefore.UTC().Format(time.RFC3339)}
}

// DueTime returns from when a Maintenance competes with other work: its creation, or a later spec.notBefore.
func DueTime(m *fettlev1alpha1.Maintenance) time.Time {
	return laterOf(m.CreationTimestamp.Time, m.Spec.NotBefore)
}

// lastDate returns DueTime, or a later spec.evictAfter.
func lastDate(m *fettlev1alpha1.Maintenance) time.Time { return laterOf(DueTime(m), m.Spec.EvictAfter) }

func laterOf(t time.Time, other *metav1.Time) time.Time {
	if other != nil && other.After(t) {
		return other.Time
	}
	return t
}

// IsEvictionDue reports whether spec.evictAfter has come. The Maintenance then protects no pod.
func IsEvictionDue(m *fettlev1alpha1.Maintenance, now time.Time) bool {
	return m.Spec.EvictAfter != nil && !now.Before(m.Spec.EvictAfter.Time)
}

// PlansEviction reports whether a request has spec.evictAfter, and has yet to drain its node.
func PlansEviction(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.EvictAfter != nil && StartsWithDrain(m) && IsPending(m)
}

// IsPending reports whether a Maintenance is still wanted, and has requested no action.
func IsPending(m *fettlev1alpha1.Maintenance) bool {
	return !m.Finished() && !Acted(m) && !m.Spec.Cancelled && !isReleased(m)
}

// AwaitsIdleNode reports whether spec.whenIdle still applies.
func AwaitsIdleNode(m *fettlev1alpha1.Maintenance, now time.Time) bool {
	return m.Spec.WhenIdle && !IsEvictionDue(m, now)
}

// DescribeEviction returns what happens to the protected pods of a Maintenance with spec.evictAfter.
func DescribeEviction(m *fettlev1alpha1.Maintenance) string {
	return "pods that still run are evicted after " + m.Spec.EvictAfter.UTC().Format(time.RFC3339)
}
