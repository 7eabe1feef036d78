package fleet

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
)

// downNodeFix is the advice for a node that is not Ready.
const downNodeFix = "check the host's power, console and network through its BMC or the cloud provider"

// deadSince is ticket.DeadSince. It is zero without the Maintenances, because one of them may have taken the node out.
func (o *Objects) deadSince(health faults.Health, history []*fettlev1alpha1.Maintenance) time.Time {
	if o.RepairsUnread != nil {
		return time.Time{}
	}
	return ticket.DeadSince(health, history, o.Now)
}

// addDeath makes the silence of a node one of its open faults.
func (t *Ticket) addDeath(since time.Time) {
	t.DeadSince = since
	t.WaitsFor = awaitsTechnician
	t.Faults = slices.DeleteFunc(t.Faults, func(in Incident) bool { return in.Reason == string(NotReady) })
	t.Faults = append(t.Faults, Incident{Reason: string(NotReady), Since: since, Fix: downNodeFix})
	for i := range t.Faults {
		t.OpenFaults = append(t.OpenFaults, t.Faults[i].byCheck()...)
	}
}

// pointToTickets changes a problem of nodes if some of them have a ticket without a quarantine.
func (p *Problem) pointToTickets(tickets []ticket.Ticket, hints Hints) {
	var listed []string
	noun := "dead node"
	for _, t := range tickets {
		if t.Quarantine == nil && slices.Contains(p.Nodes, t.Node) {
			listed = append(listed, t.Node)
			if !t.Dead {
				noun = "node"
			}
		}
	}
	if len(listed) > 0 {
		p.Message += fmt.Sprintf(" (in the ticket list: %s)", Count(len(listed), noun))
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
