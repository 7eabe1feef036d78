package tickets

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// addDeath makes the silence of a node one of its open faults.
func (t *Ticket) addDeath(since time.Time) {
	t.DeadSince = since
	t.Faults = slices.DeleteFunc(t.Faults, func(in Incident) bool { return in.Reason == string(fleet.NotReady) })
	t.Faults = append(t.Faults, Incident{Reason: string(fleet.NotReady), Since: since, Fix: ticket.DeadAction})
	for i := range t.Faults {
		t.OpenFaults = append(t.OpenFaults, t.Faults[i].byCheck()...)
	}
}

// Command prints the ticket of one node, or lists those of several.
func Command(nodes []string, hints advice.Hints) string {
	if len(nodes) == 1 {
		return hints.Plugin("ticket", nodes[0])
	}
	return hints.Plugin("ticket")
}
