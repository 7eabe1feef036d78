package maintenance

import (
	"cmp"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// RecordedRepairs returns the repairs and quarantines that cordon a node, according to the Node. Only their status is set, and it
// must not be modified.
func RecordedRepairs(node *corev1.Node) (repairs []*fettlev1alpha1.Maintenance) {
	if node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == "" {
		return nil
	}
	for _, e := range entriesOf(node) {
		m := e.object()
		isForFault := m.Status.Trigger != nil || m.Quarantines()
		if isForFault && e.keepsNode() {
			repairs = append(repairs, m)
		}
	}
	return repairs
}

// TakenOutSince returns since when a person has had a node, by a cordon, a hold or a quarantine that is no repair's, or zero. It reads
// only the Node, so that taints can use it before the Maintenances are known.
func TakenOutSince(node *corev1.Node, now time.Time) (since time.Time) {
	if !node.Spec.Unschedulable {
		return since
	}
	if nodemeta.HasForeignCordon(node) {
		return cmp.Or(nodemeta.ForeignCordonTime(node, now), now)
	}
	for _, e := range entriesOf(node) {
		switch m := e.object(); {
		case m.Status.Trigger != nil:
		case m.Quarantines():
			return cmp.Or(m.Status.EndTime, &m.CreationTimestamp).Time
		case m.Active() && len(m.Status.Attempts) > 0 && m.Status.Attempts[0].Action == fettlev1alpha1.StepHold:
			return m.Status.Attempts[0].StartTime.Time
		}
	}
	return since
}
