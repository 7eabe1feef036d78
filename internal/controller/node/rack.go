package node

import (
	"context"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// rackKey returns racks.Key for the cached FleetPolicy.
func (n *Reconciler) rackKey(ctx context.Context) (string, error) {
	var policy fettlev1alpha1.FleetPolicy
	err := n.Cache.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, &policy, client.UnsafeDisableDeepCopy)
	if client.IgnoreNotFound(err) != nil {
		return "", fmt.Errorf("get FleetPolicy: %w", err)
	}
	return racks.Key(policy.Spec.Disruption), nil
}

// addRack adds the record of the node's rack to a change, or removes it.
func addRack(change nodewriter.Change, node *corev1.Node, key string) nodewriter.Change {
	record := racks.Record(node, key)
	if record == node.Annotations[racks.Annotation] {
		return change
	}
	annotations := map[string]*string{racks.Annotation: nil}
	if record != "" {
		annotations[racks.Annotation] = &record
	}
	maps.Copy(annotations, change.Annotations)
	change.Annotations = annotations
	return change
}

// rackKeySource enqueues all nodes when the label that names racks changes.
func (n *Reconciler) rackKeySource() source.Source {
	type policy = *fettlev1alpha1.FleetPolicy
	compare := func(ctx context.Context, before, after *fettlev1alpha1.DisruptionPolicy, q requestQueue) {
		if racks.Key(before) != racks.Key(after) {
			n.enqueueEveryNode(ctx, q)
		}
	}
	return source.Kind(n.Cache, &fettlev1alpha1.FleetPolicy{}, handler.TypedFuncs[policy, reconcile.Request]{
		CreateFunc: func(ctx context.Context, e event.TypedCreateEvent[policy], q requestQueue) {
			compare(ctx, nil, e.Object.Spec.Disruption, q)
		},
		UpdateFunc: func(ctx context.Context, e event.TypedUpdateEvent[policy], q requestQueue) {
			compare(ctx, e.ObjectOld.Spec.Disruption, e.ObjectNew.Spec.Disruption, q)
		},
		DeleteFunc: func(ctx context.Context, e event.TypedDeleteEvent[policy], q requestQueue) {
			compare(ctx, e.Object.Spec.Disruption, nil, q)
		},
	})
}
