package planner

import (
	"slices"
	"sort"
	"time"
)

// HandoverTime is how long a member that waits for jobs keeps its slot from idle nodes.
const HandoverTime = time.Hour

// Handover is the state of a member in passing its slot and its cordon to another node.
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

// nextHandover returns a node, or those of a rack, that must be released so that an idle one can start, or else a busy one whose turn
// has come. It sets d.Due.
func nextHandover(f Fleet, d *Decision) (nodes []int) {
	due := dueForHandover(&f, *d)
	if len(due) == 0 || d.admits(&f, anyMember) {
		return nil
	}
	if hasIdleMember(&f) {
		nodes = releaseUntil(f, due, func(trial *Fleet, d Decision) bool { return d.admitsIdleMember(trial) })
	}
	if len(nodes) > 0 {
		return nodes
	}
	admitsOther := func(trial *Fleet, after Decision) bool {
		return after.admitsRequest(trial) || after.admits(trial, func(m *Member) bool { return m.Handover != HandoverDue })
	}
	return releaseUntil(f, queueOf(&f, *d).turnsOver(&f, due, d), admitsOther)
}

// releaseUntil plans again without some of the members that are due, so that every limit and guard applies. It returns the nodes to
// release first for a plan that suffices. If several must go, as for a new batch, later passes return the others.
func releaseUntil(f Fleet, members []memberIndex, suffices func(*Fleet, Decision) bool) (nodes []int) {
	due := withRacks(&f, members)
	isEnough := func(last int) bool {
		trial := withoutAdmissions(f, slices.Concat(due[:last+1]...))
		return suffices(&trial, admitInTurn(trial))
	}
	if len(due) == 0 || !isEnough(len(due)-1) {
		return nil
	}
	for _, needed := range due[sort.Search(len(due)-1, isEnough)] {
		nodes = append(nodes, f.Rollouts[needed.rollout].Members[needed.member].Node)
	}
	return nodes
}

func anyMember(*Member) bool { return true }

func (d Decision) admitsRequest(f *Fleet) bool {
	for i, wait := range d.Requests {
		if r := &f.Requests[i]; !r.Active && !r.Kind.Urgent() && wait == (Wait{}) {
			return true
		}
	}
	return false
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

// dueForHandover returns the members that may be released. There are none during a handover, because its successor still waits.
func dueForHandover(f *Fleet, d Decision) (due []memberIndex) {
	for i := range f.Rollouts {
		for j := range f.Rollouts[i].Members {
			switch m := &f.Rollouts[i].Members[j]; m.Handover {
			case NoHandover:
			case HandingOver:
				return nil
			case HandoverDue:
				if _, decided := d.Parked[m.Node]; !decided && !f.Nodes[m.Node].OutOfService() {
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
		*m = Member{Node: m.Node, Compartment: m.Compartment, Busy: true, Handover: HandoverDue, LastTry: m.LastTry, MayFix: m.MayFix}
		n := &f.Nodes[m.Node]
		n.Unavailable = false
		n.OnlyCordoned = false
		n.Parking = Parking{}
	}
	return f
}
