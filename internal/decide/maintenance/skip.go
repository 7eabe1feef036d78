package maintenance

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsNodeQuarantined reports whether a node has a quarantine in its history, or the record of one that may be created again.
// A node that waits for its provider counts too.
func IsNodeQuarantined(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) bool {
	quarantines := func(m *fettlev1alpha1.Maintenance) bool {
		return (m.Quarantines() || IsWithProvider(m)) && m.Status.NodeUID == node.UID
	}
	return slices.ContainsFunc(history, quarantines) || RecordsFor(node, history, now).Quarantine != ""
}

// FaultStart returns when the fault of a Maintenance began. Without a known fault, that is the time of the request.
func FaultStart(m *fettlev1alpha1.Maintenance) time.Time {
	if fault := FaultOf(m); fault != nil && !fault.Since.IsZero() {
		return fault.Since.Time
	}
	return m.CreationTimestamp.Time
}

// KeepsNodeOnHold reports whether a Maintenance has its node on hold, or drains it for that.
func KeepsNodeOnHold(m *fettlev1alpha1.Maintenance) bool {
	return m.Active() && Holds(m) && !m.Spec.Released && !IsCancelled(m)
}

// WasSkipped reports whether a bulk request has ended for a SkipReason.
func WasSkipped(s *fettlev1alpha1.MaintenanceStatus) bool {
	return s.Reason == string(planner.NodeQuarantined) || s.Reason == string(planner.NodeOnHold)
}

// SkipReason returns why a bulk request must end before it runs anything on its node, or the zero Wait.
func SkipReason(m *fettlev1alpha1.Maintenance, node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) planner.Wait {
	if !m.Spec.Bulk || Acted(m) || IsScheduled(m, now) {
		return planner.Wait{}
	}
	changesHost := func(s fettlev1alpha1.MaintenanceStep) bool { return s.Hold == nil && s.Quarantine == nil }
	holds := func(other *fettlev1alpha1.Maintenance) bool { return other.Name != m.Name && KeepsNodeOnHold(other) }
	switch {
	case !slices.ContainsFunc(m.Spec.Steps, changesHost):
	case IsNodeQuarantined(node, history, now):
		return planner.Wait{Reason: planner.NodeQuarantined}
	case slices.ContainsFunc(history, holds):
		return planner.Wait{Reason: planner.NodeOnHold}
	}
	return planner.Wait{}
}
