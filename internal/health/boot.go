package health

import "time"

// Boot identifies the host boot in which an Engine runs.
type Boot struct {
	// ID is unique for each boot.
	ID string
	// Age is the time since the boot, measured by a monotonic clock that advances with the times passed to the Engine.
	// Zero means unknown.
	Age time.Duration
}

// boot is a Boot with a fixed start time instead of an age.
type boot struct {
	id string
	// startedAt is the boot time on the engine's clock, or zero if unknown.
	startedAt time.Time
	// wallStart is the boot time on the wall clock that the engine's times refer to. It has no monotonic reading.
	wallStart time.Time
}

func bootAt(b Boot, at time.Time) boot {
	if b.Age == 0 {
		return boot{id: b.ID}
	}
	return boot{id: b.ID, startedAt: at.Add(-b.Age), wallStart: wallTime(at.Add(-b.Age))}
}

// ageAt returns the age of the boot at t, or zero if it is unknown.
func (b boot) ageAt(t time.Time) time.Duration {
	if b.startedAt.IsZero() || t.IsZero() {
		return 0
	}
	return t.Sub(b.startedAt).Truncate(time.Millisecond)
}
