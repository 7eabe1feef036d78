package inspect

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/plugin/session"
)

func newHosts(s *session.Session) *cobra.Command {
	var by, selector string
	groupings := []string{"reason", "hardware", "rack"}
	cmd := &cobra.Command{
		Use: "hosts", Aliases: []string{"host", "nodes"}, Short: "List the nodes with their states, worst first", GroupID: session.GroupInspect,
		Long: `List the nodes with their states, worst first.

The states are Quarantined, Unhealthy, Silent, NotReady, Failed, Tainted, Unknown, Degraded, Maintenance, Updating,
Cordoned and Healthy. The column PODS shows whether a node takes new pods. With --by reason, nodes that share a cause
share a line. In JSON and YAML, the state has the key "verdict", and Tainted has the value "Held". "gpuTest" has the
result and the time of the last load test.

--by hardware counts the nodes by kernel and by GPU driver; -o wide shows both for each node. It also lists the nodes
whose GPU driver, firmware or number of devices differs from most others with the same system model and GPU model.
It only reports: a difference changes neither a node nor the exit code.

--by rack shows how many nodes of each rack take pods. With disruption.wholeRacks in the FleetPolicy, a rack is a value
of its topologyKey. Otherwise it is an NVLink clique.`,
		Example: `  kubectl fettle hosts
  kubectl fettle hosts --by reason
  kubectl fettle hosts --by hardware
  kubectl fettle hosts --by rack
  kubectl fettle hosts -l topology.kubernetes.io/zone=a -o wide`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return fmt.Errorf("hosts lists all nodes; for one node, run: %s", s.Hints().Plugin("why", args[0]))
			}
			return nil
		},
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if by != "" && !slices.Contains(groupings, by) {
				return session.Usagef("--by must be reason, hardware or rack, not %q", by)
			}
			if _, err := labels.Parse(selector); err != nil {
				return session.Usagef("--selector: %v", err)
			}
			loader, err := s.Loader()
			if err != nil {
				return err
			}
			switch by {
			case "rack":
				return showRacks(cmd.Context(), s, loader, selector)
			case "hardware":
				return showHardware(cmd.Context(), s, loader, selector)
			}
			o, err := loader.LoadSelected(cmd.Context(), fleet.Nodes|fleet.Hosts|fleet.ActiveWork|fleet.Rules|fleet.NodeWrights|fleet.Repairs, selector)
			if err != nil {
				return err
			}
			nodes := o.Summarize()
			if by == "" {
				return s.Print(map[string]any{"nodes": nodes, "versions": o.Versions()}, func() { printNodes(s, nodes, o.Now) })
			}
			causes := fleet.GroupByReason(nodes)
			return s.Print(map[string]any{"causes": causes}, func() { printCauses(s, causes, nodes, o.Now) })
		},
	}
	cmd.Flags().StringVar(&by, "by", "", `Group the nodes that are not healthy ("reason"), all by versions and by differences within a model ("hardware"), or all by "rack"`)
	cmd.Flags().StringVarP(&selector, "selector", "l", "", "Label selector for the nodes")
	_ = cmd.RegisterFlagCompletionFunc("by", cobra.FixedCompletions(groupings, cobra.ShellCompDirectiveNoFileComp)) // the flag exists
	return cmd
}

func printNodes(s *session.Session, nodes []fleet.Node, now time.Time) {
	if len(nodes) == 0 {
		fmt.Fprintln(s.ErrOut, "No nodes found.")
		return
	}
	headings := []string{"NODE", "STATE", "PODS", "REASON", "SOURCE", "SINCE"}
	if s.Output == session.Wide {
		headings = append(headings, "WORK", "AGENT", "KERNEL", "GPU DRIVER", "TAINTS", "MESSAGE")
	} else if anyIsRepaired(nodes) {
		headings = append(headings, "REPAIRING")
	}
	table := session.NewColumns(headings...)
	table.StyleOf = colorColumn(1)
	for i := range nodes {
		n, pods := &nodes[i], "no"
		if n.TakesPods {
			pods = "yes"
		}
		reason, message := n.Reason, n.Message
		if isHealthyBySilence(n) {
			reason = "Silenced"
			message = strings.Join(n.Silenced, "; ")
		}
		row := []any{n.Name, n.Verdict.Label(), pods, reason, n.Source, fleet.Age(n.Since, now)}
		if s.Output == session.Wide {
			table.Add(append(row, n.Work, n.AgentVersion, n.Kernel, n.GPUDriver, strings.Join(n.Taints, ","), message)...)
		} else {
			table.Add(append(row, n.Repairing)...)
		}
	}
	s.PrintColumns(table)
}

func anyIsRepaired(nodes []fleet.Node) bool {
	return slices.ContainsFunc(nodes, func(n fleet.Node) bool { return n.Repairing != "" })
}

func isHealthyBySilence(n *fleet.Node) bool { return n.Verdict == fleet.Healthy && len(n.Silenced) > 0 }

// silencedNote returns the words that follow the number of healthy nodes.
func silencedNote(nodes []fleet.Node) string {
	count := 0
	for i := range nodes {
		if isHealthyBySilence(&nodes[i]) {
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf(", %d of them with a silenced fault", count)
}

// maxNodesInRow is the number of nodes that a row names, unless the output is wide.
const maxNodesInRow = 3

func printCauses(s *session.Session, causes []fleet.Cause, nodes []fleet.Node, now time.Time) {
	total := len(nodes)
	if len(causes) == 0 {
		fmt.Fprintf(s.Out, "%d of %s healthy%s.\n", total, fleet.Count(total, "node"), silencedNote(nodes))
		return
	}
	headings := []string{"COUNT", "STATE", "REASON", "SOURCE", "SINCE", "NODES"}
	if s.Output == session.Wide {
		headings = append(headings, "MESSAGE")
	} else if anyIsRepaired(nodes) {
		headings = append(headings, "REPAIRING")
	}
	table, affected := session.NewColumns(headings...), 0
	table.StyleOf = colorColumn(1)
	for _, c := range causes {
		affected += len(c.Nodes)
		names := strings.Join(c.Nodes, ",")
		if len(c.Nodes) > maxNodesInRow && s.Output != session.Wide {
			names = fmt.Sprintf("%s and %d more", strings.Join(c.Nodes[:maxNodesInRow], ","), len(c.Nodes)-maxNodesInRow)
		}
		last := c.Repairing
		if s.Output == session.Wide {
			last = c.Message
		}
		table.Add(len(c.Nodes), c.Verdict.Label(), c.Reason, c.Source, fleet.Age(c.Since, now), names, last)
	}
	s.PrintColumns(table)
	count := fleet.Count(len(causes), "cause")
	if len(causes) == 1 {
		count = "one cause"
	}
	fmt.Fprintf(s.Out, "\n%s, %s; %d healthy%s. Next: %s\n", fleet.Count(affected, "node"), count, total-affected, silencedNote(nodes), s.Hints().Plugin("why", causes[0].Nodes[0]))
}
