package gpupods

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// KAI and Run:ai share a GPU among a group of pods that request none. A reservation pod requests it for them, so the kubelet names only
// that pod.

// groupLabel has the name of a pod's group. A pod with shares of several GPUs has one label for each, with the name after a slash.
const groupLabel = "runai-gpu-group"

// reservationNamespaces are the defaults of KAI and Run:ai.
var reservationNamespaces = []string{"kai-resource-reservation", "runai-reservation"}

func groupsOf(pod *corev1.Pod) (groups []string) {
	for key, value := range pod.Labels {
		if key == groupLabel {
			groups = append(groups, value)
		} else if group, found := strings.CutPrefix(key, groupLabel+"/"); found {
			groups = append(groups, group)
		}
	}
	return groups
}

// IsReservation reports whether a pod holds a GPU for a group. The scheduler deletes it after the last pod of the group, and deletes
// those pods, past their PodDisruptionBudgets, if it goes first.
func IsReservation(pod *corev1.Pod) bool {
	if pod.Labels[groupLabel] == "" {
		return false
	}
	return slices.Contains(reservationNamespaces, pod.Namespace) || metav1.GetControllerOf(pod) == nil && len(containersWith(pod, requestsGPU)) > 0
}

// Reserves reports whether a pod holds the GPU of another.
func Reserves(reservation, pod *corev1.Pod) bool {
	return IsReservation(reservation) && !IsReservation(pod) && slices.Contains(groupsOf(pod), reservation.Labels[groupLabel])
}

// reservationsOf maps each pod that shares the GPU of a named reservation pod to that one. All names are NAMESPACE/NAME.
func reservationsOf(named []string, pods []corev1.Pod) map[string]string {
	all := map[string]string{}
	for i := range pods {
		if !IsReservation(&pods[i]) || !slices.Contains(named, nameOf(&pods[i])) {
			continue
		}
		for j := range pods {
			if Reserves(&pods[i], &pods[j]) {
				all[nameOf(&pods[j])] = nameOf(&pods[i])
			}
		}
	}
	return all
}

func nameOf(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name }
