package promises

import "slices"

// These name the rack of a GPU node under wholeRacks. Fettle reads CliqueLabel, which can vanish. RackLabel has the truth.
const (
	CliqueLabel = "nvidia.com/gpu.clique"
	RackLabel   = "rack"
)

// maxStrays is how many nodes of other racks may have the fault of a rack, in pools of the simulated sizes.
const maxStrays = 2

// rackOf returns "" in a cluster without whole racks.
func (s *state) rackOf(node string) string {
	d := s.fleetPolicy.Spec.Disruption
	if d == nil || !d.WholeRacks || d.TopologyKey == CliqueLabel && !s.hasGPUs(node) {
		return ""
	}
	return s.node(node).Labels[RackLabel]
}

// inOneRack reports whether a rack has all of the nodes but some strays.
func (s *state) inOneRack(nodes []string, strays int) bool {
	inside := map[string]int{}
	for _, node := range nodes {
		inside[s.rackOf(node)]++
	}
	delete(inside, "")
	return anyOf(inside, func(count int) bool { return len(nodes)-count <= strays })
}

// mayClose reports whether one fault may close the nodes, apart from some extra ones.
func (h *history) mayClose(nodes []string, extra int) bool {
	return len(nodes) <= h.perFault()+extra || h.now().inOneRack(nodes, maxStrays+extra)
}

// isOfRack reports whether a fault must close all of its nodes, because it is surely that of one rack.
func (h *history) isOfRack(fault string) bool {
	return h.now().inOneRack(h.nodesWith(func(p *episode) bool { return p.fault == fault }), maxStrays)
}

// closesRack reports whether the fault of an episode has closed more nodes than it could without racks.
func closesRack(h *history, p *episode) bool {
	known := h.nodesWith(func(other *episode) bool { return other.fault == p.fault && h.isKnown(other) })
	takesPods := func(node string) bool { return TakesPods(h.now().node(node)) }
	return len(known) > h.perFault() && h.isOfRack(p.fault) && !slices.ContainsFunc(known, takesPods)
}
