package inspect

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/why"
)

func newRolloutStatus(s *session.Session) *cobra.Command {
	var watch bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "status [NAME]", Short: "Show the progress of a rollout by compartment, batch and node",
		Long: `Show the progress of a rollout by compartment, batch and node, with the pods that block a drain. Without a name, list
all rollouts.

With --watch, it follows the rollout until it is complete. It redraws a terminal, and otherwise prints one line for each
change. It then exits with 2 if the rollout cannot finish without a person, and with 3 if the timeout expires.`,
		Example: `  kubectl fettle rollout status
  kubectl fettle rollout status gpu-tuning --watch`,
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: session.Positional(s.CompleteNodeWrights),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return runWithoutName(cmd.Context(), s, watch, timeout)
			}
			t, err := parseTarget(args[0], target{nodeWright: true})
			switch {
			case err != nil || !t.nodeWright:
				return session.Usagef("%q is not the name of a NodeWright", args[0])
			case watch:
				return watchRollout(cmd.Context(), s, t.name, timeout)
			}
			return showRollout(cmd.Context(), s, t.name)
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "Follow the rollout until it is complete")
	cli.DurationVar(cmd.Flags(), &timeout, "timeout", 0, "How long --watch follows; 0 means no limit")
	return cmd
}

// runWithoutName lists the rollouts, or watches the only one that is in question.
func runWithoutName(ctx context.Context, s *session.Session, watch bool, timeout time.Duration) error {
	o, err := load(ctx, s, fleet.NodeWrights|fleet.Operations|fleet.Policy)
	if err != nil {
		return err
	}
	rollouts := o.Rollouts()
	var open []string
	for i := range rollouts {
		if !rollouts[i].Done {
			open = append(open, rollouts[i].Name)
		}
	}
	switch {
	case watch && len(open) == 1:
		return watchRollout(ctx, s, open[0], timeout)
	case watch && len(open) > 1:
		return session.Usagef("name the rollout to watch: %s", strings.Join(open, ", "))
	}
	return s.Print(map[string]any{"rollouts": rollouts}, func() {
		printPause(s, o.Pause())
		printRollouts(s, rollouts)
	})
}

func printRollouts(s *session.Session, rollouts []fleet.Rollout) {
	if len(rollouts) == 0 {
		fmt.Fprintln(s.ErrOut, "No NodeWrights found.")
		return
	}
	table := session.NewColumns("NODEWRIGHT", "STATUS", "COMPLETE", "WAITS-FOR", "PACKAGES")
	for i := range rollouts {
		r := &rollouts[i]
		var waits []string
		for _, w := range r.Waits {
			waits = append(waits, w.Type)
		}
		table.Add(r.Name, r.Status, fmt.Sprintf("%d/%d", r.Complete, r.Total), strings.Join(waits, ","), s.Brief(r.Packages, 60))
	}
	s.PrintColumns(table)
}

func showRollout(ctx context.Context, s *session.Session, name string) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	o, err := loader.Load(ctx, rolloutParts|fleet.HostWorks)
	if err != nil {
		return err
	}
	loader.LoadDrains(ctx, o, name)
	r, found := o.Rollout(name)
	if !found {
		return unknownNodeWright(name)
	}
	warn(ctx, s, o)
	return s.Print(r, func() { printRollout(s, &r, o.Now) })
}

// Limits that keep a rollout on one screen, unless the output is wide.
const (
	maxBatches  = 4
	maxNodes    = 10
	maxBlockers = 5
)

func printRollout(s *session.Session, r *fleet.Rollout, now time.Time) {
	printPause(s, r.FleetPause)
	s.Paint(session.Bold, why.Headline(r))
	fmt.Fprintf(s.Out, "\nPackages: %s\n", s.Brief(cmp.Or(r.Packages, "none"), 100))
	if len(r.Compartments) > 0 {
		table := session.NewColumns("COMPARTMENT", "PROGRESS", "COMPLETE", "ACTIVE", "BUDGET", "BATCHES")
		for i := range r.Compartments {
			c := &r.Compartments[i]
			table.Add(c.Name, bar(c.Complete, c.Total), fmt.Sprintf("%d/%d", c.Complete, c.Total), c.InProgress, c.Ceiling, describeBatches(s, c))
		}
		fmt.Fprintln(s.Out)
		s.PrintColumns(table)
	}
	printAdmitted(s, r.Nodes, now)
	lines := blockerLines(r)
	if len(lines) > maxBlockers && s.Output != session.Wide {
		lines = append(lines[:maxBlockers], fmt.Sprintf("%d more pods block drains", len(lines)-maxBlockers))
	}
	if lines = append(lines, waitLines(r)...); len(lines) > 0 {
		fmt.Fprintln(s.Out)
		for _, line := range lines {
			fmt.Fprintln(s.Out, s.Brief(line, 240))
		}
		fmt.Fprintln(s.Out, "Next:", s.Hints().Plugin("why", "nodewright/"+r.Name))
	}
}

func printAdmitted(s *session.Session, nodes []fleet.NodeWork, now time.Time) {
	if len(nodes) == 0 {
		return
	}
	table := session.NewColumns("NODE", "PHASE", "COMPARTMENT", "BATCH", "PACKAGE", "STAGE", "SINCE", "DETAIL")
	table.StyleOf = colorColumn(1)
	shown := nodes
	if s.Output != session.Wide {
		shown = nodes[:min(len(nodes), maxNodes)]
	}
	for i := range shown {
		n, batch := &shown[i], ""
		if n.Batch > 0 {
			batch = fmt.Sprint(n.Batch)
		}
		table.Add(n.Node, n.Phase, n.Compartment, batch, n.Package, n.Stage, fleet.Age(n.Since, now), s.Brief(cmp.Or(n.Message, n.Reason), 60))
	}
	fmt.Fprintln(s.Out)
	s.PrintColumns(table)
	if more := len(nodes) - len(shown); more > 0 {
		fmt.Fprintf(s.Out, "and %d more; -o wide shows all\n", more)
	}
}

func bar(done, total int) string {
	const width = 20
	filled := width
	if total > 0 {
		filled = min(max(done, 0)*width/total, width)
	}
	return "[" + strings.Repeat("#", filled) + strings.Repeat(".", width-filled) + "]"
}

// describeBatches lists the last batches with their complete nodes, such as "#1 1/1, #2 1/2 (1 failed)".
func describeBatches(s *session.Session, c *fleet.Compartment) string {
	var parts []string
	for _, b := range c.Batches {
		part := fmt.Sprintf("#%d %d/%d", b.Number, b.Complete, b.Complete+b.InProgress+b.Failed)
		if b.Failed > 0 {
			part += fmt.Sprintf(" (%d failed)", b.Failed)
		}
		parts = append(parts, part)
	}
	if len(parts) > maxBatches && s.Output != session.Wide {
		parts = append([]string{"..."}, parts[len(parts)-maxBatches:]...)
	}
	if c.Halted {
		parts = append(parts, "halted")
	}
	return strings.Join(parts, ", ")
}

func blockerLines(r *fleet.Rollout) (lines []string) {
	for i := range r.Nodes {
		for _, b := range r.Nodes[i].Blockers {
			lines = append(lines, fmt.Sprintf("Pod %s/%s blocks the drain of %s: %s", b.Namespace, b.Name, r.Nodes[i].Node, b.Message))
		}
	}
	return lines
}

// waitLines leaves out a blocked drain if blockerLines has its pods.
func waitLines(r *fleet.Rollout) (lines []string) {
	for _, w := range r.Waits {
		if w.Type != status.DrainBlocked || len(blockerLines(r)) == 0 {
			lines = append(lines, w.Type+": "+w.Message)
		}
	}
	return lines
}
