package inspect

import (
	"fmt"

	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

// printRack prints the part of a ticket that is the same for all of its nodes.
func (p ticketPrinter) printRack(r *tickets.RackTicket) {
	table := session.NewColumns("NODE", "CHASSIS", "TRAY", "SLOT", "SAFE TO SWITCH OFF", "FAULT")
	table.Indent = "  "
	for i := range r.Nodes {
		t := &r.Nodes[i]
		faults, _ := t.OpenWork()
		table.Add(t.Node, t.Location.Chassis, t.Location.Tray, t.Location.Slot, t.SafeToSwitchOff.Word(), commaList(faults...))
	}
	p.s.Paragraph("", session.Bold, session.OneLine("Rack "+r.Name), "")
	for _, fact := range r.Facts() {
		p.field(fact.Label, fact.Text)
	}
	fmt.Fprintln(p.s.Out)
	p.s.PrintColumns(table)
	p.printSteps(r.NextSteps())
	fmt.Fprintln(p.s.Out)
}
