package maintain

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxListedParts is the number of parts in a row of a table.
const maxListedParts = 2

func printTickets(s *session.Session, list fleet.TicketList) {
	table := session.NewColumns(wide(s, []string{"NODE", "AGE", "WAITS FOR", "SAFE TO SWITCH OFF", "FAULT", "PART"}, "SYSTEM SERIAL", "PROVIDER ID")...)
	var nodes []string
	for i := range list.Tickets {
		t := &list.Tickets[i]
		faults, faulty := openWork(t)
		table.Add(t.Node, fleet.Age(t.WaitsSince(), t.Time), t.WaitsFor, t.SafeToSwitchOff.Word(), commaList(faults...),
			session.Some(faulty, maxListedParts), t.System.Serial, t.ProviderID)
		nodes = append(nodes, t.Node)
	}
	if len(nodes) == 0 {
		fmt.Fprintln(s.Out, "No node is quarantined or dead.")
	} else {
		s.PrintColumns(table)
	}
	if len(list.NotQuarantined) > 0 {
		fmt.Fprintf(s.Out, "\nNot quarantined, but with a hardware fault: %s.\n", session.Some(list.NotQuarantined, maxNames))
	}
	if nodes = append(nodes, list.NotQuarantined...); len(nodes) > 0 {
		fmt.Fprintf(s.Out, "\nTo print a ticket, run: %s\n", s.Hints().Plugin("ticket", nodes[0]))
	}
}

// openWork names the faults and the parts that a listed node waits for.
func openWork(t *fleet.Ticket) (faults, faulty []string) {
	for _, f := range t.OpenFaults {
		faults = appendNew(faults, text.Truncate(f.Reason, briefReason))
		faulty = appendNew(faulty, partNames(f.Parts, f.Subjects)...)
	}
	if len(t.OpenFaults) == 0 {
		for i := range t.Faults {
			faults = appendNew(faults, text.Truncate(t.Faults[i].Reason, briefReason)+" (part replaced)")
		}
	}
	return faults, faulty
}

func appendNew(list []string, words ...string) []string {
	for _, word := range words {
		if !slices.Contains(list, word) {
			list = append(list, word)
		}
	}
	return list
}

// partNames names the faulty parts briefly. A part without an identity, such as a fan, has only the name that its check gives it.
func partNames(faulty []fettlev1alpha1.Part, subjects []string) (names []string) {
	for _, p := range faulty {
		names = append(names, parts.Noun(p.Kind)+" "+cmp.Or(parts.ID(p), p.Address))
	}
	if len(names) == 0 {
		return subjects
	}
	return names
}

// commaList joins the words that are not empty.
func commaList(words ...string) string {
	return text.Join(", ", words...)
}

// utc formats a time, or returns "" for zero. A ticket is read later and elsewhere, so it has no ages.
func utc(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// ticketPrinter prints a ticket as text to paste.
type ticketPrinter struct {
	s *session.Session
	*fleet.Ticket
}

func (p ticketPrinter) heading(title string) {
	fmt.Fprintln(p.s.Out)
	p.s.Paragraph("", session.Bold, session.OneLine(title), "")
}

// field prints a value unless it is empty. It stays in its column, so that a node's text cannot pass for another field.
func (p ticketPrinter) field(label, value string) {
	if value != "" {
		p.s.Paragraph(fmt.Sprintf("  %-20s ", label+":"), session.Plain, "", session.OneLine(value))
	}
}

func (p ticketPrinter) print() {
	p.s.Paint(session.Bold, "Node "+p.Node)
	fmt.Fprintln(p.s.Out)
	p.field("State", p.State.Label())
	p.field("Quarantined since", utc(p.QuarantinedSince))
	p.field("Dead since", utc(p.DeadSince))
	p.field("Waits for", p.WaitsFor)
	for _, f := range p.OpenFaults {
		p.field("  Open fault", f.Reason+text.Prefixed(": ", strings.Join(partNames(f.Parts, f.Subjects), ", ")))
	}
	p.field("Safe to switch off", p.SafeToSwitchOff.Word())
	p.field("  Detail", p.SafeToSwitchOff.Message)
	p.field("Provider ID", p.ProviderID)
	p.field("System", strings.TrimSpace(p.System.Vendor+" "+p.System.Model))
	p.field("System serial", cmp.Or(p.System.Serial, "unknown"))
	p.field("Versions", commaList(text.Prefixed("BIOS ", p.System.BIOSVersion), text.Prefixed("kernel ", p.KernelVersion), text.Prefixed("GPU driver ", p.GPUDriver)))
	p.field("Printed", utc(p.Time))
	for _, warning := range p.Warnings {
		p.field("Warning", warning)
	}
	if len(p.Faults) == 0 {
		p.heading("No fault keeps pods off this node.")
	}
	for i := range p.Faults {
		p.printFault(&p.Faults[i])
	}
	if p.Current != nil {
		p.printCurrent(p.Current)
	}
	p.printEarlier()
	p.printNextStep()
}

func (p ticketPrinter) printFault(in *fleet.Incident) {
	p.heading("Fault: " + in.Reason)
	p.field("Began", utc(in.Since))
	for _, part := range in.Parts {
		p.printPart(part)
	}
	p.field("Fix", in.Fix)
	for i := range in.Checks {
		p.printCheck("Check", &in.Checks[i])
	}
	for i := range in.OtherChecks {
		p.printCheck("Other check", &in.OtherChecks[i])
	}
	source := cmp.Or(text.Prefixed("saved at ", utc(in.EvidenceTime)), "not saved; any part and kernel log are from the agent's last report")
	if in.Truncated {
		source += "; some items are left out to meet the size limit"
	}
	p.field("Evidence", source)
	if in.Maintenance == nil {
		p.field("Tried", "nothing; no repair has started")
		return
	}
	p.printWork(in.Maintenance)
}

func (p ticketPrinter) printPart(part fettlev1alpha1.Part) {
	p.field("Part", commaList(parts.Place(part), strings.ToLower(string(part.State))))
	p.field("  Model", commaList(part.Model, text.Prefixed("part number ", part.PartNumber), text.Prefixed("firmware ", part.Firmware)))
	p.field("  Serial", cmp.Or(part.Serial, "unknown"))
	p.field("  UUID", part.UUID)
}

func (p ticketPrinter) printCheck(label string, c *fettlev1alpha1.HostCheck) {
	p.field(label, commaList(c.Check+" reports "+c.Reason, c.Status, text.Prefixed("since ", utc(c.Since.Time))))
	p.field("  Message", c.Message)
	p.field("  Subjects", strings.Join(c.Subjects, ", "))
	for _, line := range c.KernelLog {
		p.field("  Kernel log", line)
	}
}

// tried returns the attempts that have started to cure or to test the node.
func tried(m *fleet.Maintenance) []fettlev1alpha1.Attempt {
	return slices.DeleteFunc(slices.Clone(m.Attempts), func(a fettlev1alpha1.Attempt) bool {
		return a.Action == fettlev1alpha1.StepQuarantine || !fleet.AttemptStarted(&a)
	})
}

func describeAttempt(a *fettlev1alpha1.Attempt) string {
	at := cmp.Or(a.ActionTime, &a.StartTime)
	return fmt.Sprintf("%s at %s: %s%s", a.Action, utc(at.Time), fleet.AttemptState(a), text.Prefixed(": ", a.Message))
}

func (p ticketPrinter) printWork(m *fleet.Maintenance) {
	p.field("Maintenance", commaList(m.Name, m.State(), text.Prefixed("requested by ", m.RequestedBy), text.Prefixed("rule ", m.Rule)))
	p.field("  Reason", m.Reason)
	p.field("  Message", m.Detail())
	p.field("  Note", m.Note)
	p.field("  Ended", commaList(utc(m.Released), m.Ending()))
	attempts := tried(m)
	if len(attempts) == 0 {
		p.field("Tried", "no step in this Maintenance")
	}
	for i := range attempts {
		p.field("Tried", describeAttempt(&attempts[i]))
	}
	for _, a := range m.Attempts {
		if !fleet.AttemptStarted(&a) {
			p.field("Not started", string(a.Action)+text.Prefixed(": ", a.Message))
		}
	}
	for _, c := range m.ChangedParts {
		change := fmt.Sprintf("%s%s from %s to %s, noticed at %s", parts.Noun(c.Kind), text.Prefixed(" ", c.Address), cmp.Or(c.Old, "unknown"), c.New, utc(c.Time.Time))
		if !c.Faulty {
			change += "; the fault does not name this part"
		}
		p.field("Changed part", change)
	}
	if m.FailedReleases > 0 {
		p.field("Failed releases", fmt.Sprint(m.FailedReleases))
	}
	if m.Recheck != nil {
		p.field("Last verification", describeAttempt(m.Recheck))
	}
}

// printCurrent prints in full only what the faults have not shown.
func (p ticketPrinter) printCurrent(r *fleet.Report) {
	var checks []fettlev1alpha1.HostCheck
	var faulty []fettlev1alpha1.Part
	for i := range p.Faults {
		checks = slices.Concat(checks, p.Faults[i].Checks, p.Faults[i].OtherChecks)
		faulty = append(faulty, p.Faults[i].Parts...)
	}
	p.heading("Now")
	if !r.Ready {
		p.field("Kubelet", "not Ready")
	}
	if !r.Reporting {
		p.field("Agent", "does not report; any results below are its last")
	} else if len(r.Checks) == 0 {
		p.field("Checks", "all pass")
	}
	for _, c := range r.Checks {
		same := func(old fettlev1alpha1.HostCheck) bool {
			return old.Check == c.Check && old.Reason == c.Reason && slices.Equal(old.Subjects, c.Subjects)
		}
		if i := slices.IndexFunc(checks, same); i >= 0 && slices.Equal(checks[i].KernelLog, c.KernelLog) {
			p.field("Check", c.Check+" still reports "+c.Reason)
		} else {
			p.printCheck("Check", &c)
		}
	}
	for _, s := range r.Shortages {
		p.field("Devices", fmt.Sprintf("%d of %d %s", s.Present, s.Expected, s.Kind))
	}
	for _, part := range r.Parts {
		if !slices.Contains(faulty, part) {
			p.printPart(part)
		}
	}
}

func (p ticketPrinter) printEarlier() {
	if len(p.EarlierFaults) == 0 {
		p.heading("No earlier fault is recorded.")
		return
	}
	p.heading("Earlier faults")
	table := session.NewColumns("BEGAN", "FAULT", "PART", "TRIED", "RESULT", "MAINTENANCE", "NOTE")
	table.Indent = "  "
	for i := range p.EarlierFaults {
		in := &p.EarlierFaults[i]
		m := in.Maintenance
		var steps, subjects []string
		if len(in.Checks) > 0 {
			subjects = in.Checks[0].Subjects
		}
		for _, a := range tried(m) {
			steps = append(steps, string(a.Action))
		}
		table.Add(utc(in.Since), in.Reason, session.Some(partNames(in.Parts, subjects), maxListedParts), commaList(steps...), m.State(), m.Name, commaList(m.PartChanges, m.Note))
	}
	p.s.FitColumns(table)
}

func (p ticketPrinter) printNextStep() {
	p.command("The fault began on several nodes at once, and they return when it ends. To try a reboot of this one, run:", p.RebootCommand)
	p.command("To drain the node for a technician, run:", p.DrainCommand)
	purpose := "After the repair, verify the node and return it to service:"
	if p.AutoRelease {
		purpose = "The node is verified and returns by itself when the faulty part has been replaced. After any other repair, run:"
	}
	p.command(purpose, p.ReturnCommand)
}

// command prints a command unless it is empty.
func (p ticketPrinter) command(purpose, line string) {
	if line != "" {
		p.heading(purpose)
		fmt.Fprintln(p.s.Out, " ", session.OneLine(line))
	}
}
