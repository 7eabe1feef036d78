package maintenance

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

func TestNodeIsAwayWhileItsRestoredHostHasNoAgent(t *testing.T) {
	node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}}}
	now := metav1.Unix(1e9, 0)
	for action, want := range map[fettlev1alpha1.StepAction]bool{fettlev1alpha1.StepReboot: true, fettlev1alpha1.StepExternal: false} {
		v := &view{Now: now.Time, Health: faults.Health{Node: node}, now: now}
		a := &fettlev1alpha1.Attempt{Action: action, ActionTime: &now}
		v.recordResult(a, fettlev1alpha1.AttemptTimedOut, "")
		if a.NodeAway != want {
			t.Errorf("after the step %s, got nodeAway %t, want %t", action, a.NodeAway, want)
		}
	}
}
