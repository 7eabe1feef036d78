package gpupods

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/podstate"
	"github.com/fettle-dev/fettle/internal/gpunames"
)

// containersWith returns the names of the selected containers.
func containersWith(pod *corev1.Pod, selected func(corev1.ResourceRequirements) bool) (names []string) {
	for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
		if selected(c.Resources) {
			names = append(names, c.Name)
		}
	}
	return names
}

func hasLimit(r corev1.ResourceRequirements, selected func(corev1.ResourceName) bool) bool {
	for name, count := range r.Limits {
		if selected(name) && !count.IsZero() {
			return true
		}
	}
	return false
}

func requestsGPU(r corev1.ResourceRequirements) bool { return hasLimit(r, gpunames.IsResource) }

func hasClaim(r corev1.ResourceRequirements) bool { return len(r.Claims) > 0 }

// requestsDevice is true for what can be a GPU: a claim, or a resource with a name of the user's own.
func requestsDevice(r corev1.ResourceRequirements) bool {
	return hasClaim(r) || hasLimit(r, func(name corev1.ResourceName) bool { return strings.Contains(string(name), "/") })
}

// MayHaveGPU reports whether a pod requests a GPU or has a share of one. A pod does not show what its claims are for, so they count where
// GPUs are claimed.
func MayHaveGPU(pod *corev1.Pod, usesDRA bool) bool {
	return len(containersWith(pod, requestsGPU)) > 0 || len(groupsOf(pod)) > 0 || usesDRA && len(containersWith(pod, hasClaim)) > 0
}

// statusesOf leaves out the containers without a GPU, such as a sidecar for logs.
func statusesOf(pod *corev1.Pod) []corev1.ContainerStatus {
	names := containersWith(pod, requestsGPU)
	if len(names) == 0 {
		names = containersWith(pod, requestsDevice)
	}
	return slices.DeleteFunc(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		return len(names) > 0 && !slices.Contains(names, s.Name)
	})
}

// startOf prefers the kubelet's time, which is by the same clock as those of a fault.
func startOf(pod *corev1.Pod) time.Time {
	return cmp.Or(pod.Status.StartTime, &pod.CreationTimestamp).Time
}

func endedBefore(pod *corev1.Pod, t time.Time) bool {
	return podstate.HasEnded(pod) && !slices.ContainsFunc(statusesOf(pod), func(s corev1.ContainerStatus) bool { return exitedSince(s.State, t) })
}

func exitedSince(s corev1.ContainerState, t time.Time) bool {
	return s.Terminated != nil && !s.Terminated.FinishedAt.Time.Before(t)
}

// restartedInPlace reports whether the kubelet has restarted all containers of the pod since a time, or is doing so. It then replaces the
// last state with one that has no time.
func restartedInPlace(s corev1.ContainerStatus, since time.Time) bool {
	if last := s.LastTerminationState.Terminated; last == nil || last.Reason != "RestartingAllContainers" {
		return false
	}
	return s.State.Waiting != nil || s.State.Running != nil && !s.State.Running.StartedAt.Time.Before(since)
}

func failedSince(s corev1.ContainerState, t time.Time) bool {
	return exitedSince(s, t) && s.Terminated.ExitCode != 0
}
