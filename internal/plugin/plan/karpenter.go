package plan

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// startupTaintWarning returns a warning if a NodeWright taints new nodes of Karpenter, or "". The plugin's roles cannot read NodePools.
func startupTaintWarning(nw *nodewrightv1alpha1.NodeWright, nodes []corev1.Node) string {
	selector, err := metav1.LabelSelectorAsSelector(&nw.Spec.NodeSelectors)
	if err != nil || !nw.Spec.AutoTaintNewNodes || !nw.Spec.RuntimeRequired {
		return ""
	}
	for i := range nodes {
		node := &nodes[i]
		if pool := nodemeta.NodePool(node); pool != "" && selector.Matches(labels.Set(node.Labels)) {
			return fmt.Sprintf("NodeWright %s has autoTaintNewNodes; check that its NodePools, such as %s, have the runtime-required taint in startupTaints, "+
				"or Karpenter keeps launching nodes", nw.Name, pool)
		}
	}
	return ""
}
