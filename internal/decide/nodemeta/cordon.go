package nodemeta

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/racks"
)

// CordonRecord is the annotation that records who cordoned a node. It is present while Fettle needs the node cordoned.
const CordonRecord = "fettle.dev/cordoned"

// Values of CordonRecord, besides those with skippedPrefix. Any other value is treated like others.
const (
	// ours means that Fettle cordoned a schedulable node. It is uncordoned when no NodeWright needs the cordon any
	// more.
	ours = "true"
	// inherited means that the NodeWright operator cordoned the node. It works like ours, but each cordon annotation
	// stays until its NodeWright is complete.
	inherited = "inherited"
	// others means that the node was already cordoned. Fettle does not uncordon it.
	others = "others"
)

// cordonKeyPrefix is the prefix of the annotations that name the NodeWrights for which a node is cordoned.
var cordonKeyPrefix = nodewrightv1alpha1.CordonAnnotation("")

// cordonOwner returns the NodeWright or Skyhook that an annotation names, if it is a cordon annotation.
func cordonOwner(key string) (name string, found bool) {
	if name, found = strings.CutPrefix(key, cordonKeyPrefix); found {
		return name, true
	}
	return strings.CutPrefix(key, nodewrightv1alpha1.LegacyCordonPrefix)
}

// Cordoned reports whether a node is cordoned for the given NodeWright, in the sense of IsClosed.
func Cordoned(node *corev1.Node, nodeWright string) bool {
	return IsClosed(node) && node.Annotations[nodewrightv1alpha1.CordonAnnotation(nodeWright)] == annotationTrue
}

// OwnCordon returns the sorted NodeWright names in the node's cordon annotations, and whether Fettle may lift the cordon.
func OwnCordon(node *corev1.Node) (nodeWrights []string, own bool) {
	for key := range node.Annotations {
		if name, found := cordonOwner(key); found {
			nodeWrights = append(nodeWrights, name)
		}
	}
	slices.Sort(nodeWrights)
	record := node.Annotations[CordonRecord]
	return nodeWrights, node.Spec.Unschedulable && (record == ours || record == inherited)
}

// CordonedForWork reports whether Fettle has cordoned the node, and the cordon would end with the work that waits or runs.
func CordonedForWork(node *corev1.Node) bool {
	return node.Spec.Unschedulable && node.Annotations[CordonRecord] == ours && !keepsFailedCordon(node)
}

// cordon keeps the node cordoned while any NodeWright or Maintenance needs that, and removes only Fettle's own cordon. If after is
// true, the node stays cordoned until a user uncordons it.
//
// The NodeWright operator uses the same cordon annotations but writes no CordonRecord. A cordon with such an annotation
// and no record is adopted. So is one of the Skyhook operator, whose annotation is then renamed.
func (d *decisionBuilder) cordon(want Desired, after bool) {
	cordoned, record := d.node.Spec.Unschedulable, d.node.Annotations[CordonRecord]
	kept := after || cordoned && d.node.Annotations[RuntimeCordonAnnotation] != ""
	switch {
	case kept && record != "": // a user must uncordon it
		record = others
	case record == "" && cordoned && !kept && d.hasKnownCordonOwner(want):
		record = inherited
	}
	wanted := d.setCordonOwners(want, cordoned && record == inherited)
	if m := want.Maintenance; m != nil {
		d.annotate(fettlev1alpha1.MaintenanceAnnotation, m.Cordon)
		wanted = d.maintenanceCordons(m, want.Disruption != nil && want.Disruption.Active) || wanted
	}
	wanted = d.rackCordons(want.Rack, wanted, cordoned && record == ours) || wanted
	switch {
	case wanted && !cordoned:
		record = d.closeNode(want, kept)
	case wanted && record == "":
		record = others
	case wanted:
	case cordoned && want.Foreign: // the other controller may rely on the cordon that it found
	case d.hasUnknownCordonOwner(), want.Maintenance == nil && d.node.Annotations[fettlev1alpha1.MaintenanceAnnotation] != "":
		if !cordoned && !d.skipsCordon() { // a later cordon would not be Fettle's
			record = others
		}
	default:
		if cordoned && (record == ours || record == inherited) {
			d.setUnschedulable(false)
		}
		record = ""
	}
	if after {
		d.note(noteKept)
		d.setUnschedulable(true)
	}
	if cordoned && !d.endsCordoned() {
		d.annotate(FoundCordonedAnnotation, "")
	}
	d.annotate(CordonRecord, record)
	value := ""
	if kept {
		value = annotationTrue
	}
	d.annotate(RuntimeCordonAnnotation, value)
}

// rackCordons reports whether only its rack keeps the node cordoned, and records why.
func (d *decisionBuilder) rackCordons(rack racks.Cordon, otherwiseWanted, hasOwnCordon bool) bool {
	var reason racks.Reason
	if !otherwiseWanted && (rack.Closes || hasOwnCordon) {
		reason = rack.Reason
	}
	d.annotate(racks.CordonAnnotation, string(reason))
	return reason != ""
}

// closeNode keeps pods off a schedulable node, and returns its CordonRecord. kept is true if a user must uncordon it.
func (d *decisionBuilder) closeNode(want Desired, kept bool) (record string) {
	if key := d.taintForCordon(want); key != "" && !kept {
		return skippedPrefix + key
	}
	wasCordoned := d.node.Annotations[CordonRecord] != "" && !d.skipsCordon()
	if wasCordoned && d.hasKnownCordonOwner(Desired{NodeWrights: want.NodeWrights}) {
		d.note(noteUncordoned)
	}
	d.setUnschedulable(true)
	if kept {
		return others
	}
	return ours
}

func (d *decisionBuilder) skipsCordon() bool {
	_, skipped := SkippedCordon(d.node)
	return skipped
}

// maintenanceCordons reports whether a Maintenance needs the cordon. A person may uncordon an ignored node, unless a
// Maintenance that a user requested is active on it.
func (d *decisionBuilder) maintenanceCordons(m *Maintenance, active bool) bool {
	uncordoned := m.Cordon != "" && !d.node.Spec.Unschedulable && d.node.Annotations[fettlev1alpha1.MaintenanceAnnotation] == m.Cordon
	if !uncordoned || d.skipsCordon() {
		return m.Cordon != ""
	}
	if (!active || m.Repair) && nodewrightv1alpha1.IsIgnored(d.node.Labels) {
		return false
	}
	d.note(noteUncordonedMaintenance, m.Cordon)
	return true
}

// setUnschedulable sets the desired value of spec.unschedulable.
func (d *decisionBuilder) setUnschedulable(on bool) {
	d.Unschedulable = nil
	if on != d.node.Spec.Unschedulable {
		d.Unschedulable = &on
	}
}

// endsCordoned reports whether the node is cordoned after the changes that are decided so far.
func (d *decisionBuilder) endsCordoned() bool {
	return ptr.Deref(d.Unschedulable, d.node.Spec.Unschedulable)
}

// decidedAnnotation returns the value of an annotation after the changes that are decided so far.
func (d *decisionBuilder) decidedAnnotation(key string) string {
	if value, changed := d.Annotations[key]; changed {
		return ptr.Deref(value, "")
	}
	return d.node.Annotations[key]
}

// hasKnownCordonOwner reports whether the node has the cordon annotation of a NodeWright in want.
func (d *decisionBuilder) hasKnownCordonOwner(want Desired) bool {
	return slices.ContainsFunc(want.NodeWrights, func(w NodeWright) bool { return d.hasCordonAnnotation(w.Name) }) || slices.ContainsFunc(want.Gone, d.hasCordonAnnotation)
}

// setCordonOwners updates the cordon annotations and reports whether any NodeWright needs the cordon. If keepExisting
// is true, an existing annotation stays until its NodeWright is complete.
func (d *decisionBuilder) setCordonOwners(want Desired, keepExisting bool) (wanted bool) {
	for _, name := range want.Gone {
		d.annotate(nodewrightv1alpha1.CordonAnnotation(name), "")
		d.annotate(nodewrightv1alpha1.LegacyCordonPrefix+name, "")
	}
	for _, w := range want.NodeWrights {
		key, value := nodewrightv1alpha1.CordonAnnotation(w.Name), ""
		if w.Cordoned || keepExisting && !w.Complete && d.hasCordonAnnotation(w.Name) {
			wanted, value = true, annotationTrue
		}
		d.annotate(key, value)
		d.annotate(nodewrightv1alpha1.LegacyCordonPrefix+w.Name, "")
	}
	return wanted
}

// hasUnknownCordonOwner reports whether the node has the cordon annotation of an unknown NodeWright.
func (d *decisionBuilder) hasUnknownCordonOwner() bool {
	for key := range d.node.Annotations {
		_, changed := d.Annotations[key]
		if _, found := cordonOwner(key); found && !changed {
			return true
		}
	}
	return false
}

// hasDeferredUncordon reports whether the node may have a cordon that was kept for another controller or for its rack.
func (d *decisionBuilder) hasDeferredUncordon(want Desired) bool {
	known := want.Evaluated || want.Maintenance != nil
	return known && d.node.Annotations[CordonRecord] != ""
}
