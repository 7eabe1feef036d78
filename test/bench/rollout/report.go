package main

import (
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// report prints a table with the columns metric, controller, bare loop and budget.
func (b *bench) report(ours, theirs result) error {
	rounds, err := b.rounds()
	if err != nil {
		return err
	}
	ceiling, err := b.ceiling()
	if err != nil {
		return err
	}
	least := time.Duration(rounds) * b.perNode()
	rows := tabwriter.NewWriter(b.out, 0, 8, 2, ' ', 0)
	row := func(what string, figures ...any) {
		fmt.Fprintf(rows, "  %s", what)
		for _, f := range figures {
			fmt.Fprintf(rows, "\t%v", f)
		}
		fmt.Fprintln(rows)
	}
	fmt.Fprintf(b.out, "\n%d nodes in %d batches\n", b.nodes, rounds)
	row("", "controller", "bare loop", "budget")
	row("time until all nodes done and uncordoned, s", seconds(ours.lastUncordon.Sub(ours.start)), seconds(theirs.lastUncordon.Sub(theirs.start)), "")
	row("… relative to the bare loop", fmt.Sprintf("%.2f", ours.lastUncordon.Sub(ours.start).Seconds()/theirs.lastUncordon.Sub(theirs.start).Seconds()), "", "1.25")
	row("… requests per node in that time, excluding Leases", b.formatPerNode(ours.timedRequests()), b.formatPerNode(theirs.timedRequests()), "")
	row("… theoretical minimum, s", seconds(least), seconds(b.perNode()), "")
	row("… until status shows completion, s", seconds(ours.completed.Sub(ours.start)), "", "")
	row("time until status shows progress, s", seconds(ours.firstProgress.Sub(ours.start)), "", "")
	row("cordon duration p50, s", seconds(figures.Quantile(ours.cordons, 50)), seconds(figures.Quantile(theirs.cordons, 50)), budget(b.cordonBudget()))
	row("cordon duration p95, s", seconds(figures.Quantile(ours.cordons, 95)), seconds(figures.Quantile(theirs.cordons, 95)), "")
	row("max nodes cordoned at once", ours.maxCordoned, theirs.maxCordoned, ceiling)
	row("controller CPU time, s", fmt.Sprintf("%.2f", ours.cpuSeconds), "", "")
	row("… per node, ms", fmt.Sprintf("%.1f", 1000*ours.cpuSeconds/float64(b.nodes)), "", "")
	row("current RSS; peak RSS, MiB", figures.MiB(ours.now)+"; "+figures.MiB(ours.peak), "", "")
	for _, kind := range []struct {
		name   string
		budget int
	}{{"NodeWright", 64 << 10}, {"HostWork", 32 << 10}} {
		row("largest "+kind.name+", bytes", ours.sizes[kind.name], "", kind.budget)
	}
	row("largest Node during; before the rollout, bytes", fmt.Sprintf("%d; %d", ours.sizes["Node"], ours.nodeBefore), "", "")
	row("largest Host, bytes", ours.sizes["Host"], "", 16<<10)
	for _, action := range eventActions {
		c := ours.events[action]
		row(action+" events reported; Event objects", fmt.Sprintf("%d; %d", c.occurrences, c.objects), "", fmt.Sprint(b.nodes, " reported"))
	}
	if err := rows.Flush(); err != nil {
		return err
	}
	b.reportRequests(ours)
	if ours.maxCordoned > ceiling {
		return fmt.Errorf("%d nodes were cordoned at once, limit is %d", ours.maxCordoned, ceiling)
	}
	return nil
}

// reportRequests prints the requests by client and type, in total and per node.
func (b *bench) reportRequests(ours result) {
	rows := tabwriter.NewWriter(b.out, 0, 8, 2, ' ', 0)
	all := writes(ours.requests)
	fmt.Fprintf(b.out, "\nwrites, excluding Leases\n")
	fmt.Fprintln(rows, "  \ttotal\tper node")
	for _, w := range all {
		fmt.Fprintf(rows, "  %s: %s\t%d\t%s\n", w.client, w.operation, w.count, b.formatPerNode(w.count))
	}
	median, most := perNode(ours.requests, b.fleet.Name, b.nodes)
	fmt.Fprintf(rows, "  controller and agent writes per node, median\t\t%d\n", median)
	fmt.Fprintf(rows, "  … maximum\t\t%d\n", most)
	fmt.Fprintln(rows, "\nreads and rejected writes of the controller, excluding Leases")
	others := ours.requests.By(ground.User).Where(func(r controlplane.Request) bool {
		return r.Resource != "leases" && (r.Verb == "get" || r.Verb == "list" || r.Code >= 300)
	}).Counts()
	for _, what := range slices.Sorted(maps.Keys(others)) {
		fmt.Fprintf(rows, "  %s\t%d\t%s\n", what, others[what], b.formatPerNode(others[what]))
	}
	_ = rows.Flush() // writes to standard output
}

func (b *bench) formatPerNode(count int) string {
	return fmt.Sprintf("%.2f", float64(count)/float64(b.nodes))
}

func (b *bench) cordonBudget() time.Duration {
	if b.work == time.Second && !b.reboot {
		return 5 * time.Second
	}
	return 0
}

func budget(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return seconds(d)
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f", d.Seconds()) }
