package repair

import (
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// firstUntried returns the first step of a rule that repeats no reboot which has failed to end a fault. It reads the repairs of all
// policies and rules, because an edit can rename both.
func (e *evaluation) firstUntried(n *Node, rule *fettlev1alpha1.RepairRule, fault *maintenance.Fault, probation time.Duration) (first int) {
	for _, m := range e.History[n.Node.Name] {
		s := &m.Status
		switch {
		case resetsHistory(m):
			first = 0
		case !m.Finished(), !wasFor(m, n, rule), s.NodeUID != n.Node.UID && !maintenance.IsRestored(m):
		case succeeded(m):
			first = 0
		case wasInterrupted(m) && (hasSameOnset(m, fault) || e.isWithin(s.EndTime, probation)):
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

// probationStart returns when a node came back from a repair that has worked. A provider can delete the Node, and return the
// same machine weeks later.
func probationStart(m *fettlev1alpha1.Maintenance, n *Node) *metav1.Time {
	if maintenance.ReplacedByProvider(m) {
		return &n.Node.CreationTimestamp
	}
	return m.Status.EndTime
}
