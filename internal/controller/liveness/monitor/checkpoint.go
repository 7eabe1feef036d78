package monitor

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
)

// If every leader started its timers from zero, a controller that restarts more often than the grace period would never
// detect a dead agent. The watchdog Lease therefore stores the timers of the few agents that missed a heartbeat, and
// the next leader continues from them.

// checkpointAnnotation holds the checkpoint on the watchdog Lease. It is absent once the fleet has been healthy for a
// while.
const checkpointAnnotation = "fettle.dev/silence-checkpoint"

// maxCheckpointAgents limits the agents in a checkpoint, which keeps it within 32 KiB. The longest silences take
// priority.
const maxCheckpointAgents = 256

const (
	// maxLeaderGap is the longest gap between two leaders that counts as a normal restart. A longer gap may hide an API
	// server outage.
	maxLeaderGap = time.Minute
	// blindRetention is how long the last blind time is passed between leaders. Every live reporter has reported again
	// by then.
	blindRetention = time.Hour
)

// checkpoint is the state that a leader stores for its successor.
type checkpoint struct {
	// Verdict and Reason are the computed fleet verdict. Calm is the elapsed part of its cooldown.
	Verdict breaker.Verdict `json:"verdict,omitempty"`
	Reason  string          `json:"reason,omitempty"`
	Calm    metav1.Duration `json:"calm,omitzero"`
	// Spent counts the agents that were marked within the window or are about to be.
	Spent []spentEntry `json:"spent,omitempty"`
	// Closed is the time since a leader lost the record of marked agents. It is set only within one window of that.
	Closed *metav1.Duration `json:"closed,omitempty"`
	// Blind is the time since a leader last could not observe Leases. It is unset if that never happened or was long
	// ago.
	Blind  *metav1.Duration `json:"blind,omitempty"`
	Agents []lateAgent      `json:"agents,omitempty"`
}

// spentEntry is the number of agents that were marked Age ago.
type spentEntry struct {
	Age      metav1.Duration `json:"age"`
	Silences int             `json:"silences"`
}

// lateAgent is an agent that missed a heartbeat and is not yet published as silent.
type lateAgent struct {
	Host string `json:"host"` // UID
	// Digest is a hash of the Lease's progress, which lets the next leader detect a renewal. Agents write their own
	// Leases, so the fixed size keeps one agent from using up the checkpoint.
	Digest string `json:"said,omitempty"`
	// Stale is how long the leaders have seen no progress.
	Stale metav1.Duration `json:"stale"`
}

// digest returns a short hash of a Lease's progress, or "" if there is no Lease.
func digest(p liveness.Progress) string {
	if p == (liveness.Progress{}) {
		return ""
	}
	sum := sha256.Sum256([]byte(p.RenewTime + "\x00" + p.Holder))
	return base64.RawURLEncoding.EncodeToString(sum[:12])
}

// buildCheckpoint returns the state for the next leader. It omits the agent timers while the controller is Blind,
// because they are meaningless then.
func (m *Monitor) buildCheckpoint(policy breaker.Policy, now time.Time) checkpoint {
	var c checkpoint
	if !m.state.Computed.AllowsMarking() {
		c.Verdict, c.Reason, c.Calm.Duration = m.state.Computed, m.state.Reason, m.state.CooldownElapsed(now).Truncate(time.Millisecond)
	}
	window := policy.Limits.Window
	for _, of := range m.state.Spent(now, window) {
		c.Spent = append(c.Spent, spentEntry{metav1.Duration{Duration: of.Age}, of.Silences})
	}
	if age, closed := m.state.Closed(now, window); closed {
		c.Closed = &metav1.Duration{Duration: age.Truncate(time.Millisecond)}
	}
	if age := now.Sub(m.LastBlind()); age < blindRetention {
		c.Blind = &metav1.Duration{Duration: age.Truncate(time.Millisecond)}
	}
	if m.state.Computed == breaker.Blind {
		return c
	}
	for a := range m.agenda.dueAt(now) {
		// Skip agents in planned downtime: the next leader may evaluate them before it knows about the downtime.
		if !a.expected() && !a.unrecorded || !a.missedHeartbeat(now, m.Limits) || m.inPlannedDowntime(a, now) {
			continue
		}
		c.Agents = append(c.Agents, lateAgent{
			Host: a.hostUID, Digest: digest(a.progress),
			Stale: metav1.Duration{Duration: a.unchangedFor(now).Truncate(time.Millisecond)},
		})
	}
	if now.Sub(m.watchdog.startedAt) <= m.Limits.StartupGrace { // keep inherited agents that were not seen yet; after the startup grace period they count as deleted
		c.Agents = slices.AppendSeq(c.Agents, maps.Values(m.resumed))
	}
	slices.SortFunc(c.Agents, func(a, b lateAgent) int {
		return cmp.Or(cmp.Compare(b.Stale.Duration, a.Stale.Duration), cmp.Compare(a.Host, b.Host))
	})
	if len(c.Agents) > maxCheckpointAgents {
		c.Agents = c.Agents[:maxCheckpointAgents]
	}
	return c
}

// encode returns the annotation value, or "" for an empty checkpoint.
func (c checkpoint) encode() (string, error) {
	if c.Verdict == "" && len(c.Spent) == 0 && c.Closed == nil && c.Blind == nil && len(c.Agents) == 0 {
		return "", nil
	}
	encoded, err := json.Marshal(c)
	return string(encoded), err
}

// takeOver resumes from the previous leader's checkpoint. If the checkpoint cannot be read, all timers restart and no
// agent is marked for one window, which is slower but safe.
func (m *Monitor) takeOver(ctx context.Context) {
	saved, lease, err := m.readCheckpoint(ctx)
	now := time.Now()
	var renewed *metav1.MicroTime
	if lease != nil {
		renewed = lease.Spec.RenewTime
	}
	if m.LastUnreachable != nil {
		m.recordBlind(m.LastUnreachable())
	}
	if saved.Blind != nil {
		m.recordBlind(now.Add(-saved.Blind.Duration))
	}
	// This compares the clocks of two controllers. If they differ, reporters only get extra time once.
	if err != nil || renewed != nil && now.Sub(renewed.Time).Abs() > maxLeaderGap {
		m.recordBlind(now)
	}
	if err != nil {
		m.Log.Error(err, "failed to read liveness checkpoint, pausing marking for one window")
		m.state = m.state.Close(now)
		m.setCoverage(lostCoverage(now))
		return
	}
	m.setCoverage(resumeCoverage(lease, now))
	if saved.Verdict != "" || len(saved.Spent) > 0 {
		before := make([]breaker.Spent, 0, len(saved.Spent))
		for _, of := range saved.Spent {
			before = append(before, breaker.Spent{Age: of.Age.Duration, Silences: of.Silences})
		}
		m.state = breaker.Resume(saved.Verdict, saved.Reason, saved.Calm.Duration, before, now)
	}
	if saved.Closed != nil {
		m.state = m.state.Close(now.Add(-saved.Closed.Duration))
	}
	m.resumed = make(map[string]lateAgent, len(saved.Agents))
	for _, l := range saved.Agents {
		m.resumed[l.Host] = l
	}
}

// recordBlind records that the controller could not observe the cluster until the given time.
func (m *Monitor) recordBlind(until time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if until.After(m.lastBlind) {
		m.lastBlind = until
	}
}

// readCheckpoint returns the previous leader's checkpoint and the watchdog Lease. The Lease is
// nil if there was no previous leader.
func (m *Monitor) readCheckpoint(ctx context.Context) (c checkpoint, _ *coordinationv1.Lease, _ error) {
	lease, err := m.readLive(ctx, fettlev1alpha1.CanaryLease)
	if err != nil {
		return c, nil, fmt.Errorf("read lease %s: %w", fettlev1alpha1.CanaryLease, err)
	}
	if lease == nil {
		return c, nil, nil
	}
	if text := lease.Annotations[checkpointAnnotation]; text != "" {
		if err := json.Unmarshal([]byte(text), &c); err != nil {
			return checkpoint{}, nil, fmt.Errorf("read annotation %s of lease %s: %w", checkpointAnnotation, fettlev1alpha1.CanaryLease, err)
		}
	}
	return c, lease, nil
}
