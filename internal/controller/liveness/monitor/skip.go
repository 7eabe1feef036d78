package monitor

import (
	"time"

	"github.com/fettle-dev/fettle/internal/controller/liveness"
)

// addSkippedHeartbeats counts the renewals of an agent that a simulation has left out.
func (m *Monitor) addSkippedHeartbeats(a *agent) {
	if m.skipper == nil || !a.history.HeartbeatSeen {
		return
	}
	if last := m.skipper.LastHeartbeat(a.node); last.After(a.history.LastChange) {
		a.history = liveness.ResetTimer(a.history, last)
	}
}

// addSkippedEvaluations treats the evaluations that a simulation has left out as repetitions of the last one.
func (m *Monitor) addSkippedEvaluations(now time.Time) {
	if m.skipper == nil || !m.watchdog.verified() {
		return
	}
	m.watchdog.seen = now
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.coverage.continues {
		m.coverage.last = now
	}
}
