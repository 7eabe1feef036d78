package inspect

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
	"github.com/fettle-dev/fettle/internal/plugin/why"
	"github.com/fettle-dev/fettle/internal/text"
)

// rolloutParts are the parts that describe rollouts.
const rolloutParts = fleet.NodeWrights | fleet.Operations | fleet.Policy | fleet.Components

func newWhy(s *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "why (NODE | nodewright/NAME)", Short: "Explain why a node takes no pods, or what a rollout waits for", GroupID: session.GroupInspect,
		Long: `Explain why a node takes no pods, or what a rollout waits for.

For a node, it prints the fault, what Fettle does about it, and the next command. For a dead node, it also names the
pods that cannot move, and prints the commands that free them. -o wide adds the chain from the check to the condition,
the rule and the taint, advice for a diagnosis, and further commands.
It exits with 0 whenever it can answer.`,
		Example: `  kubectl fettle why gpu-17
  kubectl fettle why nodewright/gpu-tuning`,
		Args: cobra.MatchAll(cobra.MinimumNArgs(1), cobra.MaximumNArgs(2)), ValidArgsFunction: session.Positional(completeTargets(s)),
		RunE: func(cmd *cobra.Command, args []string) error {
			t, err := parseTarget(strings.Join(args, "/"), target{}) // as in kubectl, KIND NAME means KIND/NAME
			if err != nil {
				return err
			}
			x, err := explain(cmd.Context(), s, t)
			if err != nil {
				return err
			}
			return s.Print(x, func() { printExplanation(s, &x) })
		},
	}
}

func explain(ctx context.Context, s *session.Session, t target) (why.Explanation, error) {
	loader, err := s.Loader()
	if err != nil {
		return why.Explanation{}, err
	}
	if !t.nodeWright {
		o, err := loadNode(ctx, s, loader, "why", t.name)
		if err != nil {
			return why.Explanation{}, err
		}
		loader.LoadFailures(ctx, o, t.name)
		loader.LoadOtherNodes(ctx, o, t.name)
		o.NodePods = loader.LoadNodePods(ctx, o, t.name)
		warn(ctx, s, o)
		x, _ := why.Node(o, t.name, s.Hints())
		return x, nil
	}
	o, err := loader.Load(ctx, rolloutParts|fleet.HostWorks)
	if err != nil {
		return why.Explanation{}, err
	}
	loader.LoadDrains(ctx, o, t.name)
	x, found := why.NodeWright(o, t.name, s.Hints())
	if !found {
		return x, unknownNodeWright(t.name)
	}
	warn(ctx, s, o)
	return x, nil
}

// loadNode is Loader.LoadNode with a better error for the name of a NodeWright.
func loadNode(ctx context.Context, s *session.Session, loader *fleet.Loader, verb, name string) (*fleet.Objects, error) {
	o, err := loader.LoadNode(ctx, name)
	if apierrors.IsNotFound(err) {
		if others, _ := loader.Load(ctx, fleet.NodeWrights); others != nil {
			if _, found := others.Rollout(name); found {
				return nil, fmt.Errorf("node %q does not exist; for the NodeWright, run: %s", name, s.Hints().Plugin(verb, "nodewright/"+name))
			}
		}
	}
	return o, err
}

// printValues prints an action if it has values. It does not wrap them, so that they can be pasted.
func printValues(s *session.Session, a advice.Action) {
	if a.Values == "" {
		return
	}
	s.Paragraph("  ", session.Plain, session.OneLine(a.Purpose), ":")
	for line := range strings.Lines(a.Values) {
		s.Paint(session.Plain, "    "+line)
	}
}

func printExplanation(s *session.Session, x *why.Explanation) {
	isShort := x.Short != nil && s.Output != session.Wide
	if isShort {
		x = x.Short
	}
	s.Paragraph("", session.Bold, x.Summary, "")
	if len(x.Chain) > 0 {
		fmt.Fprintln(s.Out)
	}
	const indent = "              "
	for _, link := range x.Chain {
		title := link.Name
		switch {
		case title == "" || title == link.Reason:
			title = link.Reason
		case link.Reason != "":
			title += " (" + link.Reason + ")"
		}
		lines := strings.Split(text.Escape(link.Text), "\n")
		if title != "" {
			lines[0] = ": " + lines[0]
		}
		s.Paragraph(fmt.Sprintf("  %-*s", len(indent)-2, link.Kind), session.Bold, session.OneLine(title), lines[0])
		for _, line := range lines[1:] {
			// The marker keeps a step's output from passing for a link or a command.
			s.Paragraph(indent+"| ", session.Plain, "", line)
		}
	}
	switch {
	case isShort && len(x.Actions) > 0:
		fmt.Fprintln(s.Out, "\nWhat to do (-o wide shows more):")
	case len(x.Actions) > 0:
		fmt.Fprintln(s.Out, "\nWhat to do:")
	}
	commands := 0
	for _, a := range x.Actions {
		if a.Values != "" {
			printValues(s, a)
			continue
		}
		if a.Command == "" {
			s.Paragraph("  ", session.Plain, session.OneLine(a.Purpose), ".")
			continue
		}
		commands++
		if commands == 2 && !isShort {
			fmt.Fprintln(s.Out, "\nOther commands:")
		}
		s.Paragraph("  ", session.Plain, session.OneLine(a.Purpose), ":")
		s.PrintCommand(session.Bold, a.Command)
	}
}
