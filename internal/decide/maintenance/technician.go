package maintenance

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// IsNodeQuarantined reports whether a node has a quarantine in its history, or the record of one that may be created again.
// A node that waits for its provider counts too.
func IsNodeQuarantined(node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) bool {
	quarantines := func(m *fettlev1alpha1.Maintenance) bool { return keepsInQuarantine(m, node) }
	return slices.ContainsFunc(history, quarantines) || RecordsFor(node, history, now).Quarantine != ""
}

func keepsInQuarantine(m *fettlev1alpha1.Maintenance, node *corev1.Node) bool {
	return (m.Quarantines() || IsWithProvider(m)) && m.Status.NodeUID == node.UID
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

// TechnicianWait returns why a request must leave its node to a technician, or the zero Wait. During a hold or a quarantine, only a
// request that was made for that one node after it began may change the host.
func TechnicianWait(m *fettlev1alpha1.Maintenance, node *corev1.Node, history []*fettlev1alpha1.Maintenance, now time.Time) planner.Wait {
	changesHost := func(s fettlev1alpha1.MaintenanceStep) bool { return s.Hold == nil && s.Quarantine == nil }
	if isRepair(m) || Acted(m) || IsScheduled(m, now) || !slices.ContainsFunc(m.Spec.Steps, changesHost) {
		return planner.Wait{}
	}
	var wait planner.Wait
	for _, other := range history {
		switch {
		case other.Name == m.Name, isRequestedDuring(m, other):
		case keepsInQuarantine(other, node):
			return planner.Wait{Reason: planner.NodeQuarantined}
		case KeepsNodeOnHold(other):
			wait.Reason = planner.NodeOnHold
		}
	}
	if nodemeta.IsClosed(node) && RecordsFor(node, history, now).Quarantine != "" { // the first test spares most nodes the second
		return planner.Wait{Reason: planner.NodeQuarantined}
	}
	return wait
}

// isRequestedDuring reports whether a request was made for its node alone, after a hold or a quarantine had begun.
func isRequestedDuring(m, other *fettlev1alpha1.Maintenance) bool {
	began := cmp.Or(other.Status.EndTime, other.Status.StartTime)
	return !m.Spec.Bulk && began != nil && !m.CreationTimestamp.Before(began)
}

// AwaitsTechnician reports whether the status of a request has a TechnicianWait.
func AwaitsTechnician(m *fettlev1alpha1.Maintenance) bool {
	w := m.Status.WaitingFor
	return w != nil && planner.Reason(w.Reason).AwaitsTechnician()
}
