package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/host/subprocess"
)

// slurmTimeout leaves time to report a hang before slurmd kills the program, which it does after 60 seconds.
const slurmTimeout = 45 * time.Second

func newSlurmHealthCheckCommand() *cobra.Command {
	var socket string
	cmd := &cobra.Command{
		Use:   "slurm-health-check",
		Short: "Drain this node in Slurm while it should take no new job",
		Long: `Drain the Slurm node $SLURMD_NODENAME if the running agent reports a fatal check or hardware that needs service.
Resume it when these have ended and every check has a result. A node stays as it is if someone has set it down or
failed, or has drained it with a reason that does not start with "` + slurmReasonPrefix + `". A node that waits for a reboot is
resumed only after that. The command needs root, and scontrol in PATH.

The deb and the rpm have a script that runs this command. Name it in slurm.conf:

  HealthCheckProgram=/usr/bin/fettle-slurm-health-check

Exit status: 0 the node was updated or needs no update; 2 the agent is unreachable or scontrol has failed.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			name := os.Getenv("SLURMD_NODENAME")
			if name == "" {
				return statusError{exitUsage, errors.New("SLURMD_NODENAME is not set; outside slurmd, set it to this node's name in Slurm")}
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), slurmTimeout)
			defer cancel()
			return updateSlurmNode(ctx, cmd.OutOrStdout(), socket, name)
		},
	}
	cmd.Flags().StringVar(&socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	return cmd
}

// updateSlurmNode queries the agent first. Slurm has no conditional update, so nothing slow may run between its read and its write.
func updateSlurmNode(ctx context.Context, out io.Writer, socket, name string) error {
	status, err := api.GetStatus(ctx, socket)
	if err != nil {
		return fmt.Errorf("node %s stays as it is, because the agent is not responding: %w; %s", name, err, troubleshootHint)
	}
	shown, err := scontrol(ctx, "show", "node", name)
	if err != nil {
		return err
	}
	node := parseSlurmNode(shown)
	if node.name != name || node.state == "" {
		return fmt.Errorf("scontrol shows no state for a node named %q; SLURMD_NODENAME must name one node", name)
	}
	update := slurmUpdate(node, status)
	if update == nil {
		return nil
	}
	if _, err := scontrol(ctx, append([]string{"update", "nodename=" + name}, update...)...); err != nil {
		return err
	}
	fmt.Fprintf(out, "updated node %s: %s\n", name, strings.Join(update, " "))
	return nil
}

// scontrol runs Slurm's client and returns its output.
func scontrol(ctx context.Context, args ...string) (string, error) {
	argv := append([]string{"scontrol"}, args...)
	command := strings.Join(argv, " ")
	env := append(os.Environ(), "SCONTROL_FUTURE=1") // scontrol hides a node in the state FUTURE, which slurmd is about to register
	o := subprocess.Run(ctx, subprocess.Spec{Argv: argv, Env: env, Output: subprocess.OutputLimit})
	switch {
	case o.Err != nil:
		return "", fmt.Errorf("%s: %w; add the directory of scontrol to PATH", command, o.Err)
	case o.TimedOut:
		return "", fmt.Errorf("%s: timed out; to check slurmctld, run: scontrol ping", command)
	case o.Exit != 0:
		return "", fmt.Errorf("%s: exit status %d: %s", command, o.Exit, strings.TrimSpace(string(o.Stderr)+string(o.Stdout)))
	}
	return string(o.Stdout), nil
}
