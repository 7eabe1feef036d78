// Package command has the commands of nodeagent: their flags, output and exit statuses.
package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/text"
)

// Main runs the command line of this process and returns its exit status.
func Main() int {
	if err := subprocess.Adopt(); err != nil {
		fmt.Fprintln(os.Stderr, "nodeagent: cannot clean up processes that checks leave behind:", err)
	}
	root := NewRoot()
	if cmd, args, err := root.Find(os.Args[1:]); err == nil {
		warn(text.NewWriter(os.Stderr), cli.OverriddenFlags(cmd.Flags(), args)...)
	}
	return execute(cli.SignalContext(), root)
}

// NewRoot returns the root command with all subcommands.
func NewRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "nodeagent",
		Short: "Check the health of this host and apply packages to it",
		Long: `Check the health of this host and apply packages to it.

Every command exits with 64 for an unknown command, argument or flag, and with 130 or 143 if SIGINT or SIGTERM
cuts it short. The help of each command lists its other exit statuses.`,
		Args:             cobra.NoArgs,
		SilenceUsage:     true,
		SilenceErrors:    true,
		PersistentPreRun: adoptUnitSettings,
		RunE:             func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.AddCommand(
		newApplyCommand(),
		newCheckCommand(),
		newCleanupCommand(),
		newClearFaultsCommand(),
		newClearFlappingCommand(),
		newConfigCommand(),
		newInventoryCommand(),
		newLogsCommand(),
		newMetricsCommand(),
		newPackageCommand(),
		newPlanCommand(),
		newPreflightCommand(),
		newProbesCommand(),
		newRecheckCommand(),
		newRecoverCommand(),
		newReleaseGPUsCommand(),
		newRerunCommand(),
		newRetryCommand(),
		newRunCommand(),
		newSlurmHealthCheckCommand(),
		newStatusCommand(),
		newTestGPUsCommand(),
		newUninstallCommand(),
		newVersionCommand(),
	)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return statusError{exitUsage, cli.ExplainFlagError(err)} }) // inherited by subcommands
	wrapArgErrors(root)
	return root
}

// wrapArgErrors makes cmd and its subcommands exit with exitUsage for invalid arguments.
func wrapArgErrors(cmd *cobra.Command) {
	if validateArgs := cmd.Args; validateArgs != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if err := validateArgs(cmd, args); err != nil {
				return statusError{exitUsage, err}
			}
			return nil
		}
	}
	for _, sub := range cmd.Commands() {
		wrapArgErrors(sub)
	}
}

// execute runs the command and returns the exit status: that of an exitStatus or statusError, or 2 for any other error.
// It prints errors to stderr. Control characters in all output are escaped, because steps, manifests and images supply
// parts of it.
func execute(ctx context.Context, root *cobra.Command) int {
	stdout, stderr := text.NewWriter(root.OutOrStdout()), text.NewWriter(root.ErrOrStderr())
	defer func() { _, _ = stdout.Flush(), stderr.Flush() }() // there is no place to report a failure
	root.SetOut(stdout)
	root.SetErr(stderr)
	err := root.ExecuteContext(ctx)
	var status exitStatus
	var end statusError
	switch {
	case err == nil:
		return 0
	case errors.As(err, &status):
		return int(status)
	case errors.As(err, &end):
		status = end.status
	default:
		status = 2
	}
	printNotice(root.ErrOrStderr(), err.Error())
	return int(status)
}

// printNotice writes a message of the program itself.
func printNotice(w io.Writer, message string) {
	fmt.Fprintln(w, terminal.Wrap("", "nodeagent: "+message, terminal.Width(w)))
}

// exitStatus is an error that only sets the exit status. The command has already printed its output.
type exitStatus int

func (s exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(s)) }

// exitUsage means that the command line is invalid (EX_USAGE in sysexits.h). The systemd unit does not restart after
// it.
const exitUsage exitStatus = 64

// statusError is an error that is printed and sets a specific exit status.
type statusError struct {
	status exitStatus
	error
}

func (e statusError) Unwrap() error { return e.error }
