package maintenance

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/text"
)

// DescribeCordon returns why a Maintenance cordons its node. The faults come first, because Slurm's tools cut the text short.
func DescribeCordon(m *fettlev1alpha1.Maintenance) string {
	var parts []string
	if isRepair(m) {
		for _, c := range savedFaults(m) {
			parts = append(parts, c.Reason)
		}
	}
	parts = append(parts, m.Spec.Reason, "Maintenance "+m.Name)
	return text.Join("; ", parts...)
}

// MayNeedDriver reports whether a Maintenance only waits for its turn or for its empty node to recover, so that the node may get another
// driver. The repair of a hardware fault does not count, because the driver is missing for a while after any reboot.
func MayNeedDriver(m *fettlev1alpha1.Maintenance) bool {
	if WaitsClosed(m) {
		return isRepair(m)
	}
	if m.Quarantines() {
		return IsSafeToSwitchOff(m)
	}
	verifiesRepair := isRepair(m) && m.Status.Phase == fettlev1alpha1.MaintenanceVerifying
	if !verifiesRepair || !IsDrained(m) {
		return false
	}
	return hadCondition(m, fettlev1alpha1.ConditionGPUReady, corev1.ConditionFalse) &&
		!hadCondition(m, fettlev1alpha1.ConditionGPUHardwareHealthy, corev1.ConditionFalse)
}
