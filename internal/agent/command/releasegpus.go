package command

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/cli"
)

func newReleaseGPUsCommand() *cobra.Command {
	var socket string
	var span time.Duration
	cmd := &cobra.Command{
		Use:   "release-gpus",
		Short: "Make the agent close the NVIDIA GPUs, so that the driver can be replaced",
		Long: `Make the running agent close the NVIDIA GPUs and keep them closed for a time, because an open GPU prevents
unloading the driver. This needs root.

The checks that query the driver are Unknown during that time. After replacing the driver, resume them with
--for=0s.

Exit status: 0 the agent has closed the GPUs; 2 the agent is unreachable or could not close them.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), time.Minute)
			defer cancel()
			if err := api.ReleaseGPUs(ctx, socket, span); err != nil {
				return withAgentHint(err)
			}
			if span == 0 {
				fmt.Fprintln(cmd.OutOrStdout(), "GPU checks resumed")
			} else {
				fmt.Fprintf(cmd.OutOrStdout(), "GPUs released for %s\n", span)
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	cli.DurationVar(cmd.Flags(), &span, "for", 10*time.Minute, "how long to keep the GPUs closed, at most 24h; 0s resumes the checks")
	return cmd
}
