package capacity

import (
	"encoding/json"
	"time"
)

const (
	// CoverageAnnotation on the controller's watchdog Lease has the Coverage.
	CoverageAnnotation = "fettle.dev/outage-coverage"
	// MaxPause is the longest time without a leader that counts as a normal change of leaders.
	MaxPause = time.Minute
)

// Coverage states for which time the logs of all nodes are complete. Without it, a node without a log may also be one that no
// controller has observed. Later releases must be able to read it.
type Coverage struct {
	// From and Until bound the latest time in which a controller has recorded without a pause.
	From  time.Time `json:"from"`
	Until time.Time `json:"until"`
	// DeletedUntil is the end of the latest outage whose log was deleted with its Node.
	DeletedUntil time.Time `json:"deletedUntil,omitzero"`
}

// ReadCoverage returns the coverage in the annotations of the watchdog Lease. It is zero if that is absent or malformed.
func ReadCoverage(annotations map[string]string) (c Coverage) {
	if json.Unmarshal([]byte(annotations[CoverageAnnotation]), &c) != nil {
		return Coverage{}
	}
	return c
}

// Extend returns the annotation for a controller that records now.
func (c Coverage) Extend(deletedUntil, now time.Time) string {
	now = now.UTC().Truncate(time.Second)
	if now.Sub(c.Until) > MaxPause {
		c.From = now
	}
	c.Until = now
	if deletedUntil.After(c.DeletedUntil) {
		c.DeletedUntil = deletedUntil.UTC().Truncate(time.Second)
	}
	encoded, _ := json.Marshal(c) // a time that cannot be encoded resets the coverage
	return string(encoded)
}
