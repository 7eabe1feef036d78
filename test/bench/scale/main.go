// Command scale measures how the controller's cost grows with the cluster: its CPU time and requests while idle, the CPU time per
// node change, the time in which a new rule taints all nodes, and its peak memory from its start to a rollout.
//
// The real binary runs against a real API server, with a new cluster for each size. The nodes are copies of a few that the
// controller has rebooted or quarantined. They and their heartbeats are written to etcd, because two CPUs cannot serve that many
// writes. The command prints measurements and budgets, but does not enforce them.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
)

// minSize is the smallest cluster in which the benchmark's faults are no storm.
const minSize = 50

type options struct {
	sizes         string
	images, pairs int
	span          time.Duration
	pprof         string
}

func main() {
	var o options
	flag.StringVar(&o.sizes, "nodes", "1000,5000,15000", "sizes of the clusters; the first is the reference")
	flag.IntVar(&o.images, "images", 50, "number of images in each Node's status")
	flag.IntVar(&o.pairs, "pairs", 3, "number of paired runs that taint the first cluster; the others have at most one")
	flag.DurationVar(&o.span, "span", time.Minute, "duration of the node changes, and of the rollout")
	flag.StringVar(&o.pprof, "pprof", "0", "address on which the controller serves profiles")
	flag.Parse()
	ground.Main(func(ctx context.Context, out io.Writer) error { return run(ctx, out, o) })
}

func run(ctx context.Context, out io.Writer, o options) error {
	var sizes []int
	for field := range strings.SplitSeq(o.sizes, ",") {
		size, err := strconv.Atoi(field)
		if err != nil || size < minSize {
			return fmt.Errorf("-nodes must list numbers of at least %d, not %q", minSize, field)
		}
		sizes = append(sizes, size)
	}
	fmt.Fprintf(out, "%d images per node, %d CPUs shared by the API server, etcd, the simulated agents and the benchmark\n", o.images, runtime.NumCPU())
	fmt.Fprintln(out, "budgets for the peak resident memory: 200 MiB at 5,000 nodes, and two thirds of the chart's limit at 15,000")
	r := &report{out: out}
	for _, size := range sizes {
		fmt.Fprintf(out, "\n%d nodes\n%8s %10s\n", size, "time, s", "peak, MiB")
		c, err := newCluster(ctx, o, size)
		if err == nil {
			err = errors.Join(r.measure(ctx, c), c.stop())
		}
		if err != nil {
			return fmt.Errorf("%d nodes: %w", size, err)
		}
		o.pairs = min(o.pairs, 1)
	}
	return nil
}

// report prints each figure as soon as it is measured.
type report struct {
	out io.Writer
	// firstPerChange is the CPU time per change in the first cluster.
	firstPerChange float64
}

func (r *report) measure(ctx context.Context, c *cluster) error {
	for _, step := range []func(context.Context, *cluster) (string, error){start, idle, r.change, taint, rollOut} {
		result, err := step(ctx, c)
		if err := errors.Join(err, c.notePeak()); err != nil {
			return err
		}
		fmt.Fprintf(r.out, "%8.0f %10s  %s\n", time.Since(c.created).Seconds(), figures.MiB(c.peak), result)
	}
	return c.checkState(ctx)
}

func start(ctx context.Context, c *cluster) (string, error) {
	if err := c.takeOver(ctx); err != nil {
		return "", fmt.Errorf("start the controller: %w", err)
	}
	return fmt.Sprintf("start: ready after %.1f s, with %d nodes in quarantine", c.controller.Ready.Seconds(), c.quarantines()), nil
}

func idle(ctx context.Context, c *cluster) (string, error) {
	without, _, errWithout := c.idle(ctx, false)
	with, requests, err := c.idle(ctx, true)
	return fmt.Sprintf("idle: %.2f requests per second; %.0f millicores with a heartbeat per node every %s, and %.0f without",
		requests, 1000*with, heartbeatInterval, 1000*without), errors.Join(errWithout, err, c.settle(ctx))
}

func (r *report) change(ctx context.Context, c *cluster) (string, error) {
	cpu, rate, err := c.cpuPerChange(ctx)
	if r.firstPerChange == 0 {
		r.firstPerChange = cpu
	}
	return fmt.Sprintf("node changes: %.2f ms of CPU time each, at %.0f per second; ratio to the first cluster %.2f, budget 1.25", 1000*cpu, rate, cpu/r.firstPerChange), err
}

func taint(ctx context.Context, c *cluster) (string, error) {
	if c.pairs < 1 {
		return "a new rule: skipped", nil
	}
	ours, theirs, ratio, err := c.compareTainting(ctx, c.pairs)
	return fmt.Sprintf("a new rule: taints all nodes in %.1f s, and the bare loop in %.1f s; ratio %.2f, budget 1.20", ours, theirs, ratio), err
}

func rollOut(ctx context.Context, c *cluster) (string, error) {
	complete, err := c.rollOut(ctx)
	return fmt.Sprintf("a rollout: %s nodes complete after %s", complete, c.span), err
}
