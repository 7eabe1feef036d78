package promises

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// stuckTime is how long blocked work may delay an urgent repair.
const stuckTime = 30 * time.Minute

// blocked reports whether work waits for its drain, its agent, another controller, the control plane or the end of a pause.
func (s *state) blocked(w work) bool {
	if w.Maintenance != "" {
		return w.awaitsStep || s.foreignWork(w.node) != ""
	}
	silent := s.AgentsSilent || s.machines[w.node].Has(Dead) || s.machines[w.node].SlowBoot
	guarded := s.foreignWork(w.node) != "" || s.quorumAtRisk(w.node) || s.hasCordonedPeer(w.node)
	stopped := silent || guarded || s.suspended(w) || w.paused
	return w.awaitsStep || stopped
}

// quorumAtRisk reports whether a node is a Ready member of the control plane, and another one is down or has foreign work.
func (s *state) quorumAtRisk(node string) bool {
	return s.inControlPlane(node) && IsReady(s.node(node)) && anyOf(s.nodes, func(n *corev1.Node) bool {
		mayNotVote := !IsReady(n) || s.foreignWork(n.Name) != ""
		return n.Name != node && s.inControlPlane(n.Name) && mayNotVote
	})
}

// hasCordonedPeer reports whether a node is in the control plane, and someone else has cordoned another member.
func (s *state) hasCordonedPeer(node string) bool {
	return s.inControlPlane(node) && anyOf(s.nodes, func(n *corev1.Node) bool {
		return n.Name != node && s.inControlPlane(n.Name) && s.hasForeignCordon(n.Name)
	})
}

// mayBeStuck reports whether the controller may have seen the work on a node blocked for stuckTime.
func (h *history) mayBeStuck(node string) bool {
	horizon := h.horizon()
	return h.always(time.Now().Add(lag-stuckTime), func(s *state) bool {
		return s.at.After(horizon) || anyOf(s.work, func(w work) bool { return w.node == node && (w.open || w.ending) && s.blocked(w) })
	})
}
