package nodewrights

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/controller/work/ledger"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/status"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// reconcileFinalizer adds the finalizer to a NodeWright, and removes it from a deleted one after its packages have been
// uninstalled as far as possible. It returns the reasons that block the deletion.
func (m *Manager) reconcileFinalizer(ctx context.Context, w *view.NodeWright, rows []ledger.Row) ([]status.Note, error) {
	has := controllerutil.ContainsFinalizer(w.Object, nodewrightv1alpha1.Finalizer)
	if !w.Deleting {
		if has || m.finalized[w.Object.UID] || !m.o.Leadership.IsLeader() {
			return nil, nil
		}
		err := m.patchFinalizer(ctx, w, true)
		m.finalized[w.Object.UID] = err == nil
		return nil, err
	}
	if !has {
		return nil, nil
	}
	// A node that the packages have harmed keeps its cordon, and does not block the deletion.
	rows = slices.DeleteFunc(slices.Clone(rows), func(r ledger.Row) bool { return r.Entry.Observed.Abandoned && !r.Unknown && !m.o.Withholding(r.Node) })
	pending := slices.ContainsFunc(rows, func(r ledger.Row) bool {
		return r.Unknown || r.Entry.Observed.State != planner.Complete || r.Entry.Observed.Cordoned
	})
	blocked := func(reason, how string) []status.Note {
		return []status.Note{{Type: status.DeletionBlocked, Reason: reason, Message: "packages must be uninstalled first, but " + how}}
	}
	malformed := slices.IndexFunc(rows, func(r ledger.Row) bool { return r.Entry.Malformed })
	skipped := slices.IndexFunc(rows, func(r ledger.Row) bool { return r.Entry.Observed.Skipped() })
	switch {
	case w.Forbidden != "":
		return blocked(status.Invalid, "the spec is invalid: "+w.Forbidden), nil
	case malformed >= 0 && len(w.Base.Packages) > 0:
		return blocked(status.MalformedNodeState, "the nodeState annotation cannot be parsed on node "+rows[malformed].Node.Name), nil
	case !pending && !m.o.Leadership.IsLeader():
		return nil, nil
	case !pending && slices.ContainsFunc(rows, func(r ledger.Row) bool {
		return nodemeta.Cordoned(r.Node, w.Object.Name) || w.Object.Spec.RuntimeRequired && m.o.Withholding(r.Node)
	}):
		m.o.Triggers.WakeAt(time.Now().Add(env.StaleCacheRetry)) // nothing else triggers a pass if the node stays cordoned for another reason
		return nil, nil
	case !pending:
		return nil, m.patchFinalizer(ctx, w, false)
	case w.Disabled:
		return blocked(status.DisabledWithPendingUninstall, "the NodeWright is disabled"), nil
	case w.Paused:
		return blocked(status.PausedWithPendingUninstall, "the NodeWright is paused"), nil
	case skipped >= 0:
		return blocked(status.NodesQuarantined, "node "+rows[skipped].Node.Name+" is quarantined"), nil
	}
	return nil, nil
}

// patchFinalizer adds or removes the finalizer of a NodeWright. It rereads the object and retries on a conflict.
func (m *Manager) patchFinalizer(ctx context.Context, w *view.NodeWright, on bool) error {
	err := retry.RetryOnConflict(retry.DefaultRetry, func() error {
		live := &nodewrightv1alpha1.NodeWright{}
		if err := m.o.Live.Get(ctx, client.ObjectKeyFromObject(w.Object), live); err != nil || live.UID != w.Object.UID {
			return err
		}
		updated := live.DeepCopy()
		if changed := setFinalizer(updated, on); !changed {
			return nil
		}
		return m.o.Client.Patch(ctx, updated, client.MergeFromWithOptions(live, client.MergeFromWithOptimisticLock{}), nodewriter.FieldOwner)
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("update finalizers of NodeWright %s: %w", w.Object.Name, err)
	}
	return nil
}

func setFinalizer(nw *nodewrightv1alpha1.NodeWright, on bool) (changed bool) {
	if on {
		return controllerutil.AddFinalizer(nw, nodewrightv1alpha1.Finalizer)
	}
	return controllerutil.RemoveFinalizer(nw, nodewrightv1alpha1.Finalizer)
}
