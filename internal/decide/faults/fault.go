package faults

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Fault identifies a fault on any node.
type Fault struct {
	// Check is empty if Reason describes the node as a whole.
	Check  string `json:"check,omitempty"`
	Reason string `json:"reason"`
}

// Matches reports whether an admission knows the fault.
func (f Fault) Matches(known fettlev1alpha1.KnownFault) bool {
	return known.Check == f.Check && (known.Reason == "" || known.Reason == f.Reason)
}

// NotReady is the fault of a node whose Ready condition is not True.
var NotReady = Fault{Reason: "NotReady"}

// OfTrigger returns the fault of a repair.
func OfTrigger(t *fettlev1alpha1.Trigger) Fault {
	switch t.Condition {
	case "":
		return Fault{Check: t.Check, Reason: t.Reason}
	case string(corev1.NodeReady):
		return NotReady
	}
	return Fault{Reason: t.Condition + "=" + t.Reason}
}

// Onset is the beginning of a fault on one node.
type Onset struct {
	Fault
	Since time.Time `json:"since"`
}
