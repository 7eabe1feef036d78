package command

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
)

func newClearFlappingCommand() *cobra.Command {
	var socket string
	cmd := &cobra.Command{
		Use:   "clear-flapping [CHECK ...]",
		Short: "Make flapping checks report their current results",
		Long: `A check whose verdict changes too often keeps its worst verdict until it is stable. After you have fixed the
cause, this command ends that wait for the named checks, or for all. A check that still fails keeps failing.
For the check infiniband, it also clears the past flaps and errors of the ports. Use that after replacing a cable.
Run it as root on the host, or in the agent's pod.

Exit status: 0 the checks are no longer flapping; 2 the agent is unreachable or rejected the request.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, names []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), time.Minute)
			defer cancel()
			cleared, err := api.ClearFlapping(ctx, socket, names)
			if err != nil {
				return withAgentHint(err)
			}
			if len(cleared) == 0 {
				fmt.Fprintln(cmd.OutOrStdout(), "nothing was flapping")
			}
			for _, name := range cleared {
				fmt.Fprintf(cmd.OutOrStdout(), "cleared %s\n", name)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	return cmd
}
