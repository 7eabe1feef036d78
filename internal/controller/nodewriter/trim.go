package nodewriter

import (
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/intern"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
)

// placeholderAnnotations replaces the annotations of a node that has only unrelated ones, because a patch must know
// whether the map exists. All nodes share it, so it must not be modified.
var placeholderAnnotations = map[string]string{"fettle.dev/others": ""}

// Trim is a cache transform that keeps only the Node fields that decisions read: identity, packed labels, the
// annotations of isRead, Karpenter's finalizer, taints, the cordon, the boot ID, the versions of the kubelet and the runtime,
// allocatable resources, and the capacity while a GPU is unhealthy. Of conditions it keeps the type,
// status, times, and the reasons that the controller acts on or counts. Apart from heartbeat times, which only show liveness, two
// trimmed versions of a node differ only in fields that can affect a decision. Other objects are returned unchanged.
func Trim(obj any) (any, error) {
	node, ok := obj.(*corev1.Node)
	if !ok {
		return obj, nil
	}
	trimmed := &corev1.Node{
		TypeMeta:          node.TypeMeta,
		Name:              node.Name,
		UID:               node.UID,
		ResourceVersion:   node.ResourceVersion,
		CreationTimestamp: node.CreationTimestamp,
		DeletionTimestamp: node.DeletionTimestamp,
		Labels:            nodelabels.Pack(node.Labels, intern.String),
		Annotations:       trimAnnotations(node.Annotations),
		Spec:              corev1.NodeSpec{Taints: node.Spec.Taints, Unschedulable: node.Spec.Unschedulable},
	}
	if nodemeta.IsReplaceable(node) {
		trimmed.Finalizers = []string{nodemeta.KarpenterFinalizer}
	}
	trimmed.Status.NodeInfo.BootID = node.Status.NodeInfo.BootID
	trimmed.Status.NodeInfo.KubeletVersion = intern.String(node.Status.NodeInfo.KubeletVersion)
	trimmed.Status.NodeInfo.ContainerRuntimeVersion = intern.String(node.Status.NodeInfo.ContainerRuntimeVersion)
	trimmed.Status.Allocatable = internResources(node.Status.Allocatable)
	if faults.HasUnhealthyGPUs(node) {
		trimmed.Status.Capacity = node.Status.Capacity
	}
	if all := node.Status.Conditions; len(all) > 0 {
		trimmed.Status.Conditions = make([]corev1.NodeCondition, 0, len(all))
	}
	for _, c := range node.Status.Conditions {
		kept := corev1.NodeCondition{
			Type:               intern.String(c.Type),
			Status:             intern.String(c.Status),
			LastHeartbeatTime:  c.LastHeartbeatTime,
			LastTransitionTime: c.LastTransitionTime,
		}
		if tracksMessage(string(c.Type)) {
			kept.Message = c.Message
		}
		switch c.Reason { // assign constants, so that the node's strings can be garbage collected
		case fettlev1alpha1.ReasonAgentSilent:
			kept.Reason = fettlev1alpha1.ReasonAgentSilent
		case fettlev1alpha1.ReasonHeartbeatImpaired:
			kept.Reason = fettlev1alpha1.ReasonHeartbeatImpaired
		case fettlev1alpha1.ReasonRequestedByFettle:
			kept.Reason = fettlev1alpha1.ReasonRequestedByFettle
		default:
			if capacity.HasFaultReason(&c) {
				kept.Reason = c.Reason
			}
		}
		trimmed.Status.Conditions = append(trimmed.Status.Conditions, kept)
	}
	shareTaints(trimmed)
	return trimmed, nil
}

// tracksMessage reports whether the message of a condition is cached and kept current.
func tracksMessage(conditionType string) bool {
	return conditionType == fettlev1alpha1.ConditionQuarantined
}

// lastTainted is the latest trimmed, tainted node that differed from the one before it.
var lastTainted atomic.Pointer[corev1.Node]

// shareTaints lets consecutive nodes with equal taints and annotations share one copy of each. This happens when many
// nodes join or fail at once, which is when the cache is largest.
func shareTaints(node *corev1.Node) {
	if len(node.Spec.Taints) == 0 {
		return
	}
	last := lastTainted.Load()
	if last != nil && slices.Equal(last.Spec.Taints, node.Spec.Taints) && maps.Equal(last.Annotations, node.Annotations) {
		node.Spec.Taints, node.Annotations = last.Spec.Taints, last.Annotations
		return
	}
	node.Spec.Taints = slices.Clip(node.Spec.Taints) // force append to copy the shared slice
	lastTainted.Store(node)
}

// readPrefixes start the annotations of Fettle and of the projects that it replaces.
var readPrefixes = []string{"fettle.dev/", nodewrightv1alpha1.Prefix, nodewrightv1alpha1.LegacyPrefix, readinessv1alpha1.BootstrapMarkerPrefix}

// isRead reports whether a decision reads an annotation.
func isRead(key string) bool {
	return nodemeta.IsNeighbourAnnotation(key) || nodemeta.IsSignAnnotation(key) ||
		slices.ContainsFunc(readPrefixes, func(prefix string) bool { return strings.HasPrefix(key, prefix) })
}

func trimAnnotations(all map[string]string) map[string]string {
	if len(all) == 0 {
		return nil
	}
	var ours map[string]string
	for key, value := range all {
		if isRead(key) {
			if ours == nil {
				ours = map[string]string{}
			}
			ours[intern.String(key)] = intern.String(value)
		}
	}
	if ours == nil {
		return placeholderAnnotations
	}
	return ours
}
