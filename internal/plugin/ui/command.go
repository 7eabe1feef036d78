// Package ui is "kubectl fettle ui", a read-only web page about the fleet.
//
// Watches keep a copy of the cluster's objects. Pure functions turn it into the page's data, with the verdicts and explanations
// of package fleet. The server streams that data to the scripts in assets, which are served as they are.
package ui

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Command returns the command ui.
func Command(s *session.Session) *cobra.Command {
	var port uint16
	var groupBy string
	cmd := &cobra.Command{
		Use: "ui", Short: "Serve a live view of the fleet to your browser", GroupID: session.GroupInspect,
		Long: `Serve a live view of the fleet to your browser.

The page shows the nodes as a heat map, the rollouts with their batches, and the checks and timeline of a node. It
also has the planned work, the tickets to print, and the history of lost GPU hours. It changes nothing, shows each action
as a command to copy, and omits what you may not read.

The command listens on 127.0.0.1 and reads the cluster with your credentials until you press Ctrl-C. The link that it
prints contains a secret. Without that, other users of this machine cannot read the cluster through the page.`,
		Example: `  kubectl fettle ui
  kubectl fettle ui --group-by example.com/rack --port 8400`,
		Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if groupBy != "" && len(validation.IsQualifiedName(groupBy)) > 0 {
				return session.Usagef("--group-by %q is not the key of a label, such as topology.kubernetes.io/zone", groupBy)
			}
			return run(cmd.Context(), s, port, groupBy)
		},
	}
	cmd.Flags().Uint16Var(&port, "port", 0, "The `port` on 127.0.0.1 (default: any free port)")
	cmd.Flags().StringVar(&groupBy, "group-by", "", "The node `label` that groups the heat map and is shown on tickets (default: the FleetPolicy's topologyKey, or the zone)")
	return cmd
}

func run(ctx context.Context, s *session.Session, port uint16, groupBy string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	config, err := s.RESTConfig()
	if err != nil {
		return err
	}
	api, err := s.Client()
	if err != nil {
		return err
	}
	loader, err := s.Loader()
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(port))))
	if err != nil {
		return fmt.Errorf("%w; choose another --port, or leave it out", err)
	}
	defer func() { _ = listener.Close() }() // the server has usually closed it

	c := &cluster{api: api, loader: loader, hints: pinned(s.Hints(), s.ContextName()), explain: s.Explain}
	snapshots, err := c.watchFleet(ctx)
	if err != nil {
		return err
	}
	first, _ := snapshots.latest()
	if groupBy != "" && !first.objects.NodesUnread && !hasLabel(first.objects.Nodes, groupBy) {
		s.Warnf("no node has the label %s; list the labels with: %s", groupBy, s.Hints().Kubectl("get", "nodes", "--show-labels"))
	}
	watchNode := func(ctx context.Context, name string) *feed[nodeObjects] { return c.watchNode(ctx, snapshots, name) }
	page := &server{token: rand.Text(), cluster: cmp.Or(s.ContextName(), config.Host), groupBy: groupBy, snapshots: snapshots, watchNode: watchNode}
	// Browsers do not send the fragment to any server.
	link := "http://" + listener.Addr().String() + "/#token=" + page.token
	subject := fleet.Count(len(first.objects.Nodes), "node")
	if first.objects.NodesUnread {
		subject = "the repairs"
	}
	err = s.Print(map[string]string{"url": link}, func() {
		fmt.Fprintf(s.Out, "Open this link to see %s. Keep it private. Press Ctrl-C to stop.\n%s\n", subject, link)
	})
	if err != nil {
		return err
	}
	web := &http.Server{Handler: page.handler(), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: time.Minute, DisableGeneralOptionsHandler: true}
	context.AfterFunc(ctx, func() { _ = web.Close() }) // streams never become idle, so Shutdown would wait forever
	if err := web.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("serve the page: %w", err)
	}
	return nil
}

// pinned returns hints that name the context. The page can stay open while the user switches the current context, and a
// copied command must not change another cluster.
func pinned(hints advice.Hints, contextName string) advice.Hints {
	if contextName != "" && !slices.ContainsFunc(hints.Flags, func(flag string) bool { return strings.HasPrefix(flag, "--context=") }) {
		hints.Flags = append(hints.Flags, "--context="+contextName)
	}
	return hints
}
