package cleanup

import (
	"context"
	"errors"
	"fmt"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/paging"
	"github.com/fettle-dev/fettle/internal/controller/work/external"
	"github.com/fettle-dev/fettle/internal/controller/work/peers"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// releaseMaintenances deletes the external requests of all Maintenances and removes their finalizers. The Maintenances stay as
// history. It must run after the nodes were cleaned up, because one that is being deleted disappears with its finalizer.
func releaseMaintenances(ctx context.Context, c client.Client) error {
	var errs []error
	err := paging.Each(ctx, c, &fettlev1alpha1.MaintenanceList{}, func(list *fettlev1alpha1.MaintenanceList) {
		for i := range list.Items {
			if m := &list.Items[i]; controllerutil.ContainsFinalizer(m, fettlev1alpha1.MaintenanceFinalizer) {
				errs = append(errs, releaseMaintenance(ctx, c, m))
			}
		}
	})
	if ignoreMissing(err) != nil {
		errs = append(errs, fmt.Errorf("list Maintenances: %w", err))
	}
	return errors.Join(errs...)
}

// releaseMaintenance keeps the finalizer if a request cannot be deleted, so that another attempt finds the request. A remediator
// would otherwise keep its node fenced.
func releaseMaintenance(ctx context.Context, c client.Client, m *fettlev1alpha1.Maintenance) error {
	for step := range m.Spec.Steps {
		if m.Spec.Steps[step].External == nil {
			continue
		}
		if _, err := (external.Requester{Client: c}).Remove(ctx, m, int32(step), false); err != nil {
			return fmt.Errorf("clean up Maintenance %s: %w", m.Name, err)
		}
	}
	return removeFinalizer(ctx, c, fettlev1alpha1.GroupVersion.WithKind("Maintenance"), m.Name, fettlev1alpha1.MaintenanceFinalizer)
}

// releaseNodeLeases deletes the Leases of medik8s that Fettle holds. An installation without permission for them has taken none.
func releaseNodeLeases(ctx context.Context, c client.Client, namespace string) error {
	var list coordinationv1.LeaseList
	if err := c.List(ctx, &list, client.InNamespace(namespace)); err != nil && !apierrors.IsForbidden(err) {
		return fmt.Errorf("list the Leases in %s: %w", namespace, err)
	}
	var errs []error
	for i := range list.Items {
		lease := &list.Items[i]
		if holder := lease.Spec.HolderIdentity; holder == nil || *holder != peers.Holder {
			continue
		}
		if err := c.Delete(ctx, lease, client.Preconditions{ResourceVersion: &lease.ResourceVersion}); client.IgnoreNotFound(err) != nil {
			errs = append(errs, fmt.Errorf("delete Lease %s/%s: %w", namespace, lease.Name, err))
		}
	}
	return errors.Join(errs...)
}

// maintenanceKeepsCordon returns why the Maintenance that cordoned a node does not allow its return to service, or "". m is empty if
// it no longer exists.
func maintenanceKeepsCordon(node *corev1.Node, m *fettlev1alpha1.Maintenance) string {
	switch {
	case m.Status.NodeUID != node.UID || m.Name == "":
		return "has no record of its progress"
	case m.Quarantines():
		return "has quarantined the node"
	case !m.Active() && !maintenance.WaitsClosed(m):
		return ""
	case maintenance.Holds(m):
		return "holds the node"
	case maintenance.Acted(m):
		return "is unfinished"
	case m.Spec.Repair != nil:
		return "has not repaired the node"
	}
	return ""
}
