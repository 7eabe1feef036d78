package planner

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/faults"
)

// NoGPUsOffered is the reason of the harm to a node that has stopped offering GPUs to pods.
const NoGPUsOffered = "NoGPUsOffered"

// MissesGPUOffer reports whether a node offers no GPUs, and the gate, which may be nil, covers GPUs. A taint for a
// fault excuses it, because that can keep the pod of the device plugin off.
func MissesGPUOffer(gate *fettlev1alpha1.HealthGate, node *corev1.Node, host *fettlev1alpha1.Host) bool {
	return !faults.OffersGPUs(node, host) && gatesCheck(orDefault(gate), fettlev1alpha1.ConditionGPUReady) && !isTaintedForFault(node)
}

func isTaintedForFault(node *corev1.Node) bool {
	service, _ := conditionOf(node, fettlev1alpha1.ConditionNoServiceNeeded)
	gpus, _ := conditionOf(node, fettlev1alpha1.ConditionGPUHardwareHealthy)
	faulty := service.Status == corev1.ConditionFalse || gpus.Status == corev1.ConditionFalse
	return faulty && slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return strings.HasPrefix(t.Key, "readiness.k8s.io/") && t.Effect != corev1.TaintEffectPreferNoSchedule
	})
}

// LostGPUOffer reports whether the node cannot pass the gate because it has stopped offering GPUs since the admission.
func (v *VerifyInput) LostGPUOffer() bool {
	before := HostBefore(v.Admission)
	return before != nil && before.OfferedGPUs && MissesGPUOffer(v.Gate, v.Node, v.Host)
}
