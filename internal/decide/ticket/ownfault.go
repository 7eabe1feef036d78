package ticket

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// HasOwnFault reports whether a node is closed by a fault or is dead with a ticket. That is not its own fault if a person
// or requested work had taken the node before, or if such work has failed it. changes is when its ticket is due, or zero.
func HasOwnFault(h faults.Health, history []*fettlev1alpha1.Maintenance, now time.Time) (_ bool, changes time.Time) {
	since, found := maintenance.ClosedByFault(h, history)
	if at, dead := DeadAt(h, history, now); dead && !found {
		if now.Before(at) {
			return false, at
		}
		since, found = h.SilentSince()
	}
	if !found || nodemeta.HadForeignCordon(h.Node, since, now) {
		return false, time.Time{}
	}
	return !slices.ContainsFunc(history, func(m *fettlev1alpha1.Maintenance) bool {
		start := m.Status.StartTime
		isForFault := maintenance.IsUrgentRepair(m) || maintenance.FoundFaultyGPU(m)
		return !isForFault && maintenance.Cordons(m) && (m.Status.Harmed || start != nil && !start.After(since))
	}), time.Time{}
}
