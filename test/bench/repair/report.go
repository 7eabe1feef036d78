package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// maxRatio is the budget for the time of a repair, relative to the bare loop.
const maxRatio = 1.3

// writesPerRepair counts as the rollout benchmark does: the accepted writes for a node, with its events. That includes the agent's
// reports of the fault and of its end.
func (r round) writesPerRepair() float64 {
	accepted := r.writes.Where(func(w controlplane.Request) bool { return w.Code < 300 && w.Resource != "repairpolicies" })
	return float64(len(accepted)) / float64(len(r.ours))
}

func report(out io.Writer, p plan, rounds []round) error {
	fmt.Fprintf(out, "%d faults among %d nodes, reboots of %s\n\n", p.faults, p.nodes, p.reboot)
	rows := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(rows, "round\tfault to service p50, s\tp95\tbare loop p50\tp95\tratio of p50\twrites per repair\tidle writes\tcontroller CPU, s")
	var ratios []float64
	byOperation := map[string]int{}
	for i, r := range rounds {
		ours, bare := figures.Quantile(r.ours, 50).Seconds(), figures.Quantile(r.bare, 50).Seconds()
		ratios = append(ratios, ours/bare)
		fmt.Fprintf(rows, "%d\t%.1f\t%.1f\t%.1f\t%.1f\t%.2f\t%.1f\t%d\t%.1f\n", i+1, ours, figures.Quantile(r.ours, 95).Seconds(),
			bare, figures.Quantile(r.bare, 95).Seconds(), ours/bare, r.writesPerRepair(), len(r.idle), r.cpuSeconds)
		for _, w := range r.writes {
			byOperation[fmt.Sprintf("%s (%d)", w.What(), w.Code)]++
		}
	}
	fmt.Fprintf(rows, "median\t\t\t\t\t%.2f\nbudget\t\t\t\t\t%.2f\t\t0\n\nwrite (HTTP status)\tper repair\n", figures.Median(ratios), maxRatio)
	for _, operation := range slices.Sorted(maps.Keys(byOperation)) {
		fmt.Fprintf(rows, "%s\t%.2f\n", operation, float64(byOperation[operation])/float64(p.faults*len(rounds)))
	}
	return rows.Flush()
}
