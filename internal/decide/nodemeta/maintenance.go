package nodemeta

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Maintenance is what Maintenances require on a node. The zero value requires nothing.
type Maintenance struct {
	// Cordon names the Maintenance for which the node must be cordoned.
	Cordon string
	// Repair is true if that Maintenance is an active repair.
	Repair bool
	// Requested is true if a user has requested one of the Maintenances that need the cordon.
	Requested bool
	// Quarantine is the message of the node's quarantine, or empty if it has none.
	Quarantine string
	// Records is the value of MaintenanceRecordsAnnotation.
	Records string
}

// Disruption is what other controllers must know about Fettle's work on a node. The zero value means that there is none.
type Disruption struct {
	// Planned is true while work waits for a node that is or was busy.
	Planned bool
	// Active is true from the cordon until the work has ended or failed.
	Active bool
	// Draining is true while pods are known to remain, and Drained once they have left. Acting is true once the work has begun. If
	// all are false, the conditions stay unchanged, which saves a write when the drain finds no pods.
	Draining, Drained, Acting bool
	// Labels are the opt-out labels to set while Active is true.
	Labels map[string]string
	// Reason explains the cordon to the users of Slurm, and SkipDriverUpgrade keeps the GPU Operator from starting an upgrade. Both
	// apply only while Fettle has the node.
	Reason            string
	SkipDriverUpgrade bool
}

// Node conditions that Kubernetes defines for any controller that maintains a node.
const (
	MaintenancePlanned    = "MaintenancePlanned"
	MaintenanceInProgress = "MaintenanceInProgress"
	DrainInProgress       = "DrainInProgress"
	Drained               = "Drained"
)

// CordonedFor reports whether a node is cordoned for the given Maintenance, in the sense of IsClosed.
func CordonedFor(node *corev1.Node, maintenance string) bool {
	return IsClosed(node) && node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == maintenance
}

// lifecycleStatus returns the status of a condition that others write too, and whether Fettle has set it.
func lifecycleStatus(node *corev1.Node, conditionType string) (_ corev1.ConditionStatus, ours bool) {
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; string(c.Type) == conditionType {
			return c.Status, c.Reason == fettlev1alpha1.ReasonRequestedByFettle
		}
	}
	return "", false
}

// needsCordonDecision reports whether a Maintenance needs the node cordoned, or has done so until now.
func (d *decisionBuilder) needsCordonDecision(m *Maintenance) bool {
	return m != nil && (m.Cordon != "" || d.node.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "")
}

// publishQuarantine sets or removes the condition of a quarantine, and the records with which it survives a restore.
func (d *decisionBuilder) publishQuarantine(m *Maintenance) {
	if m == nil {
		return
	}
	d.annotate(fettlev1alpha1.MaintenanceRecordsAnnotation, m.Records)
	current := slices.ContainsFunc(d.node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == fettlev1alpha1.ConditionQuarantined && c.Status == corev1.ConditionTrue && c.Message == m.Quarantine
	})
	switch status := statusOf(d.node, fettlev1alpha1.ConditionQuarantined); {
	case m.Quarantine != "" && !current:
		d.Conditions = append(d.Conditions, Condition{Type: fettlev1alpha1.ConditionQuarantined, Status: corev1.ConditionTrue, Reason: "Quarantined", Message: m.Quarantine})
	case m.Quarantine == "" && status != "":
		d.Conditions = append(d.Conditions, Condition{Type: fettlev1alpha1.ConditionQuarantined})
	}
}

// publishDisruption sets the lifecycle conditions and the opt-outs. It never changes what someone else has set to True.
func (d *decisionBuilder) publishDisruption(w *Disruption) {
	if w == nil {
		return
	}
	d.setOptOuts(w)
	d.setLifecycle(MaintenancePlanned, w.Planned)
	if w.Active && !w.Draining && !w.Drained && !w.Acting {
		return
	}
	d.setLifecycle(MaintenanceInProgress, w.Active)
	d.setLifecycle(DrainInProgress, w.Draining)
	d.setLifecycle(Drained, w.Drained)
}

func (d *decisionBuilder) setLifecycle(conditionType string, holds bool) {
	switch status, ours := lifecycleStatus(d.node, conditionType); {
	case holds && status != corev1.ConditionTrue:
		d.Conditions = append(d.Conditions, Condition{Type: conditionType, Status: corev1.ConditionTrue, Reason: fettlev1alpha1.ReasonRequestedByFettle})
	case !holds && ours:
		d.Conditions = append(d.Conditions, Condition{Type: conditionType})
	}
}

// IsGoingDown reports whether a node is being drained or has been drained, so that it can reboot or be switched off at any time.
func IsGoingDown(node *corev1.Node) bool {
	return IsClosed(node) && (statusOf(node, DrainInProgress) == corev1.ConditionTrue || IsDrained(node))
}

// IsDrained reports whether the condition Drained is True.
func IsDrained(node *corev1.Node) bool { return statusOf(node, Drained) == corev1.ConditionTrue }

// PlannedSince returns when Fettle has set MaintenancePlanned.
func PlannedSince(node *corev1.Node) (_ time.Time, planned bool) {
	for _, c := range node.Status.Conditions {
		if string(c.Type) == MaintenancePlanned && c.Reason == fettlev1alpha1.ReasonRequestedByFettle {
			return c.LastTransitionTime.Time, true
		}
	}
	return time.Time{}, false
}

// IsPlanned reports whether Fettle has set MaintenancePlanned.
func IsPlanned(node *corev1.Node) bool {
	_, planned := PlannedSince(node)
	return planned
}
