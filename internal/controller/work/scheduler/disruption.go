package scheduler

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// Disruption returns the usage of the cluster-wide disruption budget as of the last pass. It returns nil if there is no
// budget or no pass has run.
func (s *Scheduler) Disruption() *fettlev1alpha1.FleetDisruption { return s.disruption.Load() }

// recordDisruption stores the usage of the cluster-wide budget, once the state of every node is known.
func (p *pass) recordDisruption(d planner.Decision) {
	if p.fleet.Budget == nil {
		p.scheduler.disruption.Store(nil)
		return
	}
	for _, rows := range p.rows {
		if slices.ContainsFunc(rows, func(r ledger.Row) bool { return r.Unknown }) {
			return
		}
	}
	spent := &fettlev1alpha1.FleetDisruption{Away: int32(d.Unavailable), Max: int32(p.fleet.Budget.Max)}
	spent.UnavailableRacks = int32(d.UnavailableRacks)
	spent.MaxRacks = int32(p.fleet.Budget.MaxRacks)
	for _, i := range d.BlockedByBudget() {
		if len(spent.Holds) < fettlev1alpha1.MostHolds {
			spent.Holds = append(spent.Holds, p.fleet.Rollouts[i].Name)
		}
	}
	p.scheduler.disruption.Store(spent)
}
