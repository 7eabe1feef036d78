// Command detection measures the time from a fault to its taint, and from its repair to the untaint.
//
// The agents run on a systemd machine with the hardware of package gpuserver, and in a network namespace.
// They have the default intervals and thresholds, except that flap detection is off: it would hold the
// taint after the third round. The reference writes a condition directly, so it measures only the controller and the API
// server. The command requires root and `make build`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/gpuserver"
	"github.com/fettle-dev/fettle/test/bmcsim"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

const (
	node               = "bench"
	referenceCondition = "example.com/Reference"
	config             = `checks:
- {name: cni-config, flapping: {changes: 0}}
- {name: systemd-units, flapping: {changes: 0}}
- {name: filesystems, flapping: {changes: 0}}
- {name: infiniband, flapping: {changes: 0}, flaps: 0}
- {name: bmc, flapping: {changes: 0}}
`
)

func main() {
	rounds := flag.Int("rounds", 20, "how often to cause and repair each fault")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, *rounds)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// row is one kind of fault. set causes or repairs it.
type row struct {
	name, node, condition string
	set                   func(ctx context.Context, broken bool) error
	// slowBudget is set if the agent must first rule out a harmless cause, such as a restart. Such a fault has fewer rounds.
	slowBudget string
}

func run(ctx context.Context, rounds int) (err error) {
	hardware, err := gpuserver.Start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, hardware.Close()) }()
	s, err := stack.Start(ctx, stack.Options{Nodes: []string{node}, AgentConfig: config, Binds: hardware.Binds()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if err := errors.Join(hardware.Install(ctx, s, node), s.Node(node).PrepareFaults(ctx), s.ApplyRules(ctx, []string{node}, referenceCondition,
		fettlev1alpha1.ConditionNetworkReady, stack.ConditionRuntimeReady, fettlev1alpha1.ConditionStorageReady, fettlev1alpha1.ConditionNoServiceNeeded)); err != nil {
		return err
	}
	alone := &isolated{}
	defer func() { err = errors.Join(err, alone.stop(ctx)) }()
	if err := alone.start(ctx, s); err != nil {
		return err
	}
	for _, r := range alone.rows() {
		if err := s.ApplyRules(ctx, []string{r.node}, r.condition); err != nil {
			return err
		}
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', 0)
	fmt.Fprintf(table, "%d rounds, s\ttaint p50\tp95\tuntaint p50\tp95\tbudget p95\n", rounds)
	for _, r := range slices.Concat(rows(s), alone.rows(), hardwareRows(hardware)) {
		count, budget := rounds, "3"
		if r.slowBudget != "" {
			count, budget = (rounds+9)/10, r.slowBudget
		}
		taint, untaint, err := measure(ctx, s, r, count)
		if err != nil {
			return fmt.Errorf("%s: %w", r.name, err)
		}
		fmt.Fprint(table, r.name)
		for _, times := range [][]time.Duration{taint, untaint} {
			fmt.Fprintf(table, "\t%.2f\t%.2f", figures.Quantile(times, 50).Seconds(), figures.Quantile(times, 95).Seconds())
		}
		fmt.Fprintln(table, "\t"+budget)
	}
	return table.Flush()
}

func rows(s *stack.Stack) []row {
	all := []row{{name: "reference: condition written directly", node: node, condition: referenceCondition, set: func(ctx context.Context, broken bool) error {
		status := map[bool]corev1.ConditionStatus{true: corev1.ConditionFalse, false: corev1.ConditionTrue}[broken]
		patch := fmt.Appendf(nil, `{"status": {"conditions": [{"type": %q, "status": %q}]}}`, referenceCondition, status)
		_, err := s.Kube.CoreV1().Nodes().Patch(ctx, node, types.StrategicMergePatchType, patch, metav1.PatchOptions{}, "status")
		return err
	}}}
	for _, f := range stack.Faults {
		faulty := false
		all = append(all, row{name: f.Name, node: node, condition: f.Condition, set: func(ctx context.Context, broken bool) (err error) {
			if broken != faulty {
				faulty = broken
				_, err = s.Node(node).Machine.Exec(ctx, "sh", "-euc", map[bool]string{true: f.Break, false: f.Repair}[broken])
			}
			return err
		}})
	}
	return all
}

func hardwareRows(hardware *gpuserver.Server) []row {
	const condition = fettlev1alpha1.ConditionNoServiceNeeded
	return []row{
		{name: "port of a GPU lost its link", node: node, condition: condition, slowBudget: "60", set: func(_ context.Context, broken bool) error {
			if broken {
				hardware.Ports[3].Down()
			} else {
				hardware.Ports[3].Up()
			}
			return nil
		}},
		{name: "two fans stopped", node: node, condition: condition, slowBudget: "none", set: func(_ context.Context, broken bool) error {
			reading := map[bool]bmcsim.Reading{true: bmcsim.FanStopped, false: bmcsim.FanRunning}[broken]
			return errors.Join(hardware.BMC.Set(bmcsim.Fan(3), reading), hardware.BMC.Set(bmcsim.Fan(4), reading))
		}},
	}
}

// measure starts each clock before the command that changes the host. The first repair only waits for a healthy node.
func measure(ctx context.Context, s *stack.Stack, r row, rounds int) (taint, untaint []time.Duration, err error) {
	for i := range 2*rounds + 1 {
		// A check runs at most once a second, and real faults do not follow a repair at once.
		backoff.Sleep(ctx, time.Second+rand.N(time.Second))
		broken, start := i%2 == 1, time.Now()
		if err := r.set(ctx, broken); err != nil {
			return nil, nil, err
		}
		for changed := s.Tainted(r.node, stack.TaintOf(r.condition), broken); ; {
			err := changed(ctx)
			if err == nil {
				break
			}
			if !backoff.Sleep(ctx, 20*time.Millisecond) || time.Since(start) > 2*time.Minute {
				return nil, nil, err
			}
		}
		if broken {
			taint = append(taint, time.Since(start))
		} else if i > 0 {
			untaint = append(untaint, time.Since(start))
		}
	}
	return taint, untaint, nil
}
