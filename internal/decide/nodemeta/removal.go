package nodemeta

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

const (
	// minRepairDelay is below the time for which any known tool tolerates NotReady before it removes a node.
	minRepairDelay = 3 * time.Minute
	// stayedNotReady is how long a node must be NotReady for that to be the cause of its removal, whatever was announced before.
	stayedNotReady = 15 * time.Minute
)

// Removal is what another tool has announced about a node that our work has changed. The signs vanish with the Node, so the
// caller must remember it.
type Removal uint8

const (
	// NoRemoval means that the node has no sign.
	NoRemoval Removal = iota
	// UnrelatedRemoval means that the deletion of the node would say nothing about the work.
	UnrelatedRemoval
	// RemovalAfterHarm means that the work may be the reason for the removal.
	RemovalAfterHarm
)

// NextRemoval returns the present state, and when it changes without an event, or zero. faulty is true if the work has left the
// node with a fault other than NotReady. A surge upgrade may show only as a cordon.
func NextRemoval(was Removal, node *corev1.Node, faulty bool, now time.Time) (_ Removal, due time.Time) {
	if !RemovalAnnounced(node) && !HasForeignCordon(node) {
		return NoRemoval, due
	}
	ready := statusOf(node, string(corev1.NodeReady)) == corev1.ConditionTrue
	var justWentDown, stayedDown bool
	for _, c := range node.Status.Conditions {
		if since := c.LastTransitionTime; c.Type == corev1.NodeReady && !ready && !since.IsZero() {
			due = since.Add(stayedNotReady)
			justWentDown = was == NoRemoval && now.Sub(since.Time) < minRepairDelay
			stayedDown = !now.Before(due)
		}
	}
	switch {
	case stayedDown:
	case was == UnrelatedRemoval, !faulty && (ready || justWentDown):
		return UnrelatedRemoval, due
	}
	return RemovalAfterHarm, time.Time{}
}
