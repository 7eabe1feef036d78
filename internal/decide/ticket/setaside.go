package ticket

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// notReadyDelay is about how long Kubernetes takes to notice that a node is off.
const notReadyDelay = time.Minute

// IsSetAside reports whether a node was taken out of service on purpose, so that its silence is no evidence of an outage. That
// excludes a node that Fettle works on, because the work may be the cause. history has the node's Maintenances.
func IsSetAside(node *corev1.Node, history []*fettlev1alpha1.Maintenance) bool {
	switch {
	case slices.ContainsFunc(history, func(m *fettlev1alpha1.Maintenance) bool { return m.Active() && !setsAside(m, node) }):
		return false
	case slices.ContainsFunc(history, func(m *fettlev1alpha1.Maintenance) bool { return setsAside(m, node) }):
		return true
	case !node.Spec.Unschedulable:
		return false
	}
	nodeWrights, own := nodemeta.OwnCordon(node)
	forWork := own || len(nodeWrights) > 0
	return !forWork
}

// setsAside reports whether a Maintenance is a quarantine or a hold, or waits for the provider. The first two cannot start while
// the fleet is suspended, so it is enough that a person has requested one for a node that was already off.
func setsAside(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	switch {
	case m.Quarantines(), m.Active() && maintenance.Holds(m), maintenance.IsWithProvider(m):
		return true
	case m.Active(), m.Finished(), m.Spec.Repair != nil, len(m.Spec.Steps) == 0:
		return false
	}
	first := m.Spec.Steps[0]
	keepsNode := first.Hold != nil || first.Quarantine != nil
	return keepsNode && slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		notReady := c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue
		return notReady && c.LastTransitionTime.Time.Before(m.CreationTimestamp.Add(notReadyDelay))
	})
}

// After is how long a node must be dead or faulty to get a ticket. A slow boot and a repair take less.
const After = 30 * time.Minute

// DeadAt returns when a node whose kubelet and agent are both silent gets a ticket. found is false if it is not silent, or
// WasTakenOut. The ticket is not stored, so it needs no policy and ends when the node returns.
func DeadAt(h faults.Health, history []*fettlev1alpha1.Maintenance, now time.Time) (at time.Time, found bool) {
	since, silent := h.SilentSince()
	if !silent {
		return time.Time{}, false
	}
	at = h.Unobserved.Deadline(since, After)
	return at, !WasTakenOut(h.Node, history, diedAt(h), now)
}

// WasTakenOut reports whether a fault or a death gets no ticket, because another controller, the provider or a quarantine has the
// node, or a person had taken it before that began.
func WasTakenOut(node *corev1.Node, history []*fettlev1alpha1.Maintenance, began, now time.Time) bool {
	if nodemeta.ForeignSign(node) != "" {
		return true
	}
	tookItOut := func(m *fettlev1alpha1.Maintenance) bool {
		return m.Quarantines() || maintenance.IsWithProvider(m) || holdExplains(m, began, now)
	}
	return IsSetAside(node, history) && (nodemeta.HadForeignCordon(node, began, now) || slices.ContainsFunc(history, tookItOut))
}

// holdExplains reports whether a hold had drained its node when a fault began. After the release, the node gets the time After to
// recover.
func holdExplains(m *fettlev1alpha1.Maintenance, began, now time.Time) bool {
	a := maintenance.Current(m)
	if a == nil || a.Action != fettlev1alpha1.StepHold || a.ActionTime == nil || a.ActionTime.After(began) {
		return false
	}
	return a.VerifyTime == nil || now.Sub(a.VerifyTime.Time) < After
}
