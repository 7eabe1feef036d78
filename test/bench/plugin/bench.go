package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/bench/figures"
	"github.com/fettle-dev/fettle/test/bench/ground"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/programs"
)

// budget is how many times as long as "kubectl get nodes" a command may take.
const budget = 2

// subject is a command line of kubectl with its measurements.
type subject struct {
	args string
	// want is a part of the correct output.
	want string
	took []time.Duration
}

func run(ctx context.Context, out io.Writer, nodes, rounds int) (err error) {
	if nodes < minFailing || rounds < 1 {
		return fmt.Errorf("--nodes must be at least %d, and --rounds at least 1", minFailing)
	}
	plugin, err := programs.Find("kubectl-fettle")
	if err != nil {
		return err
	}
	env, err := ground.Start(ctx, controlplane.Options{ExtraAPIServerArgs: []string{"--disable-admission-plugins=TaintNodesByCondition"}},
		"crds", "nodewright")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, env.Stop()) }()
	fmt.Fprintf(out, "creating %d nodes\n", nodes)
	if err := populate(ctx, env, nodes); err != nil {
		return err
	}
	subjects := []*subject{
		{args: "get nodes", want: fmt.Sprintf("sim-%05d", nodes-1)},
		{args: "fettle status", want: fmt.Sprintf("%d of %d take pods", nodes-failing(nodes), nodes)},
		{args: "fettle hosts", want: fmt.Sprintf("sim-%05d", nodes-1)},
		{args: "fettle hosts --by reason", want: fmt.Sprintf("%d nodes, one cause", failing(nodes))},
		{args: "fettle faults", want: "would reboot (default/gpu-reboot)"},
		{args: "fettle why sim-00000", want: "set by rule network"},
		{args: "fettle why nodewright/tuning", want: fmt.Sprintf("%d of %[1]d nodes complete", nodes)},
		// These end at their question, because they have no input.
		{args: "fettle hold sim-00000 --reason visit --evict-after 1d", want: "This will drain node sim-00000"},
		{args: "fettle reboot sim-.* --reason update --when-idle --evict-after 1d", want: fmt.Sprintf("This will drain and reboot %d nodes", nodes)},
	}
	// The commands take turns, so that a slow moment of the host affects all alike. The first round fills kubectl's cache.
	for range rounds + 1 {
		for _, s := range subjects {
			if err := s.measure(ctx, env, filepath.Dir(plugin)); err != nil {
				return err
			}
		}
	}
	return report(out, subjects)
}

func (s *subject) measure(ctx context.Context, env *ground.Env, path string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(env.BinDir(), "kubectl"), strings.Fields(s.args)...)
	cmd.Env = []string{"KUBECONFIG=" + env.Kubeconfig(), "HOME=" + env.Dir(), "PATH=" + path}
	began := time.Now()
	output, err := cmd.CombinedOutput() // status exits with 2, because nodes fail
	s.took = append(s.took, time.Since(began))
	if !strings.Contains(string(output), s.want) {
		return errors.Join(fmt.Errorf("kubectl %s: no %q in its output:\n%.2000s", s.args, s.want, output), err)
	}
	return nil
}

func report(out io.Writer, subjects []*subject) error {
	table := tabwriter.NewWriter(out, 0, 0, 3, ' ', 0)
	fmt.Fprintln(table, "COMMAND\tMEDIAN\tFASTEST\tSLOWEST\tRATIO\tBUDGET")
	base := figures.Median(subjects[0].took[1:])
	for i, s := range subjects {
		took := s.took[1:]
		ratio, verdict := float64(figures.Median(took))/float64(base), fmt.Sprint("within ", budget)
		if i == 0 {
			verdict = "-"
		} else if ratio > budget {
			verdict = fmt.Sprint("OVER ", budget)
		}
		fmt.Fprintf(table, "kubectl %s\t%d ms\t%d ms\t%d ms\t%.2f\t%s\n",
			s.args, figures.Median(took).Milliseconds(), slices.Min(took).Milliseconds(), slices.Max(took).Milliseconds(), ratio, verdict)
	}
	return table.Flush()
}
