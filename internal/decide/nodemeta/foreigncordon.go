package nodemeta

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// ForeignCordonRecord is the annotation with the time at which a foreign cordon began, or was first seen. It is removed with the cordon.
const ForeignCordonRecord = "fettle.dev/foreign-cordon-time"

// MaxClockSkew is how far in the future a valid time from another client can be.
const MaxClockSkew = time.Minute

// HasForeignCordon reports whether a person or another tool has cordoned a node. A cordon on top of Fettle's own changes nothing
// in the Node, so it cannot be detected.
func HasForeignCordon(node *corev1.Node) bool {
	if !node.Spec.Unschedulable || node.Annotations[RuntimeCordonAnnotation] != "" {
		return false
	}
	nodeWrights, own := OwnCordon(node)
	adoptable := node.Annotations[CordonRecord] == "" && len(nodeWrights) > 0
	return !own && !adoptable
}

// ForeignCordonTime returns when the foreign cordon of a node began. It returns the zero time if there is none, or if its age is
// not known yet. Where kube-controller-manager has dated the cordon's taint, that also reveals a cordon which was lifted and set
// again while no controller ran.
func ForeignCordonTime(node *corev1.Node, now time.Time) (since time.Time) {
	if !HasForeignCordon(node) {
		return since
	}
	consider := func(t time.Time) {
		if t.After(since) && !t.After(now.Add(MaxClockSkew)) {
			since = t
		}
	}
	if recorded, err := time.Parse(time.RFC3339, node.Annotations[ForeignCordonRecord]); err == nil {
		consider(recorded)
	}
	for _, taint := range node.Spec.Taints {
		if taint.Key == corev1.TaintNodeUnschedulable && taint.TimeAdded != nil {
			consider(taint.TimeAdded.Time)
		}
	}
	return since
}

// HadForeignCordon reports whether a node has a foreign cordon that is not known to have begun after a time.
func HadForeignCordon(node *corev1.Node, at, now time.Time) bool {
	return HasForeignCordon(node) && !ForeignCordonTime(node, now).After(at)
}

// RecordForeignCordon adds the change of ForeignCordonRecord that a node needs. It does not depend on any work, because the cordon
// ages before work arrives.
func (d *Decision) RecordForeignCordon(node *corev1.Node, now time.Time) {
	value := ""
	if HasForeignCordon(node) {
		value = now.UTC().Format(time.RFC3339)
	}
	if since := ForeignCordonTime(node, now); !since.IsZero() {
		value = since.UTC().Format(time.RFC3339)
		if recorded, err := time.Parse(time.RFC3339, node.Annotations[ForeignCordonRecord]); err == nil && !recorded.After(since) {
			return // a later time is in the taint
		}
	}
	setChange(&d.Annotations, node.Annotations, ForeignCordonRecord, value)
}
