package inspect

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/status"
	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/internal/version"
)

func newStatus(s *session.Session) *cobra.Command {
	var wait, watch bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "status", Short: "Show the components, the fleet, and whatever needs a person", GroupID: session.GroupInspect,
		Long: `Show the components, their versions, the fleet state, the budget, rollouts, repairs, and whatever needs a person.

It exits with 2 if something needs a person. With --wait, it first waits until nothing does and Fettle has started, and
exits with 3 if the timeout expires. Rollouts that make progress do not count; use "kubectl fettle wait" for those.

With --watch, it redraws a terminal, and otherwise prints the status again after each change. It runs until you
interrupt it, unless you add --wait or --timeout.`,
		Example: `  kubectl fettle status
  kubectl fettle status --watch
  kubectl fettle status --wait --timeout 10m`,
		Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !watch {
				return runStatus(cmd.Context(), s, wait, timeout)
			}
			if !wait && !cmd.Flags().Changed("timeout") {
				timeout = 0
			}
			return watchStatus(cmd.Context(), s, wait, timeout)
		},
	}
	cmd.Flags().BoolVar(&wait, "wait", false, "Wait until nothing needs a person")
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "Show each change")
	cli.DurationVar(cmd.Flags(), &timeout, "timeout", 5*time.Minute, "How long --wait waits and, if given, --watch runs; 0 means no limit")
	return cmd
}

// statusOutput is the output of -o json.
type statusOutput struct {
	Plugin string `json:"pluginVersion"`
	*status.Status
}

func newStatusOutput(status *status.Status) statusOutput {
	return statusOutput{Plugin: version.String(), Status: status}
}

func runStatus(ctx context.Context, s *session.Session, wait bool, timeout time.Duration) error {
	var objects *fleet.Objects
	var summary status.Status
	waitsFor := ""
	err := s.Poll(ctx, timeout, func(ctx context.Context) (bool, error) {
		o, err := load(ctx, s, status.Parts)
		if err != nil {
			return false, err
		}
		objects, summary = o, status.Of(o, s.Hints())
		pending := awaited(&summary)
		if !wait || len(pending) == 0 {
			return true, nil
		}
		if first := pending[0].Subject + ": " + pending[0].Reason; first != waitsFor {
			waitsFor = first
			fmt.Fprintln(s.ErrOut, "Waiting for", session.OneLine(first))
		}
		return false, nil
	})
	if err != nil && !errors.Is(err, session.ErrTimeout) {
		return err
	}
	warn(ctx, s, objects)
	if err := s.Print(newStatusOutput(&summary), func() { printStatus(s, &summary) }); err != nil {
		return err
	}
	switch {
	case err != nil:
		return session.TimedOut(err, timeout, waitsFor, awaited(&summary)[0].Command)
	case len(summary.Problems) > 0:
		return session.Exit(session.ExitAttention, nil)
	}
	return nil
}

// awaited returns what --wait waits for.
func awaited(status *status.Status) []status.Problem {
	return slices.Concat(status.Problems, status.Starting())
}

// statusSections are the sections of the screen, in order.
var statusSections = []struct {
	title string
	lines func(*status.Status) []string
	// optional sections are left out if they are empty.
	optional bool
}{
	{"Components", componentLines, false},
	{"Versions", func(st *status.Status) []string {
		return []string{"plugin " + version.String() + "; agents " + describeVersions(st.AgentVersions)}
	}, false},
	{"Heartbeats", fleetLines, false},
	{"Budget", budgetLines, false},
	{"Windows", windowLines, true},
	{"Nodes", nodeLines, false},
	{"Rules", ruleLines, false},
	{"Rollouts", rolloutLines, false},
	{"Repairs", repairLines, true},
	{"Maintenance", maintenanceLines, true},
	{"Requests", requestLines, true},
	{"Silences", silenceLines, true},
	{"Expected", func(st *status.Status) []string { return entryLines(st.Expected) }, true},
	{"Warnings", func(st *status.Status) []string { return entryLines(st.Warnings) }, true},
}

// Limits that keep the output on one screen, unless it is wide.
const (
	maxSectionLines = 5
	maxProblems     = 6
)

func printStatus(s *session.Session, st *status.Status) {
	printPause(s, st.Pause)
	for _, section := range statusSections {
		lines := section.lines(st)
		if len(lines) == 0 && !section.optional {
			lines = []string{"none"}
		}
		if more := len(lines) - maxSectionLines + 1; more > 1 && s.Output != session.Wide {
			lines = append(lines[:maxSectionLines-1], fmt.Sprintf("and %d more; -o wide shows all", more))
		}
		title := section.title + ":"
		for _, line := range lines {
			s.Paragraph(fmt.Sprintf("%-12s ", title), session.Plain, "", s.Brief(line, 140))
			title = ""
		}
	}
	for _, w := range st.Warnings {
		if w.Fix.Values != "" {
			fmt.Fprintln(s.Out)
			s.Paragraph("", session.Bold, "To end the warning about "+session.OneLine(w.Subject), ":")
			printValues(s, w.Fix)
		}
	}
	fmt.Fprintln(s.Out)
	if len(st.Problems) == 0 {
		s.Paint(session.Green, "Nothing needs a person.")
		fmt.Fprintln(s.Out)
		return
	}
	s.Paint(session.Red, "Needs a person:")
	fmt.Fprintln(s.Out)
	var offered []string
	for i, p := range st.Problems {
		if i == maxProblems && s.Output != session.Wide {
			fmt.Fprintf(s.Out, "  and %d more; -o wide shows all\n", len(st.Problems)-i)
			break
		}
		message := ": " + s.Brief(p.Message, 160)
		if p.SwitchOff != "" {
			message += "; " + s.Brief(p.SwitchOff, 160)
		}
		s.Paragraph("  ", session.Bold, session.OneLine(p.Subject+" ("+p.Reason+")"), message)
		s.PrintCommand(session.Plain, p.Command)
		printValues(s, p.Fix)
		silences := slices.DeleteFunc(slices.Clone(p.SilenceCommands), func(command string) bool { return slices.Contains(offered, command) })
		offered = append(offered, silences...)
		if len(silences) > 0 {
			fmt.Fprintln(s.Out, "  If it is a false alarm:")
		}
		for _, command := range silences {
			s.PrintCommand(session.Plain, command)
		}
	}
}

func componentLines(st *status.Status) (lines []string) {
	for _, c := range st.Components {
		lines = append(lines, fmt.Sprintf("%s %s: %d/%d ready", c.Name, cmp.Or(c.Version, "(no tag)"), c.Ready, c.Desired))
	}
	if st.Leader != "" {
		lines = append(lines, "leader: "+st.Leader)
	}
	return lines
}

// describeVersions lists versions with their counts, the most common first.
func describeVersions(counts map[string]int) string {
	versions := slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b)) })
	for i, v := range versions {
		versions[i] = fmt.Sprintf("%s (%d)", v, counts[v])
	}
	return cmp.Or(strings.Join(versions, ", "), "none")
}

func fleetLines(st *status.Status) []string {
	switch {
	case st.Fleet == nil:
		return []string{"no FleetPolicy, so the state is only in the controller's metrics"}
	case st.Fleet.Verdict == "":
		return []string{"no state yet"}
	}
	return []string{strings.TrimSuffix(st.Fleet.Verdict+": "+st.Fleet.Message, ": ")}
}

func budgetLines(st *status.Status) []string {
	if st.Budget == nil {
		return []string{"no cluster-wide limit"}
	}
	unavailable, limit, unit := st.Budget.Headline()
	line := fmt.Sprintf("%s unavailable, of at most %d", fleet.Count(unavailable, unit), limit)
	if len(st.Budget.Waiting) > 0 {
		line += "; waiting: " + strings.Join(st.Budget.Waiting, ", ")
	}
	return append([]string{line}, st.Budget.DescribePools()...)
}

func nodeLines(st *status.Status) []string {
	var counts []string
	for _, v := range fleet.Verdicts {
		if n := st.Nodes.Verdicts[v]; n > 0 {
			counts = append(counts, fmt.Sprintf("%d %s", n, v.Label()))
		}
	}
	if len(counts) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%d of %d take pods; %s", st.Nodes.TakePods, st.Nodes.Total, strings.Join(counts, ", "))}
}

// ruleLines lists the rules that taint the most nodes first.
func ruleLines(st *status.Status) (lines []string) {
	for _, r := range slices.SortedStableFunc(slices.Values(st.Rules), func(a, b status.Rule) int { return b.Tainted - a.Tainted }) {
		lines = append(lines, fmt.Sprintf("%s: %s, %d of %s tainted", r.Name, r.State, r.Tainted, fleet.Count(r.Selected, "node")))
	}
	return lines
}

func windowLines(st *status.Status) (lines []string) {
	for _, w := range st.Windows {
		lines = append(lines, w.String())
	}
	return lines
}

func repairLines(st *status.Status) (lines []string) {
	for i := range st.RepairPolicies {
		p := &st.RepairPolicies[i]
		lines = append(lines, fmt.Sprintf("%s: %s, %s", p.Name, p.State, p.Counts()))
		if p.Warning != "" {
			lines = append(lines, p.Name+": warning: "+p.Warning)
		}
	}
	return lines
}

func maintenanceLines(st *status.Status) []string {
	var counts []string
	for _, phase := range slices.Sorted(maps.Keys(st.Maintenances)) {
		counts = append(counts, fmt.Sprintf("%d %s", st.Maintenances[phase], phase))
	}
	if len(counts) == 0 {
		return nil
	}
	return []string{strings.Join(counts, ", ")}
}

func requestLines(st *status.Status) (lines []string) {
	for _, p := range st.Requests {
		lines = append(lines, status.DescribeProgress(p))
	}
	return lines
}

func entryLines(entries []status.Problem) (lines []string) {
	for i := range entries {
		p := &entries[i]
		lines = append(lines, fmt.Sprintf("%s (%s): %s", p.Subject, p.Reason, p.Message))
	}
	return lines
}

// rolloutLines lists the rollouts that are not complete first.
func rolloutLines(st *status.Status) []string {
	var open, done []string
	for i := range st.Rollouts {
		r := &st.Rollouts[i]
		if line := strings.TrimPrefix(why.Headline(r), "NodeWright "); r.Done {
			done = append(done, line)
		} else {
			open = append(open, line)
		}
	}
	return append(open, done...)
}

func silenceLines(st *status.Status) (lines []string) {
	for i := range st.Silences {
		s := &st.Silences[i]
		lines = append(lines, s.Target()+": "+s.FaultWithCodes()+" "+s.Terms())
	}
	return lines
}
