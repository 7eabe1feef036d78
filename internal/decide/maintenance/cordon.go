package maintenance

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

// DescribeCordon returns why a Maintenance cordons its node. The faults come first, because Slurm's tools cut the text short.
func DescribeCordon(m *fettlev1alpha1.Maintenance) string {
	var parts []string
	if e := m.Status.Evidence; e != nil && isRepair(m) {
		for i := range e.Faults {
			parts = append(parts, e.Faults[i].Reason)
		}
	}
	parts = append(parts, m.Spec.Reason, "Maintenance "+m.Name)
	return text.Join("; ", parts...)
}

// MayNeedDriver reports whether a Maintenance only waits for its turn or for its empty node to recover, so that the node may get another
// driver. The repair of a hardware fault does not count, because the driver is missing for a while after any reboot.
func MayNeedDriver(m *fettlev1alpha1.Maintenance) bool {
	if WaitsClosed(m) {
		return true
	}
	if m.Quarantines() {
		return apimeta.IsStatusConditionTrue(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	}
	if m.Spec.Repair == nil || m.Status.Phase != fettlev1alpha1.MaintenanceVerifying || !IsDrained(m) {
		return false
	}
	wasFalse := func(conditionType string) bool {
		return slices.ContainsFunc(m.Status.Admission.Before, func(c fettlev1alpha1.ConditionBefore) bool {
			return c.Type == conditionType && c.Status == string(corev1.ConditionFalse)
		})
	}
	return wasFalse(fettlev1alpha1.ConditionGPUReady) && !wasFalse(fettlev1alpha1.ConditionGPUHardwareHealthy)
}
