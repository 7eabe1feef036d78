package tickets

import (
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet/fleettest"
	"github.com/fettle-dev/fettle/internal/plugin/roles"
)

func TestTicketNamesTheRolesThatATechnicianLacks(t *testing.T) {
	admin := fleettest.ReaderWith(roles.Technician, roles.Viewer, roles.OnCall, roles.Operator)
	o := fleettest.Cluster(t, fleettest.Reporting(`{check: rdma, status: degraded, reason: InfiniBandFlapping}`),
		`hosts: [{status: {faults: [{check: kernel-log, reason: HardwareError, class: NeedsService, remembered: true}]}}]`)
	ticket := Of(o, "a", "", admin)
	for got, want := range map[string]string{
		ticket.DrainCommand:             "# needs the role fettle-on-call",
		ticket.ReturnCommand:            "# needs the role fettle-on-call",
		ticket.SilenceCommands[0]:       "# needs the role fettle-on-call",
		ticket.AgentCommands[0].Command: "# needs the role fettle-operator in namespace fettle-system",
	} {
		if _, note := roles.CutNote(got); note != want {
			t.Errorf("%q lacks %q", got, want)
		}
	}
	if got := Of(fleettest.Cluster(t, fleettest.Requested, fleettest.Started, fleettest.AsHold, fleettest.Drained), "a", "", admin).ReturnCommand; got != "kubectl fettle release a --wait" {
		t.Errorf("a technician may end a hold, but the ticket has %q", got)
	}
}
