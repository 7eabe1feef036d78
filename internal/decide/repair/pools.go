package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/spread"
)

// pool counts the nodes that have or had GPUs, or the others.
type pool struct {
	nodes int
	// closed counts those that faults have closed.
	closed spread.Tally
}

// isMostlyClosed reports whether faults have closed over half of the pool, and more than a rack's fault explains.
func (p pool) isMostlyClosed() bool {
	return p.closed.Total() > max(p.nodes/2, spread.Few) && p.closed.IsStorm(p.nodes)
}

// countInPool adds a node to its pool and rack. One whose repair is about to close it counts as closed, because faults can arrive together.
func (e *evaluation) countInPool(n *Node) {
	p := e.pools[n.GPUPool]
	p.nodes++
	rack := racks.Of(n.Node)
	if rack != "" {
		e.rackOf[n.Node.Name] = rack
		e.rackSizes[rack]++
	}
	history := e.History[n.Node.Name]
	isNew := func(m *fettlev1alpha1.Maintenance) bool { return maintenance.IsUrgentRepair(m) && m.Status.Phase == "" }
	if _, closed := maintenance.ClosedByFault(n.Health, history); closed || slices.ContainsFunc(history, isNew) {
		p.closed.Add(rack, spread.Start{})
	}
	e.pools[n.GPUPool] = p
}
