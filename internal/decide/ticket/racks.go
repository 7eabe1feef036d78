package ticket

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/reasons/builtin"
)

// Rack is the one ticket of the nodes of a rack whose incidents or deaths began together. Their reasons can differ, because a faulty
// switch has several symptoms.
type Rack struct {
	Name string
	// Since is when the first fault began.
	Since time.Time
	// Reasons and Nodes are sorted.
	Reasons, Nodes []string
}

// member is a node that can be in the ticket of its rack, with the fault that it may share.
type member struct {
	ticket *Ticket
	reason string
	began  time.Time
}

func (m member) onset() (node string, began time.Time) { return m.ticket.Node, m.began }

// joinRacks sets Rack and OnlyInRack.
func (f Fleet) joinRacks(all []Ticket) {
	type key struct {
		rack    string
		serving bool
	}
	byRack := map[key][]member{}
	for i := range all {
		t := &all[i]
		if t.Health.Node == nil {
			continue
		}
		if rack, m := racks.Of(t.Health.Node), f.asMember(t); rack != "" && m.ticket != nil && spread.CanBeIncident(m.reason) {
			byRack[key{rack, t.Serving}] = append(byRack[key{rack, t.Serving}], m)
		}
	}
	for at, members := range byRack {
		slices.SortFunc(members, func(a, b member) int { return a.began.Compare(b.began) })
		for _, b := range spread.Bursts(members, member.onset) {
			f.join(at.rack, members[b.First:b.End])
		}
	}
}

// asMember returns the zero value for a quarantined node that is in no incident.
func (f Fleet) asMember(t *Ticket) member {
	if t.Quarantine == nil {
		return member{t, t.Reason, cmp.Or(t.Incident.Since, t.Since)}
	}
	for _, m := range f.History[t.Node] {
		if incident := repair.IncidentOf(m); m.Quarantines() && !incident.Since.IsZero() {
			return member{t, ofQuarantine(m, t.Health).Reason, incident.Since}
		}
	}
	return member{}
}

func (f Fleet) join(name string, members []member) {
	rack := &Rack{Name: name, Since: members[0].began}
	reports := map[faults.Fault]int{}
	for _, m := range members {
		rack.Nodes = append(rack.Nodes, m.ticket.Node)
		rack.Reasons = append(rack.Reasons, m.reason)
		for _, c := range m.ticket.Health.Checks {
			reports[faults.Fault{Check: c.Check, Reason: c.Reason}]++
		}
	}
	slices.Sort(rack.Nodes)
	slices.Sort(rack.Reasons)
	rack.Reasons = slices.Compact(rack.Reasons)

	isOwnFault := func(c fettlev1alpha1.HostCheck) bool {
		shared := slices.Contains(rack.Reasons, c.Reason) || reports[faults.Fault{Check: c.Check, Reason: c.Reason}] >= spread.Few
		return builtin.ClassOf(c).OfHardware() && !shared
	}
	isOwnQuarantine := func(m *fettlev1alpha1.Maintenance) bool {
		return m.Quarantines() && repair.IncidentOf(m).Since.IsZero()
	}
	for _, m := range members {
		t := m.ticket
		t.Rack = rack
		t.OnlyInRack = !slices.ContainsFunc(t.Health.Checks, isOwnFault) && !slices.ContainsFunc(f.History[t.Node], isOwnQuarantine)
	}
}

// OnePerRack returns the tickets that a technician gets. Of those that a Rack replaces, only the first remains, and stands for it.
func OnePerRack(all []Ticket) (kept []Ticket) {
	seen := map[*Rack]bool{}
	for _, t := range all {
		if t.OnlyInRack {
			if seen[t.Rack] {
				continue
			}
			seen[t.Rack] = true
		}
		kept = append(kept, t)
	}
	return kept
}
