package gpu

import (
	"time"

	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/internal/host/nvidia/protocol"
	"github.com/fettle-dev/fettle/internal/probes"
)

// isDisconnected reports whether a GPU is not connected to the NVSwitches. In shared NVSwitch mode, that is normal for a
// GPU that is idle, or alone in its partition.
func isDisconnected(d protocol.Device) bool { return isRegistering(d) || activeLinks(d) == 0 }

// evaluateShared evaluates the GPUs that a partition connects in shared NVSwitch mode.
func (e *nvlinkEvaluator) evaluateShared(devices []protocol.Device, now time.Time) health.Result {
	var connected []protocol.Device
	for _, d := range devices {
		if isDisconnected(d) {
			e.forgetCounters(d.PCI)
			continue
		}
		connected = append(connected, d)
	}
	if len(connected) == 0 {
		return probes.OK("the NVSwitches are in shared mode, and no partition uses NVLinks")
	}
	return e.evaluate(connected, true, now)
}
