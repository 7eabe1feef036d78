package promises

import (
	"maps"
	"time"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// evidence checks promise 3: a node returns to service only if it is no worse than before. Harm is done before the work ends, so
// there is no allowance for lag.
type evidence struct {
	// harm has what work has done to each node, until the fault ends or a person accepts it.
	harm map[string]Harmed
	// live is true if a rollout without an interrupt did that harm. It cordons no node.
	live map[string]bool
}

func newEvidence() *evidence { return &evidence{harm: map[string]Harmed{}, live: map[string]bool{}} }

func (v *evidence) observe(h *history, e event, fail failFunc) {
	now := h.now()
	maps.DeleteFunc(v.harm, func(node string, harm Harmed) bool { return !now.machines[node].Has(harm.Fault) || now.ignored(node) })
	switch e := e.(type) {
	case Harmed:
		v.harm[e.Node] = e
		w, known := now.work[workKey{e.Source, e.Node}]
		v.live[e.Node] = known && e.NodeWright != "" && !w.disruptive
	case released:
		if e.Quarantines() {
			delete(v.harm, e.Spec.NodeName)
		}
	case succeeded:
		if harm := v.harm[e.node]; harm.Source == e.Source {
			fail(e.node, "%s succeeded although it caused the fault %s", e.Source, harm.Fault)
		}
		repaired := ConditionOf(repairedFault(now.maintenances[e.Maintenance]))
		for fault, since := range now.machines[e.node].Faults {
			if e.urgentRepair() && ConditionOf(fault) == repaired && since.Before(h.horizon()) {
				fail(e.node, "%s succeeded although the fault %s remains", e.Source, fault)
			}
		}
	case cordonChanged:
		harm, harmed := v.harm[e.node]
		hasCordon := !v.live[e.node] // otherwise the cordon was for other work
		if harmed && hasCordon && e.Controller && !e.cordoned && !withdrawn(h, harm.Source) {
			fail(e.node, "the node was uncordoned although %s caused the fault %s", harm.Source, harm.Fault)
		}
		delete(v.harm, e.node) // the node is or was in service with this fault
	}
}

func checksAreStale(h *history, w work) bool {
	machine := h.now().machines[w.node]
	return machine.TaskEnded.After(w.started) && time.Since(machine.TaskEnded) < machine.CheckTime
}

// withdrawn reports whether a person has just deleted a NodeWright, which releases its nodes.
func withdrawn(h *history, source Source) bool {
	return h.possibly(func(s *state) bool {
		nw := s.nodeWrights[source.NodeWright]
		return nw != nil && nw.DeletionTimestamp != nil && !s.Outage
	})
}

// repairedFault returns the fault of a repair, which is a built-in one or the name of its rule. It returns "" for anything else.
func repairedFault(m *fettlev1alpha1.Maintenance) string {
	if m == nil || m.Spec.Repair == nil {
		return ""
	}
	if t := m.Status.Trigger; t != nil && BuiltInChecks[t.Reason] != "" {
		return t.Reason
	}
	return m.Spec.Repair.Rule
}
