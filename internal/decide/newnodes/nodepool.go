package newnodes

import (
	"encoding/json"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// NodePoolKind is the kind of Karpenter's NodePools.
var NodePoolKind = schema.GroupVersionKind{Group: "karpenter.sh", Version: "v1", Kind: "NodePool"}

// MissingStartupTaint describes a NodePool that does not list the taint of autoTaintNewNodes, and the fix. It returns "" if it does.
func MissingStartupTaint(pool string, startupTaints []corev1.Taint, taint corev1.Taint) string {
	if slices.ContainsFunc(startupTaints, func(t corev1.Taint) bool { return t.MatchTaint(&taint) }) {
		return ""
	}
	path := "/spec/template/spec/startupTaints/-"
	var value any = taint
	if len(startupTaints) == 0 {
		path = "/spec/template/spec/startupTaints"
		value = []corev1.Taint{taint}
	}
	patch, _ := json.Marshal([]map[string]any{{"op": "add", "path": path, "value": value}}) // it has only strings
	return fmt.Sprintf("add the taint to startupTaints of NodePool %[1]s, or Karpenter launches another node for each one that autoTaintNewNodes taints. "+
		"This makes the pool's nodes drift: kubectl patch nodepool %[1]s --type=json -p '%[2]s'", pool, patch)
}
