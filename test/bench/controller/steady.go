package main

import (
	"context"
	"fmt"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// steadyPairs multiplies the number of pairs for a steady load. A single host stall determines the p99 of the run that
// it hits, and a shared host stalls every minute or two. The median therefore needs enough pairs that most of them have
// no stall.
const steadyPairs = 3

func (b *bench) steadyWithoutLeases(ctx context.Context) error {
	b.pauseLeases(true)
	return b.measureSteadyLoad(ctx, "no leases")
}

func (b *bench) steadyWithLeases(ctx context.Context) error {
	b.pauseLeases(false)
	return b.measureSteadyLoad(ctx, fmt.Sprintf("%d leases every 10 s", b.nodes))
}

// loadStats holds the measurements of one loop under a steady load.
type loadStats struct {
	took []time.Duration
	// p99 has one value per run, in milliseconds.
	p99           []float64
	changes, late int

	// For the controller only: its requests, CPU time in seconds, and peak memory in bytes.
	requests   controlplane.Requests
	cpuSeconds float64
	peak       uint64
}

// measureSteadyLoad changes conditions at half the rate that the bare loop can sustain.
func (b *bench) measureSteadyLoad(ctx context.Context, leases string) error {
	b.stopController()
	if err := b.joinBare(ctx); err != nil {
		return err
	}
	var rates []float64
	for range b.pairs { // with a single run, one stall would make the load too light
		most, err := b.baseline.runAtMaxRate(ctx, b.span/2)
		if err != nil {
			return err
		}
		rates = append(rates, most)
	}
	if err := b.waitSettled(ctx); err != nil {
		return err
	}
	rate := figures.Median(rates) / 2
	r := newReport(b.out, fmt.Sprintf("%d nodes × %d rules, %s; %.0f changes per second (half the bare loop's maximum)", b.nodes, b.rules, leases, rate))
	defer r.flush()
	var ours, theirs loadStats
	var ratios []float64
	for i := range steadyPairs * b.pairs {
		err := interleaved(i,
			func() error { return b.loadController(ctx, rate, &ours) },
			func() error { b.stopController(); return b.load(ctx, b.baseline, rate, &theirs) })
		if err != nil {
			return err
		}
		ratios = append(ratios, ours.p99[i]/theirs.p99[i])
	}
	changes := float64(max(ours.changes, 1))
	r.latencies(ours.took, theirs.took)
	r.row("… p99 per pair", fmt.Sprintf("%.0f", ours.p99), fmt.Sprintf("%.0f", theirs.p99), "", "")
	r.row("… p99, median of the pairs", "", "", fmt.Sprintf("%.2f", figures.Median(ratios)), "2.00")
	r.row("changes", fmt.Sprint(ours.changes), fmt.Sprint(theirs.changes), "", "")
	r.row("node writes per change", fmt.Sprintf("%.3f", float64(ours.requests.Counts()["patch nodes"])/changes), "1", "", "1")
	r.row("delayed changes", fmt.Sprint(ours.late), fmt.Sprint(theirs.late), "", "")
	r.row("CPU time per change, ms", fmt.Sprintf("%.2f", 1000*ours.cpuSeconds/changes), "", "", "")
	r.row("peak RSS, MiB", figures.MiB(ours.peak), "", "", "256")
	r.requests = ours.requests
	return nil
}

// loadController measures one run of the controller. If the controller has to be started, it first gets a warm-up run,
// because its initial list requests make the API server's heap grow for about that long.
func (b *bench) loadController(ctx context.Context, rate float64, into *loadStats) error {
	if b.running == nil {
		if err := b.startController(ctx); err != nil {
			return err
		}
		if err := b.load(ctx, b.controllerLoop, rate, &loadStats{}); err != nil {
			return err
		}
	}
	b.running.TakeCPUSeconds()
	mark, err := b.cluster.Mark(ctx)
	if err != nil {
		return err
	}
	if err := b.load(ctx, b.controllerLoop, rate, into); err != nil {
		return err
	}
	into.cpuSeconds += b.running.TakeCPUSeconds()
	_, peak, err := b.running.Memory()
	if err != nil {
		return err
	}
	since, err := b.requestsSince(ctx, mark)
	into.requests, into.peak = append(into.requests, since...), max(into.peak, peak)
	return err
}

// load runs a steady load once and waits until all taints are correct.
func (b *bench) load(ctx context.Context, l *loop, rate float64, into *loadStats) error {
	before := l.changes.Load()
	late, err := l.runAtRate(ctx, rate, b.span, false)
	if err != nil {
		return err
	}
	if err := b.waitSettled(ctx); err != nil {
		return err
	}
	took, _ := b.tracker.take()
	into.took, into.p99 = append(into.took, took...), append(into.p99, 1000*figures.Quantile(took, 99).Seconds())
	into.changes, into.late = into.changes+int(l.changes.Load()-before), into.late+late
	return nil
}
