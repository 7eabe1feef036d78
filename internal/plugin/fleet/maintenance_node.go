package fleet

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/reasons"
)

// maintenanceFinding returns the verdict of a node that a Maintenance has. The Node shows a quarantine and a cordon even to a user
// who may not read Maintenances.
func maintenanceFinding(node *corev1.Node, host *fettlev1alpha1.Host, history []*fettlev1alpha1.Maintenance) (n Node) {
	if quarantines := QuarantinesOf(node, history); len(quarantines) > 0 {
		return quarantineFinding(quarantines, faults.Of(node, host))
	}
	if m := ClosedWhileWaiting(node, history); m != nil {
		n = Node{Verdict: InMaintenance, Reason: string(m.Status.Phase), Source: maintenanceSource(m), Message: m.Spec.Reason, Since: m.Status.CloseTime.Time, Maintenance: m.Name}
		n.Repairing = repairedFault(m)
		n.queued = !maintenance.AwaitsProtectedPods(m)
	}
	for _, m := range history {
		if m.Status.NodeUID != node.UID || !m.Active() {
			continue
		}
		s := SummarizeMaintenance(m)
		n = Node{Verdict: InMaintenance, Reason: string(s.Phase), Source: maintenanceSource(m), Message: s.Reason, Since: cmp.Or(s.Closed, s.Started), Maintenance: m.Name}
		n.Repairing = repairedFault(m)
	}
	name := node.Annotations[fettlev1alpha1.MaintenanceAnnotation]
	switch c := Condition(node, fettlev1alpha1.ConditionQuarantined); {
	case n.Verdict != "":
	case c != nil && c.Status == corev1.ConditionTrue:
		n = Node{Verdict: Quarantined, Reason: c.Reason, Source: "maintenance", Message: c.Message, Since: c.LastTransitionTime.Time, Maintenance: name}
		n.quarantinedFor = reasons.WithoutCommands(c.Message)
	case name != "" && node.Spec.Unschedulable:
		n = Node{Verdict: InMaintenance, Reason: "Cordoned", Source: "maintenance", Message: "cordoned for Maintenance " + name, Maintenance: name}
	}
	return n
}

// repairedFault returns the name of the fault that a Maintenance repairs, or "" for a request.
func repairedFault(m *fettlev1alpha1.Maintenance) string {
	if m.Spec.Repair == nil {
		return ""
	}
	return faults.Name(maintenance.FaultOf(m))
}

// ClosedWhileWaiting returns a Maintenance that has cordoned a node and waits for its admission, or nil.
func ClosedWhileWaiting(node *corev1.Node, history []*fettlev1alpha1.Maintenance) *fettlev1alpha1.Maintenance {
	for _, m := range history {
		if m.Status.NodeUID == node.UID && maintenance.WaitsClosed(m) {
			return m
		}
	}
	return nil
}

// maintenanceSource returns the Node.Source of a Maintenance.
func maintenanceSource(m *fettlev1alpha1.Maintenance) string {
	if m.Spec.Repair == nil {
		return "maintenance"
	}
	return "repairpolicy/" + m.Spec.Repair.Policy
}

// FailsAfterHold reports whether a released node has not passed its verification for a long time.
func (o *Objects) FailsAfterHold(m *Maintenance) bool {
	if m.Phase != fettlev1alpha1.MaintenanceVerifying || len(m.Attempts) == 0 {
		return false
	}
	a := &m.Attempts[len(m.Attempts)-1]
	return a.Action == fettlev1alpha1.StepHold && a.VerifyTime != nil && o.Now.Sub(a.VerifyTime.Time) > slowVerification
}

// returnsBudget reports whether a Maintenance spends the budget, and gives its node back without a person.
func returnsBudget(m *fettlev1alpha1.Maintenance) bool {
	switch {
	case maintenance.IsUrgentRepair(m), maintenance.IsWithProvider(m):
		return false
	case maintenance.WaitsClosed(m):
		return maintenance.AwaitsProtectedPods(m)
	}
	return m.Active() && (!maintenance.Holds(m) || m.Status.Phase == fettlev1alpha1.MaintenanceVerifying)
}
