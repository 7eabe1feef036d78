package node

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// A single write must contain the taint changes of both rules and NodeWrights.
func TestMergeChangesCombinesTaints(t *testing.T) {
	runtime := corev1.Taint{Key: "nodewright.nvidia.com", Value: "runtime-required", Effect: "NoSchedule"}
	held, left := corev1.Taint{Key: "r.example.com/a", Effect: "NoSchedule"}, corev1.Taint{Key: "r.example.com/b", Effect: "NoSchedule"}
	node := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{runtime, left}}}
	w := NodeWrightMetadata{Settings: nodemeta.Settings{Mirror: true, Runtime: runtime}, Desired: func(*corev1.Node) nodemeta.Desired {
		return nodemeta.Desired{NodeWrights: []nodemeta.NodeWright{{Name: "tuning", Acknowledged: true, Complete: true, RuntimeRequired: true, Status: nodewrightv1alpha1.StatusComplete}}}
	}}
	rules := taints.Decision{Taints: []corev1.Taint{runtime, held}, TaintsChanged: true, Annotations: map[string]*string{taints.RecordAnnotation: new("x")}}
	change := mergeChanges(rules, w.decide(node, w.Desired(node), rules))
	if !change.TaintsChanged || !slices.Equal(change.Taints, []corev1.Taint{held}) {
		t.Errorf("got taints %v, want only the rule's taint", change.Taints)
	}
	if record := change.Annotations[taints.RecordAnnotation]; record == nil || *record != "x" || change.Annotations[nodemeta.SeenAnnotation] == nil || len(rules.Annotations) != 1 {
		t.Errorf("unexpected annotations: merged %v, from rules %v", change.Annotations, rules.Annotations)
	}
	if !slices.Equal(node.Spec.Taints, []corev1.Taint{runtime, left}) {
		t.Errorf("the input node was modified: %v", node.Spec.Taints)
	}
	if change := mergeChanges(rules, NodeWrightMetadata{}.decide(node, nodemeta.Desired{}, rules)); !slices.Equal(change.Taints, rules.Taints) || len(change.Labels) > 0 {
		t.Errorf("without NodeWrights: got %+v, want only the rules' changes", change)
	}
}
