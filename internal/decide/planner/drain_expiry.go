package planner

// Expired reports whether the drain has a timeout and has reached it.
func (d *DrainInput) Expired() bool {
	return d.Timeout > 0 && d.drainElapsed() >= d.Timeout
}
