package view

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

func TestForeignSign(t *testing.T) {
	upgrade := func(state string) *corev1.Node {
		return &corev1.Node{Labels: map[string]string{"nvidia.com/gpu-driver-upgrade-state": state}}
	}
	inProgress := func(status corev1.ConditionStatus, reason string) *corev1.Node {
		return &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "MaintenanceInProgress", Status: status, Reason: reason}}}}
	}
	tainted := func(key string) *corev1.Node {
		return &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: key}}}}
	}
	for name, tc := range map[string]struct {
		node *corev1.Node
		busy bool
	}{
		"a plain node":                 {&corev1.Node{}, false},
		"a node that is being deleted": {&corev1.Node{DeletionTimestamp: &metav1.Time{}}, true},
		"a scale-down":                 {tainted("ToBeDeletedByClusterAutoscaler"), true},
		"a candidate for a scale-down": {tainted("DeletionCandidateOfClusterAutoscaler"), false},
		"a disruption by Karpenter":    {tainted("karpenter.sh/disrupted"), true},
		"a driver upgrade drains":      {upgrade("drain-required"), true},
		"a driver upgrade is queued":   {upgrade("upgrade-required"), false},
		"a driver upgrade is done":     {upgrade("upgrade-done"), false},
		"another client's condition":   {inProgress("True", "AdminRequested"), true},
		"that condition is now False":  {inProgress("False", "AdminRequested"), false},
		"Fettle's own condition":       {inProgress("True", "RequestedByFettle"), false},
	} {
		if got := nodemeta.ForeignSign(tc.node); (got != "") != tc.busy {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
