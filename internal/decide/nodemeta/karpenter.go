package nodemeta

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// KarpenterFinalizer makes Karpenter terminate the instance of a deleted Node.
const KarpenterFinalizer = "karpenter.sh/termination"

// IsReplaceable reports whether deleting a Node terminates its instance.
func IsReplaceable(node *corev1.Node) bool {
	return slices.Contains(node.Finalizers, KarpenterFinalizer)
}

// Labels that Karpenter sets on its nodes.
const (
	NodePoolLabel    = "karpenter.sh/nodepool"
	initializedLabel = "karpenter.sh/initialized"
)

// FailedTaintKey is the key of the taint that makes Karpenter launch another node in place of a new one that has failed.
const FailedTaintKey = "fettle.dev/startup-failed"

// IsFailedTaint reports whether a taint has FailedTaintKey.
func IsFailedTaint(t corev1.Taint) bool { return t.Key == FailedTaintKey }

// NodePool returns the name of a node's NodePool, or "" if Karpenter did not launch it.
func NodePool(node *corev1.Node) string { return node.Labels[NodePoolLabel] }

// IsUninitialized reports whether Karpenter still waits for a node to start. It then counts pending pods as placed there, despite
// startup taints and those under readiness.k8s.io/. Any other taint, or a cordon, makes it launch another node.
func IsUninitialized(node *corev1.Node) bool {
	return NodePool(node) != "" && node.Labels[initializedLabel] != annotationTrue
}
