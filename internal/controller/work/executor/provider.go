package executor

import (
	"context"
	"encoding/json"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// releaseRepairedFaults ends the remembered faults that only the provider's word can end. The step polls, so an error is retried.
func (r *nodeReconciler) releaseRepairedFaults(ctx context.Context) {
	live, err := r.liveHealth(ctx, r.node) // the cache lacks most parts, and the releases so far
	if host := live.Host; host != nil {
		host.Status.Faults = maintenance.FaultsWithoutPart(host)
		if patch := hoststatus.ReleasePatch(host); patch != nil {
			err = r.o.Client.Patch(ctx, host, client.RawPatch(types.MergePatchType, patch))
		}
	}
	if err != nil && ctx.Err() == nil {
		r.o.Log.Error(err, "cannot release the faults of a repaired host, retrying", "node", r.node.Name)
	}
}

// writeProviderRequest makes or withdraws the request of a provider step. Unlike the node writer, it changes only the version of
// the Node on which the decision was made, so a stale cache cannot repeat a request.
func (r *nodeReconciler) writeProviderRequest(ctx context.Context, change nodemeta.Decision) {
	if change.Empty() || !r.o.Leadership.IsLeader() {
		return
	}
	metadata := map[string]any{"resourceVersion": r.node.ResourceVersion, "annotations": change.Annotations}
	if len(change.Labels) > 0 { // null would remove all labels
		metadata["labels"] = change.Labels
	}
	patch, _ := json.Marshal(map[string]any{"metadata": metadata}) // strings always encode
	node := &corev1.Node{Name: r.node.Name}
	retry := env.StaleCacheRetry
	switch err := r.o.Client.Patch(ctx, node, client.RawPatch(types.MergePatchType, patch), nodewriter.FieldOwner); {
	case err == nil:
		r.o.Log.Info("request to the provider changed", "node", r.node.Name, "request", node.Annotations[nodemeta.ProviderRecord])
	case !apierrors.IsConflict(err) && !apierrors.IsNotFound(err):
		r.o.Log.Error(err, "cannot write the request to the provider, retrying", "node", r.node.Name)
		retry = env.WriteRetry
	}
	r.requeueAfter(retry)
}
