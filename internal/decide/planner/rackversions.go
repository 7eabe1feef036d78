package planner

import (
	"slices"

	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// A rollout can leave a rack with two versions: it skips a node, or it stops halfway. The larger part of the rack then takes jobs, and
// the rest stays cordoned.

// isUpdated reports whether a member has the wanted versions, or is getting them.
func (m *Member) isUpdated() bool {
	return m.HasVersions || m.State == Complete || m.State == Working && m.Drained
}

// couldTakeJobs reports whether only the rollout and its rack can keep jobs off a member.
func (a *admitter) couldTakeJobs(m *Member) bool {
	n := &a.fleet.Nodes[m.Node]
	return m.State == Working && m.Drained || !n.OutOfService() && !n.Faulty
}

// blockedMajority names a member that is left behind, if most of a rack is although the starting members are updated. Otherwise it
// returns "".
func (a *admitter) blockedMajority(r *Rollout, w *rackWork, starting []int) string {
	var behind []string
	ahead := 0
	for _, i := range w.members {
		switch m := &r.Members[i]; {
		case !a.couldTakeJobs(m):
		case m.isUpdated(), m.State == Working, m.State == Failed && !m.Released, slices.Contains(starting, i):
			ahead++
		default:
			behind = append(behind, a.fleet.Nodes[m.Node].Name)
		}
	}
	if len(behind) <= ahead {
		return ""
	}
	return slices.Min(behind)
}

// rackVersions counts the members of a rack that could take jobs.
type rackVersions struct {
	updated, behind int
	// unknown is true if any member is, and interrupted if one is drained for the rollout.
	unknown, interrupted bool
	// blocked is true if the rack has a blockedMajority.
	blocked bool
}

func (a *admitter) countVersions(r *Rollout, w *rackWork) rackVersions {
	v := rackVersions{blocked: a.blockedMajority(r, w, nil) != ""}
	for _, i := range w.members {
		m := &r.Members[i]
		v.unknown = v.unknown || m.Unknown
		v.interrupted = v.interrupted || m.State == Working && m.Drained
		switch {
		case !a.couldTakeJobs(m):
		case m.isUpdated():
			v.updated++
		default:
			v.behind++
		}
	}
	return v
}

// isOdd reports whether a member has another version than most of its rack. wasOdd decides where the wanted version cannot.
func (v rackVersions) isOdd(m *Member, wasOdd bool) bool {
	switch {
	case v.unknown, v.updated == 0 && !m.isUpdated():
		return wasOdd
	case m.isUpdated():
		return v.behind > v.updated
	}
	return v.updated >= v.behind
}

// keepOneVersion keeps the odd nodes of each rack cordoned, and releases the parked ones that would become odd. It closes an open node
// if the rollout has its rack, or if all odd nodes together are at most half of the budget. There can be more when wholeRacks is new.
func (a *admitter) keepOneVersion(r *Rollout, d *Decision) {
	if !r.Disrupts || r.Disabled {
		return
	}
	versions := map[string]rackVersions{}
	oddRacks := 0.0
	for _, w := range a.racks.works {
		if w.kind != DisruptiveRollout || w.work != r.Name {
			continue
		}
		v := a.countVersions(r, w)
		versions[w.rack] = v
		if !v.interrupted && !v.unknown {
			oddRacks += float64(min(v.updated, v.behind)) / float64(max(a.fleet.Budget.RackSizes[w.rack], 1))
		}
	}
	areFew := 2*oddRacks <= float64(a.fleet.Budget.MaxRacks)
	reason := racks.OtherVersion(r.Name)
	for i := range r.Members {
		m := &r.Members[i]
		n := &a.fleet.Nodes[m.Node]
		v, inRack := versions[n.Rack]
		if !inRack || n.Ignored {
			continue
		}
		if v.blocked && m.State == Working && n.Parking.Yields && n.movesWithRack() && a.couldTakeJobs(m) {
			d.Parked[m.Node] = Wait{Reason: PlaceTaken}
			a.rackOfMember(r, m).releasing = true
		}
		wasOdd := n.RackCordon == reason
		if !v.isOdd(m, wasOdd) {
			continue
		}
		mayClose := (v.interrupted || areFew && a.couldTakeJobs(m)) && n.movesWithRack() && a.checkGuards(beforeClosing, candidate{Node: n, index: m.Node, kind: DisruptiveRollout}) == Wait{}
		if !d.RackCordons[m.Node].Closes {
			d.RackCordons[m.Node] = racks.Cordon{Reason: reason, Closes: wasOdd || mayClose}
		}
		if n.Unavailable && !m.isUpdated() && v.updated > 0 {
			a.racks.stragglers[m.Node] = true
		}
	}
}
