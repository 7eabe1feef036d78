package planner

import (
	"slices"
	"sort"
	"time"
)

// HandoverTime is how long a member that waits for jobs keeps its slot from idle nodes.
const HandoverTime = time.Hour

// Handover is the state of a member in passing its slot and its cordon to an idle node.
type Handover uint8

const (
	// NoHandover means that the member keeps what it has.
	NoHandover Handover = iota
	// HandoverDue means that the member has waited for HandoverTime.
	HandoverDue
	// HandingOver means that the member has lost its admission, and not yet its cordon.
	HandingOver
)

// memberIndex is a position in Fleet.Rollouts and in its Members.
type memberIndex struct{ rollout, member int }

// nextHandover returns a node, or those of a rack, that must be released so that an idle one can start. It plans again without the members that are
// due, so that every limit and guard applies. If several must go, as for a new batch, later passes return the others.
func nextHandover(f Fleet, d Decision) (nodes []int) {
	due := withRacks(&f, dueForHandover(&f, d))
	suffices := func(last int) bool {
		trial := withoutAdmissions(f, slices.Concat(due[:last+1]...))
		return admitIdleFirst(trial).admitsIdleMember(&trial)
	}
	if len(due) == 0 || !hasIdleMember(&f) || d.admitsIdleMember(&f) || !suffices(len(due)-1) {
		return nil
	}
	for _, needed := range due[sort.Search(len(due)-1, suffices)] {
		nodes = append(nodes, f.Rollouts[needed.rollout].Members[needed.member].Node)
	}
	return nodes
}

// withRacks returns what is released together with each member. It leaves out a rack in which a node has started.
func withRacks(f *Fleet, members []memberIndex) (units [][]memberIndex) {
	seen := map[memberIndex]bool{}
	for _, at := range members {
		all := f.Rollouts[at.rollout].Members
		node := &f.Nodes[all[at.member].Node]
		if !node.movesWithRack() {
			units = append(units, []memberIndex{at})
			continue
		}
		if seen[at] {
			continue
		}
		var unit []memberIndex
		yields := true
		for i := range all {
			if n := &f.Nodes[all[i].Node]; all[i].State == Working && n.Rack == node.Rack && n.movesWithRack() {
				unit = append(unit, memberIndex{at.rollout, i})
				seen[memberIndex{at.rollout, i}] = true
				yields = yields && n.Parking.Yields
			}
		}
		if yields {
			units = append(units, unit)
		}
	}
	return units
}

// hasIdleMember spares most passes the second plan.
func hasIdleMember(f *Fleet) bool {
	return slices.ContainsFunc(f.Rollouts, func(r Rollout) bool {
		return r.Disrupts && slices.ContainsFunc(r.Members, func(m Member) bool { return m.State == Idle && !m.Busy && m.Unable == Wait{} })
	})
}

// dueForHandover returns the members that may be released. There are none during a handover, because its idle node still waits.
func dueForHandover(f *Fleet, d Decision) (due []memberIndex) {
	for i := range f.Rollouts {
		for j := range f.Rollouts[i].Members {
			switch m := &f.Rollouts[i].Members[j]; m.Handover {
			case NoHandover:
			case HandingOver:
				return nil
			case HandoverDue:
				if _, decided := d.Parked[m.Node]; !decided && !f.Nodes[m.Node].OutOfService() && !f.Nodes[m.Node].AwaitsRepair {
					due = append(due, memberIndex{i, j})
				}
			}
		}
	}
	return due
}

// withoutAdmissions returns a copy of the fleet in which some members are back in service and in the queue.
func withoutAdmissions(f Fleet, members []memberIndex) Fleet {
	f.Nodes = slices.Clone(f.Nodes)
	f.Rollouts = slices.Clone(f.Rollouts)
	for i := range f.Rollouts {
		f.Rollouts[i].Members = slices.Clone(f.Rollouts[i].Members)
	}
	for _, at := range members {
		m := &f.Rollouts[at.rollout].Members[at.member]
		*m = Member{Node: m.Node, Compartment: m.Compartment, Busy: true}
		n := &f.Nodes[m.Node]
		n.Unavailable = false
		n.OnlyCordoned = false
		n.Parking = Parking{}
	}
	return f
}
