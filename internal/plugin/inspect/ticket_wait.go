package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/tickets"
)

// safetyWait has the flags with which ticket waits until nodes are safe to switch off.
type safetyWait struct {
	wait    bool
	timeout time.Duration
}

func (w *safetyWait) addFlags(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&w.wait, "wait", false, "Wait until the selected nodes are safe to switch off")
	cli.DurationVar(cmd.Flags(), &w.timeout, "timeout", 0, "How long --wait waits; 0 means no limit")
}

func (w *safetyWait) validate(sel *selection) error {
	switch {
	case w.timeout != 0 && !w.wait:
		return session.Usagef("--timeout needs --wait")
	case w.wait && sel.isEmpty():
		return session.Usagef("--wait needs nodes; select them by name, or with -l")
	}
	return nil
}

// print prints the result of read. With --wait, that is the first one in which all nodes are safe to switch off.
func (w *safetyWait) print(ctx context.Context, s *session.Session, read func(context.Context) (ticketOutput, error)) error {
	var output ticketOutput
	var node, obstacle string
	err := s.Poll(ctx, w.timeout, func(ctx context.Context) (done bool, err error) {
		if output, err = read(ctx); err != nil || !w.wait {
			return true, err
		}
		selected := output.selected()
		unsafe := slices.IndexFunc(selected, func(t tickets.Ticket) bool { return t.SafeToSwitchOff.Status != metav1.ConditionTrue })
		if unsafe < 0 { // a node on hold need not have a ticket
			fmt.Fprintf(s.ErrOut, "safe to switch off: %s\n", fleet.Count(len(selected), "node"))
			return true, nil
		}
		t := &selected[unsafe]
		latest := fmt.Sprintf("%s: safe to switch off: %s (%s)", t.Node, t.SafeToSwitchOff.Word(), maintenance.SwitchOffCause(t.SafeToSwitchOff.Message))
		if latest != obstacle {
			fmt.Fprintln(s.ErrOut, session.OneLine(latest))
		}
		node, obstacle = t.Node, latest
		return false, nil
	})
	if err != nil {
		return session.TimedOut(err, w.timeout, obstacle, s.Hints().Plugin("ticket", node))
	}
	return s.Print(output.value, output.print)
}
