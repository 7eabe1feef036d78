package maintenance

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// RecordedRepairs returns the repairs and quarantines that cordon a node, according to the Node. Only their status is set, and it
// must not be modified.
func RecordedRepairs(node *corev1.Node) (repairs []*fettlev1alpha1.Maintenance) {
	if node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == "" {
		return nil
	}
	for _, e := range entriesOf(node) {
		if m := e.object(); e.keepsNode() && (m.Status.Trigger != nil || m.Quarantines()) {
			repairs = append(repairs, m)
		}
	}
	return repairs
}
