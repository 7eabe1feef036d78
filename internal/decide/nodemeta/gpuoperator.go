package nodemeta

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

const (
	// SkipDriverUpgradeLabel keeps the GPU Operator from starting a driver upgrade. It does not stop one that has started. Without it, a
	// cordon starts a pending upgrade at once, which removes the GPU pods.
	SkipDriverUpgradeLabel = "nvidia.com/gpu-driver-upgrade.skip"
	// FoundCordonedAnnotation is set by the GPU Operator if an upgrade becomes pending on a cordoned node. The operator then leaves
	// the node cordoned after that upgrade.
	FoundCordonedAnnotation = "nvidia.com/gpu-driver-upgrade.node-initial-state.unschedulable"
)

// HasDriverFault reports whether the GPUs of a node do not work although their hardware shows no fault.
func HasDriverFault(node *corev1.Node) bool {
	return statusOf(node, fettlev1alpha1.ConditionGPUReady) == corev1.ConditionFalse &&
		statusOf(node, fettlev1alpha1.ConditionGPUHardwareHealthy) != corev1.ConditionFalse
}

// skipDriverUpgrade sets SkipDriverUpgradeLabel in the wanted labels while Fettle has the node. Unlike the other opt-outs it lasts
// during a quarantine and after a failure, where jobs can still run. Another value in optOutLabels leaves the label to the user.
func (d *decisionBuilder) skipDriverUpgrade(w *Disruption, wanted map[string]string) {
	hasNode := w.Active || d.endsCordoned() && d.decidedAnnotation(CordonRecord) != ""
	switch value, set := w.Labels[SkipDriverUpgradeLabel]; {
	case set && value != annotationTrue:
		delete(wanted, SkipDriverUpgradeLabel)
	case w.SkipDriverUpgrade && hasNode:
		wanted[SkipDriverUpgradeLabel] = annotationTrue
	}
}

// LabelsDuringVerification returns the opt-out labels that still apply while a node is verified.
func LabelsDuringVerification(optOut map[string]string) map[string]string {
	if value, set := optOut[SkipDriverUpgradeLabel]; set {
		return map[string]string{SkipDriverUpgradeLabel: value}
	}
	return nil
}
