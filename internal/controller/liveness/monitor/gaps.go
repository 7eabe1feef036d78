package monitor

import (
	"encoding/json"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"

	"github.com/fettle-dev/fettle/internal/decide/observed"
)

// gapsAnnotation on the watchdog Lease has the times during which no leader could observe the fleet.
const gapsAnnotation = "fettle.dev/unobserved"

const (
	// minGap is the longest time between two observations that is no gap.
	minGap = 3 * maxEvaluationInterval
	// reconnectTime extends a gap, because agents and kubelets retry with a backoff. A shorter gap is only doubled.
	reconnectTime = time.Minute
	// openGapPoll is how far a gap that has not ended reaches into the future, and so how often a timeout is checked during it.
	openGapPoll = 5 * time.Second
)

// coverage is the record of when the fleet was observed. An outage, a fleet that is Suspended or Blind, a stalled process and the
// time without a leader all have the same effect on it: an observation is missing.
type coverage struct {
	gaps observed.Gaps
	// last is the time of the latest observation.
	last time.Time
	// continues is true if that observation lasts until the next evaluation, because a simulation skips those in between.
	continues bool
}

// resumeCoverage continues the record of the previous leader, whose watchdog Lease is nil if there was none.
func resumeCoverage(lease *coordinationv1.Lease, now time.Time) coverage {
	c := coverage{last: now}
	if lease == nil {
		return c
	}
	if renewed := lease.Spec.RenewTime; renewed != nil && renewed.Time.Before(now) {
		c.last = renewed.Time
	}
	var stored observed.Gaps
	if text := lease.Annotations[gapsAnnotation]; text != "" && json.Unmarshal([]byte(text), &stored) != nil {
		return lostCoverage(now)
	}
	for _, gap := range stored {
		if limit := now.Add(reconnectTime); gap.To.After(limit) { // the previous leader's clock was ahead
			gap.To = limit
		}
		if gap.From.Before(now) && gap.From.Before(gap.To) {
			c.gaps = c.gaps.With(gap.From, gap.To)
		}
	}
	return c
}

// lostCoverage replaces a record that cannot be read. All timeouts start again.
func lostCoverage(now time.Time) coverage { return coverage{gaps: observed.Everything(now), last: now} }

// observe records that the fleet can be observed now.
func (c *coverage) observe(now time.Time) {
	if missed := now.Sub(c.last); missed > minGap {
		c.gaps = c.gaps.With(c.last, now)
		length := now.Sub(c.gaps[len(c.gaps)-1].From)
		c.gaps = c.gaps.With(c.last, now.Add(min(length, reconnectTime)))
	}
	c.last = now
}

// at returns the gaps, including one that has not ended.
func (c *coverage) at(now time.Time) observed.Gaps {
	if c.continues || now.Sub(c.last) <= minGap {
		return c.gaps
	}
	return c.gaps.With(c.last, now.Add(openGapPoll))
}

// Unobserved returns the times during which this leader or an earlier one could not observe the fleet. Until TookOver is closed,
// that is all time.
func (m *Monitor) Unobserved() observed.Gaps {
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.coverage.at(time.Now())
}

func (m *Monitor) setCoverage(c coverage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.coverage = c
}

// storeGaps sets the annotation of the watchdog Lease.
func (m *Monitor) storeGaps(lease *coordinationv1.Lease) error {
	gaps := m.Unobserved()
	if len(gaps) == 0 {
		delete(lease.Annotations, gapsAnnotation)
		return nil
	}
	encoded, err := json.Marshal(gaps)
	lease.Annotations[gapsAnnotation] = string(encoded)
	return err
}
