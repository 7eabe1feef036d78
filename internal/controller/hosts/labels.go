package hosts

import (
	"context"
	"encoding/json"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// SignalLabels makes the agent read its Node again if it selects its overlay by outdated labels. The signal is the Node's version
// and not a digest, which would repeat when a label returns to an earlier value. A silent agent reads its Node when it returns.
func SignalLabels(ctx context.Context, c client.Client, host *fettlev1alpha1.Host, node *corev1.Node) error {
	isCurrent := nodelabels.Set(node.Labels).Matches(host.Status.OverlayLabels)
	if isCurrent || !hoststatus.IsReporting(host) || host.Spec.LabelsVersion == node.ResourceVersion {
		return nil
	}
	patch, _ := json.Marshal(map[string]any{"spec": map[string]any{"labelsVersion": node.ResourceVersion}}) // strings always encode
	if err := c.Patch(ctx, host.DeepCopy(), client.RawPatch(types.MergePatchType, patch)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("signal new labels to host %s: %w", host.Name, err)
	}
	return nil
}
