package nodemeta

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// Desired is the desired state of a node. The zero value leaves the node unchanged, so use it while the desired state
// is unknown.
type Desired struct {
	// NodeWrights lists those that select the node or have unfinished work on it, in any order. It must be complete,
	// because the runtime-required taint is removed once all required NodeWrights in it are complete.
	NodeWrights []NodeWright
	// Gone names the NodeWrights that were deleted or no longer select the node. All their metadata is removed.
	Gone []string
	// KeepTaint keeps the runtime-required taint on the node even if every NodeWright is complete.
	KeepTaint bool
	// Evaluated is true if the Status of every NodeWright on the node is known, even if there are none. Otherwise the node's
	// overall status stays unchanged.
	Evaluated bool
	// Now is the time that a node which is complete for the first time gets in its annotation.
	Now time.Time
	// Foreign is true while another controller works on the node. A cordon is then not lifted.
	Foreign bool
	// MayLaunch reports whether Fettle may make Karpenter launch another node in place of this one. A call reserves a slot.
	MayLaunch func() bool
	// Rack is what the node's rack requires.
	Rack racks.Cordon
	// Maintenance and Disruption are nil if they are not known.
	Maintenance *Maintenance
	Disruption  *Disruption
}

// NodeWright is the state of one NodeWright on the node.
type NodeWright struct {
	Name string
	// Version is that of the wanted package, if there is only one.
	Version string
	// Acknowledged is true once the agent has seen the latest admission. Progress is not published before that, because
	// the agent requests its cordon at the same time and both then need only one write.
	Acknowledged bool
	// Cordoned is true if this NodeWright needs the node cordoned.
	Cordoned bool
	// Complete is true if no work is left and the node has passed the health gate.
	Complete bool
	// Baseline is recorded in BaselineAnnotation.
	Baseline Baseline
	// Status and Packages are published on the node.
	Status   nodewrightv1alpha1.Status
	Packages nodewrightv1alpha1.NodeState
	// RuntimeRequired, CordonAfter and AutoTaint are the spec fields runtimeRequired, runtimeRequiredCordonAfter and
	// autoTaintNewNodes.
	RuntimeRequired, CordonAfter, AutoTaint bool
	// Deleting is true while the NodeWright is being deleted. Complete then only means that nothing is left to uninstall.
	Deleting bool
	// Paused and Disabled are true if the NodeWright has that annotation.
	Paused, Disabled bool
}

// Settings holds the controller's options for node metadata.
type Settings struct {
	// Mirror enables publishing progress in node annotations and labels.
	Mirror bool
	// Runtime is the runtime-required taint, which marks nodes that are not ready for workloads.
	Runtime corev1.Taint
	// Version is the controller's version.
	Version string
}

// Decision lists the changes to a node. Everything except the conditions must be applied in one write.
type Decision struct {
	// Taints is the complete desired list. It is valid only if TaintsChanged is true.
	Taints        []corev1.Taint
	TaintsChanged bool
	// Annotations and Labels hold the keys to set. A nil value removes the key.
	Annotations, Labels map[string]*string
	// Unschedulable cordons or uncordons the node. Nil means no change.
	Unschedulable *bool
	// Conditions holds the conditions to set. An empty status removes the condition.
	Conditions []Condition
	// Notes holds events about changes that a user might not expect.
	Notes []Note
}

// Condition is the desired value of a node condition.
type Condition struct {
	Type   string
	Status corev1.ConditionStatus
	// Reason and Message are written only when the status changes, except for a quarantine.
	Reason, Message string
}

// Empty reports whether the node needs no changes.
func (d Decision) Empty() bool {
	return !d.changesNode() && len(d.Conditions) == 0
}

// changesNode reports whether the node needs a write besides that of its conditions.
func (d Decision) changesNode() bool {
	return d.TaintsChanged || len(d.Annotations) > 0 || len(d.Labels) > 0 || d.Unschedulable != nil
}

// SeenAnnotation marks a node that has been worked on. It keeps the node from counting as new after other metadata is
// removed.
const SeenAnnotation = "fettle.dev/nodewright-seen"

// annotationTrue is the value of boolean annotations.
const annotationTrue = "true"

// Decide returns the changes that a node needs. It reads the node's labels, annotations, taints, conditions and
// spec.unschedulable.
func Decide(node *corev1.Node, want Desired, s Settings) Decision {
	d := &decisionBuilder{node: node, settings: s}
	if len(want.NodeWrights) == 0 && len(want.Gone) == 0 {
		if d.needsCordonDecision(want.Maintenance) || d.hasDeferredUncordon(want) {
			d.cordon(want, false)
		}
		d.publishQuarantine(want.Maintenance)
		d.publishDisruption(want.Disruption)
		d.publishOverall(want)
		return d.Decision
	}
	want.NodeWrights = slices.SortedFunc(slices.Values(want.NodeWrights), func(a, b NodeWright) int { return cmp.Compare(a.Name, b.Name) })
	want.Gone = slices.DeleteFunc(slices.Clone(want.Gone), func(name string) bool {
		return slices.ContainsFunc(want.NodeWrights, func(w NodeWright) bool { return w.Name == name })
	})
	cordonAfter := d.taint(want)
	d.cordon(want, cordonAfter)
	d.recordBaselines(want)
	d.publishProgress(want)
	d.markSeen(want)
	d.publishQuarantine(want.Maintenance)
	d.publishDisruption(want.Disruption)
	d.publishOverall(want)
	return d.Decision
}

// decisionBuilder accumulates a Decision.
type decisionBuilder struct {
	Decision
	node     *corev1.Node
	settings Settings
}

// annotate sets the desired value of an annotation. An empty value removes it.
func (d *decisionBuilder) annotate(key, value string) {
	setChange(&d.Annotations, d.node.Annotations, key, value)
}

// label sets the desired value of a label. An empty value removes it.
func (d *decisionBuilder) label(key, value string) { setChange(&d.Labels, d.node.Labels, key, value) }

func setChange(changes *map[string]*string, has map[string]string, key, value string) {
	had, found := has[key]
	if value == had && (value != "" || !found) {
		return
	}
	if *changes == nil {
		*changes = map[string]*string{}
	}
	if value == "" {
		(*changes)[key] = nil
		return
	}
	(*changes)[key] = &value
}

// markSeen records that the node is no longer new.
func (d *decisionBuilder) markSeen(want Desired) {
	touched := len(d.Annotations) > 0 || slices.ContainsFunc(want.NodeWrights, func(w NodeWright) bool { return w.Acknowledged || w.Cordoned })
	if touched && d.node.Annotations[autoTaintAnnotation(d.settings.Runtime)] == "" && d.Annotations[autoTaintAnnotation(d.settings.Runtime)] == nil {
		d.annotate(SeenAnnotation, annotationTrue)
	}
}

// isNew reports whether no controller has worked on the node yet, which is the condition for autoTaintNewNodes.
func isNew(node *corev1.Node) bool {
	for key := range node.Annotations {
		if key == SeenAnnotation || strings.HasPrefix(key, nodewrightv1alpha1.Prefix) || strings.HasPrefix(key, nodewrightv1alpha1.LegacyPrefix) {
			return false
		}
	}
	return true
}
