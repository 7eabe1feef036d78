package status

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/ticket"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

func aboutNodes(names []string, reason string, hints advice.Hints) Problem {
	p := Problem{Subject: "node " + names[0], Reason: reason, Nodes: names, Command: hints.Plugin("why", names[0])}
	if len(names) > 1 {
		p.Subject = fleet.Count(len(names), "node")
	}
	return p
}

// pointToTickets changes a problem of nodes if some of them have a ticket without a quarantine.
func (p *Problem) pointToTickets(all []ticket.Ticket, hints advice.Hints) {
	var listed []string
	noun := "dead node"
	for _, t := range all {
		if t.Quarantine == nil && slices.Contains(p.Nodes, t.Node) {
			listed = append(listed, t.Node)
			if !t.Dead {
				noun = "node"
			}
		}
	}
	if len(listed) > 0 {
		p.Message += fmt.Sprintf(" (in the ticket list: %s)", fleet.Count(len(listed), noun))
		p.Command = tickets.Command(listed, hints)
	}
}

// Problem is something that needs a person or, in Status.Expected, that ends without one.
type Problem struct {
	// Subject is what has the problem, such as "37 nodes" or nodewright/NAME.
	Subject string `json:"subject"`
	Reason  string `json:"reason"`
	Message string `json:"message,omitempty"`
	// Nodes are set if the subject is nodes. Since is their earliest time.
	Nodes []string  `json:"nodes,omitempty"`
	Since time.Time `json:"since,omitzero"`
	// Deadline is when the first of the nodes must be back from planned downtime.
	Deadline time.Time `json:"deadline,omitzero"`
	// LikelyCause is a workload that had the faulty GPU on each of the nodes.
	LikelyCause fettlev1alpha1.Workload `json:"likelyCause,omitzero"`
	// SwitchOff states whether quarantined nodes are safe to switch off.
	SwitchOff string `json:"switchOff,omitempty"`
	// Command shows more, or helps.
	Command string `json:"command,omitempty"`
	// Fix has the values that end the problem.
	Fix advice.Action `json:"fix,omitzero"`
	// SilenceCommands overrule a storm that is a false alarm, each on one kind of host. SilenceCommand is the first.
	SilenceCommands []string `json:"silenceCommands,omitempty"`
	SilenceCommand  string   `json:"silenceCommand,omitempty"`
}
