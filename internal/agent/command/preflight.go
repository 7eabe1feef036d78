package command

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/agent/catalogue"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/preflight"
	"github.com/fettle-dev/fettle/internal/terminal"
	"github.com/fettle-dev/fettle/internal/version"
)

const statusRequirementUnmet exitStatus = 1

func newPreflightCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "preflight",
		Short: "Test whether this host and the cluster have what the agent needs",
		Long: `Test the host's root file system, the state directory, the key for sealed values, fettle-step and systemd,
with the same configuration as run. If a cluster is configured, also test the API server, the agent's identity
and RBAC permissions, and that the agent is restricted to its own node.

The command leaves nothing behind. It writes only unnamed files, creates no directories, and runs /bin/true as
a transient unit. Its API requests are dry runs.

Exit status: 0 all requirements are met; 1 a requirement is not met; 2 the configuration is invalid.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			write, ok := findingWriters[output]
			if !ok {
				return fmt.Errorf("flag --output: unknown format %q (allowed: table, json)", output)
			}
			c, err := config.Load(cmd.Flags(), catalogue.Kinds())
			if err != nil {
				return err
			}
			findings := preflight.Run(cmd.Context(), preflight.Options{
				Config: c, NodeName: c.NodeOrHostName(), Version: version.String(), Getenv: os.Getenv, Log: slog.New(slog.DiscardHandler),
			})
			if err := write(cmd.OutOrStdout(), findings); err != nil {
				return fmt.Errorf("write findings: %w", err)
			}
			for _, f := range findings {
				if f.Required && !f.OK {
					return statusRequirementUnmet
				}
			}
			return nil
		},
	}
	config.AddFlags(cmd.Flags())
	cmd.Flags().StringVarP(&output, "output", "o", "table", "table or json")
	return cmd
}

var findingWriters = map[string]func(io.Writer, []preflight.Finding) error{
	"table": writeFindingTable,
	"json":  writeFindingJSON,
}

func writeFindingTable(w io.Writer, findings []preflight.Finding) error {
	rows := []string{"NEED\tREQUIRED\tRESULT\tDETAIL"}
	for _, f := range findings {
		rows = append(rows, strings.Join([]string{f.Need, choose(f.Required, "yes", "no"), choose(f.OK, "ok", "missing"), f.Detail}, "\t"))
	}
	return terminal.Print(w, strings.Join(rows, "\n")+"\n")
}

func choose(cond bool, yes, no string) string {
	if cond {
		return yes
	}
	return no
}

// jsonNeeds lists the requirements whose name in the JSON output differs from that in the table. Programs select findings by
// these names, so they must not change.
var jsonNeeds = map[string]string{
	"host processes":              "processes of the machine",
	"state directory":             "state folder",
	"agent identity":              "own identity",
	"package directories":         "folders of packages",
	"read the hostwork object":    "read the host's work",
	"write the hostwork's status": "write what became of it",
	"read package configmaps":     "read configurations of packages",
	"writes limited to this node": "fence to this node",
}

// writeFindingJSON writes the documented, stable JSON form.
func writeFindingJSON(w io.Writer, findings []preflight.Finding) error {
	type finding struct {
		Need     string `json:"need"`
		Required bool   `json:"required"`
		OK       bool   `json:"ok"`
		Detail   string `json:"detail"`
	}
	all := make([]finding, 0, len(findings))
	for _, f := range findings {
		f.Need = cmp.Or(jsonNeeds[f.Need], f.Need)
		all = append(all, finding(f))
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(map[string][]finding{"findings": all})
}
