package requests

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// recently is how long a request that has not run stays in view.
const recently = 7 * 24 * time.Hour

// Expired returns the requests for a node that have recently expired, and whose work is still missing: they have not been repeated, and
// for a reboot, the node has not booted since. history is that of the node, from oldest to newest.
func Expired(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) (expired []*fettlev1alpha1.Maintenance) {
	for i, m := range history {
		s := &m.Status
		isExpiredRequest := m.Finished() && s.Reason == maintenance.Expired && m.Spec.Repair == nil
		if !isExpiredRequest || s.NodeUID != node.UID || now.Sub(s.EndTime.Time) >= recently {
			continue
		}
		repeats := func(later *fettlev1alpha1.Maintenance) bool {
			sameAction := func(a, b fettlev1alpha1.MaintenanceStep) bool { return a.Action() == b.Action() }
			return later.Spec.Reason == m.Spec.Reason && slices.EqualFunc(later.Spec.Steps, m.Spec.Steps, sameAction)
		}
		if !isRebootedByOthers(m, node) && !slices.ContainsFunc(history[i+1:], repeats) {
			expired = append(expired, m)
		}
	}
	return expired
}

// isRebootedByOthers reports whether a request is for a reboot that it has not run, and its node has booted since.
func isRebootedByOthers(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	hasBooted := m.Status.BootID != "" && m.Status.BootID != node.Status.NodeInfo.BootID
	onlyAsked := maintenance.StartsWithReboot(m) && !maintenance.Acted(m)
	return onlyAsked && (hasBooted || m.Status.Phase == fettlev1alpha1.MaintenanceSucceeded)
}
