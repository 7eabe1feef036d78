package inspect

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func newFaults(s *session.Session) *cobra.Command {
	period := &since{text: "7d"}
	var all bool
	var sel selection
	cmd := &cobra.Command{
		Use: "faults [NODE... | -l SELECTOR]", Short: "List open and past faults, and what Fettle did or would have done", GroupID: session.GroupInspect,
		Long: `List the open and past faults of the fleet or of some nodes, oldest first. Agents keep them for about a month. The
output states how far back the records go.

ACTION is what Fettle did, or what the rules in dry run would have done. That uses the present rules and node labels,
and leaves out limits, guards and the node's other faults and work.

One fault that began on three nodes within ten minutes is an incident, and has one row. -o wide lists each of its nodes,
and adds times and serial numbers. "(x3)" marks the third occurrence of a fault. Earlier ones have their own row only
if they have caused a repair or an outage.

` + operate.NodeHelp,
		Example: `  kubectl fettle faults
  kubectl fettle faults gpu-17 --all -o wide
  kubectl fettle faults -l pool=a100 --since 30d -o json`,
		ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := sel.parse(args); err != nil {
				return err
			}
			return showFaults(cmd.Context(), s, &sel, period, all)
		},
	}
	period.addFlag(cmd)
	sel.addFlag(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "Also list the faults that are silenced or only for information")
	return cmd
}

func showFaults(ctx context.Context, s *session.Session, sel *selection, period *since, all bool) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	node := sel.onlyName()
	o, err := loader.LoadNamed(ctx, history.FaultParts, node)
	switch {
	case err != nil:
		return err
	case node != "" && len(o.Nodes)+len(o.Maintenances) == 0:
		return apierrors.NewNotFound(corev1.Resource("nodes"), node)
	case !sel.isEmpty():
		names, err := sel.match(o)
		if err != nil {
			return err
		}
		o = o.OnNodes(names)
	}
	list := history.ListFaults(o, period.from(o.Now), all)
	return s.Print(list, func() { printFaultList(s, &list) })
}

// printFaultList prints the summary last, where a long table does not push it off the screen.
func printFaultList(s *session.Session, l *history.FaultList) {
	line := func(format string, args ...any) { s.Paragraph("", session.Plain, "", fmt.Sprintf(format, args...)) }
	period := fleet.Age(l.From, l.Until)
	if len(l.Faults) == 0 {
		line("No fault to list for the last %s.", period)
	} else {
		printFaults(s, l.Faults, l.Until)
		fmt.Fprintln(s.Out)
		open := slices.DeleteFunc(slices.Clone(l.Faults), func(f *history.Fault) bool { return !f.End.IsZero() })
		line("%s on %s in the last %s; %d open.", fleet.Count(len(l.Faults), "fault"), countNodes(l.Faults), period, len(open))
	}
	if len(l.Incidents) > 0 && s.Output != session.Wide {
		line("In an incident, a repair is tried on one node first. -o wide lists its nodes.")
	}
	if l.Omitted > 0 {
		line("--all adds %s, silenced or only for information.", fleet.Count(l.Omitted, "fault"))
	}
	if !l.RecordedSince.IsZero() {
		line("The agents' records go back to %s (%s).", l.RecordedSince.Format(time.RFC3339), fleet.Age(l.RecordedSince, l.Until))
	}
	for _, gap := range l.Gaps {
		s.Paragraph("Incomplete: ", session.Plain, "", gap.Message)
	}
}

func countNodes(faults []*history.Fault) string { return fleet.Count(len(faultyNodes(faults)), "node") }

func faultyNodes(faults []*history.Fault) []string {
	nodes := sets.New[string]()
	for _, f := range faults {
		nodes.Insert(f.Node)
	}
	return sets.List(nodes)
}
