package maintenance

import (
	"cmp"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Permit is what the rules for faults let an urgent repair do. The planning pass decides it, because it depends on other nodes.
type Permit struct {
	// Closes is true if the repair, or a request that ClosesEarly, cordons its node while it waits.
	Closes bool
	// Spared is true if its storm may close no more nodes, so that a drain that times out returns the node.
	Spared bool
	// SkipsSteps is true if it quarantines the node at once, because its steps have not cured the same fault on another.
	SkipsSteps bool
	// EndsWithReboot is true if no further step follows a reboot, for the same reason.
	EndsWithReboot bool
	// HourlySlot is true if the pass has counted a late replacement against limits.maxPerHour. Planned repairs need it too.
	HourlySlot bool
	// KeepsJobs is why it evicts no job, and KeepsPods why its quarantine evicts nothing. Both may be zero.
	KeepsJobs, KeepsPods planner.Wait
}

// ClosesEarly reports whether a request is how a person reports a fault: it takes one node out, now. Like a repair, it needs no budget
// for the cordon.
func ClosesEarly(m *fettlev1alpha1.Maintenance) bool {
	isForNow := IsUrgent(m) && m.Spec.NotBefore == nil && !m.Spec.WhenIdle
	return isForNow && !isRepair(m) && !m.Spec.Bulk && OnlyTakesOut(m)
}

// closeNode cordons the node of a Maintenance that has to wait. It stays closed until that ends.
func (v *view) closeNode() {
	if v.fleetWaits() || v.stoppedBy(planner.OtherController) {
		return
	}
	if v.Permit.Closes && (ClosesEarly(v.m) || v.fault() == faultPresent) {
		v.m.Status.CloseTime = cmp.Or(v.m.Status.CloseTime, &v.now)
	}
}

// describeClosing returns, as the end of a message, whether a request that ClosesEarly has done so.
func (v *view) describeClosing() string {
	switch {
	case !ClosesEarly(v.m):
		return ""
	case WaitsClosed(v.m):
		return "; the node is cordoned meanwhile"
	}
	return "; the request has not cordoned the node"
}

// WaitsClosed reports whether a Maintenance has cordoned its node and waits for its admission.
func WaitsClosed(m *fettlev1alpha1.Maintenance) bool {
	return m.Status.CloseTime != nil && !m.Active() && !m.Finished()
}

// IsHandedOver reports whether a quarantined node has been safe to switch off, so that a technician may be working on it.
func IsHandedOver(m *fettlev1alpha1.Maintenance) bool {
	return m.Quarantines() && m.Status.HandoverTime != nil
}

// ClosedByFault reports whether a repair or a rule's taint keeps jobs off the node for a fault, and when the first such fault began.
func ClosedByFault(h faults.Health, history []*fettlev1alpha1.Maintenance) (since time.Time, closed bool) {
	add := func(began time.Time) {
		if !closed || began.Before(since) {
			since = began
			closed = true
		}
	}
	for _, m := range history {
		if !IsUrgentRepair(m) {
			continue
		}
		if m.Active() || Cordons(m) {
			add(cmp.Or(FaultOf(m), &fettlev1alpha1.Trigger{Since: m.CreationTimestamp}).Since.Time)
		}
	}
	for _, c := range h.Checks {
		if builtin.StopsJobs(c) && isTaintedAfterService(h) {
			add(c.Since.Time)
		}
	}
	return since, closed
}

// isTaintedAfterService reports whether a rule's taint has taken the node out of service, and not kept it from entering it.
func isTaintedAfterService(h faults.Health) bool {
	return !nodemeta.NeverServed(h.Node) && planner.Tainted(h.Node)
}

// GivesWay reports whether a Maintenance that has its node lets a repair of some rank start there. Jobs cannot finish on a node that
// has broken.
func GivesWay(m *fettlev1alpha1.Maintenance, to planner.Rank) bool {
	switch {
	case IsHandedOver(m), to == planner.RankPlanned:
		return false
	case AwaitsRepair(m):
		return true
	case m.Quarantines():
		awaitsJobs := FinishesJobs(m) && hasPods(m)
		return awaitsJobs && to == planner.RankNow
	}
	onlyDrains := m.Status.Phase == fettlev1alpha1.MaintenanceDraining && !Acted(m)
	return onlyDrains && to < RankOf(m)
}

// QuarantineWait returns the wait of a repair for a quarantine in its node's history, or the zero Wait. A person may still request
// work on a quarantined node.
func QuarantineWait(m *fettlev1alpha1.Maintenance, history []*fettlev1alpha1.Maintenance) planner.Wait {
	if !isRepair(m) || quarantinesAtOnce(m) {
		return planner.Wait{}
	}
	for _, other := range history {
		if other.Quarantines() && !GivesWay(other, RankOf(m)) {
			return planner.Wait{Reason: planner.MaintenanceOpen, Detail: other.Name}
		}
	}
	return planner.Wait{}
}
