package repairpolicy

import (
	"context"
	"fmt"

	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Delete deletes Maintenances that are no longer kept.
func (p *Manager) Delete(ctx context.Context, outdated []*fettlev1alpha1.Maintenance) error {
	for _, m := range outdated {
		if !p.o.Leadership.IsLeader() {
			return nil
		}
		if err := p.o.Client.Delete(ctx, m.DeepCopy(), client.Preconditions{UID: &m.UID}); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("delete Maintenance %s: %w", m.Name, err)
		}
		p.o.Ledger.RemoveMaintenance(m)
	}
	return nil
}
