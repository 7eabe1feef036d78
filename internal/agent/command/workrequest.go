package command

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

// rerunStages lists the stages that can be rerun.
var rerunStages = []string{string(stages.Apply), string(stages.Config), string(stages.Interrupt), string(stages.PostInterrupt)}

// request holds the flags of a command that sends a work request to the running agent.
type request struct {
	about   api.WorkRequest
	socket  string
	wait    bool
	timeout time.Duration
}

// addFlags adds the common flags. what describes the goal of --wait. If it is empty, the command has no --wait.
func (r *request) addFlags(cmd *cobra.Command, what string) {
	flags := cmd.Flags()
	flags.StringVar(&r.socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	if what != "" {
		flags.BoolVar(&r.wait, "wait", false, "show the progress until "+what)
		cli.DurationVar(flags, &r.timeout, "timeout", 0, "how long to wait, such as 10m; 0 means no limit")
	}
}

func (r *request) nodeWrightFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&r.about.NodeWright, "nodewright", "", "NodeWright of the package; required if several have a package of that name")
}

func (r *request) currentConfigFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.about.CurrentConfig, "current-config", false, "use the configMap in the manifest, even if its change is deferred")
}

// warnDeferred prints why the configMap of a target is deferred, unless --wait is about to show it.
func (r *request) warnDeferred(cmd *cobra.Command, w api.Work, targets []target) {
	forEachTargetPackage(w, targets, func(_ api.NodeWright, p api.Package) {
		if p.Held != "" && !r.wait {
			fmt.Fprintf(cmd.ErrOrStderr(), "nodeagent: package %s: %s\n", p.Name, p.Held)
		}
	})
}

// followPackage reports a deferred configMap of the requested package, and waits for the package if --wait is set.
func (r *request) followPackage(cmd *cobra.Command, w api.Work) error {
	targets := []target{{r.owner(w), r.about.Package}}
	r.warnDeferred(cmd, w, targets)
	return r.follow(cmd, targets, fmt.Sprintf("package %s is complete", r.about.Package))
}

// send sends the request to the agent.
func (r *request) send(ctx context.Context, what string) (api.Work, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	work, err := api.RequestWork(ctx, r.socket, what, r.about)
	return work, withAgentHint(err)
}

// withAgentHint adds advice to an error from connecting to the agent.
func withAgentHint(err error) error {
	switch {
	case isNotListening(err):
		return fmt.Errorf("no agent is running on this host: %w\nstart it with: systemctl start nodeagent, or as root in a terminal: nodeagent run", err)
	case errors.Is(err, syscall.EACCES), errors.Is(err, syscall.EPERM):
		return fmt.Errorf("only root can send this request to the agent: %w", err)
	}
	return err
}

// isNotListening reports whether err means that no process listens on the socket.
func isNotListening(err error) bool {
	return errors.Is(err, syscall.ENOENT) || errors.Is(err, syscall.ECONNREFUSED)
}

// follow waits for the targets if --wait is set.
func (r *request) follow(cmd *cobra.Command, targets []target, done string) error {
	if !r.wait {
		return nil
	}
	return r.followFor(cmd, targets, done, "the agent continues the work; to see the progress, run: nodeagent status")
}

// followFor waits for the targets. It prints done on success, and interrupted if the wait ends early.
func (r *request) followFor(cmd *cobra.Command, targets []target, done, interrupted string) error {
	ctx := cmd.Context()
	if r.timeout > 0 {
		limited, cancel := context.WithTimeout(ctx, r.timeout)
		defer cancel()
		ctx = limited
	}
	w := waiter{socket: r.socket, targets: targets, view: viewFor(cmd.OutOrStdout())}
	err := waitFor(ctx, cmd.ErrOrStderr(), w, interrupted)
	if err == nil {
		_, err = fmt.Fprintln(cmd.OutOrStdout(), done)
	}
	return err
}

// owner returns the NodeWright of the requested package, from the flag or else from the agent's response.
func (r *request) owner(w api.Work) string {
	if r.about.NodeWright != "" {
		return r.about.NodeWright
	}
	for _, nw := range w.NodeWrights {
		if slices.ContainsFunc(plannedPackages(nw), func(p api.Package) bool { return p.Name == r.about.Package }) {
			return nw.Name
		}
	}
	return ""
}

func newRerunCommand() *cobra.Command {
	var r request
	cmd := &cobra.Command{
		Use:   "rerun PACKAGE --stage STAGE",
		Short: "Run a stage of a package again, and all later stages",
		Long: `Make the running agent run a stage of a package again, and all later stages, including the interrupt. Steps
run even if their flag files show that they have already run.

Exit status: 0 the request was accepted and, with --wait, the package is complete; 1 with --wait, the package
failed; 2 the request was rejected; 130 the wait was interrupted, which does not stop the work.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.about.Package = args[0]
			if !slices.Contains(rerunStages, r.about.Stage) {
				return statusError{exitUsage, fmt.Errorf("flag --stage: stage %q cannot be rerun (allowed: %s)", r.about.Stage, strings.Join(rerunStages, ", "))}
			}
			work, err := r.send(cmd.Context(), api.RequestRerun)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "package %s: rerunning stage %s\n", r.about.Package, r.about.Stage)
			return r.followPackage(cmd, work)
		},
	}
	r.addFlags(cmd, "the package is complete")
	r.nodeWrightFlag(cmd)
	r.currentConfigFlag(cmd)
	cmd.Flags().StringVar(&r.about.Stage, "stage", "", "first stage to run: "+strings.Join(rerunStages, ", "))
	return cmd
}

func newRetryCommand() *cobra.Command {
	var r request
	cmd := &cobra.Command{
		Use:   "retry PACKAGE",
		Short: "Retry the failed stage of a package",
		Long: `Make the running agent retry the stage at which a package has used up its retries. Earlier stages do not run
again. This is the only way to recover from a failed uninstall-interrupt.

An edit of the configMap is deferred while apply, upgrade or uninstall fails, so the retry uses the old one. To
run a corrected script, apply the manifest and then retry with --current-config.

Exit status: the same as for rerun.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.about.Package = args[0]
			work, err := r.send(cmd.Context(), api.RequestRetry)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "retrying package %s\n", r.about.Package)
			return r.followPackage(cmd, work)
		},
	}
	r.addFlags(cmd, "the package is complete")
	r.nodeWrightFlag(cmd)
	r.currentConfigFlag(cmd)
	return cmd
}

func newRecheckCommand() *cobra.Command {
	var r request
	cmd := &cobra.Command{
		Use:   "recheck [PACKAGE]",
		Short: "Check whether the host has drifted from its packages",
		Long: `Make the running agent run the check steps of one complete package again, or of all. This changes nothing on
the host. nodeagent status shows a package whose check fails as DRIFTED.

Exit status: 0 the request was accepted; 2 it was rejected.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			r.about.Package = strings.Join(args, "")
			if _, err := r.send(cmd.Context(), api.RequestRecheck); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "recheck started; to see the results, run: nodeagent status")
			return err
		},
	}
	r.addFlags(cmd, "")
	r.nodeWrightFlag(cmd)
	return cmd
}

func newRecoverCommand() *cobra.Command {
	var r request
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Resume host work after the agent has lost its state",
		Long: `Resume host work after nodeagent status shows StateLost, which means that the agent's record of applied
packages is damaged or missing.

The agent adopts the work for which it finds evidence on the host, and runs everything else again. First make
sure that the planned packages are safe to repeat.

Exit status: 0 the request was accepted; 2 it was rejected.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := r.send(cmd.Context(), api.RequestRecover); err != nil {
				return err
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "host work resumed")
			return err
		},
	}
	r.addFlags(cmd, "")
	return cmd
}

// requireRoot returns an error for other users, for whom the command would fail halfway.
func requireRoot(what string) error {
	if os.Geteuid() != 0 {
		return fmt.Errorf("only root can %s; run the command with sudo", what)
	}
	return nil
}
