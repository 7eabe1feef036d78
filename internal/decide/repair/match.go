package repair

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// match counts the selected nodes and those that each rule matches. It returns the nodes that need a repair, sorted by name.
func (e *evaluation) match() (faulty []faultyNode) {
	readsConditions := slices.ContainsFunc(e.policy.Spec.Rules, func(r fettlev1alpha1.RepairRule) bool {
		return slices.ContainsFunc(r.When, func(m fettlev1alpha1.FaultMatch) bool { return m.Condition != "" })
	})
	e.withOpenWork = sets.New[string]()
	for i := range e.Nodes {
		n := &e.Nodes[i]
		if n.Node.DeletionTimestamp != nil {
			continue
		}
		e.countInPool(n)
		if slices.ContainsFunc(e.History[n.Node.Name], isOpen) {
			e.withOpenWork.Insert(n.Node.Name)
		}
		if n.Node.Annotations[taints.TaintedForAnnotation] != "" {
			e.tainted = append(e.tainted, n)
		}
		if !e.selects(n.Node) {
			e.addBystander(n)
			continue
		}
		e.Status.Nodes++
		mayMatch := readsConditions || len(n.Checks) > 0 || e.withOpenWork.Has(n.Node.Name)
		if !mayMatch {
			continue
		}
		e.markFaultsDuringWork(n)
		if open := e.matchNode(n); open.faults != nil {
			faulty = append(faulty, open)
		}
	}
	slices.SortFunc(faulty, func(a, b faultyNode) int { return cmp.Compare(a.Node.Node.Name, b.Node.Node.Name) })
	return faulty
}

// matchNode counts and indexes the faults of a node. The result has no faults if all of them are in repair.
func (e *evaluation) matchNode(n *Node) faultyNode {
	rules := e.policy.Spec.Rules
	var matches, duringWork []*faults.Match
	free := false
	for r := range rules {
		busy := e.busyWith(n, &rules[r])
		var found []faults.Match
		into := &matches
		if n.InRollout || e.isOtherWork(busy, &rules[r]) {
			found = e.matchDuringWork(n, r)
			into = &duringWork
		} else {
			found = e.matchBesideService(n, &rules[r])
		}
		if !isPlanned(&rules[r]) {
			e.addOccurrences(n, r, found)
		}
		if len(found) == 0 {
			continue
		}
		e.addHardwareFaults(n, r, found)
		if *into == nil {
			*into = make([]*faults.Match, len(rules))
		}
		(*into)[r] = &found[0]
		e.countFaulty(n.Node.Name, &e.Status.Rules[r].RepairCounts)
		free = free || busy == nil
	}
	if matches != nil || duringWork != nil {
		e.countFaulty(n.Node.Name, &e.Status.RepairCounts)
	}
	switch {
	case duringWork != nil:
		return faultyNode{n, duringWork, e.mayEraseFault(n)}
	case free:
		return faultyNode{n, matches, false}
	}
	return faultyNode{}
}

// isOtherWork reports whether the result of busyWith is anything but the rule's own running repair.
func (e *evaluation) isOtherWork(busy *fettlev1alpha1.Maintenance, rule *fettlev1alpha1.RepairRule) bool {
	if busy == nil {
		return false
	}
	return busy.Quarantines() || !e.isRepairOf(busy, rule)
}

// matchBesideService returns the faults of a rule, apart from one whose jobs the repair of another rule lets finish.
func (e *evaluation) matchBesideService(n *Node, rule *fettlev1alpha1.RepairRule) []faults.Match {
	if rule.FinishJobs {
		return n.Matches(rule.When)
	}
	health := n.Health
	for _, m := range e.History[n.Node.Name] {
		if maintenance.FinishesJobs(m) && (e.hasNode(m) || maintenance.WaitsClosed(m)) {
			health = health.Without(m.Spec.Repair.When)
		}
	}
	return health.Matches(rule.When)
}

// busyWith returns the Maintenance that keeps a rule off a node, or nil.
func (e *evaluation) busyWith(n *Node, rule *fettlev1alpha1.RepairRule) *fettlev1alpha1.Maintenance {
	for _, m := range e.History[n.Node.Name] {
		if e.hasNode(m) && !maintenance.GivesWay(m, rankOf(rule)) {
			return m
		}
	}
	return nil
}
