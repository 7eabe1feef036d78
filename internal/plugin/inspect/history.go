package inspect

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/decide/parts"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/text"
)

func newHistory(s *session.Session) *cobra.Command {
	period := &since{}
	cmd := &cobra.Command{
		Use: "history [NODE]", Short: "List the repairs, reboots, tests and holds of a node, or summarize the fleet's", GroupID: session.GroupInspect,
		Long: `List the repairs, reboots, tests and holds of a node, oldest first, with the result of each step. Maintenances are kept
by name, so the list includes those of a deleted Node. -o wide adds the messages. The last load test of the GPUs follows,
and tables of the node's faults, the times in which it took no new pods, and the parts that were replaced.

Of rollouts, it lists the reboot in each NodeWright's last work on the node. Other interrupts appear until their events
expire, usually after an hour.

The column BY has the user who ran "reboot", "test" or "hold", or the RepairPolicy. Otherwise it has the client that wrote
the object, such as client/helm. Clients report these names; for proof, use the API server's audit log.
RELEASED-BY has the user of the latest release, which the API server has checked. A fault has that under ACTION.

Without a node, it summarizes the fleet: GPU hours lost by day and cause, faults by reason, and the nodes and parts that
fail most often. The faults that a rollout causes count as "rollout".

A node is out of service while it takes no new pods: it is cordoned, not Ready, or tainted for a problem. Each second
counts once. A fault also counts, without any time, if it stops jobs, if a redundant part such as a fan has failed, or
if a repair was requested for it. Outages are kept for 31 days. If data of the period is missing, the output states
what, and "complete" is false in JSON.`,
		Example: `  kubectl fettle history gpu-17
  kubectl fettle history --since 7d
  kubectl fettle history --since 2026-03-01 -o json`,
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodes),
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := optionalNode(args)
			if err != nil {
				return err
			}
			if node == "" {
				return showRetrospective(cmd.Context(), s, period)
			}
			return showHistory(cmd.Context(), s, node, period)
		},
	}
	period.addFlag(cmd)
	return cmd
}

// optionalNode returns the node that the only argument names, or "" if there is none.
func optionalNode(args []string) (string, error) {
	if len(args) == 0 {
		return "", nil
	}
	node := strings.TrimPrefix(args[0], "node/")
	if len(validation.IsDNS1123Subdomain(node)) > 0 {
		return "", session.Usagef("%q is not the name of a node", args[0])
	}
	return node, nil
}

func showHistory(ctx context.Context, s *session.Session, node string, period *since) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	o, err := loader.LoadNamed(ctx, history.HistoryParts, node)
	switch {
	case err != nil:
		return err
	case len(o.Nodes) == 0 && len(o.Maintenances) == 0:
		if _, found := o.Rollout(node); found {
			return fmt.Errorf("node %q does not exist; for the NodeWright, run: %s", node, s.Hints().Plugin("rollout", "history", node))
		}
		return apierrors.NewNotFound(corev1.Resource("nodes"), node)
	}
	events, err := loader.InterruptEvents(ctx, node)
	if err != nil {
		s.Warnf("the answer is incomplete: %s", s.Explain(ctx, err))
	}
	history := history.OfNode(o, node, events, period.from(o.Now))
	return s.Print(history, func() {
		printHistory(s, node, history, o.Now)
		if history.GPUTest != nil {
			fmt.Fprintln(s.Out)
			s.Paragraph("Last GPU test: ", session.Plain, "", session.OneLine(fleet.DescribeGPUTest(history.GPUTest)))
		}
		if len(history.Faults) > 0 {
			fmt.Fprintln(s.Out)
			printFaults(s, history.Faults, o.Now)
		}
		printOutages(s, history, o.Now)
		printChangedParts(s, history.ChangedParts, o.Now)
		printEvictedPods(s, history.Maintenances)
	})
}

// historyRow is a line of the table, with the time by which it is sorted.
type historyRow struct {
	at    time.Time
	cells []any
	// releasedBy follows the cells that the output has.
	releasedBy string
}

func printHistory(s *session.Session, node string, history history.NodeHistory, now time.Time) {
	var rows []historyRow
	for i := range history.Maintenances {
		rows = append(rows, maintenanceRow(s, &history.Maintenances[i], now))
	}
	for i := range history.Rollouts {
		rows = append(rows, rolloutRow(&history.Rollouts[i], now))
	}
	if len(rows) == 0 {
		fmt.Fprintf(s.Out, "Node %s has no recorded repair, reboot or hold in this period.\n", node)
		return
	}
	slices.SortStableFunc(rows, func(a, b historyRow) int { return a.at.Compare(b.at) })
	columns := s.Headings([]string{"NAME", "AGE", "TOOK", "STATE", "SOURCE", "BY", "STEPS", "REASON"}, "MESSAGE")
	table := session.NewColumns(append(columns, "RELEASED-BY")...)
	for _, row := range rows {
		table.Add(append(row.cells[:len(columns)], row.releasedBy)...)
	}
	table.DropIfEmpty("RELEASED-BY")
	s.FitColumns(table)
}

func printOutages(s *session.Session, history history.NodeHistory, now time.Time) {
	if len(history.Outages) > 0 {
		table := session.NewColumns("FROM", "UNTIL", "OUT-OF-SERVICE", "CAUSE", "REASON")
		for _, out := range history.Outages {
			until := "now"
			if !out.Ended.IsZero() {
				until = out.Ended.Format(time.RFC3339)
			}
			table.Add(out.Started.Format(time.RFC3339), until, fleet.Age(out.Started, cmp.Or(out.Ended, now)), out.Cause, out.Reason)
		}
		fmt.Fprintln(s.Out)
		s.FitColumns(table)
	}
	if !history.OutagesFrom.IsZero() {
		fmt.Fprintf(s.Out, "Incomplete: outages before %s were dropped\n", history.OutagesFrom.Format(time.RFC3339))
	}
}

func printChangedParts(s *session.Session, changes []history.ChangedPart, now time.Time) {
	if len(changes) == 0 {
		return
	}
	table := session.NewColumns("CHANGED-PART", "AGE", "ADDRESS", "OLD", "NEW", "WAS-FAULTY", "MAINTENANCE")
	for _, c := range changes {
		table.Add(parts.Noun(c.Kind), fleet.Age(c.Time.Time, now), c.Address, c.Old, c.New, c.Faulty, c.Maintenance)
	}
	fmt.Fprintln(s.Out)
	s.FitColumns(table)
}

func maintenanceRow(s *session.Session, m *fleet.Maintenance, now time.Time) historyRow {
	var attempts, messages []string
	for _, a := range m.Attempts {
		attempts = append(attempts, fmt.Sprintf("%s: %s", a.Action, fleet.AttemptState(&a)))
		if a.Message != "" && !strings.Contains(m.Message, a.Message) {
			messages = append(messages, fmt.Sprintf("%s: %s", a.Action, a.Message))
		}
	}
	message := strings.TrimSuffix(strings.Join(append(messages, m.Detail()), "; "), "; ")
	return historyRow{m.Created, []any{m.Name, fleet.Age(m.Created, now), m.Took(now), m.State(), m.Source(), m.RequestedBy, strings.Join(attempts, ", "), s.BriefReason(m), message}, m.ReleasedBy}
}

func rolloutRow(in *history.Interruption, now time.Time) historyRow {
	took := ""
	if in.Open || !in.Ended.IsZero() {
		took = fleet.Age(in.Started, cmp.Or(in.Ended, now))
	}
	step := in.Type + text.Prefixed(": ", strings.ReplaceAll(string(in.State), "_", " "))
	return historyRow{in.Started, []any{"nodewright/" + in.NodeWright, fleet.Age(in.Started, now), took, in.Phase, "rollout", in.RequestedBy, step, in.Packages, in.Message}, ""}
}
