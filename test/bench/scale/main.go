// Command scale measures how the controller's cost grows with the cluster: the time in which a new rule taints all nodes, the CPU
// time per node change, and the peak memory during a rollout.
//
// The real binary runs against a real API server. The cluster first has 1,000 nodes and then grows to its full size. The agents
// renew no Leases, because two CPUs cannot serve them. The command prints measurements and budgets, but does not enforce them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
)

type options struct {
	small, nodes, images, pairs int
	span                        time.Duration
	pprof                       string
}

func main() {
	var o options
	flag.IntVar(&o.small, "small", 1000, "number of nodes in the first round")
	flag.IntVar(&o.nodes, "nodes", 15000, "number of nodes in the second round")
	flag.IntVar(&o.images, "images", 50, "number of images in each Node's status")
	flag.IntVar(&o.pairs, "pairs", 3, "number of paired runs in the first round; the second round has one")
	flag.DurationVar(&o.span, "span", time.Minute, "duration of the node changes, and of the rollout")
	flag.StringVar(&o.pprof, "pprof", "0", "address on which the controller serves profiles")
	flag.Parse()
	ground.Main(func(ctx context.Context, out io.Writer) error { return run(ctx, out, o) })
}

func run(ctx context.Context, out io.Writer, o options) (err error) {
	if o.small < 1 || o.nodes <= o.small || o.pairs < 1 {
		return errors.New("-nodes must exceed -small, and all sizes must be at least 1")
	}
	c, err := newCluster(ctx, o)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.stop()) }()
	fmt.Fprintf(out, "%d images per node, %d CPUs shared by the API server, etcd, the simulated agents and the benchmark\n", o.images, runtime.NumCPU())
	table := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	defer func() { err = errors.Join(err, table.Flush()) }()
	fmt.Fprintln(table, "\tcontroller\treference\tratio\tbudget")
	var cpu []float64
	for _, round := range []struct{ nodes, pairs int }{{o.small, o.pairs}, {o.nodes, 1}} {
		fmt.Fprintf(out, "growing to %d nodes\n", round.nodes)
		if err := c.grow(ctx, round.nodes); err != nil {
			return fmt.Errorf("grow to %d nodes: %w", round.nodes, err)
		}
		fmt.Fprintln(out, "tainting")
		ours, theirs, ratio, err := c.compareTainting(ctx, round.pairs)
		if err != nil {
			return fmt.Errorf("taint %d nodes: %w", round.nodes, err)
		}
		fmt.Fprintf(table, "a new rule taints %d nodes, s\t%.1f\t%.1f\t%.2f\t1.20\n", round.nodes, ours, theirs, ratio)
		fmt.Fprintln(out, "changing conditions")
		perChange, err := c.cpuPerChange(ctx)
		if err != nil {
			return fmt.Errorf("change conditions among %d nodes: %w", round.nodes, err)
		}
		cpu = append(cpu, 1000*perChange)
	}
	fmt.Fprintf(table, "CPU time per node change at %d nodes against %d, ms\t%.2f\t%.2f\t%.2f\t1.25\n", o.nodes, o.small, cpu[1], cpu[0], cpu[1]/cpu[0])
	fmt.Fprintln(out, "rolling out")
	complete, err := c.rollOut(ctx)
	if err != nil {
		return fmt.Errorf("roll out: %w", err)
	}
	_, peak, err := c.controller.Memory()
	fmt.Fprintf(table, "peak resident memory at %d nodes, with a rollout that completed %d, MiB\t%s\t\t\t256\n", o.nodes, complete, figures.MiB(max(peak, c.peak)))
	return err
}
