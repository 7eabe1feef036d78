package view

import (
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// addHandovers sets Member.Handover in the result of Rollout. A wait with a timeout keeps its slot, because another admission
// would start that timeout again.
func (c *Cluster) addHandovers(w *NodeWright, r *planner.Rollout) {
	policy := c.Snapshot.Disruption
	if policy == nil || !policy.SoundNodesOnly || barrier(w.Object.Spec.PodNonInterruptConfig).Timeout > 0 {
		return
	}
	for i := range r.Members {
		if m := &r.Members[i]; m.Busy && !m.Unknown {
			m.Handover = c.handoverOf(r.Name, m)
		}
	}
}

func (c *Cluster) handoverOf(nodeWright string, m *planner.Member) planner.Handover {
	node := c.Nodes[m.Node]
	parking := c.Parked[node.Name]
	waitsForJobs := m.State == planner.Working && parking.State == planner.ParkedForPods && parking.Yields
	switch {
	case waitsForJobs && !c.before(m.Picked.Add(planner.HandoverTime)):
		return planner.HandoverDue
	case m.State == planner.Idle && !m.Unverified && nodemeta.Cordoned(node, nodeWright) && nodemeta.CordonedForWork(node):
		return planner.HandingOver
	}
	return planner.NoHandover
}
