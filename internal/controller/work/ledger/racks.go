package ledger

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// SetRackCordons replaces what racks require of their nodes, and returns the previous values. These are nil the first time.
func (l *Ledger) SetRackCordons(byNode map[string]racks.Cordon) (previous map[string]racks.Cordon) {
	l.mu.Lock()
	defer l.mu.Unlock()
	previous = l.rackCordons
	l.rackCordons = byNode
	return previous
}

// RackCordon returns what its rack requires of a node. Before the first pass, a node of a rack keeps the cordon that it has.
func (l *Ledger) RackCordon(node *corev1.Node) racks.Cordon {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.rackCordons == nil && racks.Of(node) != "" {
		recorded := racks.ReasonOf(node)
		return racks.Cordon{Reason: cmp.Or(recorded, racks.InProgress), Closes: recorded != "" && node.Spec.Unschedulable}
	}
	return l.rackCordons[node.Name]
}
