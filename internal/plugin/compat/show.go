package compat

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/logs"
	"github.com/fettle-dev/fettle/internal/plugin/operate"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

// columns returns a table that has the headings of wide only with -o wide.
func columns(s *session.Session, always, wide string) *session.Columns {
	if s.Output == session.Wide {
		always += " " + wide
	}
	return session.NewColumns(strings.Fields(always)...)
}

func newNodeList(s *session.Session) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "list --nodewright NAME", Short: "List the nodes of a NodeWright with their status",
		Example: "  kubectl fettle node list --nodewright gpu-tuning", Args: cobra.NoArgs, ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name == "" {
				return session.Usagef("--nodewright is required")
			}
			_, nodeWrights, err := listNodeWrights(cmd.Context(), s, name)
			if err != nil {
				return err
			}
			states, err := loadStates(cmd.Context(), s, nodeWrights, nil)
			if err != nil {
				return err
			}
			return s.Print(states, func() { printNodeList(s, nodeWrights[0].Name, states) })
		},
	}
	operate.NodeWrightFlag(s, cmd, &name, "Name of the NodeWright (required)")
	return cmd
}

func printNodeList(s *session.Session, name string, states []nodeState) {
	table, counts := columns(s, "NODE STATUS PACKAGES", "RESTARTS"), map[nodewrightv1alpha1.Status]int{}
	for _, n := range states {
		var restarts int32
		for _, p := range n.Packages {
			restarts += p.Restarts
		}
		counts[n.Status]++
		table.Add(n.Node, n.Status, n.progress(), restarts)
	}
	summary := []string{fleet.Count(len(states), "node")}
	for _, status := range slices.Sorted(maps.Keys(counts)) {
		summary = append(summary, fmt.Sprintf("%d %s", counts[status], status))
	}
	s.PrintColumns(table)
	fmt.Fprintf(s.Out, "\nNodeWright %s: %s\n", name, strings.Join(summary, ", "))
}

func newNodeStatus(s *session.Session) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use: "status [NODE...]", Short: "Show the status of each NodeWright on nodes",
		Long: "Show the status of each NodeWright on nodes. -o wide has one row per package.\n\n" + nodeArguments,
		Example: `  kubectl fettle node status
  kubectl fettle node status 'gpu-.*' --nodewright gpu-tuning -o wide`,
		ValidArgsFunction: s.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			_, nodeWrights, err := listNodeWrights(cmd.Context(), s, name)
			if err != nil {
				return err
			}
			states, err := loadStates(cmd.Context(), s, nodeWrights, args)
			if err != nil {
				return err
			}
			return s.Print(states, func() { printNodeStatus(s, states) })
		},
	}
	operate.NodeWrightFlag(s, cmd, &name, "Show only this NodeWright")
	return cmd
}

func printNodeStatus(s *session.Session, states []nodeState) {
	if len(states) == 0 {
		fmt.Fprintln(s.Out, "No NodeWright selects these nodes.")
		return
	}
	table := columns(s, "NODE NODEWRIGHT STATUS PACKAGES CORDONED RUNTIME-REQUIRED-CORDON NODE-STATUS BOOTSTRAPPED",
		"BOOTSTRAPPED-AT PACKAGE VERSION STAGE STATE RESTARTS IMAGE")
	for _, n := range states {
		row := []any{n.Node, n.NodeWright, n.Status, n.progress(), n.Cordoned, n.RuntimeRequiredCordon, n.NodeStatus, n.Bootstrapped, n.BootstrappedAt}
		if s.Output != session.Wide || len(n.Packages) == 0 {
			table.Add(row...)
			continue
		}
		for _, p := range n.Packages {
			table.Add(slices.Concat(row, []any{p.Name, p.Version, p.Stage, p.State, p.Restarts, p.Image})...)
		}
	}
	s.PrintColumns(table)
}

// packageState is the state of one version of a package on a node. Stage and State are empty if it has not started.
type packageState struct {
	Node string `json:"nodeName"`
	nodewrightv1alpha1.PackageStatus
}

func newPackageStatus(s *session.Session) *cobra.Command {
	var name string
	var patterns []string
	cmd := &cobra.Command{
		Use: "status PACKAGE", Short: "Show the stage and state of a package on each node",
		Example: `  kubectl fettle package status tuning --nodewright gpu-tuning
  kubectl fettle package status tuning --node gpu-17 -o wide`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(operate.CompletePackages(s)),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, nw, err := findOwner(cmd.Context(), s, name, args[0])
			if err != nil {
				return err
			}
			states, err := loadStates(cmd.Context(), s, []nodewrightv1alpha1.NodeWright{*nw}, patterns)
			if err != nil {
				return err
			}
			rows, wanted := []packageState{}, nw.Spec.Packages[args[0]]
			for _, n := range states {
				reported := slices.DeleteFunc(n.Packages, func(p nodewrightv1alpha1.PackageStatus) bool { return p.Name != args[0] })
				if len(reported) == 0 {
					reported = append(reported, nodewrightv1alpha1.PackageStatus{Name: args[0], Version: wanted.Version, Image: wanted.Image})
				}
				for _, p := range reported {
					rows = append(rows, packageState{n.Node, p})
				}
			}
			return s.Print(rows, func() {
				table := columns(s, "NODE PACKAGE VERSION STAGE STATE", "RESTARTS IMAGE")
				for _, p := range rows {
					table.Add(p.Node, p.Name, p.Version, p.Stage, p.State, p.Restarts, p.Image)
				}
				s.PrintColumns(table)
			})
		},
	}
	operate.NodeWrightFlag(s, cmd, &name, ownerUsage)
	operate.NodeFlag(s, cmd, &patterns, "Show only these nodes")
	return cmd
}

func newPackageLogs(s *session.Session) *cobra.Command {
	var o logs.Options
	var patterns []string
	cmd := &cobra.Command{
		Use: "logs PACKAGE", Short: "Print the output of a package's steps on its nodes",
		Long: `Print the output of a package's steps, as "kubectl fettle logs" does for one node. Without --node, it reads all nodes
on which the package has started.`,
		Example: `  kubectl fettle package logs tuning --nodewright gpu-tuning --node gpu-17 -f
  kubectl fettle package logs tuning --stage config --tail 5`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: session.Positional(operate.CompletePackages(s)),
		RunE: func(cmd *cobra.Command, args []string) error {
			o.Package = args[0]
			if err := o.Validate(); err != nil {
				return err
			}
			c, nw, err := findOwner(cmd.Context(), s, o.NodeWright, o.Package)
			if err != nil {
				return err
			}
			states, err := loadStates(cmd.Context(), s, []nodewrightv1alpha1.NodeWright{*nw}, patterns)
			if err != nil {
				return err
			}
			var nodes []string
			for _, n := range states {
				if o.Follow || len(patterns) > 0 || slices.ContainsFunc(n.Packages, func(p nodewrightv1alpha1.PackageStatus) bool { return p.Name == o.Package }) {
					nodes = append(nodes, n.Node)
				}
			}
			if len(nodes) == 0 {
				return fmt.Errorf("package %s has not started on a matching node of NodeWright %s; run: %s", o.Package, nw.Name, s.Hints().Plugin("why", "nodewright/"+nw.Name))
			}
			o.NodeWright = nw.Name
			return logs.Print(cmd.Context(), s, c, nodes, o)
		},
	}
	o.AddFlags(cmd)
	operate.NodeWrightFlag(s, cmd, &o.NodeWright, ownerUsage)
	operate.NodeFlag(s, cmd, &patterns, "Read only these nodes")
	return cmd
}
