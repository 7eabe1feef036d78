package view

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// GateRule returns a rule that requires the objects of the health gate, which is the form in which they are watched.
func GateRule(objects []fettlev1alpha1.GateObject) *readinessv1alpha1.NodeReadinessRule {
	rule := &readinessv1alpha1.NodeReadinessRule{}
	rule.UID = "health-gate"
	for _, o := range objects {
		object := &readinessv1alpha1.ReadyObject{APIVersion: o.APIVersion, Kind: o.Kind, Namespace: o.Namespace, Name: o.Name}
		rule.Spec.Objects = append(rule.Spec.Objects, readinessv1alpha1.ObjectRequirement{Object: object})
	}
	return rule
}

// UnreadyReasons returns one result per object: why it is not ready, "" if it is ready, or planner.NotRead.
func UnreadyReasons(objects []fettlev1alpha1.GateObject, verdict func(*corev1.Node, readinessv1alpha1.ObjectRequirement) (corev1.ConditionStatus, string)) []string {
	why := make([]string, len(objects))
	for i, required := range GateRule(objects).Spec.Objects {
		switch ready, message := verdict(&corev1.Node{}, required); ready {
		case corev1.ConditionTrue:
		case "":
			why[i] = planner.NotRead + " (" + message + ")"
		default:
			why[i] = message
		}
	}
	return why
}

// UnrelatedDeadNodes returns the nodes that are not Ready, except those that failed during Fettle's work on them or within the
// gate's time after it. A DaemonSet of the gate needs no pods on the returned nodes.
func UnrelatedDeadNodes(nodes []*corev1.Node, gate *fettlev1alpha1.HealthGate, maintenancesOn func(node string) []*fettlev1alpha1.Maintenance) (dead []*corev1.Node) {
	aftermath := planner.GateTime(gate)
	for _, n := range nodes {
		if faults.IsReady(n) {
			continue
		}
		var died time.Time
		if i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == corev1.NodeReady }); i >= 0 {
			died = n.Status.Conditions[i].LastTransitionTime.Time
		}
		caused := func(m *fettlev1alpha1.Maintenance) bool {
			return m.Status.NodeUID == n.UID && actedAround(m, died, aftermath)
		}
		if !rolledOutSince(n, died.Add(-aftermath)) && !slices.ContainsFunc(maintenancesOn(n.Name), caused) {
			dead = append(dead, n)
		}
	}
	return dead
}

// rolledOutSince reports whether a NodeWright has unfinished work on a node, or has finished its work after a time.
func rolledOutSince(n *corev1.Node, since time.Time) bool {
	cordonedFor, _ := nodemeta.OwnCordon(n)
	return len(cordonedFor) > 0 || slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return nodemeta.IsWorkCondition(string(c.Type)) && (c.Status == corev1.ConditionTrue || c.LastTransitionTime.After(since))
	})
}

// actedAround reports whether a time is between an action of a Maintenance and the end of its aftermath. A hold does not count, because
// its node may be switched off. Neither does an urgent repair, whose node was broken before.
func actedAround(m *fettlev1alpha1.Maintenance, t time.Time, aftermath time.Duration) bool {
	return maintenance.KindOf(m) != planner.UrgentRepair && slices.ContainsFunc(m.Status.Attempts, func(a fettlev1alpha1.Attempt) bool {
		began := a.Action != fettlev1alpha1.StepHold && a.ActionTime != nil && !a.ActionTime.After(t)
		return began && (a.EndTime == nil || t.Before(a.EndTime.Add(aftermath)))
	})
}
