package inspect

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/internal/reasons"
	"github.com/fettle-dev/fettle/internal/text"
)

func printTickets(s *session.Session, list tickets.Listing) {
	all := list.All()
	if len(all) == 0 {
		fmt.Fprintln(s.Out, "No node has a ticket.")
		return
	}
	printTicketTable(s, list)
	fmt.Fprintf(s.Out, "\nTo print a ticket, run: %s\n", s.Hints().Plugin("ticket", all[0].Node))
}

func printTicketTable(s *session.Session, list tickets.Listing) {
	table := session.NewColumns(s.Headings([]string{"NODE", "AGE", "WAITS FOR", "SAFE TO SWITCH OFF", "FAULT", "PART"}, "SYSTEM SERIAL", "PROVIDER ID", "RACK", "PLANNED HOLD")...)
	for _, t := range list.All() {
		if r := t.Rack; r != nil {
			table.Add(fmt.Sprintf("%s and %d more", t.Node, len(r.Nodes)-1), fleet.Age(t.WaitsSince(), t.Time), t.WaitsFor, r.CountSafe(),
				commaList(r.Reasons...), "rack "+r.Name, "", "", r.Name, t.PlannedHold.Dates())
			continue
		}
		faults, faulty := t.OpenWork()
		table.Add(t.Node, fleet.Age(t.WaitsSince(), t.Time), t.WaitsFor, t.SafeToSwitchOff.Word(), commaList(faults...),
			session.Some(faulty, tickets.MaxListedParts), t.System.Serial, t.ProviderID, t.RackName, t.PlannedHold.Dates())
	}
	s.PrintColumns(table)
	if open := list.OpenNodes(); len(open) > 0 {
		fmt.Fprintf(s.Out, "\nStill open to new jobs: %s.\n", session.Some(open, session.MaxNames))
	}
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
	*tickets.Ticket
	// These have what is already printed, so that nothing appears twice.
	subjects map[string]bool
	devices  map[fettlev1alpha1.Part]bool
	logLines map[string]bool
}

// isNew adds a key to a set, and reports whether it was missing.
func isNew[K comparable](set map[K]bool, key K) bool {
	known := set[key]
	set[key] = true
	return !known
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

func printTicket(s *session.Session, t *tickets.Ticket) {
	p := ticketPrinter{s, t, map[string]bool{}, map[fettlev1alpha1.Part]bool{}, map[string]bool{}}
	if t.Rack != nil {
		p.printRack(t.Rack)
	}
	s.Paint(session.Bold, "Node "+p.Node)
	fmt.Fprintln(s.Out)
	p.printTasks()
	p.printHost()
	for i := range p.Faults {
		p.printFault(&p.Faults[i])
	}
	if p.Current != nil {
		p.printCurrent(p.Current)
	}
	p.printEarlier()
	p.printSteps(p.NextSteps())
}

func (p ticketPrinter) printTasks() {
	p.field("Action", p.NoTask())
	for _, task := range p.Tasks {
		p.field("Action", task.Action)
		if len(p.Tasks) > 1 {
			p.field("  For", task.Reason)
		}
		p.printParts(task.Subjects, task.Parts)
		p.field("Diagnosis", task.Diagnosis)
		if len(p.Tasks) > 1 {
			fmt.Fprintln(p.s.Out)
		}
	}
	p.field("Open", p.DescribeOpen())
	p.field("Safe to switch off", p.SafeToSwitchOff.Word())
	p.field("  Detail", maintenance.SwitchOffCause(p.SafeToSwitchOff.Message))
	for _, warning := range p.Warnings {
		p.field("Warning", warning)
	}
}

func (p ticketPrinter) printHost() {
	p.heading("Host")
	p.field("State", p.State.Label()+text.Prefixed(" since ", utc(p.QuarantinedSince)))
	p.field("Waits for", p.WaitsFor)
	for _, fact := range p.HostFacts() {
		p.field(fact.Label, fact.Text)
	}
	p.field("Printed", utc(p.Time))
}

func (p ticketPrinter) printFault(in *tickets.Incident) {
	p.heading("Fault: " + in.Reason)
	p.field("Began", utc(in.Since))
	for i := range in.Checks {
		p.printCheck("Check", &in.Checks[i], in)
	}
	p.printParts(nil, in.Parts)
	for _, line := range in.Workloads.Describe() {
		p.field("Workload", line)
	}
	for i := range in.OtherChecks {
		p.printCheck("Other check", &in.OtherChecks[i], in)
	}
	p.field("Evidence", text.Prefixed("saved at ", utc(in.EvidenceTime)))
	if in.Truncated {
		p.field("Incomplete", "some evidence is left out to meet the size limit")
	}
	if in.Maintenance == nil {
		p.field("Tried", "nothing; no repair has started")
		return
	}
	p.printWork(in.Maintenance)
}

// printParts prints each subject as the agent names it, because a silence takes that name, and below it the device.
func (p ticketPrinter) printParts(subjects []string, devices []fettlev1alpha1.Part) {
	for _, subject := range subjects {
		if isNew(p.subjects, subject) {
			p.field("Part", subject)
			for _, d := range tickets.PartsNamed(devices, subject) {
				p.printDevice(d, subject)
			}
		}
	}
	for _, d := range devices {
		if !p.devices[identity(d)] {
			p.field("Part", d.Address)
			p.printDevice(d, d.Address)
		}
	}
}

// identity returns what stays the same when a device goes missing.
func identity(d fettlev1alpha1.Part) fettlev1alpha1.Part {
	return fettlev1alpha1.Part{Kind: d.Kind, Address: d.Address, Serial: parts.ID(d)}
}

func (p ticketPrinter) printDevice(d fettlev1alpha1.Part, subject string) {
	place := slices.DeleteFunc([]string{d.Address, d.Name}, func(name string) bool { return strings.HasPrefix(subject, name) })
	p.field("  Device", commaList(parts.Noun(d.Kind), commaList(place...), text.Prefixed("slot ", d.Slot), strings.ToLower(string(d.State))))
	if isNew(p.devices, identity(d)) {
		p.field("  Model", commaList(d.Model, text.Prefixed("part number ", d.PartNumber), text.Prefixed("firmware ", d.Firmware)))
		p.field("  Serial", cmp.Or(d.Serial, "unknown"))
		p.field("  UUID", d.UUID)
	}
}

// printCheck prints a check, without the reason and the time of the fault under which it appears.
func (p ticketPrinter) printCheck(label string, c *fettlev1alpha1.HostCheck, under *tickets.Incident) {
	words := []string{c.Check, c.Status}
	if c.Reason != under.Reason {
		words[0] += " reports " + c.Reason
	}
	if !c.Since.Time.Equal(under.Since) {
		words = append(words, text.Prefixed("since ", utc(c.Since.Time)))
	}
	p.field(label, commaList(words...))
	p.field("  Message", reasons.WithoutCommands(c.Message))
	for _, line := range c.KernelLog {
		if isNew(p.logLines, line) {
			p.field("  Kernel log", line)
		}
	}
	p.printParts(c.Subjects, tickets.PartsNamed(under.Parts, c.Subjects...))
}

func (p ticketPrinter) printWork(m *fleet.Maintenance) {
	origin := "rule " + m.Source()
	if m.Policy == "" {
		origin = text.Prefixed("requested by ", m.RequestedBy)
	}
	p.field("Maintenance", commaList(m.Name, m.State(), origin))
	if m.Policy == "" && m.Fault != nil || m.Result == maintenance.Relapse { // otherwise it repeats the fault
		p.field("  Reason", m.Reason)
	}
	if m.Phase != fettlev1alpha1.MaintenanceQuarantined || m.WaitingFor != "" { // otherwise it repeats the reason or the last attempt
		p.field("  Message", m.Detail())
	}
	p.field("  Note", m.Note)
	p.field("  Ended", utc(m.Released))
	attempts := tickets.Tried(m)
	if len(attempts) == 0 {
		p.field("Tried", "no step in this Maintenance")
	}
	for i := range attempts {
		p.field("Tried", tickets.DescribeAttempt(&attempts[i]))
	}
	for _, a := range m.Attempts {
		if !fleet.AttemptStarted(&a) {
			p.field("Not started", string(a.Action)+text.Prefixed(": ", reasons.WithoutCommands(a.Message)))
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
	repeats := func(a fettlev1alpha1.Attempt) bool {
		return a.Message == m.Recheck.Message && a.Result == m.Recheck.Result
	}
	if m.Recheck != nil && (m.FailedReleases > 0 || !slices.ContainsFunc(attempts, repeats)) {
		p.field("Last verification", tickets.DescribeAttempt(m.Recheck))
	}
}

// printCurrent prints what has changed since the faults were saved.
func (p ticketPrinter) printCurrent(r *tickets.Report) {
	var shown []fettlev1alpha1.HostCheck
	for i := range p.Faults {
		shown = slices.Concat(shown, p.Faults[i].Checks, p.Faults[i].OtherChecks)
	}
	p.heading("Now")
	if !r.Ready {
		p.field("Kubelet", "not Ready")
	}
	if !r.Reporting {
		p.field("Agent", "does not report; any results are its last")
	} else if len(r.Checks) == 0 {
		p.field("Checks", "all pass")
	}
	var unchanged []string
	for _, c := range r.Checks {
		same := func(old fettlev1alpha1.HostCheck) bool {
			return old.Check == c.Check && old.Reason == c.Reason && slices.Equal(old.Subjects, c.Subjects) && slices.Equal(old.KernelLog, c.KernelLog)
		}
		if slices.ContainsFunc(shown, same) {
			unchanged = append(unchanged, c.Check)
		} else {
			p.printCheck("Check", &c, &tickets.Incident{Parts: r.Parts})
		}
	}
	p.field("Still failing", commaList(unchanged...))
	for _, s := range r.Shortages {
		p.field("Devices", fmt.Sprintf("%d of %d %s", s.Present, s.Expected, s.Kind))
	}
	p.printParts(nil, r.Parts)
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
		e := p.EarlierFaults[i].AsEarlier()
		table.Add(utc(e.Since), e.Reason, e.Part, e.Tried, e.Result, e.Maintenance, e.Note)
	}
	p.s.FitColumns(table)
}

func (p ticketPrinter) printSteps(steps []tickets.NextStep) {
	for _, step := range steps {
		p.heading(step.Purpose)
		for _, line := range step.Commands {
			command, note := roles.CutNote(session.OneLine(line))
			fmt.Fprintln(p.s.Out, " ", command)
			if note != "" {
				fmt.Fprintln(p.s.Out, " ", note)
			}
		}
	}
}
