package planner

// NodeQuarantined means that the work waits for the end of a quarantine, because a technician may be working on the node.
const NodeQuarantined Reason = "NodeQuarantined"

// NodeOnHold means that a request waits for the end of a hold, for the same reason.
const NodeOnHold Reason = "NodeOnHold"

// AwaitsTechnician reports whether the reason is NodeQuarantined or NodeOnHold.
func (r Reason) AwaitsTechnician() bool { return r == NodeQuarantined || r == NodeOnHold }

// Skipped reports whether the node's work waits for the end of its quarantine. The rollout can complete without it.
func (s NodeSummary) Skipped() bool { return s.State == Idle && s.Unable.Reason == NodeQuarantined }

// Skipped is like NodeSummary.Skipped.
func (m *Member) Skipped() bool { return m.State == Idle && m.Unable.Reason == NodeQuarantined }

// leavesQuarantined reports whether an open admission must end because of a quarantine. Work that has changed the node runs to
// its result, because it may be the cause of the fault.
func (n *nodeView) leavesQuarantined() bool {
	return n.skipsRevision() || n.Quarantined && (!n.touched() || n.awaitsDrain())
}

// skipsRevision reports whether an open admission would carry other work to a quarantined node.
func (n *nodeView) skipsRevision() bool {
	return n.Quarantined && !n.obsolete() && n.Planned.Revision != n.Wanted.Revision
}
