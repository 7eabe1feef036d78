package fleet

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// deadNodeFix is the advice for a dead node.
const deadNodeFix = "check the host's power, console and network through its BMC or the cloud provider; the ticket ends when the node reports again"

// deadSince returns since when a node is silent if it has a ticket for that, or else zero. A quarantined node has its own ticket.
func (o *Objects) deadSince(health maintenance.Health, history []*fettlev1alpha1.Maintenance) time.Time {
	at, found := view.DeadTicketAt(health, history, o.Now)
	mayBeSetAside := o.RepairsUnread != nil || len(quarantinesOf(health.Node, history)) > 0
	if !found || o.Now.Before(at) || mayBeSetAside {
		return time.Time{}
	}
	since, _ := health.SilentSince()
	return since
}

// addDeath makes the silence of a node one of its open faults.
func (t *Ticket) addDeath(since time.Time) {
	t.DeadSince = since
	t.WaitsFor = awaitsTechnician
	t.Faults = slices.DeleteFunc(t.Faults, func(in Incident) bool { return in.Reason == string(NotReady) })
	t.Faults = append(t.Faults, Incident{Reason: string(NotReady), Since: since, Fix: deadNodeFix})
	for i := range t.Faults {
		in := &t.Faults[i]
		t.OpenFaults = append(t.OpenFaults, OpenFault{in.Reason, in.Parts, subjectsOf(in.Checks)})
	}
}

// pointToTickets changes a problem of nodes if some of them have a ticket because they are dead.
func (p *Problem) pointToTickets(dead map[string]bool, hints Hints) {
	listed := slices.DeleteFunc(slices.Clone(p.Nodes), func(name string) bool { return !dead[name] })
	if len(listed) > 0 {
		p.Message += fmt.Sprintf(" (in the ticket list: %s)", Count(len(listed), "dead node"))
		p.Command = ticketCommand(listed, hints)
	}
}

// ticketCommand prints the ticket of one node, or lists those of several.
func ticketCommand(nodes []string, hints Hints) string {
	if len(nodes) == 1 {
		return hints.Plugin("ticket", nodes[0])
	}
	return hints.Plugin("ticket")
}
