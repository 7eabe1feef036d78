package repair

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// EndsWithEdit reports whether the present settings of its policy cancel a repair.
func EndsWithEdit(policy *fettlev1alpha1.RepairPolicy, m *fettlev1alpha1.Maintenance) bool {
	rule := ruleIndex(policy, m.Spec.Repair.Rule)
	return rule < 0 || Outdated(policy, m) && !outlivesEdit(policy, &policy.Spec.Rules[rule], m)
}

// outlivesEdit reports whether a repair continues although its rule has other settings now. Once it has acted on the drained node,
// only a change of what it runs, or of why, is a reason to stop. The same goes for a quarantine whose fault other work may have erased,
// because no new repair would follow.
func outlivesEdit(policy *fettlev1alpha1.RepairPolicy, rule *fettlev1alpha1.RepairRule, m *fettlev1alpha1.Maintenance) bool {
	drained := m.Status.Admission != nil && m.Status.Admission.Drained
	irreplaceable := drained && maintenance.Acted(m) || maintenance.SeenDuringWork(m)
	if !irreplaceable || m.Spec.Verify == nil {
		return false
	}
	now := specOf(policy, rule)
	sameFault := now.Urgency == m.Spec.Urgency && equality.Semantic.DeepEqual(now.Repair.When, m.Spec.Repair.When)
	return sameFault && slices.EqualFunc(now.Steps, m.Spec.Steps, sameAction) && equality.Semantic.DeepEqual(now.Verify.Package, m.Spec.Verify.Package)
}

func sameAction(a, b fettlev1alpha1.MaintenanceStep) bool {
	a.Timeout = b.Timeout
	return equality.Semantic.DeepEqual(a, b)
}

// firstUntried returns the first step of a rule that repeats no reboot which has failed to end a fault. It reads the repairs of all
// policies and rules, because an edit can rename both.
func (e *evaluation) firstUntried(n *Node, rule *fettlev1alpha1.RepairRule, fault *maintenance.Fault, probation time.Duration) (first int) {
	for _, m := range e.History[n.Node.Name] {
		s := &m.Status
		switch {
		case resetsHistory(m):
			first = 0
		case !m.Finished(), !wasFor(m, n, rule), s.NodeUID != n.Node.UID && !maintenance.IsRestored(m):
		case s.Phase == fettlev1alpha1.MaintenanceSucceeded:
			first = 0
		case wasInterrupted(m) && (s.Trigger.Since.Equal(&fault.Trigger.Since) || e.Now.Sub(s.EndTime.Time) < probation):
			first = max(first, stepAfterReboots(rule.Steps, m))
		}
	}
	return first
}

// wasFor reports whether a Maintenance was the repair of a fault that a rule matches now.
func wasFor(m *fettlev1alpha1.Maintenance, n *Node, rule *fettlev1alpha1.RepairRule) bool {
	t := m.Status.Trigger
	if t == nil || m.Spec.Repair == nil {
		return false
	}
	if t.Rule == rule.Name && n.Match(m.Spec.Repair.When) != nil {
		return true
	}
	now := n.Match(rule.When).Trigger
	return now.Check == t.Check && now.Condition == t.Condition && now.Reason == t.Reason
}

// wasInterrupted reports whether a repair has ended with its fault in a way that gives no reason to try its steps again.
func wasInterrupted(m *fettlev1alpha1.Maintenance) bool {
	return slices.Contains([]string{string(planner.PolicyChanged), string(planner.Storm), maintenance.FaultPersists, maintenance.DrainTimedOut}, m.Status.Reason)
}

// stepAfterReboots returns the index in steps that follows the reboots and power cycles which a repair has used up.
func stepAfterReboots(steps []fettlev1alpha1.MaintenanceStep, m *fettlev1alpha1.Maintenance) (next int) {
	var used []fettlev1alpha1.MaintenanceStep
	for i, step := range m.Spec.Steps {
		ran := slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool { return int(a.Step) == i && a.ActionTime != nil })
		ranEarlier := i < int(m.Spec.Repair.FirstStep) && maintenance.Acted(m)
		if maintenance.Reboots(step.Action()) && (ran || ranEarlier) {
			used = append(used, step)
		}
	}
	for i, step := range steps {
		if at := slices.IndexFunc(used, func(u fettlev1alpha1.MaintenanceStep) bool { return sameAction(u, step) }); at >= 0 {
			used = slices.Delete(used, at, at+1)
			next = i + 1
		}
	}
	return next
}
