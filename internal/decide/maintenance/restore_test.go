package maintenance

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// Whatever status a record has, it is restored at most once, and it never skips the drain of a node that is in service.
func FuzzRestore(f *testing.F) {
	const at = `"2027-01-01T00:00:00Z"`
	const active = `{"phase":"Working","startTime":` + at + `,"admission":{"drained":true},"attempts":[{"step":%d,"action":%q,"actionTime":` + at + `}]}`
	for _, status := range []string{
		`{`, `{}`, `{"phase":"Working"}`, `{"phase":"Quarantined"}`, `{"phase":"Cancelled","reason":"NodeGone","endTime":` + at + `}`,
		fmt.Sprintf(active, 0, "reboot"), fmt.Sprintf(active, 1, "reboot"), fmt.Sprintf(active, -1, "reboot"),
		fmt.Sprintf(active, 0, "restartUnits"), fmt.Sprintf(active, 0, "verifyPackage"),
	} {
		f.Add(status)
	}
	f.Fuzz(func(t *testing.T, status string) {
		now := time.Date(2027, 1, 2, 0, 0, 0, 0, time.UTC)
		health := faults.Health{Node: &corev1.Node{Name: "n", UID: "n"}}
		m := &fettlev1alpha1.Maintenance{Name: "m", UID: "new"}
		m.Spec.Steps = []fettlev1alpha1.MaintenanceStep{{Reboot: &fettlev1alpha1.EmptyStep{}}}
		m.Annotations = map[string]string{fettlev1alpha1.RecordAnnotation: fmt.Sprintf(`{"key":%q,"uid":"old","status":%s}`, keyOf(m), status)}
		m, _ = Restore(m, health.Node, now, now)
		if m == nil {
			return
		}
		if NeedsRestore(m, health.Node) {
			t.Fatal("restored twice")
		}
		m.Status = Next(Input{Now: now, Restored: now, Maintenance: m, Health: health, Evaluated: true}).Status
		if plan := Plan(m, health, false); plan != nil && plan.Maintenance.Interrupt != nil && plan.Admission.Drained {
			t.Fatal("the node reboots without a drain")
		}
	})
}
