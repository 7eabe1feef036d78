package fleet

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// expiredFor is how long a request that has expired needs a person.
const expiredFor = 7 * 24 * time.Hour

// ExpiredRequests returns the requests for a node that have expired without running, and whose work is still missing: nobody has
// repeated them, and for a reboot, the node has not booted since. history is that of the node, from oldest to newest.
func ExpiredRequests(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) (expired []*fettlev1alpha1.Maintenance) {
	for i, m := range history {
		s := &m.Status
		isExpiredRequest := m.Finished() && s.Reason == maintenance.Expired && m.Spec.Repair == nil
		if !isExpiredRequest || s.NodeUID != node.UID || now.Sub(s.EndTime.Time) >= expiredFor {
			continue
		}
		steps := Steps(&m.Spec)
		repeats := func(later *fettlev1alpha1.Maintenance) bool {
			return later.Spec.Reason == m.Spec.Reason && slices.Equal(Steps(&later.Spec), steps)
		}
		hasRebooted := s.BootID != "" && s.BootID != node.Status.NodeInfo.BootID
		isSatisfied := hasRebooted && steps[0] == fettlev1alpha1.StepReboot
		if !isSatisfied && !slices.ContainsFunc(history[i+1:], repeats) {
			expired = append(expired, m)
		}
	}
	return expired
}
