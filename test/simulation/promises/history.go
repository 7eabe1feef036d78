package promises

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// MaxWatchDelay is the longest delay of a watch that the promises allow for.
	MaxWatchDelay = 5 * time.Second
	// lag is how long a change may take to have an effect: it passes the watches of the controller and of an agent, and a write
	// may have to be repeated.
	lag = 4 * MaxWatchDelay
	// reconnectTime is the longest backoff of an informer after an outage.
	reconnectTime = time.Minute
)

// history has all states so far, oldest first, and the facts that follow from the events between them.
type history struct {
	states          []*state
	repairs         *repairLog
	openGates       openGates
	rolloutFailures rolloutFailures
	harm            *harmLog
	foreignCordons  foreignCordons
	// onsets has the beginnings of all faults so far, oldest first.
	onsets   []onset
	episodes []*episode
	// cordonedByOthers has the nodes that anyone but Fettle has ever cordoned.
	cordonedByOthers sets.Set[string]
}

func newHistory() history {
	return history{
		states: []*state{{at: time.Now()}}, repairs: newRepairLog(), openGates: openGates{}, rolloutFailures: rolloutFailures{},
		harm: &harmLog{resumed: map[cause]time.Time{}}, foreignCordons: foreignCordons{}, cordonedByOthers: sets.New[string](),
	}
}

// record updates the facts before the promises see an event.
func (h *history) record(e event) {
	h.repairs.record(h, e)
	h.openGates.record(h, e)
	h.rolloutFailures.record(h, e)
	h.harm.record(h, e)
	h.foreignCordons.record(h, e)
	h.recordEpisodes(e)
}

func (h *history) addOnset(o onset) {
	h.onsets = append(h.onsets, o)
	if BuiltInChecks[o.fault] != "" {
		h.episodes = append(h.episodes, &episode{onset: o})
	}
}

func (h *history) now() *state { return h.states[len(h.states)-1] }

func (h *history) add(s *state) {
	s.at = time.Now()
	h.states = append(h.states, s)
}

// always reports whether something has been true from a time until now.
func (h *history) always(since time.Time, holds func(*state) bool) bool {
	for _, s := range slices.Backward(h.states) {
		if !holds(s) {
			return false
		}
		if s.at.Before(since) {
			break
		}
	}
	return true
}

// ever reports whether something was true at any moment from a time until now.
func (h *history) ever(since time.Time, holds func(*state) bool) bool {
	return !h.always(since, func(s *state) bool { return !holds(s) })
}

// horizon returns the time until which Fettle must know of all changes.
func (h *history) horizon() time.Time {
	connected := time.Now()
	for _, s := range slices.Backward(h.states) {
		if s.Outage {
			connected = s.at
		}
		if s.at.Before(connected.Add(-reconnectTime - lag)) {
			break
		}
	}
	return connected.Add(-lag)
}

// surely reports whether something is true in every state that Fettle may take for the present one.
func (h *history) surely(holds func(*state) bool) bool { return h.always(h.horizon(), holds) }

// possibly reports whether something is true in any state that Fettle may take for the present one.
func (h *history) possibly(holds func(*state) bool) bool { return h.ever(h.horizon(), holds) }

// lasted reports whether something has been true for a duration without an outage.
func (h *history) lasted(d time.Duration, holds func(*state) bool) bool {
	return h.always(time.Now().Add(-d), func(s *state) bool { return !s.Outage && !s.AgentsSilent && !s.LeasesForbidden && holds(s) })
}

// unobserved returns how much time since a moment the controller must leave out of its timeouts. It may take a while to notice an
// outage, and need not record a short one.
func (h *history) unobserved(since time.Time) (sum time.Duration) {
	const unnoticed = 3 * time.Minute
	var outage time.Duration
	end := time.Now()
	for _, s := range slices.Backward(h.states) {
		if s.Outage {
			outage += end.Sub(s.at) - max(since.Sub(s.at), 0)
		}
		if !s.Outage || s.at.Before(since) {
			sum += max(outage-unnoticed, 0)
			outage = 0
		}
		if s.at.Before(since) {
			break
		}
		end = s.at
	}
	return sum
}
