package repair

import (
	"fmt"
	"slices"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/harm"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// outOfService counts the nodes that repairs have taken.
type outOfService struct {
	// lasting counts the nodes that will not return by themselves, and active those in repair.
	lasting, active int
	// byRule counts the lasting ones of the policy's own rules since its last resume.
	byRule map[string]int
}

// countOutOfService counts the selected nodes, whichever policy has taken them, and the nodes that this policy has lost.
func (e *evaluation) countOutOfService() outOfService {
	out := outOfService{byRule: map[string]int{}}
	resumed := &e.earlier.Resumed
	for _, history := range e.selectedHistories {
		quarantined := slices.IndexFunc(history, isQuarantinedRepair)
		switch {
		case quarantined >= 0:
			out.lasting++
			if m := history[quarantined]; e.owns(m) && resumed.Before(m.Status.EndTime) {
				out.byRule[m.Spec.Repair.Rule]++
			}
		case e.isOut(history):
			out.active++
		}
	}
	for _, m := range e.ended {
		deleted := lossTime(m)
		if ends := deleted.Add(deletedNodesCount); ends.After(e.Now) && deleted.After(resumed.Time) {
			e.dueAt(ends)
			out.lasting++
			out.byRule[m.Spec.Repair.Rule]++
		}
	}
	return out
}

// isOut reports whether a repair has the node with this history.
func (f Fleet) isOut(history []*fettlev1alpha1.Maintenance) bool {
	return slices.ContainsFunc(history, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair != nil && f.hasNode(m) })
}

// lossTime returns when the node of a repair was deleted because of its fault, or zero. A Planned rule may be meant to replace
// every node.
func lossTime(m *fettlev1alpha1.Maintenance) time.Time {
	switch {
	case maintenance.DeletedInQuarantine(m):
		return m.Status.ReleaseTime.Time
	case maintenance.IsUrgent(m):
		return maintenance.DeletionTime(m)
	}
	return time.Time{}
}

func isQuarantinedRepair(m *fettlev1alpha1.Maintenance) bool {
	return m.Spec.Repair != nil && m.Quarantines()
}

// haltRules halts the rules that have harmed nodes or taken too many out of service. Nothing is stored: such a halt ends when its
// nodes return.
func (e *evaluation) haltRules() {
	out := e.countOutOfService()
	name := e.policy.Name
	e.Out = planner.Quota{
		Free: max(e.limits.MaxOut, e.limits.MaxActive) - out.lasting - out.active,
		Wait: planner.Wait{Reason: planner.MaxActive, Detail: fmt.Sprintf("repairs may take %d nodes of the RepairPolicy %s out of service, including quarantined ones", e.limits.MaxOut, name)},
	}
	const resume = ", then run: kubectl fettle repairs resume "
	e.halts = make([]string, len(e.policy.Spec.Rules))
	for i := range e.policy.Spec.Rules {
		rule := &e.policy.Spec.Rules[i]
		status := &e.Status.Rules[i]
		switch harmed := e.harmedBy(rule); {
		case len(harmed) > 0:
			status.Halted = NodesHarmed
			e.halts[i] = fmt.Sprintf("rule %s has %s; fix the cause%s", rule.Name, harmed, resume+name)
		case out.lasting >= e.limits.MaxOut:
			status.Halted = TooManyOutOfService
			e.halts[i] = fmt.Sprintf("repairs have taken %d of %d nodes out of service, so all rules wait; release some, or set limits.maxQuarantined higher. "+
				"A deleted node counts for a day, or until the policy is resumed", out.lasting, e.Status.Nodes)
		case e.limits.MaxQuarantined == 0 && out.byRule[rule.Name] >= e.limits.MaxOutPerRule:
			status.Halted = TooManyQuarantined
			e.halts[i] = fmt.Sprintf("rule %s has taken %d of %d nodes out of service; release some, or confirm that their faults are real%s",
				rule.Name, out.byRule[rule.Name], e.Status.Nodes, resume+name)
		}
	}
}

// harmedBy returns the halt of a rule. A broken node often does not survive its repair, so an urgent rule halts only after harm
// to several nodes in a row.
func (e *evaluation) harmedBy(rule *fettlev1alpha1.RepairRule) harm.Halt {
	window := harm.Limit
	switch {
	case isPlanned(rule):
		window = harm.Window
	case e.limits.HaltAfterFailures > 0:
		return nil
	}
	own := slices.DeleteFunc(slices.Clone(e.owned), func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.Repair.Rule != rule.Name })
	return e.findHalt(own, e.earlier.Resumed.Time, window)
}

// haltOn returns the wait of a halted rule on a node with this history, or the zero Wait. A node that is already quarantined
// costs nothing more.
func (r *Result) haltOn(rule int, history []*fettlev1alpha1.Maintenance) planner.Wait {
	halted := r.Status.Rules[rule].Halted
	if halted == "" || halted != NodesHarmed && slices.ContainsFunc(history, isQuarantinedRepair) {
		return planner.Wait{}
	}
	return planner.Wait{Reason: planner.Halted, Detail: r.halts[rule]}
}
