// Package requests finds out how far people's requests have come, and which of them need a person. The plugin shows that, and the
// controller exports it for an alert. It does no I/O.
package requests

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Fleet is the input of its methods.
type Fleet struct {
	Now   time.Time
	Nodes []corev1.Node
	// History has the Maintenances by node name, from oldest to newest. Repairs do not matter.
	History map[string][]*fettlev1alpha1.Maintenance
}

// Miss is a request that has not happened by its date.
type Miss struct {
	*fettlev1alpha1.Maintenance
	// Cause is what it waits for, or maintenance.Expired.
	Cause string
}

// patience is how long the requests with one reason may go without progress, while they wait for a drain, the budget or other work.
const patience = time.Hour

// obstacles are the waits that no progress of other work ends.
var obstacles = []planner.Reason{
	planner.WindowClosed, planner.FleetPaused, planner.FleetStopped, planner.OtherController, planner.GateClosed, planner.Halted,
	planner.NodeOnHold, planner.NodeQuarantined, planner.NoAgent,
}

// Missed returns the requests that need a person, in the order of the nodes: those that have Expired, and those that wait after their
// spec.evictAfter.
func (f Fleet) Missed() (missed []Miss) {
	progress := f.lastProgress()
	for i := range f.Nodes {
		node := &f.Nodes[i]
		for _, m := range f.History[node.Name] {
			if !IsDue(m, f.Now) {
				continue
			}
			wait := cmp.Or(m.Status.WaitingFor, &fettlev1alpha1.WaitingFor{}).Reason
			idleFor := min(f.Now.Sub(m.Spec.EvictAfter.Time), f.Now.Sub(progress[m.Spec.Reason]))
			if idleFor >= patience || slices.Contains(obstacles, planner.Reason(wait)) {
				missed = append(missed, Miss{m, cmp.Or(wait, string(fettlev1alpha1.MaintenanceWaiting))})
			}
		}
		for _, m := range Expired(node, f.History[node.Name], f.Now) {
			missed = append(missed, Miss{m, maintenance.Expired})
		}
	}
	return missed
}

// IsDue reports whether the date of a request has come, and it has not begun its step.
func IsDue(m *fettlev1alpha1.Maintenance, now time.Time) bool {
	return maintenance.IsEvictionDue(m, now) && maintenance.IsPending(m)
}

// lastProgress returns, by reason, when a request last ran a step. A hold runs nothing once it has its node, and a provider can take weeks.
func (f Fleet) lastProgress() map[string]time.Time {
	last := map[string]time.Time{}
	for _, history := range f.History {
		for _, m := range history {
			for _, a := range m.Status.Attempts {
				if a.ActionTime == nil || m.Spec.Repair != nil {
					continue
				}
				at := f.Now
				switch {
				case a.EndTime != nil:
					at = a.EndTime.Time
				case a.Action == fettlev1alpha1.StepHold, a.Action == fettlev1alpha1.StepProvider:
					at = a.ActionTime.Time
				}
				if at.After(last[m.Spec.Reason]) {
					last[m.Spec.Reason] = at
				}
			}
		}
	}
	return last
}
