package command

import (
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/cleanup"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/config/reload"
	"github.com/fettle-dev/fettle/internal/version"
)

func newCleanupCommand() *cobra.Command {
	var force, state, stay bool
	cmd := &cobra.Command{
		Use:   "cleanup",
		Short: "Remove this node's conditions, Host status and Lease from the cluster",
		Long: `Remove the agent's conditions from the Node, the status of the Host, and the Lease. The command uses the same
configuration as run, and is safe to repeat.

It keeps the Host object, events, the status of the HostWork, installed packages and their records in the
state directory. To remove a package, run: nodeagent uninstall

It fails while an agent runs on this host, or while another agent renews the node's Lease. Detecting that can
take as long as the Lease lasts. If an admission policy prevents the removal of a condition, the command names
it and removes the rest.

If the configuration is invalid, the command uses the last valid file from the state directory, or else the
valid settings. If those name no cluster, pass --kubeconfig.

Exit status: 0 nothing is left; 2 something is left or could not be read.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := slog.New(slog.NewTextHandler(cmd.ErrOrStderr(), nil))
			c, watcher := reload.Start(cmd.Flags(), catalogue.Kinds())
			problem := watcher.Err()
			if problem != nil {
				log.Warn("configuration is invalid", "file", watcher.Status().Path, "error", problem)
			}
			err := cleanup.Run(cmd.Context(), cleanup.Options{
				Config: c, NodeName: c.NodeOrHostName(), Version: version.String(), Getenv: os.Getenv,
				Log:   log,
				Force: force, State: state, RequireCluster: problem != nil,
				Print: func(what string) { fmt.Fprintln(cmd.OutOrStdout(), what) },
			})
			if err == nil && stay {
				fmt.Fprintln(cmd.OutOrStdout(), "cleanup complete; waiting for a signal to exit")
				<-cmd.Context().Done()
			}
			return err
		},
	}
	config.AddFlags(cmd.Flags())
	cmd.Flags().BoolVar(&force, "force", false, "continue even if another running agent holds the node's Lease")
	cmd.Flags().BoolVar(&stay, "stay", false, "keep running afterwards, so that a DaemonSet does not restart the pod")
	cmd.Flags().BoolVar(&state, "state", false, "also remove the agent's own state, including its keys")
	return cmd
}
