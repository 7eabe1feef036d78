package taints

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
)

// Observed holds the inputs of a decision that are not on the Node object. With the zero value, every condition is used
// as it is, no object is ready, and no rule has reached its limit.
type Observed struct {
	// Now is the time of the decision, by the controller's monotonic clock.
	Now time.Time
	// New is true if the controller saw the node join and no rule has fully evaluated it yet. Nothing runs on such a
	// node, so it is held while a required object is unread.
	New bool
	// Starting is true if the node has not taken pods yet. It is then new even to a rule that it has met, as by defaultStatus.
	Starting bool
	// History holds the observations of this node up to Now.
	History History
	// Object returns the verdict for a required object, and the reason if it is not ready. The verdict is empty until
	// the object has been read. If Object is nil, all objects are Unknown.
	Object func(node *corev1.Node, required readinessv1alpha1.ObjectRequirement) (ready corev1.ConditionStatus, message string)
	// MayHold reports whether a rule with maxTainted may also hold this node. It is called only for a node that does
	// not meet the rule, is not new to it, and is not held by it yet. If MayHold is nil, no rule has reached its limit.
	MayHold func(rule *Rule) bool
	// MayHoldFor is the same for limitPerFault. It is called for each fault for which the rule does not hold the node yet.
	MayHoldFor func(rule *Rule, fault Fault) bool
	// Health is read only by rules with limitPerFault.
	Health Health
}

// AtLimits returns the observations for a decision in which no rule has a free slot.
func (o Observed) AtLimits() Observed {
	o.MayHold = func(*Rule) bool { return false }
	o.MayHoldFor = func(*Rule, Fault) bool { return false }
	return o
}

// Outdated is the verdict on a DaemonSet whose pod on the node is ready but not of the newest revision. That is not enough to
// release a node, and no reason to taint one, so a rolling update taints a node only while its own pod is replaced.
const Outdated corev1.ConditionStatus = "Outdated"

// objectVerdict returns the verdict for a required object, with Outdated resolved to True or False.
func (r *Rule) objectVerdict(node *corev1.Node, required readinessv1alpha1.ObjectRequirement, observed Observed) (corev1.ConditionStatus, string) {
	if observed.Object == nil {
		return corev1.ConditionUnknown, "not read yet"
	}
	ready, message := observed.Object(node, required)
	switch {
	case ready != Outdated:
		return ready, message
	case r.BootstrapOnly || observed.New || r.holds(node):
		return corev1.ConditionFalse, message
	}
	return corev1.ConditionTrue, ""
}

// takeSlots reports whether the rule's limits let it hold a failing node, and returns the faults whose slots the node uses.
func (r *Rule) takeSlots(node *corev1.Node, observed Observed) (faults []datedFault, holds bool) {
	if !r.HasLimit() || r.isExempt(node, observed) {
		return nil, true
	}
	wasHeld := r.holds(node)
	if r.PerFault {
		recorded := readTaintedFor(node)
		if wasHeld && len(recorded[r.Name]) == 0 { // it was exempt, or its taint is older than the limit
			return nil, true
		}
		if faults = r.faultsWithSlots(node, observed, recorded); len(faults) == 0 {
			return nil, false
		}
	}
	return faults, wasHeld || r.MaxTainted == nil || observed.MayHold == nil || observed.MayHold(r)
}

// faultsWithSlots returns the node's faults for which it has a slot or gets one, sorted.
func (r *Rule) faultsWithSlots(node *corev1.Node, observed Observed, recorded taintedFor) (faults []datedFault) {
	own := recorded[r.Name]
	for _, f := range r.faults(node, observed, recorded) {
		switch at := slices.IndexFunc(own, f.isSame); {
		case at >= 0:
			f.Fault = own[at].refine(f.Fault)
			faults = append(faults, f)
		case observed.MayHoldFor == nil || observed.MayHoldFor(r, f.Fault):
			faults = append(faults, f)
		}
	}
	slices.SortFunc(faults, compareFaults)
	return faults
}

// isExempt reports whether no limit applies to a node, because it is new or may be rebooting. Nodes that existed before the
// rule's last modification are not new. Otherwise a rule whose reporter is not running yet, or one that has just left dry
// run, would taint the whole cluster.
func (r *Rule) isExempt(node *corev1.Node, observed Observed) bool {
	if !r.BootstrapOnly && r.MayBeRebooting(node) {
		return true
	}
	return !r.isNewerThan(node) && (observed.Starting || !r.hasEvaluated(node))
}
