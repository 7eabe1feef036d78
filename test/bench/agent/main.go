// Command agent measures the resource usage of the node agent and compares it with an idle binary that links the same
// libraries.
//
// Both run as units on one systemd machine with 200 extra mounts and 500 extra processes. The agent uses its default
// profile and a real API server. Further agents run on such machines with the hardware of package gpuserver: a quiet one, and two
// whose mount tables keep changing.
// The command prints memory, CPU time, forks, and read and write calls next to their
// budgets, but does not enforce the budgets. It requires root and `make build`.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/fettle-dev/fettle/test/bench/gpuserver"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/machines"
	"github.com/fettle-dev/fettle/test/programs"
)

const (
	machine          = "bench"
	gpuMachine       = "gpu-server"
	referenceMachine = "reference"
	warmUp           = 30 * time.Second
	sampleInterval   = 5 * time.Second
)

// busyServers are GPU servers with a mount change every two seconds.
var busyServers = []struct {
	name, label string
	mounts      int
}{{"busy", "changing mounts", mounts}, {"crowded", "3,000 of them", 3000}}

func main() {
	minutes := flag.Float64("minutes", 3, "how long to measure")
	reference := flag.String("reference", "", "path of another nodeagent binary, which runs on a second machine for comparison")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	err := run(ctx, os.Stdout, time.Duration(*minutes*float64(time.Minute)), *reference)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, w io.Writer, span time.Duration, reference string) (err error) {
	scratch, err := os.MkdirTemp("", "fettle-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }() // best effort: it is a temporary directory
	hardware, err := gpuserver.Start(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, hardware.Close()) }()
	nodes := []string{machine, gpuMachine}
	for _, busy := range busyServers {
		nodes = append(nodes, busy.name)
	}
	if reference != "" {
		nodes = append(nodes, referenceMachine)
	}
	s, err := stack.Start(ctx, stack.Options{Nodes: nodes, Binds: hardware.Binds()})
	if err != nil {
		return err
	}
	defer func() {
		if stopped := s.Stop(); err == nil {
			err = stopped
		}
	}()
	if err := errors.Join(startIdle(ctx, s, scratch), hardware.Install(ctx, s, gpuMachine)); err != nil {
		return err
	}
	for _, name := range nodes {
		if err := addLoad(ctx, s.Node(name).Machine); err != nil {
			return err
		}
	}
	for _, busy := range busyServers {
		if err := errors.Join(hardware.Install(ctx, s, busy.name), changeMounts(ctx, s.Node(busy.name).Machine, busy.mounts)); err != nil {
			return err
		}
	}
	if reference != "" {
		if err := replaceAgent(ctx, s.Node(referenceMachine).Machine, reference); err != nil {
			return err
		}
	}
	fmt.Fprintf(w, "systemd machines with %d extra mounts and %d extra processes; warming up for %s, then measuring for %s ...\n", mounts, processes, warmUp, span)
	if err := wait(ctx, warmUp); err != nil {
		return err
	}
	subjects, err := findSubjects(ctx, s, reference != "")
	if err != nil {
		return err
	}
	forks, err := watchForks()
	if err != nil {
		return err
	}
	if err := measure(ctx, subjects, span); err != nil {
		journal, _ := s.Node(machine).Machine.Journal(ctx, stack.AgentUnit) // best effort: the journal only adds detail to err
		return fmt.Errorf("%w\n%s", err, journal)
	}
	if err := exec.CommandContext(ctx, "/bin/true").Run(); err != nil {
		return err
	}
	if err := wait(ctx, time.Second); err != nil {
		return err
	}
	counted := forks.stop()
	if counted.byParent[os.Getpid()] == 0 {
		return errors.New("cannot count forks: the kernel's process events missed a test fork")
	}
	for _, one := range subjects {
		one.forks = counted.byParent[one.pid]
	}
	if counted.lost > 0 {
		fmt.Fprintf(w, "%d kernel events were lost; the fork count may be too low\n", counted.lost)
	}
	return print(w, s, subjects, span)
}

func findSubjects(ctx context.Context, s *stack.Stack, withReference bool) (subjects []*subject, err error) {
	type unit struct{ label, node, name string }
	units := []unit{{"nodeagent", machine, stack.AgentUnit}, {"on a GPU server", gpuMachine, stack.AgentUnit}}
	for _, busy := range busyServers {
		units = append(units, unit{busy.label, busy.name, stack.AgentUnit})
	}
	units = append(units, unit{"idle", machine, "idle.service"})
	if withReference {
		units = append(units, unit{"reference", referenceMachine, stack.AgentUnit})
	}
	for _, u := range units {
		one, err := subjectOf(ctx, s.Node(u.node).Machine, u.label, u.name)
		if err != nil {
			return nil, err
		}
		subjects = append(subjects, one)
	}
	return subjects, nil
}

// startIdle builds the idle reference binary and starts it as a unit.
func startIdle(ctx context.Context, s *stack.Stack, scratch string) error {
	binary := filepath.Join(scratch, "idle")
	if err := programs.Go(ctx, s.Path("."), "build", "-o", binary, "./test/bench/idle"); err != nil {
		return err
	}
	m := s.Node(machine).Machine
	if err := m.CopyIn(ctx, binary, "/usr/bin/idle"); err != nil {
		return err
	}
	_, err := m.Exec(ctx, "systemd-run", "--unit=idle.service", "--quiet", "/usr/bin/idle")
	return err
}

// replaceAgent runs another binary in the agent's unit.
func replaceAgent(ctx context.Context, m *machines.Machine, binary string) error {
	if err := m.CopyIn(ctx, binary, "/root/nodeagent"); err != nil {
		return err
	}
	_, err := m.Exec(ctx, "sh", "-euc", "systemctl stop "+stack.AgentUnit+"; rm -rf /var/lib/fettle/*; mount --bind /root/nodeagent /usr/bin/nodeagent; systemctl start "+stack.AgentUnit)
	return err
}

// measure samples memory periodically, and reads the CPU time at the start and the end.
func measure(ctx context.Context, subjects []*subject, span time.Duration) error {
	for _, one := range subjects {
		if err := one.start(); err != nil {
			return err
		}
	}
	for end := time.Now().Add(span); time.Now().Before(end); {
		if err := wait(ctx, sampleInterval); err != nil {
			return err
		}
		for _, one := range subjects {
			if err := one.sample(); err != nil {
				return err
			}
		}
	}
	return nil
}

func print(w io.Writer, s *stack.Stack, subjects []*subject, span time.Duration) error {
	t := tabwriter.NewWriter(w, 0, 8, 2, ' ', 0)
	row := func(what, budget string, value func(*subject) string) {
		fmt.Fprintf(t, "%s", what)
		for _, one := range subjects {
			fmt.Fprintf(t, "\t%s", value(one))
		}
		fmt.Fprintf(t, "\t%s\n", budget)
	}
	row("", "agent budget", func(one *subject) string { return one.name })
	row("median RSS, MiB", "40", func(one *subject) string { return mib(median(one.resident)) })
	row("peak RSS, MiB", "", func(one *subject) string { return mib(maximum(one.resident)) })
	row("median anonymous memory, MiB", "12", func(one *subject) string { return mib(median(one.anonymous)) })
	row("peak anonymous memory, MiB", "", func(one *subject) string { return mib(maximum(one.anonymous)) })
	row("CPU time per minute, s", "0.1; 0.3 and 1.0 with changing mounts", func(one *subject) string {
		return fmt.Sprintf("%.3f", one.cpuTime().Seconds()/span.Minutes())
	})
	row("CPU time of children per minute, s", "", func(one *subject) string {
		return fmt.Sprintf("%.2f", (one.childrenEnd-one.childrenStart)/span.Minutes())
	})
	// These are the only system calls that the kernel counts per process.
	row("reads and writes per second", "", func(one *subject) string {
		return fmt.Sprintf("%.1f", float64(one.callsEnd-one.callsStart)/span.Seconds())
	})
	row("processes forked", "", func(one *subject) string { return fmt.Sprint(one.forks) })
	row("threads", "", func(one *subject) string { return fmt.Sprint(one.threads) })
	row("open files", "", func(one *subject) string { return fmt.Sprint(one.files) })
	if binary, err := os.Stat(s.Program("nodeagent")); err == nil {
		fmt.Fprintf(t, "binary size, MiB\t%s%s40\n", mib(binary.Size()), strings.Repeat("\t", len(subjects)))
	}
	return t.Flush()
}

func mib(bytes int64) string { return fmt.Sprintf("%.1f", float64(bytes)/(1<<20)) }

func wait(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
