package inspect

import (
	"strings"
	"testing"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

const quarantinedReboot = `{spec: {steps: [{reboot: {}}]}, status: {phase: Quarantined, endTime: "2026-01-01T00:00:00Z"}}`

func TestTextOfANodeStaysInItsField(t *testing.T) {
	m := fleettest.Maintenance("m", quarantinedReboot, `status: {evidence: {system: {serial: &text "x\e[2J\nforged"}, location: {clique: *text, chassis: *text, tray: *text},
  faults: [{reason: *text, message: *text, subjects: [*text], kernelLog: [*text]}], faultyParts: [{serial: *text, address: *text}]}}`)
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	list := tickets.List((&fleet.Objects{Maintenances: []fettlev1alpha1.Maintenance{*m}}), s.Hints())
	printTickets(s, list)
	member := list.Tickets[0]
	list.Tickets[0].Rack = &tickets.RackTicket{Name: member.System.Serial, Reasons: []string{member.System.Serial}, Nodes: []tickets.Ticket{member}}
	printTickets(s, list)
	printTicket(s, &list.Tickets[0])
	if got := out.String(); strings.Contains(got, "\x1b") || strings.Contains(got, "\nforged") || !strings.Contains(got, " forged") {
		t.Errorf("got %q", got)
	}
}

func TestTicketSeparatesWhatWasDoneFromWhatRemains(t *testing.T) {
	m := fleettest.Maintenance("m", quarantinedReboot, `status: {attempts: [{action: reboot, result: TimedOut}], changedParts: [{kind: GPU, old: OLD, new: NEW, faulty: true}],
  evidence: {faults: [{reason: GPULost}], faultyParts: [{kind: GPU, serial: OLD}]}}`)
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	list := tickets.List((&fleet.Objects{Maintenances: []fettlev1alpha1.Maintenance{*m}}), s.Hints())
	printTickets(s, list)
	if got := out.String(); strings.Contains(got, "OLD") || !strings.Contains(got, "GPULost (part replaced)") {
		t.Errorf("the list is %s", got)
	}
	printTicket(s, &list.Tickets[0])
	if got := strings.Join(strings.Fields(out.String()), " "); !strings.Contains(got, "Tried: no step in this Maintenance Not started: reboot") {
		t.Errorf("the ticket is %s", &out)
	}
}

func TestTicketLeadsWithTheActionAndRepeatsNothing(t *testing.T) {
	m := fleettest.Maintenance("m", quarantinedReboot, `{spec: {reason: infiniband reports InfiniBandPortLost, repair: {policy: p, rule: r}},
  status: {reason: NeedsTechnician, message: infiniband reports InfiniBandPortLost, evidence: {
    faults: [{check: infiniband, reason: InfiniBandPortLost, subjects: [mlx5_2/1], message: "no link; if this is intended, run: nodeagent inventory accept"}],
    faultyParts: [{kind: RDMACard, name: mlx5_2, address: "0000:82:00.0", serial: CARD-1}]}}}`)
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	ticket := tickets.Of((&fleet.Objects{Maintenances: []fettlev1alpha1.Maintenance{*m}}), m.Spec.NodeName, "", s.Hints())
	printTicket(s, &ticket)
	got := strings.Join(strings.Fields(out.String()), " ")
	if !strings.HasPrefix(got, "Node "+ticket.Node+" Action: check the port's cable, transceiver and switch port Part: mlx5_2/1 Device: RDMA card") {
		t.Errorf("the ticket is %s", &out)
	}
	for word, want := range map[string]int{"InfiniBandPortLost": 1, "mlx5_2": 1, "0000:82:00.0": 1, "CARD-1": 1, "no link": 1, "nodeagent": 0, "requested": 0} {
		if strings.Count(got, word) != want {
			t.Errorf("%q does not appear %d times in %s", word, want, &out)
		}
	}
}

func TestWorkloadsArePrintedOnceAndAsText(t *testing.T) {
	job := fettlev1alpha1.Workload{Kind: "Job", Namespace: "team", Name: "train\x1b[2J\nforged"}
	workloads := fleet.Workloads{{Workload: job, Reason: "XidFatal"}, {Workload: job, Reason: "GPULost"}}
	incidents := []tickets.Incident{{Workloads: workloads}}
	together := &history.Fault{Workloads: workloads, Incident: 1}
	for name, show := range map[string]func(*session.Session){
		"ticket":        func(s *session.Session) { printTicket(s, &tickets.Ticket{Faults: incidents}) },
		"earlier fault": func(s *session.Session) { printTicket(s, &tickets.Ticket{EarlierFaults: incidents}) },
		"faults":        func(s *session.Session) { printFaults(s, []*history.Fault{{}, {Workloads: workloads}}, time.Time{}) },
		"incident": func(s *session.Session) {
			printFaults(s, []*history.Fault{{Incident: 1}, together, together}, time.Time{})
		},
		"wide": func(s *session.Session) { s.FitColumns(wideFaultTable([]*history.Fault{together})) },
	} {
		var out strings.Builder
		show(session.New(session.DefaultProgram, strings.NewReader(""), &out, &out))
		if got := out.String(); strings.Count(got, "Job team/train") != 1 || strings.Contains(got, "\x1b") || strings.Contains(got, "\nforged") {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

func TestTicketOfAFailedGPUTest(t *testing.T) {
	var out strings.Builder
	s := session.New(session.DefaultProgram, strings.NewReader(""), &out, &out)
	ticket := tickets.Of(fleettest.Cluster(t, fleettest.FailedGPUTest()...), "a", "", advice.Hints{})
	printTicket(s, &ticket)
	fleettest.InOrder(t, strings.Join(strings.Fields(out.String()), " "),
		"Action: replace the GPU", "slot SXM4", "Serial: GPU-NOW", "Last GPU test: Failed at 2026-01-01T11:55:00Z: wrong data", "release a", "!reboot")
}
