package inspect

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/fettle-dev/fettle/internal/cli"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/version"
)

type versions struct {
	Plugin     string         `json:"plugin"`
	Controller string         `json:"controller,omitempty"`
	Agents     map[string]int `json:"agents,omitempty"`
}

func newVersion(s *session.Session) *cobra.Command {
	var clientOnly bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use: "version", Short: "Print the versions of the plugin, the controller and the agents",
		Long: `Print the versions of the plugin, the controller and the agents.

The controller's version is the tag of its image. A warning appears if the plugin is of another minor release.`,
		Example: `  kubectl fettle version
  kubectl fettle version --client-only`,
		Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := versions{Plugin: version.String()}
			var unread error
			if !clientOnly {
				unread = v.read(cmd.Context(), s, timeout)
			}
			err := s.Print(v, func() {
				fmt.Fprintln(s.Out, "Plugin:    ", v.Plugin)
				if v.Agents != nil {
					fmt.Fprintln(s.Out, "Controller:", cmp.Or(v.Controller, "unknown"))
					fmt.Fprintln(s.Out, "Agents:    ", session.OneLine(describeVersions(v.Agents)))
				}
			})
			return cmp.Or(unread, err)
		},
	}
	cmd.Flags().BoolVar(&clientOnly, "client-only", false, "Print only the plugin's version, without a cluster")
	cmd.Flags().BoolVar(&clientOnly, "client", false, "Alias of --client-only")
	cmd.Flags().Lookup("client").Hidden = true
	cli.DurationVar(cmd.Flags(), &timeout, "timeout", 10*time.Second, "How long to wait for the cluster; 0 means no limit")
	return cmd
}

func (v *versions) read(ctx context.Context, s *session.Session, timeout time.Duration) error {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	o, err := load(ctx, s, fleet.Hosts|fleet.Components)
	if err != nil {
		return err
	}
	warn(ctx, s, o)
	v.Controller, v.Agents = o.ControllerVersion(), o.AgentVersions()
	return nil
}
