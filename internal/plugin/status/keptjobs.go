package status

import (
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// keptJobs returns one problem for each cause for which jobs stay on broken nodes. Its message is that of the first node.
func keptJobs(o *fleet.Objects, hints advice.Hints) (problems []Problem) {
	hosts := fleet.Index(o.Hosts)
	history := fleet.History(o.Maintenances)
	causes := map[string]advice.KeptBy{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		if why := advice.WhyJobsStay(o, faults.Of(node, hosts[node.Name]), history[node.Name]); why != (advice.KeptBy{}) {
			causes[node.Name] = why
		}
	}
	problemOf := map[advice.KeptBy]int{}
	for _, node := range slices.Sorted(maps.Keys(causes)) {
		why := causes[node]
		kind := advice.KeptBy{Reason: why.Reason, Policy: why.Policy}
		if at, known := problemOf[kind]; known {
			p := &problems[at]
			p.Nodes = append(p.Nodes, node)
			p.Subject = fleet.Count(len(p.Nodes), "node")
			continue
		}
		problemOf[kind] = len(problems)
		next := why.Advice(node, hints)
		p := aboutNodes([]string{node}, advice.ReasonJobsKept, hints)
		p.Message = next.Purpose + ": " + why.Message
		p.Command = next.Command
		problems = append(problems, p)
	}
	return problems
}
