package executor

import (
	"context"

	"github.com/fettle-dev/fettle/internal/controller/work/peers"
)

// syncLease holds the node's medik8s Lease while any work disrupts the node, and releases it afterwards.
func (r *nodeReconciler) syncLease(ctx context.Context) error {
	if !r.o.Leases.Enabled() {
		return nil
	}
	switch disruption := r.executor.DesiredMetadata(r.node).Disruption; {
	case disruption == nil:
		return nil
	case !disruption.Active:
		return r.o.Leases.Release(ctx, r.node.Name)
	}
	r.requeueAfter(peers.HoldInterval)
	_, err := r.o.Leases.Hold(ctx, r.node, r.now)
	return err
}
