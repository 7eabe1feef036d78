package fleet

import (
	"cmp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/maintenance"
	"github.com/fettle-dev/fettle/internal/decide/unconfirmed"
)

// Safety is whether a node is safe to switch off.
type Safety struct {
	// Status is True, False or Unknown.
	Status metav1.ConditionStatus `json:"status"`
	// Message is a sentence that names the pods or the work that remain.
	Message string `json:"message"`
}

// Word returns yes, no or unknown, or "" for the zero value.
func (s Safety) Word() string {
	switch s.Status {
	case metav1.ConditionTrue:
		return "yes"
	case metav1.ConditionFalse:
		return "no"
	}
	return strings.ToLower(string(s.Status))
}

// SafetyOf returns what the controller reports for a quarantine or a hold.
func SafetyOf(m *fettlev1alpha1.Maintenance) Safety {
	if maintenance.IsSafeToSwitchOff(m) { // the message of an earlier controller reads as a no
		return Safety{metav1.ConditionTrue, maintenance.SafeMessage}
	}
	if c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff); c != nil {
		return Safety{c.Status, c.Message}
	}
	return Safety{metav1.ConditionUnknown, "the controller has not reported whether the node is safe to switch off"}
}

// LeastSafe returns the worst answer of a node's quarantines or holds, of which there must be one.
func LeastSafe(quarantines []*fettlev1alpha1.Maintenance) Safety {
	order := []metav1.ConditionStatus{metav1.ConditionFalse, metav1.ConditionUnknown, metav1.ConditionTrue}
	return SafetyOf(slices.MinFunc(quarantines, func(a, b *fettlev1alpha1.Maintenance) int {
		return slices.Index(order, SafetyOf(a).Status) - slices.Index(order, SafetyOf(b).Status)
	}))
}

// DoubtSafety makes each "safe to switch off" unknown that no active controller keeps current. Only the controller sees the pods, and
// its last answer stays in the Maintenance when it stops. A cause that is not empty applies instead, to all of them.
func (o *Objects) DoubtSafety(cause string) {
	cause = cmp.Or(cause, o.whyUnattended())
	o.Maintenances = slices.Clone(o.Maintenances) // the web view shares them
	for i := range o.Maintenances {
		switch m := &o.Maintenances[i]; {
		case !maintenance.IsSafeToSwitchOff(m):
		case cause != "":
			maintenance.DoubtSwitchOff(m, cause)
		case o.isUnconfirmed(m):
			maintenance.DoubtSwitchOff(m, "the controller has just started or resumed, and has not checked the node's pods yet")
		}
	}
}

// whyUnattended returns why it is not certain that a controller follows the pods of the nodes, or "".
func (o *Objects) whyUnattended() string {
	switch err := cmp.Or(o.LeaderError, o.WatchdogError); {
	case apierrors.IsForbidden(err):
		return "you may not get the Leases " + LeaderLease + " and " + fettlev1alpha1.CanaryLease + ", which show that a controller checks the node's pods"
	case err != nil:
		return "the controller's Leases cannot be read: " + err.Error()
	case !o.HasActiveController():
		return "no controller is active, so pods can have started on the node since the last check"
	case !o.isValid(o.Watchdog), o.leaseTime().Sub(o.Watchdog.Spec.RenewTime.Time) > unconfirmed.MaxAge:
		return "the controller does not renew the Lease " + fettlev1alpha1.CanaryLease + ", so it may not see the node's pods"
	}
	return ""
}

// isUnconfirmed reports whether the answer in a Maintenance may be that of an earlier controller. The watchdog Lease must exist.
func (o *Objects) isUnconfirmed(m *fettlev1alpha1.Maintenance) bool {
	if o.Leader != nil && o.Leader.Spec.AcquireTime != nil && !o.Watchdog.Spec.RenewTime.After(o.Leader.Spec.AcquireTime.Time) {
		return true // the last leader has renewed it
	}
	return unconfirmed.Has(o.Watchdog.Annotations, m.Name)
}

// HasPodsLeft reports whether a quarantine or a hold is not safe to switch off because pods remain.
func HasPodsLeft(m *fettlev1alpha1.Maintenance) bool {
	c := apimeta.FindStatusCondition(m.Status.Conditions, fettlev1alpha1.MaintenanceSafeToSwitchOff)
	return c != nil && c.Reason == maintenance.PodsRemain
}
