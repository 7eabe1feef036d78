package health

import (
	"slices"
	"time"
)

// ForgetReplaced ends the latch or MinHold of each check whose subjects have all been replaced, so that new runs decide. Like
// a reboot by Fettle, a new part also discards all flapping history.
func (e *Engine) ForgetReplaced(isReplaced func(subject string) bool, at time.Time) {
	for i := range e.trackers {
		s := &e.trackers[i]
		subjects := s.reported.Subjects.List()
		onlyReplaced := len(subjects) > 0 && len(slices.DeleteFunc(subjects, isReplaced)) == 0
		if onlyReplaced && s.pinned(&e.checks[i], at) {
			s.latched = false
			s.latch = Latch{}
			s.worsened = time.Time{}
			s.clearFlapping()
			s.reset(&e.checks[i], at)
		}
	}
	e.ExpectRecovery(true, at)
}
