package external

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// noNode is a name that no Node can have. The API server authorizes a request before it looks for the object.
const noNode = "fettle_permission_check"

// CheckNodeDeletion returns why the controller cannot delete Nodes, or "". An error is temporary.
func (r Requester) CheckNodeDeletion(ctx context.Context) (problem string, _ error) {
	switch err := r.Client.Delete(ctx, &corev1.Node{Name: noNode}, client.DryRunAll); {
	case apierrors.IsForbidden(err):
		return "the controller may not delete Nodes; set the chart value controller.deleteNodes to true", nil
	case client.IgnoreNotFound(err) != nil:
		return "", fmt.Errorf("check the permission to delete Nodes: %w", err)
	}
	return "", nil
}
