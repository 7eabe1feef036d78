package status

import (
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// keptJobs returns one problem for each cause for which jobs stay on broken nodes. Its message is that of the first node.
func keptJobs(o *fleet.Objects, hints fleet.Hints) (problems []Problem) {
	hosts := fleet.Index(o.Hosts)
	history := fleet.History(o.Maintenances)
	causes := map[string]fleet.KeptBy{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if why := o.WhyJobsStay(faults.Of(node, hosts[node.Name]), history[node.Name]); why != (fleet.KeptBy{}) {
			causes[node.Name] = why
		}
	}
	problemOf := map[fleet.KeptBy]int{}
	for _, node := range slices.Sorted(maps.Keys(causes)) {
		why := causes[node]
		kind := fleet.KeptBy{Reason: why.Reason, Policy: why.Policy}
		if at, known := problemOf[kind]; known {
			p := &problems[at]
			p.Nodes = append(p.Nodes, node)
			p.Subject = fleet.Count(len(p.Nodes), "node")
			continue
		}
		problemOf[kind] = len(problems)
		advice := why.Advice(node, hints)
		p := aboutNodes([]string{node}, fleet.ReasonJobsKept, hints)
		p.Message = advice.Purpose + ": " + why.Message
		p.Command = advice.Command
		problems = append(problems, p)
	}
	return problems
}
