package ticket

import (
	"cmp"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/spread"
	"github.com/fettle-dev/fettle/internal/decide/storms"
)

// Group names the tickets that belong in one notification: those of a Rack, of a storm, of an incident, of a lost feed, or of the
// nodes that died in one clock hour. Any other ticket has the name of its node.
func (t Ticket) Group() string {
	at := func(name string, since time.Time) string { return name + "@" + since.UTC().Format(time.RFC3339) }
	switch {
	case t.OnlyInRack:
		return at(t.Rack.Name, t.Rack.Since)
	case t.Dead:
		return at(ReasonDead, t.Since.Truncate(time.Hour))
	case t.Serving && isOfPower(t.Reason) && !t.shared.IsZero():
		return at("Power", t.shared)
	case !t.shared.IsZero():
		return at(t.fault.Reason, t.shared)
	case t.InIncident():
		return at(t.Incident.Reason, t.Incident.Since)
	}
	return t.Node
}

// joinShared sets Ticket.shared. It reads the faults of all nodes, because the first tickets must have the group of the later ones.
func (f Fleet) joinShared(all []Ticket, health map[string]faults.Health, now time.Time) {
	byFault := map[faults.Fault][]*Ticket{}
	for i := range all {
		if t := &all[i]; t.fault.Check != "" {
			byFault[t.fault.Fault] = append(byFault[t.fault.Fault], t)
		}
	}
	if len(byFault) == 0 {
		return
	}
	fleet := storms.Fleet{
		Now:     now,
		Host:    func(node string) *fettlev1alpha1.Host { return health[node].Host },
		History: func(node string) []*fettlev1alpha1.Maintenance { return f.History[node] },
	}
	for i := range f.Nodes {
		fleet.Nodes = append(fleet.Nodes, &f.Nodes[i])
	}
	for fault, tickets := range byFault {
		onsets := onsetsOf(fault, health)
		joinIncidents(tickets, onsets)
		var starts []spread.Start
		for _, o := range onsets {
			starts = append(starts, storms.StartOf(health[o.node], faults.Onset{Fault: fault, Since: o.began}))
		}
		if storms.OfDevicePlugin(fleet, fault, starts) {
			share(tickets, onsets[0].began)
		}
	}
	for _, storm := range storms.Find(fleet) {
		share(slices.DeleteFunc(slices.Clone(byFault[storm.Fault]), func(t *Ticket) bool { return !t.isInPool(storm.GPUPool) }), storm.First())
	}
}

func (t *Ticket) isInPool(gpus bool) bool {
	return t.Health.Node != nil && spread.InGPUPool(t.Health.Node, t.Health.Host) == gpus
}

// onset is the beginning of a fault on a node.
type onset struct {
	node  string
	began time.Time
}

// onsetsOf returns the nodes that report a fault, the first one first. It is empty for a fault that cannot be an incident.
func onsetsOf(fault faults.Fault, health map[string]faults.Health) (all []onset) {
	if !spread.CanBeIncident(fault.Reason) {
		return nil
	}
	for node, h := range health {
		for _, c := range h.Checks {
			if c.Check == fault.Check && c.Reason == fault.Reason {
				all = append(all, onset{node, c.Since.Time})
			}
		}
	}
	slices.SortFunc(all, func(a, b onset) int { return a.began.Compare(b.began) })
	return all
}

// joinIncidents finds the incidents that no repair has marked, as in a dry run.
func joinIncidents(tickets []*Ticket, onsets []onset) {
	for _, b := range spread.Bursts(onsets, func(o onset) (string, time.Time) { return o.node, o.began }) {
		first, last := onsets[b.First].began, onsets[b.End-1].began
		share(slices.DeleteFunc(slices.Clone(tickets), func(t *Ticket) bool { return t.fault.Since.Before(first) || t.fault.Since.After(last) }), first)
	}
}

// share gives tickets one group. Its time must not change when the first node recovers, so it is that of a marked incident, or else
// the hour in which the first fault began.
func share(tickets []*Ticket, first time.Time) {
	var marked time.Time
	for _, t := range tickets {
		if t.InIncident() && (marked.IsZero() || t.Incident.Since.Before(marked)) {
			marked = t.Incident.Since
		}
	}
	for _, t := range tickets {
		t.shared = cmp.Or(marked, first.Truncate(time.Hour))
	}
}

// isOfPower reports whether a lost feed can have a reason. Some BMCs report only the redundancy.
func isOfPower(reason string) bool {
	return reason == "PowerInputLost" || reason == "PowerRedundancyLost"
}

// joinPower gives one group to the nodes that lose power together. Two are enough, because a rack may hold no more.
func joinPower(all []Ticket, health map[string]faults.Health) {
	isMember := func(t Ticket) bool { return t.Serving && isOfPower(t.Reason) }
	if !slices.ContainsFunc(all, isMember) {
		return
	}
	var onsets []time.Time
	for _, h := range health {
		visits := NeedingVisit(h)
		if at := slices.IndexFunc(visits, func(c fettlev1alpha1.HostCheck) bool { return isOfPower(c.Reason) }); at >= 0 {
			onsets = append(onsets, visits[at].Since.Time)
		}
	}
	for i := range all {
		if t := &all[i]; isMember(*t) {
			near := slices.DeleteFunc(slices.Clone(onsets), func(other time.Time) bool { return other.Sub(t.Since).Abs() > spread.SameTime })
			if len(near) > 1 {
				t.shared = slices.MinFunc(near, time.Time.Compare).Truncate(time.Hour)
			}
		}
	}
}
