package maintenance

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

func TestHoldNamesTheRebootThatDelaysItsDrain(t *testing.T) {
	for name, tc := range map[string]struct {
		phase                      fettlev1alpha1.MaintenancePhase
		drained, cordoned, changes bool
	}{
		"it is on hold":           {phase: fettlev1alpha1.MaintenanceOnHold, drained: true, cordoned: true},
		"its node was uncordoned": {phase: fettlev1alpha1.MaintenanceOnHold, drained: true, changes: true},
		"it was restored":         {phase: fettlev1alpha1.MaintenanceDraining, cordoned: true, changes: true},
	} {
		now := time.Unix(1e9, 0)
		node := &corev1.Node{Spec: corev1.NodeSpec{Unschedulable: tc.cordoned}}
		hold := &fettlev1alpha1.Maintenance{Status: fettlev1alpha1.MaintenanceStatus{Phase: tc.phase, Admission: &fettlev1alpha1.Admission{Drained: tc.drained}}}
		status, changed := DuringWork(hold, node, now)
		namesReboot := status.WaitingFor != nil && status.WaitingFor.Reason == string(planner.MaintenanceOpen)
		if changed != tc.changes || namesReboot != tc.changes {
			t.Errorf("%s: changed is %t, and it waits for %+v", name, changed, status.WaitingFor)
		}
		hold.Status = status
		if _, again := DuringWork(hold, node, now); again {
			t.Errorf("%s: the status is written twice", name)
		}
	}
}
