package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/api"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/server"
)

const (
	statusNotHealthy  exitStatus = 1
	statusUnreachable exitStatus = 2
)

// queryTimeout limits a query to the running agent.
const queryTimeout = 10 * time.Second

func newStatusCommand() *cobra.Command {
	var output, socket, file string
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the health of this host and of the running agent",
		Long: `Show the health of this host, the state of the agent, the progress of packages, and the identity of the system,
its GPUs and its RDMA cards. --output=wide adds images, manifests and the checks that do not apply.

The command queries the agent's socket. Without root, or if the agent does not respond, it shows the agent's
status file and its age. That file has no serial numbers.

Exit status: 0 the host is healthy or degraded (it may need service) and, in a cluster, that is published; 1
the host is unhealthy or its state is not published; 2 no agent responds, or the status file is more than two
minutes old. Failed packages do not affect the exit status.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			write, err := statusWriterFor(output)
			if err != nil {
				return err
			}
			a, err := fetchStatus(cmd.Context(), socket, file)
			if err != nil {
				return err
			}
			if err := write(cmd.OutOrStdout(), a); err != nil {
				return fmt.Errorf("write status: %w", err)
			}
			switch {
			case !a.current:
				return statusUnreachable
			case !healthyAndPublished(a.Status):
				return statusNotHealthy
			default:
				return nil
			}
		},
	}
	defaults := config.DefaultEndpoints()
	cmd.Flags().StringVarP(&output, "output", "o", "table", "table, wide, json or yaml")
	cmd.Flags().StringVar(&socket, "socket", defaults.Socket, "path of the agent's socket (endpoints.socket)")
	cmd.Flags().StringVar(&file, "status-file", defaults.StatusFile, "file to read if the agent does not respond (endpoints.statusFile)")
	return cmd
}

// statusResult is the status of an agent, from its socket or its status file.
type statusResult struct {
	api.Status
	// warning explains that the status comes from the file. It is empty if the agent responded.
	warning string
	// current is true if the agent appears to be running.
	current bool
}

// maxStatusFileAge is the age up to which a status file shows that the agent is running. The agent writes it once a
// minute.
const maxStatusFileAge = 2 * time.Minute

// fetchStatus queries the agent, and falls back to its status file. It skips a source whose path is empty.
func fetchStatus(ctx context.Context, socket, file string) (statusResult, error) {
	if socket == "" && file == "" {
		return statusResult{}, statusError{exitUsage, errors.New("flags --socket and --status-file are both empty; " +
			"pass the value of endpoints.socket or endpoints.statusFile from the agent's configuration")}
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	queryErr := errNoSocket
	if socket != "" {
		var reported api.Status
		if reported, queryErr = api.GetStatus(ctx, socket); queryErr == nil {
			return statusResult{Status: reported, current: true}, nil
		}
		queryErr = fmt.Errorf("the agent is not responding: %w", queryErr)
	}
	if file == "" {
		return statusResult{}, errors.Join(queryErr, errors.New("flag --status-file is empty, so no file was read"), errors.New(troubleshootHint))
	}
	reported, read := api.ReadFile(file)
	if read != nil {
		return statusResult{}, errors.Join(queryErr, read, errors.New(troubleshootHint))
	}
	return resultFromFile(reported, queryErr, time.Now()), nil
}

// errNoSocket means that the agent was not queried because no socket was given.
var errNoSocket = errors.New("flag --socket is empty, so the agent was not queried")

// resultFromFile returns the content of the status file, with a warning that explains why the agent was not the source.
func resultFromFile(reported api.Status, queryErr error, now time.Time) statusResult {
	a := statusResult{Status: reported, current: reported.EndedAt.IsZero() && now.Sub(reported.ReportedAt) <= maxStatusFileAge}
	age := ago(now, reported.ReportedAt)
	switch {
	case !reported.EndedAt.IsZero():
		a.warning = fmt.Sprintf("NO AGENT IS RUNNING. The last one exited %s ago%s. This is its final status. To start one, run: systemctl start nodeagent",
			ago(now, reported.EndedAt), choose(reported.Health.Decided, "", ", before all checks had a verdict"))
	case errors.Is(queryErr, errNoSocket):
		a.warning = "The agent was not queried. This status was written " + age + " ago."
	case errors.Is(queryErr, fs.ErrPermission) && a.current:
		a.warning = "Only root can query the agent. This status was written " + age + " ago."
	default:
		a.warning, a.current = "THE AGENT IS NOT RESPONDING. This status was written "+age+" ago; "+troubleshootHint, false
	}
	return a
}

const troubleshootHint = "to investigate, run: systemctl status nodeagent; journalctl -u nodeagent"

// healthyAndPublished reports whether no check is fatal or unknown and, in a cluster, that state is published.
func healthyAndPublished(s api.Status) bool {
	healthy := s.Health.Status == "Healthy" || s.Health.Status == "Degraded"
	return healthy && len(api.Unready(s)) == 0
}

func newMetricsCommand() *cobra.Command {
	var socket string
	cmd := &cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics of the running agent in the Prometheus format",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			ctx, cancel := context.WithTimeout(cmd.Context(), queryTimeout)
			defer cancel()
			body, err := api.Get(ctx, socket, "/metrics")
			if err != nil {
				return errors.Join(err, errors.New(troubleshootHint))
			}
			_, err = cmd.OutOrStdout().Write(body)
			return err
		},
	}
	cmd.Flags().StringVar(&socket, "socket", config.DefaultEndpoints().Socket, "path of the agent's socket (endpoints.socket)")
	cmd.AddCommand(&cobra.Command{
		Use:   "describe",
		Short: "Print the reference of all metrics as Markdown",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return server.DescribeMetrics(cmd.OutOrStdout()) },
	})
	return cmd
}

// statusWriterFor returns the status writer for an output format.
func statusWriterFor(output string) (func(io.Writer, statusResult) error, error) {
	switch output {
	case "table":
		return writeStatusTable, nil
	case "wide":
		return writeStatusWideTable, nil
	case "json":
		return writeStatusJSON, nil
	case "yaml":
		return writeStatusYAML, nil
	default:
		return nil, fmt.Errorf("flag --output: unknown format %q (allowed: table, wide, json, yaml)", output)
	}
}
