package status

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// maxExpiredNames is the number of nodes that the message about expired requests names.
const maxExpiredNames = 3

// expiredRequests returns one problem for each kind of request that has expired without running.
func expiredRequests(o *fleet.Objects, hints fleet.Hints) (problems []Problem) {
	history := fleet.History(o.Maintenances)
	nodes := map[string][]string{}
	for i := range o.Nodes {
		node := &o.Nodes[i]
		for _, m := range fleet.ExpiredRequests(node, history[node.Name], o.Now) {
			request := fmt.Sprintf("the %s for %q", fleet.Verb(fleet.Steps(&m.Spec)[0]), m.Spec.Reason)
			nodes[request] = append(nodes[request], node.Name)
		}
	}
	for _, request := range slices.Sorted(maps.Keys(nodes)) {
		names := slices.Compact(slices.Sorted(slices.Values(nodes[request])))
		p := aboutNodes(names, maintenance.Expired, hints)
		p.Message = request + " expired without running on " + text.Some(names, maxExpiredNames)
		problems = append(problems, p)
	}
	return problems
}
