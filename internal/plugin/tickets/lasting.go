package tickets

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// listedTicket is ticket.Of. It is zero without the Maintenances, because one of them may have taken the node out.
func listedTicket(o *fleet.Objects, node string, health faults.Health, history []*fettlev1alpha1.Maintenance) (listed ticket.Ticket) {
	if o.RepairsUnread == nil {
		listed, _ = ticket.Of(node, health, history, o.Now)
	}
	return listed
}

// addListed adds why a node without a quarantine is listed.
func (t *Ticket) addListed(o *fleet.Objects, listed ticket.Ticket, health faults.Health, history []*fettlev1alpha1.Maintenance) {
	if listed.ID == "" || listed.Quarantine != nil {
		return
	}
	t.ID = listed.ID
	t.WaitsFor = awaitsTechnician
	switch m := ticket.LongWithProvider(history, o.Now); {
	case m != nil:
		t.addProviderWait(m, incidentOf(o, m, health))
	case listed.Dead:
		t.addDeath(listed.Since)
	case listed.Serving:
		t.Serving = true
		t.FaultySince = listed.Since
	default:
		t.FaultySince = listed.Since
		if treated := advice.TreatmentOf(history); treated.MayWaitInVain(listed.Reason) || treated.SparesJobs {
			t.WaitsFor = awaitsPods
		}
		t.addOpen(ticket.Lasting(health, history, o.Now), health)
	}
}

// addVisits adds the lost redundancy of a node to any ticket, so that one visit repairs all.
func (t *Ticket) addVisits(health faults.Health) {
	visits := ticket.NeedingVisit(health)
	t.hasVisits = len(visits) > 0
	t.addOpen(visits, health)
}

// addOpen adds faults that the node reports now.
func (t *Ticket) addOpen(faults []fettlev1alpha1.HostCheck, health faults.Health) {
	for _, c := range faults {
		named := parts.Named(health.Hardware(), c.Subjects)
		if t.WaitsFor != "" {
			t.OpenFaults = append(t.OpenFaults, OpenFault{c.Reason, named, c.Subjects})
		}
		shows := func(in Incident) bool {
			return slices.ContainsFunc(in.Checks, func(known fettlev1alpha1.HostCheck) bool {
				return known.Check == c.Check && (known.Reason == c.Reason || c.Class != fettlev1alpha1.ClassNeedsVisit)
			})
		}
		if !slices.ContainsFunc(t.Faults, shows) {
			t.Faults = append(t.Faults, Incident{Reason: c.Reason, Since: c.Since.Time, Checks: []fettlev1alpha1.HostCheck{c}, Parts: named})
		}
	}
}
