package command

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/probes/bmc"
)

func newClearFaultsCommand() *cobra.Command {
	var socket string
	cmd := &cobra.Command{
		Use:   "clear-faults [CHECK ...]",
		Short: "End the faults that the agent remembers across reboots",
		Long: `A reboot hides some faults without curing them, such as XidFatal or a machine check. The agent remembers these
until their part has changed. After any other repair, this command ends them for the named checks, or for all. A
fault that its check still finds stays open, so reboot first. If you name the check bmc or interfaces, it forgets
the fans, power supplies or bond members that are gone. Run it as root on the host, or in the agent's pod.

Exit status: 0 no remembered fault remains; 1 a check still finds one; 2 the agent is unreachable or rejected the
request.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), time.Minute)
			defer cancel()
			result, err := api.ClearFaults(ctx, socket, names)
			if err != nil {
				return withAgentHint(err)
			}
			for _, f := range result.Ended {
				fmt.Fprintf(cmd.OutOrStdout(), "cleared %s\n", f.Describe())
			}
			if len(result.Remaining) > 0 {
				f := result.Remaining[0]
				return statusError{statusNotHealthy, fmt.Errorf("check %s still finds %s; reboot the host, then repeat this command", f.Check, f.Describe())}
			}
			switch {
			case slices.Contains(names, bmc.Check.Name):
				fmt.Fprintln(cmd.OutOrStdout(), "bmc forgets the failed parts that have no reading; see the result with: nodeagent status")
			case len(result.Ended) == 0:
				fmt.Fprintln(cmd.OutOrStdout(), "nothing to clear; for a fan or power supply that was removed for good, name the check bmc")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	return cmd
}
