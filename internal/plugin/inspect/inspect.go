// Package inspect has commands that only read the cluster: status, hosts, why, wait, faults, history, ticket, rollout
// status and version. It loads objects with package fleet, and prints what the packages fleet, status, why, history and tickets compute.
package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/version"
)

// Commands returns the subcommands of the root.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newStatus(s), newHosts(s), newWhy(s), newWait(s), newVersion(s), newFaults(s), newHistory(s), newTicket(s)}
}

// RolloutCommands returns the subcommands of "rollout".
func RolloutCommands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newRolloutStatus(s)}
}

func load(ctx context.Context, s *session.Session, parts fleet.Parts) (*fleet.Objects, error) {
	loader, err := s.Loader()
	if err != nil {
		return nil, err
	}
	return loader.Load(ctx, parts)
}

// warn prints what makes an answer incomplete.
func warn(ctx context.Context, s *session.Session, o *fleet.Objects) {
	for _, err := range o.Unread {
		s.Warnf("the answer is incomplete: %s", s.Explain(ctx, err))
	}
	if skew := o.Skew(version.String()); skew != "" {
		s.Warnf("%s", skew)
	}
}

func unknownNodeWright(name string) error {
	return apierrors.NewNotFound(nodewrightv1alpha1.GroupVersion.WithResource("nodewrights").GroupResource(), name)
}

// target is a node or a NodeWright on the command line.
type target struct {
	name       string
	nodeWright bool
}

// parseTarget parses NAME or KIND/NAME, with the kinds that kubectl accepts. A plain name is of the kind in fallback.
func parseTarget(arg string, fallback target) (target, error) {
	kind, name, qualified := strings.Cut(arg, "/")
	kind, _, _ = strings.Cut(strings.ToLower(kind), ".")
	switch {
	case !qualified && arg != "":
		return target{name: arg, nodeWright: fallback.nodeWright}, nil
	case name == "":
	case kind == "node", kind == "nodes", kind == "no", kind == "host", kind == "hosts":
		return target{name: name}, nil
	case kind == "nodewright", kind == "nodewrights", kind == "nw":
		return target{name: name, nodeWright: true}, nil
	}
	return target{}, session.Usagef("%q is neither a node nor nodewright/NAME", arg)
}

// completeTargets completes node names and nodewright/NAME.
func completeTargets(s *session.Session) cobra.CompletionFunc {
	const kind = "nodewright/"
	return func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
		names, directive := s.CompleteNodes(cmd, args, prefix)
		if strings.HasPrefix(kind, prefix) || strings.HasPrefix(prefix, kind) {
			nodeWrights, _ := s.CompleteNodeWrights(cmd, nil, prefix[min(len(prefix), len(kind)):])
			for _, name := range nodeWrights {
				names = append(names, kind+name)
			}
		}
		return names, directive
	}
}

// styleOf returns the color of a node's state or phase.
func styleOf(word string) session.Style {
	switch fleet.Verdict(word) {
	case fleet.Quarantined, fleet.Unhealthy, fleet.Silent, fleet.NotReady, fleet.Failed:
		return session.Red
	case fleet.Verdict(fleet.Held.Label()), fleet.Unknown, fleet.Degraded:
		return session.Yellow
	case fleet.Healthy:
		return session.Green
	}
	return session.Plain
}

// colorColumn returns a session.Columns.StyleOf for a column of states or phases.
func colorColumn(at int) func(int, string) session.Style {
	return func(column int, cell string) session.Style {
		if column != at {
			return session.Plain
		}
		return styleOf(cell)
	}
}

// pauseLines describes the fleet-wide pause, if there is one.
func pauseLines(p *fleet.Pause) []string {
	if p == nil {
		return nil
	}
	return []string{"The fleet is paused: " + session.OneLine(p.Message)}
}

func printPause(s *session.Session, p *fleet.Pause) {
	for _, line := range pauseLines(p) {
		s.Paragraph("", session.Red, line, "")
		fmt.Fprintln(s.Out)
	}
}
