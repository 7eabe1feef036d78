package nvidia

import (
	"slices"
	"strings"

	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
)

// Host directories of the GPU Operator.
const (
	// operatorDriverRoot is where the driver's container mounts its root.
	operatorDriverRoot = "/run/nvidia/driver"
	// operatorValidations exists also if the driver is installed on the host, where the operator still changes MIG.
	operatorValidations = "/run/nvidia/validations"
)

// shouldKeepOpen reports whether to reuse the session for the next sample. Without persistence mode, GPUs lose their
// state when the last client closes them, and initialization takes seconds. A session with a failure is closed because
// it may be the cause.
func shouldKeepOpen(s protocol.Sample) bool {
	if s.Failed != nil || len(s.Unreached) > 0 || slices.ContainsFunc(s.Devices, mustBeClosed) {
		return false
	}
	return slices.ContainsFunc(s.Devices, func(d protocol.Device) bool { return d.Persistence != nil && !*d.Persistence })
}

// mustBeClosed reports whether a GPU has failed, or may get a reset or a MIG change, which an open session would block.
func mustBeClosed(d protocol.Device) bool {
	switch {
	case len(d.Failures) > 0,
		d.RecoveryAction != nil && *d.RecoveryAction != protocol.RecoverNothing,
		d.RemappedRows != nil && (d.RemappedRows.Pending || d.RemappedRows.Failed),
		d.RetirementPending != nil && *d.RetirementPending,
		d.RepairPending,
		d.ECC != nil && d.ECC.ChangePending,
		d.ECC != nil && d.ECC.Volatile != nil && *d.ECC.Volatile > 0,
		d.MIG != nil && d.MIG.Enabled != d.MIG.Pending,
		d.MIG != nil && len(d.MIG.Profiles) > 0: // nothing announces that MIG devices are about to be replaced
		return true
	}
	return false
}

// isOperatorManaged reports whether the GPU Operator manages the host. It unloads the driver and changes MIG without
// stopping other DaemonSets.
func (m *System) isOperatorManaged(library Library) bool {
	if _, err := m.host.Stat(operatorValidations); err == nil {
		return true
	}
	return m.hasOperatorDriver(library)
}

func (m *System) hasOperatorDriver(library Library) bool {
	mounted, _ := m.host.ReadDir(operatorDriverRoot) // most hosts have no such directory
	return len(mounted) > 0 || strings.Contains(library.Path, operatorDriverRoot+"/")
}

// isBeingReplaced reports whether the GPU Operator's driver has no running kernel module. NVML would try to load one.
func (m *System) isBeingReplaced(library Library) bool {
	state, err := m.Module("nvidia")
	return err == nil && state != ModuleLive && m.hasOperatorDriver(library)
}

// ExpectReset sets whether the result of a check asks for a GPU reset that NVML does not report as pending. While that
// is true of any check, the session is closed after each sample.
func (m *System) ExpectReset(check string, expected bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if expected {
		m.resetsExpected[check] = true
	} else {
		delete(m.resetsExpected, check)
	}
}
