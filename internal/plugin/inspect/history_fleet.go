package inspect

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/history"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// maxTallies is the number of rows of each table, unless the output is wide.
const maxTallies = 10

func showRetrospective(ctx context.Context, s *session.Session, period *since) error {
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	o, err := loader.Load(ctx, history.HistoryParts)
	if err != nil {
		return err
	}
	r := history.OfFleet(o, period.from(o.Now))
	return s.Print(r, func() { printRetrospective(s, &r) })
}

func printRetrospective(s *session.Session, r *history.Retrospective) {
	fmt.Fprintf(s.Out, "Period: %s to %s (%s)\n", r.From.Format(time.RFC3339), r.Until.Format(time.RFC3339), fleet.Age(r.From, r.Until))
	if !r.RecordedSince.IsZero() {
		fmt.Fprintf(s.Out, "The records go back to %s (%s).\n", r.RecordedSince.Format(time.RFC3339), fleet.Age(r.RecordedSince, r.Until))
	}
	printSum(s, r)
	nodes := func(t *history.Tally) []string { return t.Nodes }
	printTallies(s, r.Activities, r.Until, "CAUSE", "NODES", nodes)
	printDays(s, r)
	printTallies(s, r.BadRollouts, r.Until, "BAD-ROLLOUT", "NODES", nodes)
	printTallies(s, r.Faults, r.Until, "FAULT", "NODES", nodes)
	printTallies(s, r.RepeatOffenders, r.Until, "REPEAT-OFFENDER", "FAULTS", func(t *history.Tally) []string { return t.Reasons })
	printParts(s, r.PartModels, r.Until, "PART-MODEL")
	printParts(s, r.Parts, r.Until, "PART")
	if len(r.RepeatOffenders) > 0 {
		fmt.Fprintln(s.Out, "\nNext:", s.Hints().Plugin("history", r.RepeatOffenders[0].Name))
	} else if len(r.Faults) > 0 {
		fmt.Fprintln(s.Out, "\nNext:", s.Hints().Plugin("faults", "--since", r.From.Format(time.RFC3339)))
	}
}

// printSum calls the sum a total only if no data is missing.
func printSum(s *session.Session, r *history.Retrospective) {
	switch affected := fleet.Count(r.Total.OutOfServiceNodes, "node"); {
	case r.Total.Count == 0:
		fmt.Fprintln(s.Out, "No recorded fault, repair, reboot or hold.")
	case r.Complete:
		fmt.Fprintf(s.Out, "Out of service: %s in total; %s affected\n", outOfService(&r.Total), affected)
	default:
		fmt.Fprintf(s.Out, "Out of service: %s recorded, a partial sum; %s affected\n", outOfService(&r.Total), affected)
	}
	if r.Total.GPUSeconds > 0 {
		fmt.Fprintf(s.Out, "GPU hours lost: %s\n", history.Hours(r.Total.GPUSeconds))
	}
	for _, gap := range r.Gaps {
		fmt.Fprintf(s.Out, "Incomplete: %s\n", gap.Message)
	}
}

// printDays prints the days on which GPU hours were lost. Unless the output is wide, it prints the latest.
func printDays(s *session.Session, r *history.Retrospective) {
	headings := []string{"DAY", "GPU-HOURS"}
	for i := range r.Activities {
		headings = append(headings, strings.ToUpper(r.Activities[i].Name))
	}
	var rows [][]any
	for _, day := range slices.Backward(r.Days) {
		row := []any{day.Date, nil}
		var sum int64
		for i := range r.Activities {
			seconds := day.GPUSeconds[capacity.Cause(r.Activities[i].Name)]
			sum += seconds
			row = append(row, history.Hours(seconds))
		}
		if row[1] = history.Hours(sum); sum > 0 {
			rows = append(rows, row)
		}
	}
	printRows(s, headings, rows)
}

// printTallies prints a table. first and last are the headings of the tallies' names and of what list returns.
func printTallies(s *session.Session, tallies []history.Tally, now time.Time, first, last string, list func(*history.Tally) []string) {
	var rows [][]any
	for i := range tallies {
		t := &tallies[i]
		rows = append(rows, []any{t.Name, t.Count, outOfService(t), fleet.Age(t.Last, now), someNames(s, list(t)), history.Hours(t.GPUSeconds)})
	}
	printRows(s, []string{first, "COUNT", "OUT-OF-SERVICE", "LAST", last, "GPU-HOURS"}, rows)
}

func printParts(s *session.Session, tallies []history.PartTally, now time.Time, first string) {
	var rows [][]any
	for _, t := range tallies {
		rows = append(rows, []any{t.Name, t.Count, fleet.Age(t.Last, now), someNames(s, t.Nodes), someNames(s, t.Reasons)})
	}
	printRows(s, []string{first, "COUNT", "LAST", "NODES", "FAULTS"}, rows)
}

func someNames(s *session.Session, names []string) string {
	if s.Output == session.Wide {
		return session.Some(names, math.MaxInt32)
	}
	return session.Some(names, 3)
}

// printRows prints a table unless it is empty.
func printRows(s *session.Session, headings []string, rows [][]any) {
	if len(rows) == 0 {
		return
	}
	shown := rows
	if s.Output != session.Wide {
		shown = rows[:min(len(rows), maxTallies)]
	}
	table := session.NewColumns(headings...)
	for _, row := range shown {
		table.Add(row...)
	}
	fmt.Fprintln(s.Out)
	s.PrintColumns(table)
	if more := len(rows) - len(shown); more > 0 {
		fmt.Fprintf(s.Out, "and %d more; -o wide shows all\n", more)
	}
}

// outOfService uses days for a long time, because the sum over a large fleet can exceed a time.Duration.
func outOfService(t *history.Tally) string {
	if days := t.OutOfServiceSeconds / (24 * 60 * 60); days >= 10 {
		return fmt.Sprintf("%dd", days)
	}
	return duration.HumanDuration(time.Duration(t.OutOfServiceSeconds) * time.Second)
}
