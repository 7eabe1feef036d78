package executor

import (
	"context"
	"errors"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
)

// requestPollInterval is the time between reads of an external request. Its kind is not known in advance, so it is not watched.
const requestPollInterval = 2 * time.Second

// syncExternalRequests stops the external requests of failed steps. It removes all of them as soon as the node is well, because a remediator
// would otherwise still fence it.
func (r *nodeReconciler) syncExternalRequests(ctx context.Context, m *fettlev1alpha1.Maintenance, recovered bool) error {
	repaired := recovered && m.Spec.Repair != nil
	if repaired || m.Active() && maintenance.IsCancelled(m) {
		_, err := r.removeRequests(ctx, m)
		return err
	}
	var errs []error
	for _, a := range m.Status.Attempts {
		ended := madeRequest(&a) && a.EndTime != nil
		if ended && (m.Active() || m.Quarantines()) {
			errs = append(errs, r.o.External.Stop(ctx, m, a.Step, r.now))
		}
		if ended || madeRequest(&a) && a.VerifyTime != nil { // the status has the result, so the request is not made again
			errs = append(errs, r.removeSucceededRequest(ctx, m, a.Step))
		}
	}
	return errors.Join(errs...)
}

// removeSucceededRequest deletes a request that has succeeded, once the node is Ready. Fence Agents Remediation keeps its taint until
// then, and the verification may need pods that do not tolerate it.
func (r *nodeReconciler) removeSucceededRequest(ctx context.Context, m *fettlev1alpha1.Maintenance, step int32) error {
	if r.node == nil || !faults.IsReady(r.node) {
		return nil
	}
	running, err := r.o.External.RemoveIfSucceeded(ctx, m, step)
	switch {
	case running && m.Status.Phase == fettlev1alpha1.MaintenanceVerifying:
		r.requeueAfter(requestPollInterval)
	case running && m.Quarantines() && m.Status.EndTime != nil: // a late success gets ever less likely
		r.requeueAfter(max(time.Minute, r.now.Sub(m.Status.EndTime.Time)/20))
	}
	return err
}

// madeRequest reports whether an attempt may have made an external request.
func madeRequest(a *fettlev1alpha1.Attempt) bool {
	return a.Action == fettlev1alpha1.StepExternal && a.ActionTime != nil
}

// removeRequests deletes the external requests of a Maintenance, and reports whether they are gone.
func (r *nodeReconciler) removeRequests(ctx context.Context, m *fettlev1alpha1.Maintenance) (bool, error) {
	all := true
	for _, a := range m.Status.Attempts {
		if !madeRequest(&a) {
			continue
		}
		gone, err := r.o.External.Remove(ctx, m, a.Step, r.node == nil || r.node.UID != m.Status.NodeUID)
		if err != nil {
			return false, err
		}
		all = all && gone
	}
	return all, nil
}
