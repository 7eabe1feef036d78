package spread

import (
	"testing"
	"time"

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

func TestCounts(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		takenOut time.Time
		want     bool
	}{
		"a node in service":                 {want: true},
		"cordoned after the fault began":    {noon.Add(time.Second), true},
		"cordoned in the same second":       {noon, false},
		"cordoned an hour before the fault": {noon.Add(-time.Hour), false},
	} {
		if got := Counts(noon, c.takenOut); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
