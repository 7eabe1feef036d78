package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// addStartups adds the problems for which Karpenter runs nodes without use.
func addStartups(o *fleet.Objects, s *Status, hints advice.Hints) {
	for i := range s.Rollouts {
		s.Problems = append(s.Problems, firstWait(&s.Rollouts[i], fleet.MultipliesNodes, hints)...)
	}
	s.Problems = append(s.Problems, startupProblems(o, hints)...)
}

// startupProblems returns an entry for each NodePool with new nodes that have failed.
func startupProblems(o *fleet.Objects, hints advice.Hints) (problems []Problem) {
	failed := map[string][]string{}
	extra := map[string]int{}
	stranding := map[string]int{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		pool := nodemeta.NodePool(node)
		hasFailed := o.HasFailedToStart(node)
		if hasFailed {
			failed[pool] = append(failed[pool], node.Name)
		}
		if newnodes.IsExtra(node) {
			extra[pool]++
		} else if hasFailed && !node.Spec.Unschedulable {
			stranding[pool]++
		}
	}
	for _, pool := range slices.Sorted(maps.Keys(failed)) {
		slices.Sort(failed[pool])
		p := aboutNodes(failed[pool], fleet.ReasonStartupFailed, hints)
		p.Message = "failed new nodes of NodePool " + pool + " cost money until you fix or delete them, because Karpenter does not remove them. "
		if stranding[pool] > 0 && extra[pool] >= newnodes.MaxExtra {
			p.Message += fmt.Sprintf("The limit of %d replacements is reached, so the pods for %s stay pending. ", newnodes.MaxExtra, fleet.Count(stranding[pool], "node"))
		}
		p.Message += advice.AboutDeletion
		problems = append(problems, p)
	}
	return problems
}
