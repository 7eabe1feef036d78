// Package logs provides the command logs. It runs "nodeagent logs" in the agent's pod, or shows the end of the output from the
// node's HostWork if the agent has no pod.
package logs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Options select the output to print.
type Options struct {
	Package string
	// NodeWright and Stage may be empty.
	NodeWright, Stage string
	Follow            bool
	// Tail is the number of most recent lines, or -1 for all.
	Tail int
}

// AddFlags registers --stage, --follow and --tail.
func (o *Options) AddFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.Stage, "stage", "", "Show only this stage: "+strings.Join(allStages, ", "))
	cmd.Flags().BoolVarP(&o.Follow, "follow", "f", false, "Keep printing new output, also across a reboot of the node")
	cmd.Flags().IntVar(&o.Tail, "tail", -1, "Number of most recent lines to show; -1 shows all")
	_ = cmd.RegisterFlagCompletionFunc("stage", cobra.FixedCompletions(allStages, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
}

// Validate returns a usage error for an invalid option.
func (o *Options) Validate() error {
	switch {
	case o.Package == "" || strings.ContainsAny(o.Package, "/ "):
		return session.Usagef("%q is not the name of a package", o.Package)
	case o.Stage != "" && !slices.Contains(allStages, o.Stage):
		return session.Usagef("--stage must be one of %s", strings.Join(allStages, ", "))
	case o.Tail < -1:
		return session.Usagef("--tail must be 0 or more, or -1 for all lines")
	}
	return nil
}

// Command returns the command logs.
func Command(s *session.Session) *cobra.Command {
	var o Options
	cmd := &cobra.Command{
		Use: "logs NODE PACKAGE", Short: "Print the output of a package's steps on a node", GroupID: session.GroupInspect,
		Long: `Print the output of a package's steps on a node. The command reads the host's log files through the agent's pod,
which needs the permission to create pods/exec in Fettle's namespace. The output is not redacted.

If the agent runs as a systemd unit, the command shows the package's state and the last output of a failed step.
"nodeagent logs PACKAGE" on the host has the rest.

-o json prints one object per line.`,
		Example: `  kubectl fettle logs gpu-17 tuning
  kubectl fettle logs gpu-17 tuning -f --tail 20`,
		Args: cobra.ExactArgs(2), ValidArgsFunction: session.Positional(s.CompleteNodes, operate.CompletePackages(s)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Package = args[1]
			node := strings.TrimPrefix(args[0], "node/")
			if err := o.Validate(); err != nil {
				return err
			}
			c, err := s.Client()
			if err != nil {
				return err
			}
			if err := c.Get(cmd.Context(), client.ObjectKey{Name: node}, &corev1.Node{}); err != nil {
				return fmt.Errorf("get node %s: %w", node, err)
			}
			return Print(cmd.Context(), s, c, []string{node}, o)
		},
	}
	o.AddFlags(cmd)
	operate.NodeWrightFlag(s, cmd, &o.NodeWright, "Show only the package of this NodeWright")
	return cmd
}

// maxFollowed limits the nodes that one command follows, because each costs a request every pollInterval.
const maxFollowed = 20

// Print prints the output of a package on the nodes. With several nodes, each line starts with its node, and a node that fails
// does not stop the others.
func Print(ctx context.Context, s *session.Session, c client.Client, nodes []string, o Options) error {
	if o.Follow && len(nodes) > maxFollowed {
		return session.Usagef("cannot follow %d nodes; select at most %d with --node", len(nodes), maxFollowed)
	}
	out := &printer{s: s, prefix: len(nodes) > 1, headers: map[string]string{}}
	var group errgroup.Group
	if !o.Follow {
		group.SetLimit(1)
	}
	for _, node := range nodes {
		group.Go(func() error {
			r := &reader{s: s, c: c, node: node, o: o, out: out}
			err := r.run(ctx)
			if err != nil && len(nodes) > 1 && ctx.Err() == nil {
				s.Warnf("node %s: %s", node, s.Explain(ctx, err))
				return errors.New("the output of some nodes is missing; see the warnings")
			}
			return err
		})
	}
	return group.Wait()
}

// printer prints the lines of one or more nodes. It is safe for concurrent use.
type printer struct {
	s      *session.Session
	prefix bool

	mu sync.Mutex
	// headers has the last header of each node. Guarded by mu.
	headers map[string]string
}

func (p *printer) print(l line) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch p.s.Output {
	case session.JSON:
		encoded, _ := json.Marshal(l) // a line can always be encoded
		fmt.Fprintf(p.s.Out, "%s\n", encoded)
	case session.YAML:
		encoded, _ := yaml.Marshal(l)
		fmt.Fprintf(p.s.Out, "---\n%s", encoded)
	default:
		prefix := ""
		if p.prefix {
			prefix = "[" + l.Node + "] "
		}
		if header := l.header(); header != p.headers[l.Node] {
			p.headers[l.Node] = header
			p.s.Paint(session.Bold, fmt.Sprintf("%s== %s, %s\n", prefix, header, l.At.Local().Format(time.DateOnly)))
		}
		fmt.Fprintf(p.s.Out, "%s%s  %s\n", prefix, l.At.Local().Format(time.TimeOnly), l.Text)
	}
}
