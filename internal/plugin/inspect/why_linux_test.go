package inspect

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/test/pty"
)

func TestWhyAndStatusFitTheTerminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	node := "gpu-17." + strings.Repeat("rack-12.", 8) + "example.com"
	message := strings.Repeat("a memory row could not be remapped; ", 3) + strings.Repeat("故障", 30)
	command := "kubectl patch maintenance " + node + ` --type=json -p '[{"op":"add","path":"/spec/podNonInterruptLabels","value":{}}]'`
	draw := func(s *session.Session) {
		s.Warnf("%s", message)
		printExplanation(s, &why.Explanation{
			Summary: "Node " + node + " takes no pods.",
			Chain: []why.Link{
				{Kind: "check", Name: "gpu-memory", Reason: "RowRemapFailed", Text: message + "\r\n\tat \x1b[2J" + message},
				{Kind: "maintenance", Name: node, Text: "when the work is done, run: kubectl uncordon gpu-17"},
			},
			Actions: []advice.Action{{Purpose: message}, {Purpose: "Let the drain evict them", Command: command}},
		})
		printStatus(s, &status.Status{Problems: []status.Problem{{Subject: node, Reason: "RowRemapFailed", Message: message, Command: command}}})
	}
	s, piped := newSession()
	draw(s)
	if !strings.Contains(piped.String(), message+"\n") || !strings.Contains(piped.String(), command) {
		t.Errorf("lines were broken without a terminal:\n%s", piped)
	}
	for _, width := range []int{60, 80, 120} {
		shown := pty.Capture(t, width, func(terminal *os.File) {
			draw(session.New(session.DefaultProgram, strings.NewReader(""), terminal, terminal))
		})
		shown = regexp.MustCompile(`\x1b\[\d+m`).ReplaceAllString(shown, "")
		t.Log("\n" + shown)
		pty.AssertFits(t, shown, piped.String(), width)
	}
}
