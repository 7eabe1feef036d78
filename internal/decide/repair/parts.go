package repair

import (
	"slices"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/parts"
)

// faultyParts returns the parts that a fault names. A condition names none, so those of all failing checks stand for it.
func faultyParts(n *Node, fault *faults.Match) []fettlev1alpha1.Part {
	subjects := fault.Trigger.Subjects
	if fault.Trigger.Condition != "" {
		for _, c := range n.Checks {
			subjects = slices.Concat(subjects, c.Subjects)
		}
	}
	return parts.Named(n.Hardware(), subjects)
}

// wasForOldPart reports whether a repair was for a part that one of the faulty ones has replaced.
func wasForOldPart(m *fettlev1alpha1.Maintenance, faulty []fettlev1alpha1.Part) bool {
	if m.Status.Evidence == nil {
		return false
	}
	replaced := false
	for _, old := range m.Status.Evidence.FaultyParts {
		if parts.Contains(faulty, old) {
			return false
		}
		if slices.ContainsFunc(faulty, func(p fettlev1alpha1.Part) bool { return p.Address == old.Address && parts.Differ(p, old) }) {
			replaced = true
		}
	}
	return replaced
}

// unchangedPart returns a faulty part that the steps of a rule have already failed to cure, and the released quarantine that shows
// it, or nil. A part that is missing is the same fault under any rule.
func (e *evaluation) unchangedPart(c *candidate) (fettlev1alpha1.Part, *fettlev1alpha1.Maintenance) {
	for _, m := range slices.Backward(e.History[c.node.Node.Name]) {
		recentlyReleased := resetsHistory(m) && e.isWithin(m.Status.ReleaseTime, e.limits.Within)
		if !recentlyReleased || !showsIncurableParts(m) {
			continue
		}
		for _, p := range c.parts {
			sameFault := wasFor(m, c.node, c.rule) || p.State == fettlev1alpha1.DeviceMissing
			if sameFault && parts.Contains(m.Status.Evidence.FaultyParts, p) {
				return p, m
			}
		}
	}
	return fettlev1alpha1.Part{}, nil
}

// showsIncurableParts reports whether a repair has evidence, and its steps have not cured the fault.
func showsIncurableParts(m *fettlev1alpha1.Maintenance) bool {
	if m.Spec.Repair == nil || m.Status.Evidence == nil {
		return false
	}
	if m.Status.Reason == maintenance.StepsFailed {
		return maintenance.Acted(m)
	}
	return m.Status.Reason == maintenance.Relapse
}
