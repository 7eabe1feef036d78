package main

import (
	"context"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
)

func (b *bench) joinSome(ctx context.Context) error {
	if err := b.joinAtOnce(ctx, "a-", b.burst, "256"); err != nil {
		return err
	}
	b.pauseLeases(true)
	b.stopController()
	return b.joinBare(ctx)
}

func (b *bench) joinAll(ctx context.Context) error {
	return b.joinAtOnce(ctx, "b-", b.nodes-len(b.controllerLoop.nodes), "256")
}

// joinBare adds the nodes of the bare loop if they do not exist yet.
func (b *bench) joinBare(ctx context.Context) error {
	if len(b.baseline.nodes) > 0 {
		return nil
	}
	return b.join(ctx, b.baseline, "bare-", bare, b.burst)
}

// joinAtOnce adds nodes in a burst. Each node is created first. Its agent and a reporter set its conditions to True
// later.
func (b *bench) joinAtOnce(ctx context.Context, prefix string, count int, budget string) error {
	if err := b.startController(ctx); err != nil {
		return err
	}
	r := newReport(b.out, fmt.Sprintf("%d nodes join in a burst", count))
	defer r.flush()
	mark, err := b.cluster.Mark(ctx)
	if err != nil {
		return err
	}
	start := time.Now()
	if err := b.join(ctx, b.controllerLoop, prefix, controlled, count); err != nil {
		return err
	}
	settleTime := time.Since(start)
	if err := b.waitQuiet(ctx); err != nil {
		return err
	}
	since, err := b.requestsSince(ctx, mark)
	if err != nil {
		return err
	}
	exposed := distribution(b.tracker.takeJoins())
	r.row("time until all nodes joined and taints correct, s", seconds(settleTime), "", "", "")
	for i, name := range []string{"p50", "p99", "max"} {
		r.row("node creation to taint "+name+", ms", millis(exposed[i]), "", "", "")
	}
	return b.reportUsage(r, since, budget)
}

// reportUsage prints the controller's CPU and memory usage.
func (b *bench) reportUsage(r *report, since controlplane.Requests, budget string) error {
	now, peak, err := b.running.Memory()
	if err != nil {
		return err
	}
	r.row("CPU time, s", fmt.Sprintf("%.2f", b.running.TakeCPUSeconds()), "", "", "")
	r.row("current RSS, MiB", figures.MiB(now), "", "", budget)
	r.row("peak RSS, MiB", figures.MiB(peak), "", "", budget)
	r.requests = since
	return nil
}

// allAtOnce changes one condition on many nodes as fast as possible, and measures the time until all taints are
// correct.
func (b *bench) allAtOnce(ctx context.Context) error {
	r := newReport(b.out, fmt.Sprintf("%d nodes change at once; medians of %d pairs", b.burst, b.pairs))
	defer r.flush()
	var ours, theirs, ratios []float64
	var tookOurs, tookTheirs []time.Duration
	once := func(l *loop) (float64, error) {
		start := time.Now()
		if err := forEachNode(l.nodes, func(n *node) error { return l.toggleCondition(ctx, n, 0) }); err != nil {
			return 0, err
		}
		if err := b.waitSettled(ctx); err != nil {
			return 0, err
		}
		return time.Since(start).Seconds(), nil
	}
	controller := func() error {
		if err := b.startController(ctx); err != nil {
			return err
		}
		mark, err := b.cluster.Mark(ctx)
		if err != nil {
			return err
		}
		took, err := once(b.controllerLoop)
		if err != nil {
			return err
		}
		ours = append(ours, took)
		all, _ := b.tracker.take()
		tookOurs = append(tookOurs, all...)
		if err := b.waitQuiet(ctx); err != nil { // include the events
			return err
		}
		if len(ours) == b.pairs {
			since, err := b.requestsSince(ctx, mark)
			if err != nil {
				return err
			}
			if err := b.reportUsage(r, since, ""); err != nil { // for one pair, with the bare loop's nodes in the cluster
				return err
			}
		}
		b.stopController()
		return nil
	}
	bareLoop := func() error {
		took, err := once(b.baseline)
		if err != nil {
			return err
		}
		theirs = append(theirs, took)
		all, _ := b.tracker.take()
		tookTheirs = append(tookTheirs, all...)
		return nil
	}
	for i := range b.pairs {
		if err := interleaved(i, controller, bareLoop); err != nil {
			return err
		}
		ratios = append(ratios, ours[i]/theirs[i])
	}
	r.row("time until all taints correct, s", fmt.Sprintf("%.2f", figures.Median(ours)), fmt.Sprintf("%.2f", figures.Median(theirs)), fmt.Sprintf("%.2f", figures.Median(ratios)), "1.30")
	r.latencies(tookOurs, tookTheirs)
	return nil
}

// editRule measures a rule edit that changes a taint on every node. Reverting the edit is not timed.
func (b *bench) editRule(ctx context.Context) error {
	r := newReport(b.out, fmt.Sprintf("one edit of a rule that selects %d nodes; medians of %d pairs", len(b.controllerLoop.nodes), b.pairs))
	defer r.flush()
	timed := func(there, back func() error) (float64, error) {
		start := time.Now()
		if err := there(); err != nil {
			return 0, err
		}
		if err := b.waitSettled(ctx); err != nil {
			return 0, err
		}
		took := time.Since(start).Seconds()
		if err := back(); err != nil {
			return 0, err
		}
		return took, b.waitSettled(ctx)
	}
	var ours, theirs, ratios []float64
	for i := range b.pairs {
		err := interleaved(i, func() error {
			if err := b.startController(ctx); err != nil {
				return err
			}
			took, err := timed(
				func() error { return b.setRequiredStatus(ctx, 0, corev1.ConditionFalse) },
				func() error { return b.setRequiredStatus(ctx, 0, corev1.ConditionTrue) })
			if err != nil {
				return err
			}
			ours = append(ours, took)
			if err := b.waitQuiet(ctx); err != nil {
				return err
			}
			b.stopController()
			return nil
		}, func() error {
			toggle := func() error {
				return forEachNode(b.baseline.nodes, func(n *node) error { return b.baseline.toggleTaint(ctx, n, 0) })
			}
			took, err := timed(toggle, toggle)
			theirs = append(theirs, took)
			return err
		})
		if err != nil {
			return err
		}
		ratios = append(ratios, ours[i]/theirs[i])
	}
	r.row("time until all taints correct, s", fmt.Sprintf("%.2f", figures.Median(ours)), fmt.Sprintf("%.2f", figures.Median(theirs)), fmt.Sprintf("%.2f", figures.Median(ratios)), "")
	return nil
}

// interleaved runs a pair of measurements, in reverse order if i is odd.
func interleaved(i int, first, second func() error) error {
	if i%2 == 1 {
		first, second = second, first
	}
	if err := first(); err != nil {
		return err
	}
	return second()
}

// restart restarts the controller while nothing changes. The agents keep renewing their Leases, because otherwise the
// controller would have to publish a new fleet verdict.
func (b *bench) restart(ctx context.Context) error {
	b.pauseLeases(false)
	if err := b.startController(ctx); err != nil {
		return err
	}
	if err := b.waitRuleStatus(ctx); err != nil {
		return err
	}
	b.stopController()
	r := newReport(b.out, fmt.Sprintf("controller restart with %d idle nodes", b.nodes))
	defer r.flush()
	mark, err := b.cluster.Mark(ctx)
	if err != nil {
		return err
	}
	var ready []float64
	for range b.pairs {
		b.stopController()
		if b.running, err = b.cluster.StartController(ctx); err != nil {
			return err
		}
		if err := b.cluster.WaitForLeader(ctx); err != nil {
			return err
		}
		if err := ground.Wait(ctx, b.span); err != nil {
			return err
		}
		ready = append(ready, b.running.Ready.Seconds())
	}
	since, err := b.requestsSince(ctx, mark)
	if err != nil {
		return err
	}
	r.row("time until ready, s", fmt.Sprintf("%.2f", figures.Median(ready)), "", "", "5")
	r.row("… per run", fmt.Sprintf("%.2f", ready), "", "", "")
	r.row(fmt.Sprintf("writes in the first %s of each run", b.span), requests(since.Writes()), "", "", "Leases only")
	for _, write := range since.Writes().Where(func(r controlplane.Request) bool { return r.Resource == "events" }) {
		event, err := b.cluster.Clients.EventsV1().Events(write.Namespace).Get(ctx, write.Name, metav1.GetOptions{})
		if err != nil {
			return err
		}
		fmt.Fprintf(b.out, "event after a restart: %s: %s\n", event.Reason, event.Note)
	}
	return b.reportUsage(r, since, "256")
}

// flap changes all conditions of some nodes as fast as they can be written.
func (b *bench) flap(ctx context.Context) error {
	b.pauseLeases(true)
	if err := b.startController(ctx); err != nil {
		return err
	}
	some := &loop{bench: b, nodes: b.controllerLoop.nodes[:min(b.flapping, len(b.controllerLoop.nodes))]}
	r := newReport(b.out, fmt.Sprintf("%d rules flap on %d nodes", b.rules, len(some.nodes)))
	defer r.flush()
	mark, err := b.cluster.Mark(ctx)
	if err != nil {
		return err
	}
	rate, err := some.runAtMaxRate(ctx, b.span)
	if err != nil {
		return err
	}
	start := time.Now()
	if err := b.waitSettled(ctx); err != nil {
		return err
	}
	behind := time.Since(start)
	took, overtaken := b.tracker.take()
	if err := b.waitQuiet(ctx); err != nil {
		return err
	}
	since, err := b.requestsSince(ctx, mark)
	if err != nil {
		return err
	}
	changes := some.changes.Load()
	b.controllerLoop.changes.Add(changes)
	r.row("changes per second", fmt.Sprintf("%.0f", rate), "", "", "")
	r.row("time from last change until all taints correct, s", seconds(behind), "", "", "")
	r.latencies(took, nil)
	r.row("changes reverted before the taint followed", fmt.Sprint(overtaken), "", "", "")
	r.row("node writes per change", fmt.Sprintf("%.3f", float64(since.Counts()["patch nodes"])/float64(max(changes, 1))), "", "", "1")
	return b.reportUsage(r, since, "256")
}

// loadRate is a rate, in changes per second, that does not saturate the host.
const loadRate = 30.0

// changeLeader measures a leader failover under load, once after a graceful stop and once after a kill.
func (b *bench) changeLeader(ctx context.Context) error {
	b.pauseLeases(true)
	for _, how := range []struct {
		name string
		end  func(*ground.Controller)
	}{
		{"the leader is stopped", (*ground.Controller).Shutdown},
		{"the leader is killed", func(c *ground.Controller) { c.StopWith(c.Kill) }},
	} {
		if err := b.startController(ctx); err != nil {
			return err
		}
		b.tracker.take()
		successor, err := b.cluster.StartController(ctx)
		if err != nil {
			return err
		}
		former := b.running
		b.running = successor
		successor.TakeCPUSeconds()
		took, since, err := b.runLoadDuring(ctx, func() error { how.end(former); return nil })
		if err != nil {
			return err
		}
		r := newReport(b.out, fmt.Sprintf("%s under load, %.0f changes per second, with a standby replica", how.name, loadRate))
		r.latencies(took, nil)
		err = b.reportUsage(r, since, "256")
		r.flush()
		if err != nil {
			return err
		}
	}
	return nil
}

// runLoadDuring runs a steady load, calls event in the middle of it, and waits until all taints are correct.
func (b *bench) runLoadDuring(ctx context.Context, event func() error) ([]time.Duration, controlplane.Requests, error) {
	mark, err := b.cluster.Mark(ctx)
	if err != nil {
		return nil, nil, err
	}
	eventDone := make(chan error, 1)
	go func() {
		if err := ground.Wait(ctx, b.span/3); err != nil {
			eventDone <- err
			return
		}
		eventDone <- event()
	}()
	_, err = b.controllerLoop.runAtRate(ctx, loadRate, b.span, true)
	if eventErr := <-eventDone; eventErr != nil {
		return nil, nil, eventErr
	}
	if err != nil {
		return nil, nil, err
	}
	if err := b.waitSettled(ctx); err != nil {
		return nil, nil, err
	}
	took, _ := b.tracker.take()
	since, err := b.requestsSince(ctx, mark)
	return took, since, err
}

// restartAPIServer restarts the API server under load. If the controller exits during the outage, it is restarted, as
// the kubelet would do.
func (b *bench) restartAPIServer(ctx context.Context) error {
	b.pauseLeases(true)
	if err := b.startController(ctx); err != nil {
		return err
	}
	b.tracker.take()
	var downtime time.Duration
	var back time.Time
	ended := false
	took, since, err := b.runLoadDuring(ctx, func() error {
		start := time.Now()
		b.cluster.StopAPIServer()
		if err := b.cluster.StartAPIServer(ctx); err != nil {
			return err
		}
		back, downtime = time.Now(), time.Since(start)
		ended = b.running.Failure() != nil
		return b.restartIfExited(ctx)
	})
	if err != nil {
		return err
	}
	r := newReport(b.out, fmt.Sprintf("the API server restarts under load, %.0f changes per second", loadRate))
	defer r.flush()
	r.row("API server downtime, s", seconds(downtime), "", "", "")
	r.row("time from recovery until load done and taints correct, s", seconds(time.Since(back)), "", "", "")
	r.row("controller lost its Lease and was restarted", fmt.Sprint(ended), "", "", "")
	r.latencies(took, nil)
	return b.reportUsage(r, since, "256")
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.2f", d.Seconds()) }
