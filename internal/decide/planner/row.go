package planner

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// Row is a node that a NodeWright selects.
type Row struct {
	// Node is an index into Fleet.Nodes.
	Node    int
	Summary *NodeSummary
	// OnHold is true if the node's admitted work is paused.
	OnHold bool
	// Unknown is true if Summary is not about this version of the NodeWright. Such a node counts as working.
	Unknown bool
	// Admitted is true if the HostWork of such a node has an open admission of the NodeWright.
	Admitted bool
	// Granted is an admission that is not written yet, or nil. Such a node counts as working.
	Granted *Slot
}

// Slot is where and when a node was admitted to a rollout.
type Slot struct {
	Compartment string
	Batch       int32
	Picked      time.Time
}

// AssignRows returns an index into Compartments for each row.
func (l Layout) AssignRows(nodes []*corev1.Node, rows []Row) []int {
	sets := make([]nodelabels.Set, len(rows))
	for i, row := range rows {
		sets[i] = nodes[row.Node].Labels
	}
	return l.Assign(sets)
}
