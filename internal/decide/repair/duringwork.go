package repair

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// matchDuringWork returns the faults of a rule on a node that other work has. Work causes many faults, so only a rule that
// calls for a quarantine matches: the work's reboot would erase its fault. One with finishJobs does not, because a reboot makes
// links flap, and a fault that outlasts the work is found then.
func (e *evaluation) matchDuringWork(n *Node, rule int) []faults.Match {
	rules := e.policy.Spec.Rules
	if !onlyQuarantines(&rules[rule]) || rules[rule].FinishJobs || e.needsRelease(n) {
		return nil
	}
	covered := make([]fettlev1alpha1.FaultMatch, 0, 32) // on the stack, because each pass gets here for each quarantine
	for i := range rules[:rule] {
		covered = append(covered, rules[i].When...)
	}
	for _, m := range e.History[n.Node.Name] {
		if m.Spec.Repair != nil && e.hasNode(m) && !hasSpread(n, m) {
			covered = append(covered, m.Spec.Repair.When...)
		}
	}
	when := slices.DeleteFunc(slices.Clone(rules[rule].When), func(entry fettlev1alpha1.FaultMatch) bool {
		sameCondition := func(c fettlev1alpha1.FaultMatch) bool { return readsCondition(&c, entry.Condition) }
		followsFromReboot := entry.Condition == string(corev1.NodeReady) || entry.Status == string(corev1.ConditionUnknown)
		return followsFromReboot || slices.ContainsFunc(covered, sameCondition)
	})
	return n.Without(covered).Matches(when)
}

// needsRelease reports whether a node has a quarantine that only a person ends.
func (e *evaluation) needsRelease(n *Node) bool {
	return slices.ContainsFunc(e.History[n.Node.Name], func(m *fettlev1alpha1.Maintenance) bool {
		if !m.Quarantines() || maintenance.FinishesJobs(m) {
			return false
		}
		autoReleased := e.owns(m) && QuarantineOf(e.policy, n.Node).AutoRelease
		return !autoReleased && !maintenance.IsRequestedGPUTest(m)
	})
}

// hasSpread reports whether the fault of a quarantine now names a further part. Replacing the first one must not return the node.
func hasSpread(n *Node, m *fettlev1alpha1.Maintenance) bool {
	if !m.Quarantines() || m.Status.Trigger == nil {
		return false
	}
	fault := n.Match(m.Spec.Repair.When)
	if fault == nil {
		return false
	}
	added := slices.DeleteFunc(fault.Trigger.Subjects, func(s string) bool { return slices.Contains(m.Status.Trigger.Subjects, s) })
	return len(parts.Named(n.Hardware(), added)) > 0
}

// mayEraseFault reports whether other work has cordoned a node, and so may reboot it. A hold runs nothing, but its user may.
func (e *evaluation) mayEraseFault(n *Node) bool {
	working := n.InRollout || slices.ContainsFunc(e.History[n.Node.Name], (*fettlev1alpha1.Maintenance).Active)
	return working && nodemeta.IsClosed(n.Node)
}

// markFaultsDuringWork marks the repairs of a node that would otherwise end when other work erases their fault.
func (e *evaluation) markFaultsDuringWork(n *Node) {
	for _, m := range e.History[n.Node.Name] {
		if !e.owns(m) || !needsMarkDuringWork(m) {
			continue
		}
		if e.mayEraseFault(n) && n.Match(m.Spec.Repair.When) != nil {
			e.Annotations = append(e.Annotations, Annotation{m, fettlev1alpha1.DuringWorkAnnotation, "true"})
		}
	}
}

// needsMarkDuringWork reports whether a repair calls for a quarantine at once, but would end with its fault.
func needsMarkDuringWork(m *fettlev1alpha1.Maintenance) bool {
	if !maintenance.OnlyQuarantines(m) || maintenance.FinishesJobs(m) || maintenance.SeenDuringWork(m) {
		return false
	}
	if m.Finished() {
		return m.Quarantines() && maintenance.HasSharedCause(m)
	}
	return true
}
