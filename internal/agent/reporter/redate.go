package reporter

import (
	"slices"
	"time"

	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/health"
)

// redatings has, by type, the conditions of the Node that changed before a step of the clock. A repair rule can count its wait from
// their transition time. An entry has no effect once the Node has another time, so a write can be repeated.
type redatings map[string]redating

type redating struct{ stored, right time.Time }

// after returns the redatings after a further step.
func (r redatings) after(step *health.ClockStep, existing []kubeclient.NodeCondition) redatings {
	next := redatings{}
	for i, c := range r.apply(existing) {
		stored := existing[i].LastTransitionTime.Time
		if right := step.Move(c.LastTransitionTime.Time); !right.Equal(stored) {
			next[c.Type] = redating{stored: stored, right: right}
		}
	}
	return next
}

// isDue reports whether a condition still has its wrong time.
func (r redatings) isDue(c kubeclient.NodeCondition) bool {
	entry, found := r[c.Type]
	return found && entry.stored.Equal(c.LastTransitionTime.Time)
}

// apply returns the conditions with their right times.
func (r redatings) apply(existing []kubeclient.NodeCondition) []kubeclient.NodeCondition {
	all := slices.Clone(existing)
	for i, c := range all {
		if r.isDue(c) {
			all[i].LastTransitionTime.Time = r[c.Type].right
		}
	}
	return all
}
