package tickets

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// lastingFaults is ticket.Lasting. It is empty without the Maintenances, as in deadSince.
func lastingFaults(o *fleet.Objects, health faults.Health, history []*fettlev1alpha1.Maintenance) []fettlev1alpha1.HostCheck {
	if o.RepairsUnread != nil {
		return nil
	}
	return ticket.Lasting(health, history, o.Now)
}

// addLasting makes the result of lastingFaults the open faults of a node.
func (t *Ticket) addLasting(faults []fettlev1alpha1.HostCheck, health faults.Health, history []*fettlev1alpha1.Maintenance) {
	t.FaultySince = faults[0].Since.Time
	t.WaitsFor = awaitsTechnician
	if fleet.TreatmentOf(history).MayWaitInVain(faults[0].Reason) {
		t.WaitsFor = awaitsPods
	}
	for _, c := range faults {
		named := parts.Named(health.Hardware(), c.Subjects)
		t.OpenFaults = append(t.OpenFaults, OpenFault{c.Reason, named, c.Subjects})
		shows := func(in Incident) bool {
			return slices.ContainsFunc(in.Checks, func(known fettlev1alpha1.HostCheck) bool { return known.Check == c.Check })
		}
		if !slices.ContainsFunc(t.Faults, shows) {
			t.Faults = append(t.Faults, Incident{Reason: c.Reason, Since: c.Since.Time, Checks: []fettlev1alpha1.HostCheck{c}, Parts: named})
		}
	}
}
