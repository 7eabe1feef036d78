package taints

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// BootAnnotation is the Node annotation with the last boot ID in which the node was Ready and every reporter of its rules with
// regateOnReboot had reported. It lets a controller that has just started recognize conditions from before a reboot.
const BootAnnotation = "fettle.dev/verified-boot"

// notReady reports whether the kubelet is down or unreachable.
func notReady(node *corev1.Node) bool {
	ready := findCondition(node, string(corev1.NodeReady))
	return ready != nil && ready.Status != corev1.ConditionTrue
}

// MayBeRebooting reports whether the rule taints the node only because it is not Ready. The kubelet can report a new boot ID and
// Ready=True in one write, and the scheduler would then be faster than the taint. A new node that reports Ready=False is left out,
// because the pods that make it Ready may not tolerate the taint.
func (r *Rule) MayBeRebooting(node *corev1.Node) bool {
	if !r.Regate || !notReady(node) {
		return false
	}
	// A node that was down before the rule existed has no annotation.
	return node.Annotations[BootAnnotation] != "" || findCondition(node, string(corev1.NodeReady)).Status == corev1.ConditionUnknown
}

// holdDuringOutage demands the rule's taints for a node that may be rebooting. It never evicts, because the node may only be
// unreachable for a moment.
func (s evaluation) holdDuringOutage(rule *Rule) {
	for _, t := range rule.Taints {
		id := t.ID
		if id.Effect == corev1.TaintEffectNoExecute {
			id.Effect = corev1.TaintEffectNoSchedule
		}
		if c := s.demands[id]; !slices.Contains(c.holding, rule) {
			c.holding = append(c.holding, rule)
			s.demands[id] = c
		}
	}
}

// unverifiedBoot reports whether the node has rebooted since BootAnnotation was written.
func unverifiedBoot(node *corev1.Node) bool {
	verified, boot := node.Annotations[BootAnnotation], node.Status.NodeInfo.BootID
	return verified != "" && boot != "" && boot != verified
}

// verifiedBoot returns the value that BootAnnotation should have, or "" if the node should not have it.
func verifiedBoot(node *corev1.Node, selecting []*Rule, history History) string {
	value, boot := "", node.Status.NodeInfo.BootID
	for _, rule := range selecting {
		if !rule.Regate {
			continue
		}
		waiting := !rule.Completed(node) && rule.hasPreRebootCondition(history)
		if rule.Frozen || waiting || notReady(node) || boot == "" {
			return node.Annotations[BootAnnotation]
		}
		value = boot
	}
	return value
}

// hasPreRebootCondition reports whether a required condition predates the last reboot.
func (r *Rule) hasPreRebootCondition(history History) bool {
	for _, required := range r.Requirements {
		if history.predatesReboot(required.Type) {
			return true
		}
	}
	return false
}
