package eviction

import (
	"bytes"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// State is what a drain knows about its node beyond the pods. That of a rollout has only Started and OtherNodes, so it waits for
// terminating pods without a limit.
type State struct {
	// Now, unless it is zero, reports pods that have outlasted their grace period as stuck.
	Now time.Time
	// NodeDead skips all pods, because nothing on the node can stop them or confirm their end.
	NodeDead bool
	// Started is when the evictions started, or zero. Pods that were created later and bypass the cordon stay.
	Started time.Time
	// StuckBefore, unless it is zero, skips the pods whose grace period ended before it, because a reboot follows.
	StuckBefore time.Time
	// OtherNodes are the other nodes that are Ready and not cordoned. They are read only if Config.NeedsOtherNodes is true.
	OtherNodes []*corev1.Node
}

// Reasons for which a drain may leave a pod.
const (
	// Replacement means that the pod came to the cordoned node after the evictions had started. It stays.
	Replacement Reason = "Replacement"
	// NoOtherNode means that a kube-system pod has no other node to run on. It stays.
	NoOtherNode Reason = "NoOtherNode"
	// StuckTerminating means that the pod still exists after its grace period.
	StuckTerminating Reason = "StuckTerminating"
	// Unconfirmed means that the pod's node counts as dead. The pod still runs if the node has only lost its network.
	Unconfirmed Reason = "Unconfirmed"
)

// StartTime returns State.Started for evictions that start now. It covers all pods on the node, even if the API server's clock is ahead.
func StartTime(pods []corev1.Pod, now time.Time) time.Time {
	at := now.Truncate(time.Second).Add(-time.Second) // a replacement can be created within this second
	for i := range pods {
		if created := pods[i].CreationTimestamp; created.After(at) {
			at = created.Time
		}
	}
	return at
}

// NeedsOtherNodes reports whether the plan for these pods depends on State.OtherNodes.
func (c Config) NeedsOtherNodes(pods []corev1.Pod) bool {
	return slices.ContainsFunc(pods, func(pod corev1.Pod) bool {
		return !c.skips(&pod) && (pod.Namespace == metav1.NamespaceSystem || c.IsOwn(&pod))
	})
}

// CannotProtect reports whether podNonInterruptLabels do not apply to a pod, because it is Fettle's own or cannot finish.
func (c Config) CannotProtect(pod *corev1.Pod) bool {
	return c.IsOwn(pod) || c.State.NodeDead || graceEndedBefore(pod, c.State.StuckBefore)
}

// exemption returns why the drain does not wait for a pod that it would otherwise remove, or "".
func (s State) exemption(pod *corev1.Pod) Reason {
	switch {
	case s.NodeDead:
		return Unconfirmed
	case !s.Started.IsZero() && pod.CreationTimestamp.After(s.Started) && BypassesCordon(pod):
		return Replacement
	case graceEndedBefore(pod, s.StuckBefore):
		return StuckTerminating
	case pod.DeletionTimestamp == nil && pod.Namespace == metav1.NamespaceSystem && !s.hasOtherNode(pod):
		return NoOtherNode
	}
	return ""
}

// isOverdue reports whether a pod has outlasted its grace period.
func (s State) isOverdue(pod *corev1.Pod) bool {
	return graceEndedBefore(pod, s.Now)
}

// canMove reports whether an eviction would move a pod to another node.
func (s State) canMove(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && !BypassesCordon(pod) && s.hasOtherNode(pod)
}

// hasOtherNode reports whether the pod tolerates the taints of another schedulable node.
func (s State) hasOtherNode(pod *corev1.Pod) bool {
	repels := func(t corev1.Taint) bool {
		return t.Effect != corev1.TaintEffectPreferNoSchedule && !tolerations.Any(pod.Spec.Tolerations, t, tolerations.WithoutComparison)
	}
	return slices.ContainsFunc(s.OtherNodes, func(n *corev1.Node) bool { return !slices.ContainsFunc(n.Spec.Taints, repels) })
}

// BypassesCordon reports whether a pod tolerates the cordon, or its controller or a storage driver has chosen the node.
func BypassesCordon(pod *corev1.Pod) bool {
	return toleratesCordon(pod) || hasChosenNode(pod) && (metav1.GetControllerOf(pod) != nil || isStorage(pod))
}

// hasChosenNode reports whether a pod was created with its node. The scheduler's binding leaves no entry in managedFields.
func hasChosenNode(pod *corev1.Pod) bool { return slices.ContainsFunc(pod.ManagedFields, SetsNode) }

// SetsNode reports whether a writer of a pod has chosen its node.
func SetsNode(e metav1.ManagedFieldsEntry) bool {
	return e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:nodeName"`))
}
