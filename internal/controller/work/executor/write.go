package executor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/statuswriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// write applies the queued edits in one request. If the result is too large, it applies them one by one, so that a plan
// that does not fit does not block the others.
func (r *nodeReconciler) write(ctx context.Context) error {
	if len(r.edits) == 0 {
		return nil
	}
	if !r.o.Leadership.IsLeader() {
		r.requeueAfter(notLeaderRetry)
		return nil
	}
	r.sealEdits(ctx)
	if len(r.edits) == 0 {
		return nil
	}
	if err := r.writeEdits(ctx, r.edits); !isTooLarge(err) {
		return err
	}
	var errs []error
	for i := range r.edits {
		err := r.writeEdits(ctx, r.edits[i:i+1])
		if e := &r.edits[i]; e.put != nil && isTooLarge(err) {
			// Keep the message stable. The server's error text can contain changing sizes.
			r.setObstacle(e.nodeWright, status.Obstacle{Reason: status.TooLarge, Message: "with this plan, the node's HostWork exceeds the API server's size limit"})
			continue
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// writeEdits applies the given edits in one request.
func (r *nodeReconciler) writeEdits(ctx context.Context, edits []planEdit) error {
	work, err := r.executor.plans.write(ctx, r.node, r.work, edits)
	if !isTooLarge(err) && !isDenied(err) && !apierrors.IsTooManyRequests(err) {
		for i := range edits {
			r.accepted[r.keyOf(edits[i].nodeWright)].MarkSent()
		}
	}
	switch {
	case errors.Is(err, errPlansChanged):
		r.declineGrants(edits, work)
	case err != nil:
		for i := range edits {
			if edits[i].put != nil && isDenied(err) {
				r.setObstacle(edits[i].nodeWright, status.Obstacle{Reason: status.Denied, Message: fmt.Sprintf("the API server rejected the write (%s)", cmp.Or(apierrors.ReasonForError(err), "no reason given"))})
			}
		}
		return err
	default:
		r.work = work
		for i := range edits {
			if edits[i].put != nil {
				r.setObstacle(edits[i].nodeWright, status.Obstacle{})
			}
			if edits[i].admits {
				r.executor.limiter.markSent(edits[i].nodeWright, r.node.Name)
			}
		}
	}
	r.o.Triggers.Enqueue(r.node.Name)
	return nil
}

// isDenied reports whether RBAC, an admission policy or a webhook rejected a write.
func isDenied(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsUnauthorized(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// isTooLarge reports whether a write failed because the object is too large. The API server has a status reason for
// requests above 3 MiB. Rejections by etcd or its client arrive as internal errors that only their text identifies.
func isTooLarge(err error) bool {
	return err != nil && (apierrors.IsRequestEntityTooLargeError(err) ||
		strings.Contains(err.Error(), "etcdserver: request is too large") || strings.Contains(err.Error(), "message larger than max"))
}

// maxSealedBytes limits the JSON size of a plan including its sealed values. etcd accepts objects of up to 1.5 MiB.
const maxSealedBytes = 512 << 10

// sealEdits seals the plans that are about to be written. A plan that cannot be sealed or is too large is skipped and
// reported, so that it does not block other edits. Its obstacle is cleared only after a successful write.
func (r *nodeReconciler) sealEdits(ctx context.Context) {
	r.edits = slices.DeleteFunc(r.edits, func(e planEdit) bool {
		if e.put == nil {
			return false
		}
		obstacle := status.Obstacle{}
		if err := r.seal(ctx, e.put); err != nil {
			obstacle = status.Obstacle{Reason: status.Unsealed, Message: err.Error()}
		} else if size := len(view.MustMarshal(e.put)); size > maxSealedBytes {
			obstacle = status.Obstacle{Reason: status.TooLarge, Message: fmt.Sprintf("plan is %d bytes including its sealed values, above the limit of %d", size, maxSealedBytes)}
		}
		if obstacle.Reason == "" {
			return false
		}
		r.setObstacle(e.nodeWright, obstacle)
		return true
	})
}

// setObstacle records why a plan cannot be written, or clears the reason. It logs and emits an event once per new
// obstacle.
func (r *nodeReconciler) setObstacle(name string, obstacle status.Obstacle) {
	if obstacle.Reason != "" {
		r.requeueAfter(env.WriteRetry)
	}
	changed := r.o.Ledger.SetObstacle(r.node.Name, name, obstacle)
	w := r.snapshot.ByName[name]
	if !changed || w == nil {
		return
	}
	r.o.Status.CountNode(w, name, r.node)
	if obstacle.Reason == "" {
		return
	}
	r.o.Log.Info("cannot write plan", "node", r.node.Name, "nodeWright", name, "reason", obstacle.Reason, "message", obstacle.Message)
	for _, event := range statuswriter.OnNode(obstacle.Event(), r.node, name, w.Object.UID, r.now) {
		r.o.Events.Add(event)
	}
}

// declineGrants ends the grants that were not written because the plans had changed. If the current plan has an open
// admission, possibly from an earlier write whose response was lost, the grant keeps the node's slot until the next
// reconcile sees the node working.
func (r *nodeReconciler) declineGrants(edits []planEdit, live *fettlev1alpha1.HostWork) {
	for i := range edits {
		if view.HasOpenAdmission(view.PlannedOf(live, edits[i].nodeWright)) {
			continue
		}
		r.o.Ledger.Decline(r.keyOf(edits[i].nodeWright))
	}
	r.o.Triggers.Wake()
}
