package maintain

import (
	"strings"
	"testing"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func TestTextOfANodeStaysInItsField(t *testing.T) {
	m := parse("m", aReboot, quarantined, `status: {evidence: {system: {serial: &text "x\e[2J\nforged"},
  faults: [{reason: *text, message: *text, subjects: [*text], kernelLog: [*text]}], faultyParts: [{serial: *text, address: *text}]}}`)
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	list := (&fleet.Objects{Maintenances: []fettlev1alpha1.Maintenance{*m}}).Tickets(s.Hints())
	printTickets(s, list)
	ticketPrinter{s, &list.Tickets[0]}.print()
	if got := out.String(); strings.Contains(got, "\x1b") || strings.Contains(got, "\nforged") || !strings.Contains(got, " forged") {
		t.Errorf("got %q", got)
	}
}

func TestTicketSeparatesWhatWasDoneFromWhatRemains(t *testing.T) {
	m := parse("m", aReboot, quarantined, `status: {attempts: [{action: reboot, result: TimedOut}], changedParts: [{kind: GPU, old: OLD, new: NEW, faulty: true}],
  evidence: {faults: [{reason: GPULost}], faultyParts: [{kind: GPU, serial: OLD}]}}`)
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	list := (&fleet.Objects{Maintenances: []fettlev1alpha1.Maintenance{*m}}).Tickets(s.Hints())
	printTickets(s, list)
	if got := out.String(); strings.Contains(got, "OLD") || !strings.Contains(got, "GPULost (part replaced)") {
		t.Errorf("the list is %s", got)
	}
	ticketPrinter{s, &list.Tickets[0]}.print()
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, "Tried: no step in this Maintenance Not started: reboot") {
		t.Errorf("the ticket is %s", &out)
	}
}
