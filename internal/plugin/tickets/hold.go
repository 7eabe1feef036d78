package tickets

import (
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// PlannedHold has the dates of a visit.
type PlannedHold struct {
	Maintenance string    `json:"maintenance"`
	Reason      string    `json:"reason"`
	NotBefore   time.Time `json:"notBefore,omitzero"`
	EvictAfter  time.Time `json:"evictAfter,omitzero"`
}

// addPlannedHold also withdraws the command for a second hold.
func (t *Ticket) addPlannedHold(history []*fettlev1alpha1.Maintenance) {
	planned := fleet.Where(history, func(m *fettlev1alpha1.Maintenance) bool {
		hasDate := m.Spec.NotBefore != nil || m.Spec.EvictAfter != nil
		return hasDate && maintenance.Holds(m) && !m.Finished() && !maintenance.Acted(m)
	})
	if len(planned) == 0 {
		return
	}
	m := slices.MinFunc(planned, func(a, b *fettlev1alpha1.Maintenance) int {
		return maintenance.DueTime(a).Compare(maintenance.DueTime(b))
	})
	t.PlannedHold = &PlannedHold{m.Name, m.Spec.Reason, fleet.TimeOf(m.Spec.NotBefore), fleet.TimeOf(m.Spec.EvictAfter)}
	t.DrainCommand = ""
}

// Dates describes the dates, or returns "" if h is nil.
func (h *PlannedHold) Dates() string {
	if h == nil {
		return ""
	}
	at := func(event string, t time.Time) string {
		if t.IsZero() {
			return ""
		}
		return event + " " + t.UTC().Format("Mon ") + fleet.Timestamp(t)
	}
	return text.Join(", ", at("not before", h.NotBefore), at("jobs are evicted after", h.EvictAfter))
}
