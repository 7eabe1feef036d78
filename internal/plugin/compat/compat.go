// Package compat provides the commands of NodeWright's own plugin, with the same flags and columns. Where that plugin edits a
// node's state annotation, these create an Operation, because the agent owns the state and the annotation is only a copy.
package compat

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// Commands returns the subcommands of the root. Package operate has pause, resume, disable and enable.
func Commands(s *session.Session) []*cobra.Command {
	policy := group("deployment-policy", "Restart the batches of a rollout", "deployment-policy reset gpu-tuning", newPolicyReset(s))
	policy.Aliases = []string{"dp"}
	all := []*cobra.Command{
		group("lifecycle", "Pause, resume, disable or enable a NodeWright", "lifecycle pause gpu-tuning", operate.SwitchCommands(s)...),
		group("node", "List, reset or ignore the nodes of NodeWrights", "node status gpu-17",
			newNodeList(s), newNodeStatus(s), newNodeReset(s), newIgnore(s, true), newIgnore(s, false)),
		group("package", "Show, rerun or read the output of a package", "package status tuning --nodewright gpu-tuning",
			newPackageStatus(s), newRerun(s), newPackageLogs(s)),
		newReset(s), policy, newUpdateState(s),
	}
	for _, cmd := range all {
		cmd.GroupID = session.GroupNodeWright
	}
	return all
}

func group(name, short, example string, commands ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: name, Short: short, Example: "  " + session.DefaultProgram + " " + example}
	cmd.AddCommand(commands...)
	return cmd
}

// findOwner returns the named NodeWright, or the only one that has the package if the name is empty.
func findOwner(ctx context.Context, s *session.Session, name, pkg string) (client.Client, *nodewrightv1alpha1.NodeWright, error) {
	c, all, err := listNodeWrights(ctx, s, name)
	if err != nil {
		return nil, nil, err
	}
	if name != "" {
		return c, &all[0], operate.CheckPackage(&all[0], pkg)
	}
	var owner *nodewrightv1alpha1.NodeWright
	var names []string
	for i := range all {
		if operate.CheckPackage(&all[i], pkg) == nil {
			owner, names = &all[i], append(names, all[i].Name)
		}
	}
	switch {
	case owner == nil:
		return nil, nil, fmt.Errorf("no NodeWright has a package %q; list the packages with: %s", pkg, s.Hints().Kubectl("get", "nodewrights"))
	case len(names) > 1:
		return nil, nil, session.Usagef("several NodeWrights have the package %s (%s); choose one with --nodewright", pkg, strings.Join(names, ", "))
	}
	return c, owner, nil
}

// listNodeWrights returns the named NodeWright, or all if the name is empty.
func listNodeWrights(ctx context.Context, s *session.Session, name string) (client.Client, []nodewrightv1alpha1.NodeWright, error) {
	if name != "" {
		c, nw, err := operate.GetNodeWright(ctx, s, name)
		if err != nil {
			return nil, nil, err
		}
		return c, []nodewrightv1alpha1.NodeWright{*nw}, nil
	}
	c, err := s.Client()
	if err != nil {
		return nil, nil, err
	}
	var all nodewrightv1alpha1.NodeWrightList
	if err := c.List(ctx, &all); err != nil {
		return nil, nil, fmt.Errorf("list NodeWrights: %w", err)
	}
	return c, all.Items, nil
}

func newUpdateState(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "update-state NAME PACKAGE VERSION STAGE STATE", Short: "Not supported; names the command to use instead",
		Long: `Not supported. Each node's agent records what has run on its host. A state that was set from outside could skip a
reboot or a failed stage, and the agent would overwrite it.

  To run a stage again      kubectl fettle package rerun PACKAGE --nodewright NAME --node NODE --stage STAGE
  To retry a failed stage   kubectl fettle retry NAME --node NODE
  To continue without it    kubectl fettle node ignore NODE`,
		Example: "  kubectl fettle package rerun tuning --nodewright gpu-tuning --node gpu-17 --stage config",
		RunE: func(cmd *cobra.Command, args []string) error {
			words := []string{"NAME", "PACKAGE", "VERSION", "STAGE"}
			copy(words, args)
			node, hints := "NODE", s.Hints()
			if nodes, _ := cmd.Flags().GetStringSlice("node"); len(nodes) > 0 {
				node = nodes[0]
			}
			if checkRerunStage(words[3]) != nil {
				words[3] = "apply"
			}
			return fmt.Errorf("update-state is not supported, because only a node's agent records what has run; to run a stage again: %s; to retry a failure: %s; to continue without the node: %s",
				hints.Plugin("package", "rerun", words[1], "--nodewright", words[0], "--node", node, "--stage", words[3]),
				hints.Plugin("retry", words[0], "--node", node), hints.Plugin("node", "ignore", node))
		},
	}
	cmd.Flags().StringSlice("node", nil, "Has no effect")
	cmd.Flags().StringP("selector", "l", "", "Has no effect")
	cmd.Flags().Bool("add", false, "Has no effect")
	return cmd
}
