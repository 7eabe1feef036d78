package promises

import (
	"maps"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// erasedFaults has the nodes on which other work has erased a fault that calls for a quarantine, and since when. Such a fault
// still counts, which is part of promise 8.
type erasedFaults struct {
	progress *progress
	since    map[string]time.Time
}

func (f erasedFaults) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case Rebooted:
		seen := func(s *state) bool {
			mayRepair := anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool { return s.mayRepair(e.Node, p) })
			return s.machines[e.Node].Has(QuarantineFault) && mayRepair
		}
		if h.surely(seen) {
			f.since[e.Node] = time.Now()
		}
	case Tick:
		now := h.now()
		maps.DeleteFunc(f.since, func(node string, since time.Time) bool {
			cancelled := anyOf(now.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
				return m.Spec.NodeName == node && repairedFault(m) == QuarantineFault && m.Spec.Cancelled
			})
			limited := f.progress.limitedUntil[node].After(since.Add(-patience))
			return cancelled || limited || !now.selected(node)
		})
		for node, since := range f.since {
			waits := func(s *state) bool {
				mayRepair := anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool { return s.mayRepair(node, p) })
				return mayRepair && !s.repairMayWait(node, s.goesFirst)
			}
			if time.Since(since) > patience && h.lasted(patience, waits) {
				fail(node, "other work has erased a fault that calls for a quarantine, and the node is in service%s", now.describeWaits(node))
			}
		}
	case cordonChanged:
		if _, erased := f.since[e.node]; erased && e.Controller && !e.cordoned {
			fail(e.node, "the node was uncordoned although other work has only erased a fault that calls for a quarantine%s", h.now().describeWaits(e.node))
		}
	case quarantined:
		delete(f.since, e.Spec.NodeName)
	case nodeDeleted:
		delete(f.since, e.Name)
	}
}
