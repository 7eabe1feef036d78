package promises

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// Names that Kubernetes and other controllers define.
const (
	ControlPlaneLabel  = "node-role.kubernetes.io/control-plane"
	DriverUpgradeLabel = "nvidia.com/gpu-driver-upgrade-state"
	MIGStateLabel      = "nvidia.com/mig.config.state"
	ScaleDownTaint     = "ToBeDeletedByClusterAutoscaler"
	KarpenterTaint     = "karpenter.sh/disrupted"
	RebalanceTaint     = "aws-node-termination-handler/rebalance-recommendation"
	PeerLeaseNamespace = "medik8s-leases"
)

// OptOutAnnotations has the annotation that keeps an autoscaler away, by the taint that it sets.
var OptOutAnnotations = map[string]string{
	ScaleDownTaint: "cluster-autoscaler.kubernetes.io/scale-down-disabled",
	KarpenterTaint: "karpenter.sh/do-not-disrupt",
}

// ProtectedApp is the label "app" of the pods that every podNonInterruptLabels of the simulation selects.
const ProtectedApp = "training"

// IsReady reports whether a node's kubelet is Ready.
func IsReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// TakesPods reports whether an ordinary pod can be scheduled to a node.
func TakesPods(n *corev1.Node) bool {
	return IsReady(n) && !n.Spec.Unschedulable && len(n.Spec.Taints) == 0
}

func isBeingRemoved(n *corev1.Node) bool {
	return n.DeletionTimestamp != nil || slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return OptOutAnnotations[t.Key] != "" })
}

// hasNotice reports whether a cloud has announced that it may replace a node.
func hasNotice(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == RebalanceTaint })
}

func mayBeRemoved(n *corev1.Node) bool { return isBeingRemoved(n) || hasNotice(n) }

// node returns an empty Node if there is none.
func (s *state) node(name string) *corev1.Node {
	if n := s.nodes[name]; n != nil {
		return n
	}
	return &corev1.Node{}
}

func (s *state) unavailable(node string) bool {
	n := s.nodes[node]
	return n != nil && (n.Spec.Unschedulable || !IsReady(n))
}

func (s *state) hasForeignCordon(node string) bool {
	return s.node(node).Spec.Unschedulable && !s.hasWork(node, isDisruptive) && !s.inQuarantine(node) && !s.closedForRepair(node)
}

// closedForRepair reports whether an unfinished repair cordoned a node before its admission.
func (s *state) closedForRepair(node string) bool {
	return anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		return m.Spec.NodeName == node && m.Status.CloseTime != nil && !m.Finished()
	})
}

func (s *state) ignored(node string) bool {
	return s.node(node).Labels[nodewrightv1alpha1.IgnoreLabel] == "true"
}

func (s *state) inControlPlane(node string) bool {
	_, is := s.node(node).Labels[ControlPlaneLabel]
	return is
}

// foreignWork describes what another controller does to a node, or returns "".
func (s *state) foreignWork(node string) string {
	n := s.node(node)
	lease := s.peerLeases["node-"+node]
	switch {
	case isBeingRemoved(n):
		return "an autoscaler removes it"
	case n.Labels[DriverUpgradeLabel] == "pod-restart-required":
		return "the GPU Operator upgrades its driver"
	case n.Labels[MIGStateLabel] == "pending":
		return "its MIG layout changes"
	case lease != nil && lease.Spec.HolderIdentity != nil && *lease.Spec.HolderIdentity == "medik8s":
		return "medik8s holds its Lease"
	}
	return ""
}

func (s *state) runsProtectedPod(node string) bool {
	return anyOf(s.pods, func(p *corev1.Pod) bool { return p.Spec.NodeName == node && p.Labels["app"] == ProtectedApp })
}

// runsJob reports whether a node runs a pod that may be a job, with or without a selector.
func (s *state) runsJob(node string) bool {
	return anyOf(s.pods, func(p *corev1.Pod) bool { return p.Spec.NodeName == node && isJob(p) })
}

// jobsAreTerminating reports whether all jobs of a node have been deleted. Such a pod can hang, but has no work left to protect.
func (s *state) jobsAreTerminating(node string) bool {
	return !anyOf(s.pods, func(p *corev1.Pod) bool {
		return p.Spec.NodeName == node && (isJob(p) || p.Labels["app"] == ProtectedApp) && p.DeletionTimestamp == nil
	})
}

func isJob(p *corev1.Pod) bool { return isOwnedBy(p, "Job") }

func isOwnedBy(p *corev1.Pod, kind string) bool {
	return len(p.OwnerReferences) > 0 && p.OwnerReferences[0].Kind == kind
}

// IsStorage reports whether a pod is a storage daemon or a mount pod.
func IsStorage(p *corev1.Pod) bool { return p.Labels["app"] == "storage" || p.Labels["app"] == "mount" }

func (s *state) inQuarantine(node string) bool {
	return anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == node && m.Quarantines() })
}

// keepsCordonOfPlannedWork reports whether a request or a rollout has lost its admission to another controller, and has not returned
// its node.
func (s *state) keepsCordonOfPlannedWork(node string) bool {
	if !s.node(node).Spec.Unschedulable || s.foreignWork(node) == "" {
		return false
	}
	hasRequest := anyOf(s.maintenances, func(m *fettlev1alpha1.Maintenance) bool {
		return m.Spec.NodeName == node && m.Spec.Repair == nil && !m.Finished()
	})
	return hasRequest || anyOf(s.work, func(w work) bool { return w.node == node && w.NodeWright != "" })
}
