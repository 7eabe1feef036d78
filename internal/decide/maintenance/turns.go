package maintenance

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// TakesTurns reports whether a Maintenance leaves its slot to other nodes while it waits for jobs. Planned work on many nodes does,
// unless it keeps them for a person.
func TakesTurns(m *fettlev1alpha1.Maintenance) bool {
	if IsUrgent(m) || m.Spec.WhenIdle || Holds(m) {
		return false
	}
	return m.Spec.Bulk || isRepair(m)
}

// endTurn is returnToWaiting after a handover. The withdrawn admission is the place of the Maintenance in the queue.
func (v *view) endTurn() bool {
	was := v.m.Status.Admission
	v.returnToWaiting()
	v.m.Status.Admission = &fettlev1alpha1.Admission{
		ID: was.ID, Picked: was.Picked, NotAfter: metav1.NewTime(v.now.Add(planner.AdmissionTime / 3)), Outcome: fettlev1alpha1.AdmissionWithdrawn,
	}
	return true
}

// hasHadTurn reports whether a waiting Maintenance has left its slot to another node.
func hasHadTurn(m *fettlev1alpha1.Maintenance) bool { return m.Status.Admission != nil }
