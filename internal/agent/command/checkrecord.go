package command

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/recording"
	"github.com/fettle-dev/fettle/internal/host/hostfs"
	"github.com/fettle-dev/fettle/internal/host/kmsg"
	"github.com/fettle-dev/fettle/internal/probes"
)

// recordChecks runs the checks that can be recorded, and saves what they read. If the user named the checks, each must
// be one of those.
func recordChecks(cmd *cobra.Command, files checkFiles, c config.Config, named bool, log *slog.Logger) (report checkReport, err error) {
	for _, check := range c.Checks {
		if named && !recording.Supports(check.Kind) {
			return report, statusError{exitUsage, fmt.Errorf("flag --record: check %s cannot be recorded; name no check to record all that can", check.Settings.Name)}
		}
	}
	env, end, err := openCheckEnv(c, log)
	if err != nil {
		return report, err
	}
	defer end()
	kernelLog, ofFile, err := captureKernelLog(cmd, files.kernelLog, env.Host, c.Checks, log)
	if err != nil {
		return report, err
	}
	r, err := recording.Record(c.Checks, env, kernelLog, runInto(cmd.Context(), &report, nil, log), log)
	report.KernelLog = ofFile.KernelLog
	if err == nil {
		var warnings []string
		warnings, err = compareWithLog(ofFile, report, r.Hardware)
		warn(cmd.ErrOrStderr(), warnings...)
	}
	if err == nil {
		err = saveRecording(cmd, r, files.record, log)
	}
	if err != nil {
		return report, fmt.Errorf("flag --record: %w", err)
	}
	return report, nil
}

// captureKernelLog copies the log of the host, or a saved one. For a saved one, it also returns the result of the checks.
func captureKernelLog(cmd *cobra.Command, file string, host *hostfs.Root, checks []config.Check, log *slog.Logger) (kmsg.Capture, checkReport, error) {
	if !cmd.Flags().Changed("kernel-log") {
		return kmsg.CaptureHost(host), checkReport{}, nil
	}
	saved, name, err := readKernelLog(cmd, file, recording.ReadLog)
	if err != nil {
		return kmsg.Capture{}, checkReport{}, err
	}
	defer saved.Close()
	if saved.MayHideFault() { // the recording would replay as healthy
		return kmsg.Capture{}, checkReport{}, fmt.Errorf("%s cannot be recorded: %s", name, damageAdvice(saved.Summary))
	}
	return saved.Capture(), runOnSavedLog(cmd.Context(), saved, checks, log), nil
}

// saveRecording replays a recording first, because replacing an identifier can change a verdict.
func saveRecording(cmd *cobra.Command, r *recording.Recording, file string, log *slog.Logger) error {
	content, err := r.Encode()
	if err != nil {
		return err
	}
	differences, err := r.Replay(runInto(cmd.Context(), &checkReport{}, nil, log), log)
	switch {
	case err != nil:
	case cmd.Context().Err() != nil: // the verdicts are those of interrupted checks
		err = context.Cause(cmd.Context())
	case file == "-":
		_, err = cmd.OutOrStdout().Write(content)
	default:
		err = os.WriteFile(file, content, 0o600)
	}
	if err != nil {
		return err
	}
	describeReplay(cmd, r, differences)
	printNotice(cmd.ErrOrStderr(), "serial numbers, addresses and host names were replaced, but logs and mount paths can hold other private text; read the recording before you share it")
	return nil
}

// replayRecording runs the named checks of a recording, or all of them. This host's configuration does not apply.
func replayRecording(cmd *cobra.Command, file string, names []string, log *slog.Logger) (report checkReport, err error) {
	for _, flag := range []string{"record", "kernel-log", "config", "host-root", "node-name"} {
		if cmd.Flags().Changed(flag) {
			return report, statusError{exitUsage, fmt.Errorf("flag --replay: the recording has its own host and configuration; remove --%s", flag)}
		}
	}
	r, source, err := readInput(cmd, "replay", file, recording.Read)
	if err != nil {
		return report, err
	}
	for _, name := range names {
		if _, found := r.Verdicts[name]; !found {
			return report, statusError{exitUsage, fmt.Errorf("%s: check %q was not recorded; name no check to replay all", source, name)}
		}
	}
	differences, err := r.Replay(runInto(cmd.Context(), &report, names, log), log)
	if err != nil {
		return report, fmt.Errorf("%s: %w", source, err)
	}
	report.hardware = r.Hardware
	report.replayed = true
	describeReplay(cmd, r, differences)
	return report, nil
}

func describeReplay(cmd *cobra.Command, r *recording.Recording, differences []string) {
	if len(r.Omitted) > 0 {
		printNotice(cmd.ErrOrStderr(), "not recorded, because they need a running host: "+strings.Join(r.Omitted, ", "))
	}
	warn(cmd.ErrOrStderr(), differences...)
}

// runInto returns a function that runs the named checks, or all, and stores their report.
func runInto(ctx context.Context, report *checkReport, names []string, log *slog.Logger) recording.RunFunc {
	return func(checks []config.Check, env probes.Env) map[string]recording.Verdict {
		if len(names) > 0 {
			checks = slices.DeleteFunc(checks, func(c config.Check) bool { return !slices.Contains(names, c.Settings.Name) })
		}
		*report = runOnce(ctx, checks, env, log, hostKnowledge{})
		verdicts := map[string]recording.Verdict{}
		for _, c := range report.Checks {
			verdicts[c.Name] = recording.Verdict{Verdict: c.Verdict, Reason: c.Reason}
		}
		return verdicts
	}
}
