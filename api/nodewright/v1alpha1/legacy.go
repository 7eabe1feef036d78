package v1alpha1

// LegacyGroup is the API group that these kinds had when NodeWright was named Skyhook.
const LegacyGroup = "skyhook.nvidia.com"

// The metadata of LegacyGroup. Each key has the same effect as the key of that name with Prefix.
const (
	LegacyPrefix            = LegacyGroup + "/"
	LegacyPauseAnnotation   = LegacyPrefix + "pause"
	LegacyDisableAnnotation = LegacyPrefix + "disable"
	LegacyIgnoreLabel       = LegacyPrefix + "ignore"
	// LegacyFinalizer is the finalizer that the Skyhook operator put on Skyhooks.
	LegacyFinalizer = LegacyPrefix + "skyhook"
	// LegacyNodeStatePrefix starts the Node annotation in which the Skyhook operator recorded package states. The name of the Skyhook follows.
	LegacyNodeStatePrefix = LegacyPrefix + "nodeState_"
	// LegacyCordonPrefix starts the Node annotation with which the Skyhook operator marked its cordon. The name of the Skyhook follows.
	LegacyCordonPrefix = LegacyPrefix + "cordon_"
)

// IsPaused reports whether the annotations of a NodeWright pause it, with the key of either API group.
func IsPaused(annotations map[string]string) bool {
	return annotations[PauseAnnotation] == "true" || annotations[LegacyPauseAnnotation] == "true"
}

// IsDisabled reports whether the annotations of a NodeWright disable it, with the key of either API group.
func IsDisabled(annotations map[string]string) bool {
	return annotations[DisableAnnotation] == "true" || annotations[LegacyDisableAnnotation] == "true"
}

// IsIgnored reports whether the labels of a node exclude it from all work, with the key of either API group.
func IsIgnored(labels map[string]string) bool {
	return labels[IgnoreLabel] == "true" || labels[LegacyIgnoreLabel] == "true"
}
