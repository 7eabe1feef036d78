package command

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
)

// replayTimeout replaces the timeouts of the checks, which are meant for a log of a few megabytes.
const replayTimeout = 10 * time.Minute

// replayKernelLog runs the kernel log checks on a saved log. If the user named the checks, each must be one of those.
func replayKernelLog(cmd *cobra.Command, file string, configured []config.Check, named bool, log *slog.Logger) (checkReport, error) {
	for _, c := range configured {
		if named && !c.Kind.Replayable {
			return checkReport{}, statusError{exitUsage, fmt.Errorf("flag --kernel-log: check %s does not read the kernel log", c.Settings.Name)}
		}
	}
	saved, name, err := readKernelLog(cmd, file, kmsg.ReadSaved)
	if err != nil {
		return checkReport{}, err
	}
	defer saved.Close()
	report := runOnSavedLog(cmd.Context(), saved, configured, log)
	if saved.Unrecognised && !slices.ContainsFunc(report.Checks, func(c reportCheck) bool { return c.Reason != health.ReasonOK }) {
		return checkReport{}, fmt.Errorf("%s: no line looks like a kernel message or matches a check: %s; %s", name, describeDamage(saved.Summary), kmsg.SaveAdvice)
	}
	return report, nil
}

// runOnSavedLog runs those of the configured checks that read the kernel log.
func runOnSavedLog(ctx context.Context, saved *kmsg.Saved, configured []config.Check, log *slog.Logger) checkReport {
	var checks []config.Check
	for _, c := range configured {
		if c.Kind.Replayable {
			c.Settings.Timeout = replayTimeout
			c.Settings.DependsOn = nil
			checks = append(checks, c)
		}
	}
	env := probes.Env{KernelLog: kmsg.Replay(saved, log)}
	defer env.KernelLog.Close()
	report := runOnce(ctx, checks, env, log, hostKnowledge{})
	report.KernelLog = &saved.Summary
	if saved.Boots > 1 || len(saved.Hosts) > 1 {
		for i, c := range report.Checks {
			// A custom reason differs from that of its rule, so its place is unknown.
			if place := env.KernelLog.PlaceOf(c.Reason); place != "" {
				report.Checks[i].Message += "; first logged " + place
			}
		}
	}
	return report
}

// readKernelLog reads the file of --kernel-log. It also returns the file's name for messages.
func readKernelLog(cmd *cobra.Command, file string, parse func(io.Reader) (*kmsg.Saved, error)) (*kmsg.Saved, string, error) {
	saved, name, err := readInput(cmd, "kernel-log", file, parse)
	switch {
	case err != nil:
	case len(saved.Hosts) > 1:
		fmt.Fprintf(cmd.ErrOrStderr(), "nodeagent: %s names several hosts, such as %q and %q, and the faults of all count; to select one, run: grep -w HOST FILE\n", name, saved.Hosts[0], saved.Hosts[1])
	case saved.Boots > 1:
		fmt.Fprintf(cmd.ErrOrStderr(), "nodeagent: %s spans %d boots or is out of order, and the faults of all boots count; to export only the last, run: journalctl -k -b\n", name, saved.Boots)
	}
	return saved, name, err
}

// readInput parses the file that a flag names, or standard input for -. It also returns the file's name for messages.
func readInput[T any](cmd *cobra.Command, flag, file string, parse func(io.Reader) (*T, error)) (*T, string, error) {
	from := cmd.InOrStdin()
	name := "standard input"
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return nil, "", fmt.Errorf("flag --%s: %w", flag, err)
		}
		defer f.Close()
		from = f
		name = file
	}
	parsed, err := parse(from)
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", name, err)
	}
	return parsed, name, nil
}
