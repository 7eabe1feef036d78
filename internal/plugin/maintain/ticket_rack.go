package maintain

import (
	"fmt"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// printRack prints the part of a ticket that is the same for all of its nodes.
func (p ticketPrinter) printRack(r *fleet.RackTicket) {
	table := session.NewColumns("NODE", "CHASSIS", "TRAY", "SLOT", "SAFE TO SWITCH OFF", "FAULT")
	table.Indent = "  "
	for i := range r.Nodes {
		t := &r.Nodes[i]
		faults, _ := openWork(t)
		table.Add(t.Node, t.Location.Chassis, t.Location.Tray, t.Location.Slot, t.SafeToSwitchOff.Word(), commaList(faults...))
	}
	p.s.Paragraph("", session.Bold, session.OneLine("Rack "+r.Name), "")
	p.field("Action", r.Action)
	p.field("Fault", commaList(r.Reasons...))
	p.field("Began", utc(r.Since))
	p.field("Safe to switch off", r.CountSafe()+" nodes in this ticket")
	p.field("Warning", text.Prefixed("the rack has other nodes, which can run jobs: ", commaList(r.OtherNodes...)))
	fmt.Fprintln(p.s.Out)
	p.s.PrintColumns(table)
	p.command("To drain these nodes for a technician, run:", r.DrainCommand)
	p.command("If you have drained them, return them after the repair with:", r.ReturnCommand)
	fmt.Fprintln(p.s.Out)
}
