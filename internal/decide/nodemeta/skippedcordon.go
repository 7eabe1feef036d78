package nodemeta

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// Karpenter launches another node for each new one that is cordoned, and that node needs the same work. So one of Fettle's taints
// takes the place of the cordon until Karpenter has initialized the node.

// skippedPrefix, followed by the key of that taint, is then the value of CordonRecord.
const skippedPrefix = "taint:"

// maxUncordonedDrain limits a drain without a cordon. A pod that tolerates the taint can return after each eviction.
const maxUncordonedDrain = 10 * time.Minute

// SkippedCordon returns the key of the taint that is recorded in place of a cordon, if there is one.
func SkippedCordon(node *corev1.Node) (key string, skipped bool) {
	return strings.CutPrefix(node.Annotations[CordonRecord], skippedPrefix)
}

// IsClosed reports whether a node is cordoned, or has the taint that takes the place of its cordon.
func IsClosed(node *corev1.Node) bool {
	key, skipped := SkippedCordon(node)
	return node.Spec.Unschedulable || skipped && slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == key && repels(t) })
}

func repels(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }

// RepellingTaint returns the key of a taint with which Fettle keeps pods off a node, or "". It prefers the runtime-required taint,
// which lasts until the work is complete.
func (s Settings) RepellingTaint(node *corev1.Node) (key string) {
	for _, t := range node.Spec.Taints {
		switch {
		case !repels(t):
		case s.owns(t):
			return t.Key
		case key == "" && len(taints.ReadRecord(node)[taints.ID{Key: t.Key, Effect: t.Effect}]) > 0:
			key = t.Key
		}
	}
	return key
}

// taintForCordon returns the key of the taint that takes the place of the cordon, or "" if the node must be cordoned. A repair, a
// quarantine and a long drain keep the node's pods waiting, so they cordon it if its NodePool may grow.
func (d *decisionBuilder) taintForCordon(want Desired) string {
	inMaintenance := want.Maintenance != nil && want.Maintenance.Cordon != ""
	if !IsUninitialized(d.node) || inMaintenance && want.Maintenance.Requested {
		return ""
	}
	key := d.settings.RepellingTaint(d.withTaints(d.node))
	delaysPods := inMaintenance || isDrainOverdue(d.node, want.Now)
	if key != "" && delaysPods && want.MayLaunch != nil && want.MayLaunch() {
		return ""
	}
	return key
}

func isDrainOverdue(node *corev1.Node, now time.Time) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == DrainInProgress && c.Status == corev1.ConditionTrue && now.Sub(c.LastTransitionTime.Time) >= maxUncordonedDrain
	})
}

// withTaints returns a node with the taints of the decision. It must not be modified.
func (d *Decision) withTaints(node *corev1.Node) *corev1.Node {
	if !d.TaintsChanged {
		return node
	}
	after := *node
	after.Spec.Taints = d.Taints
	return &after
}

// KeepClosed cordons a node in the write that removes the taint which took the place of its cordon, even if the state of its work is
// unknown. stored is the node before that write, and next has the taints that the rules require.
func (d *Decision) KeepClosed(stored, next *corev1.Node) {
	if _, decided := d.Annotations[CordonRecord]; !decided && IsClosed(stored) && !IsClosed(d.withTaints(next)) {
		d.Unschedulable = new(true)
		setChange(&d.Annotations, stored.Annotations, CordonRecord, ours)
	}
}
