package inspect

import (
	"os"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
	"github.com/fettle-dev/fettle/test/pty"
)

func TestTicketFitsTheTerminal(t *testing.T) {
	t.Setenv("NO_COLOR", "1")
	long := strings.Repeat("check the cable and the switch port; ", 5)
	ticket := &tickets.Ticket{
		Node: "gpu-17", AutoRelease: true, ReturnCommand: "kubectl fettle release gpu-17",
		Tasks:         []tickets.Task{{Action: long}},
		EarlierFaults: []tickets.Incident{{Reason: "InfiniBandFlapping", Maintenance: &fleet.Maintenance{Name: "gpu-17-0123abcd", Note: long}}},
	}
	var piped strings.Builder
	printTicket(session.New(session.DefaultProgram, strings.NewReader(""), &piped, &piped), ticket)
	if strings.Count(piped.String(), long) != 2 {
		t.Errorf("lines were broken without a terminal:\n%s", &piped)
	}
	for _, width := range []int{60, 80, 120} {
		shown := pty.Capture(t, width, func(terminal *os.File) {
			printTicket(session.New(session.DefaultProgram, strings.NewReader(""), terminal, terminal), ticket)
		})
		pty.AssertFits(t, shown, piped.String(), width)
	}
}
