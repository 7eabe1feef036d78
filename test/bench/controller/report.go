package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// report prints one part as a table: what, the controller's figure, the bare loop's, their ratio, the budget.
type report struct {
	out      io.Writer
	rows     *tabwriter.Writer
	requests controlplane.Requests
}

func newReport(out io.Writer, title string) *report {
	fmt.Fprintf(out, "\n%s\n", title)
	r := &report{out: out, rows: tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)}
	fmt.Fprintln(r.rows, "  \tcontroller\tbare loop\tratio\tbudget")
	return r
}

// row prints a line; figures that do not apply are empty.
func (r *report) row(what, controller, bare, ratio, budget string) {
	fmt.Fprintf(r.rows, "  %s\t%s\t%s\t%s\t%s\n", what, controller, bare, ratio, budget)
}

// end prints what has been collected.
func (r *report) end() {
	_ = r.rows.Flush() // to standard output
	if len(r.requests) > 0 {
		fmt.Fprintf(r.out, "  requests of the controller: %s\n", requests(r.requests))
	}
}

// latencies prints the distribution of times from a condition to its taint, as one watch shows both.
func (r *report) latencies(ours, theirs []time.Duration) {
	a, b := distribution(ours), distribution(theirs)
	for i, name := range []string{"p50", "p99", "max"} {
		ratio, bare := "", ""
		if len(theirs) > 0 {
			bare = millis(b[i])
			ratio = fmt.Sprintf("%.2f", a[i].Seconds()/b[i].Seconds())
		}
		r.row("condition→taint "+name+", ms", millis(a[i]), bare, ratio, "")
	}
}

// distribution is the middle, that of 99 in 100, and the longest.
func distribution(values []time.Duration) [3]time.Duration {
	return [3]time.Duration{figures.Quantile(values, 50), figures.Quantile(values, 99), figures.Quantile(values, 100)}
}

func millis(d time.Duration) string { return fmt.Sprintf("%.1f", float64(d.Microseconds())/1000) }

// requests says what the controller asked of the API server, by verb and resource.
func requests(of controlplane.Requests) string {
	counts := of.Counts()
	var out []string
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		out = append(out, fmt.Sprintf("%s %d", what, counts[what]))
	}
	if len(out) == 0 {
		return "none"
	}
	return strings.Join(out, ", ")
}
