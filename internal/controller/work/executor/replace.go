package executor

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/work/env"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// deleteNode performs the step replace. It deletes only the version of the Node on which the decision was made. A failure is
// retried until the step times out.
func (r *nodeReconciler) deleteNode(ctx context.Context, m *fettlev1alpha1.Maintenance) {
	if !r.o.Leadership.IsLeader() {
		return
	}
	node := &corev1.Node{Name: m.Spec.NodeName}
	switch err := r.o.Client.Delete(ctx, node, client.Preconditions{UID: &m.Status.NodeUID, ResourceVersion: &r.node.ResourceVersion}); {
	case err == nil:
		r.o.Log.Info("Node deleted for replacement", "maintenance", m.Name, "node", node.Name)
	case apierrors.IsConflict(err), apierrors.IsNotFound(err):
		r.requeueAfter(env.StaleCacheRetry)
	default:
		r.o.Log.Error(err, "cannot delete the Node, retrying", "maintenance", m.Name, "node", node.Name)
	}
}

// missesNodeWrite reports whether a Maintenance has deleted or labeled its Node and the cache does not show that yet.
func (r *nodeReconciler) missesNodeWrite(ctx context.Context, m *fettlev1alpha1.Maintenance) (bool, error) {
	writes := maintenance.IsReplacing(m) || maintenance.IsLabeling(m)
	if !writes || r.node == nil || r.node.DeletionTimestamp != nil {
		return false, nil
	}
	live := &corev1.Node{}
	if err := r.o.Live.Get(ctx, client.ObjectKeyFromObject(r.node), live); client.IgnoreNotFound(err) != nil {
		return false, fmt.Errorf("read node %s during its replacement: %w", r.node.Name, err)
	}
	labeled := live.Annotations[nodemeta.ProviderRecord] != r.node.Annotations[nodemeta.ProviderRecord]
	return live.UID != r.node.UID || labeled || live.DeletionTimestamp != nil, nil
}

// deletionProblem returns why the controller cannot delete Nodes, if a Maintenance may be about to need that.
func (r *nodeReconciler) deletionProblem(ctx context.Context, in maintenance.Input) (string, error) {
	runs := in.Granted || in.Maintenance.Active()
	nodeRemains := r.node != nil && r.node.DeletionTimestamp == nil
	if !runs || !nodeRemains || !maintenance.Replaces(in.Maintenance.Spec.Steps) {
		return "", nil
	}
	return r.o.External.CheckNodeDeletion(ctx)
}
