package tickets

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
	"github.com/fettle-dev/fettle/internal/text"
)

// Hold is why a person has taken a node out of service.
type Hold struct {
	Maintenance string    `json:"maintenance"`
	Reason      string    `json:"reason"`
	Since       time.Time `json:"since"`
}

// hasTakenNode reports whether a Maintenance is a hold that has cordoned its node, and has not been released.
func hasTakenNode(m *fettlev1alpha1.Maintenance) bool {
	return maintenance.KeepsNodeOnHold(m) || maintenance.WaitsClosed(m) && maintenance.Holds(m)
}

// addHold also withdraws the command for a second hold.
func (t *Ticket) addHold(history []*fettlev1alpha1.Maintenance) {
	at := slices.IndexFunc(history, hasTakenNode)
	if at < 0 {
		return
	}
	m := history[at]
	t.Hold = &Hold{m.Name, m.Spec.Reason, fleet.TimeOf(cmp.Or(m.Status.CloseTime, m.Status.StartTime))}
	t.DrainCommand = ""
	if t.ID == "" { // the technician may have switched the node off
		t.Tasks = slices.DeleteFunc(t.Tasks, func(task Task) bool { return task.Reason == string(fleet.NotReady) })
	}
	if maintenance.IsOnHold(m) {
		t.WaitsFor = cmp.Or(t.WaitsFor, awaitsTechnician)
	}
	t.WaitsFor = cmp.Or(t.WaitsFor, awaitsPods)
}

// heldNodes returns the nodes that a hold has taken, and that are not listed yet.
func heldNodes(o *fleet.Objects, listed map[string]bool) (names []string) {
	held := map[string]bool{}
	for i := range o.Maintenances {
		if m := &o.Maintenances[i]; hasTakenNode(m) {
			held[m.Spec.NodeName] = true
		}
	}
	for i := range o.Nodes {
		if node := o.Nodes[i].Name; held[node] && !listed[node] {
			names = append(names, node)
		}
	}
	return names
}

// ticketsOfHolds returns the tickets of the heldNodes, the longest wait first.
func ticketsOfHolds(o *fleet.Objects, listed map[string]bool, hints advice.Hints) (held []Ticket) {
	for _, node := range heldNodes(o, listed) {
		held = append(held, Of(o, node, "", hints))
	}
	held = slices.DeleteFunc(held, func(t Ticket) bool { return t.Hold == nil }) // the ticket is about an earlier Node
	slices.SortStableFunc(held, func(a, b Ticket) int { return a.Hold.Since.Compare(b.Hold.Since) })
	return held
}

// Describe returns the reason, or "" if h is nil.
func (h *Hold) Describe() string {
	if h == nil {
		return ""
	}
	return h.Reason
}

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

// Describe returns the reason and the dates, or "" if h is nil.
func (h *PlannedHold) Describe() string {
	if h == nil {
		return ""
	}
	return h.Reason + "; " + h.Dates()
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
