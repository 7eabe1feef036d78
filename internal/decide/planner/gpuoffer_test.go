package planner

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

func TestNodeStaysInTheGPUPoolWithoutItsHost(t *testing.T) {
	for condition, want := range map[corev1.NodeConditionType]bool{fettlev1alpha1.ConditionGPUHardwareHealthy: true, fettlev1alpha1.ConditionHealthy: false} {
		node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: condition, Status: corev1.ConditionTrue}}}}
		if got := InGPUPool(node, nil); got != want {
			t.Errorf("with the condition %s, InGPUPool is %t, want %t", condition, got, want)
		}
	}
}
