package availability

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/must"
)

var full = flag.Bool("full", false, "run the whole benchmark instead of a small case")

const (
	rebootTime    = 10 * time.Minute
	budgetPercent = 10
	shortestJob   = 10 * time.Minute
)

func TestReferences(t *testing.T) {
	jobEnds := []time.Duration{50, 0, 20, 0}
	if got, want := InOrder(jobEnds, 2, 10), []time.Duration{60, 10, 30, 40}; !slices.Equal(got, want) {
		t.Errorf("InOrder = %v, want %v", got, want)
	}
	if got, want := Best(jobEnds, 2, 10), []time.Duration{10, 10, 30, 60}; !slices.Equal(got, want) {
		t.Errorf("Best = %v, want %v", got, want)
	}
}

// result is the mean and the last completion time in minutes, each averaged over the seeds.
type result struct{ mean, last float64 }

func (r *result) add(done []time.Duration, seeds int) {
	for _, at := range done {
		r.mean += at.Minutes() / float64(len(done)*seeds)
	}
	r.last += slices.Max(done).Minutes() / float64(seeds)
}

func (r *result) String() string { return fmt.Sprintf("%.1f / %.1f", r.mean, r.last) }

func TestAvailability(t *testing.T) {
	seeds := 1
	w := workload{nodes: 4, longestJob: time.Hour}
	if *full {
		seeds = 5
		w = workload{nodes: 64, longestJob: 4 * time.Hour}
	}
	var rollout, whenIdle, oldest, best, busyRollout, busyWhenIdle result
	for seed := range uint64(seeds) {
		w.seed = seed + 1
		w.arrivals = false
		rollout.add(w.run(t, rollOut), seeds)
		done := w.run(t, rebootWhenIdle)
		whenIdle.add(done, seeds)

		work := slices.Min(done) // the reboot and the verification of a node that did not wait
		jobEnds := w.firstJobs(rand.New(rand.NewPCG(w.seed, 0)))
		slots := max(w.nodes*budgetPercent/100, 1)
		oldest.add(InOrder(jobEnds, slots, work), seeds)
		best.add(Best(jobEnds, slots, work), seeds)

		w.arrivals = true
		busyRollout.add(w.run(t, rollOut), seeds)
		busyWhenIdle.add(w.run(t, rebootWhenIdle), seeds)
	}
	table := tabwriter.NewWriter(t.Output(), 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%d nodes, %d seeds: mean / last completion of a node, in minutes\n", w.nodes, seeds)
	fmt.Fprintln(table, "\tNodeWright\treboot --when-idle\toldest first\tbest schedule")
	fmt.Fprintf(table, "no new jobs\t%s\t%s\t%s\t%s\n", &rollout, &whenIdle, &oldest, &best)
	fmt.Fprintf(table, "new jobs all the time\t%s\t%s\t\t\n", &busyRollout, &busyWhenIdle)
	fmt.Fprintf(table, "NodeWright relative to oldest first: %.2f (budget: below 1)\n", rollout.mean/oldest.mean)
	fmt.Fprintf(table, "--when-idle relative to the best schedule: %.2f (budget: 1.1)\n", whenIdle.mean/best.mean)
	must.NoError(t, table.Flush())
}
