package scheduler

import (
	"maps"

	"github.com/fettle-dev/fettle/internal/controller/nodestore"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// keepRackCordons stores what racks require of their nodes, and writes those for which it has changed. It must precede the grants,
// so that no node returns before its rack.
func (p *pass) keepRackCordons(d planner.Decision) {
	if p.cluster.AwaitsRollouts() { // a new leader does not know the rollouts yet
		return
	}
	cordons := make(map[string]racks.Cordon, len(d.RackCordons))
	for node, cordon := range d.RackCordons {
		cordons[p.fleet.Nodes[node].Name] = cordon
	}
	previous := p.o.Ledger.SetRackCordons(cordons)
	if previous != nil && maps.Equal(previous, cordons) {
		return
	}
	for _, n := range nodestore.List(p.scheduler.nodeStore) {
		if cordons[n.Name] != previous[n.Name] || previous == nil && n.Spec.Unschedulable {
			p.o.Nodes.Enqueue(n.Name)
		}
	}
}
