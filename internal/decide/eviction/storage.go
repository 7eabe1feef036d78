package eviction

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/fettle-dev/fettle/internal/decide/gpupods"
)

const (
	// storagePriority is the highest priority that a user can define. Longhorn, WEKA and Mountpoint for S3 have it, and JuiceFS a higher one.
	storagePriority = 1_000_000_000
	// criticalPriority is the lowest priority of system-critical pods (scheduling.SystemCriticalPriority).
	criticalPriority = 2_000_000_000
)

// jobOwners are the kinds whose pods are jobs at any priority, besides those that end in "Job".
var jobOwners = []string{"RayCluster", "Workflow", "VirtualMachineInstance"}

// isStorage reports whether a pod is taken to serve the other pods of its node, as a storage daemon or a mount pod does.
func isStorage(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	if ptr.Deref(pod.Spec.Priority, 0) < storagePriority && (owner == nil || !hasChosenNode(pod)) {
		return false
	}
	ofJob := owner != nil && (strings.HasSuffix(owner.Kind, "Job") || slices.Contains(jobOwners, owner.Kind))
	return !ofJob && !RunsSlurmJobs(pod) && !gpupods.MayHaveGPU(pod, true)
}

// ServesOthers reports whether other pods may need a pod for their volumes or their GPU. Only a drain evicts it.
func ServesOthers(pod *corev1.Pod) bool { return isStorage(pod) || gpupods.IsReservation(pod) }

// isStorageDaemon reports whether a storage pod belongs to an operator, which also manages its PodDisruptionBudget.
func isStorageDaemon(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOf(pod)
	return owner != nil && owner.APIVersion != appsv1.SchemeGroupVersion.String() && isStorage(pod)
}

// UsesDriver reports whether a volume comes from a storage driver.
func UsesDriver(v corev1.Volume) bool {
	return v.PersistentVolumeClaim != nil || v.Ephemeral != nil || v.CSI != nil
}

// round is when a drain evicts a pod. It starts after the pods of the earlier rounds have gone.
type round int

const (
	firstRound round = iota
	// criticalRound has the system-critical pods, and the storage pods, that may need one of the last round.
	criticalRound
	// lastRound has the pods that only serve others.
	lastRound
)

func roundOf(pod *corev1.Pod) round {
	switch storage := isStorage(pod); {
	case gpupods.IsReservation(pod), storage && !slices.ContainsFunc(pod.Spec.Volumes, UsesDriver):
		return lastRound
	case storage, ptr.Deref(pod.Spec.Priority, 0) >= criticalPriority:
		return criticalRound
	}
	return firstRound
}
