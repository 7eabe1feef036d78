// Package podstate decides whether a pod can still run a container, and whether it is Ready. It does no I/O.
package podstate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
)

// HasEnded reports whether the containers of a pod have exited and will not restart. The phase does not always show that: the
// kubelet keeps it until the pod's DRA driver has released the claims.
func HasEnded(pod *corev1.Pod) bool {
	if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
		return true
	}
	runs := func(s corev1.ContainerStatus) bool { return s.State.Running != nil }
	if slices.ContainsFunc(pod.Status.ContainerStatuses, runs) || slices.ContainsFunc(pod.Status.InitContainerStatuses, runs) {
		return false
	}
	for i := range pod.Spec.InitContainers {
		if code, final := finalExit(pod, &pod.Spec.InitContainers[i], pod.Status.InitContainerStatuses); final && code != 0 {
			return true
		}
	}
	for i := range pod.Spec.Containers {
		if _, final := finalExit(pod, &pod.Spec.Containers[i], pod.Status.ContainerStatuses); !final {
			return false
		}
	}
	return len(pod.Spec.Containers) > 0
}

// finalExit returns the exit code of a container that will not restart.
func finalExit(pod *corev1.Pod, c *corev1.Container, statuses []corev1.ContainerStatus) (code int32, final bool) {
	at := slices.IndexFunc(statuses, func(s corev1.ContainerStatus) bool { return s.Name == c.Name })
	if at < 0 || statuses[at].State.Terminated == nil {
		return 0, false
	}
	code = statuses[at].State.Terminated.ExitCode
	return code, pod.DeletionTimestamp != nil || !restarts(c, pod.Spec.RestartPolicy, code)
}

// restarts reports whether the kubelet starts a container again after an exit code. The action of every rule is a restart.
func restarts(c *corev1.Container, ofPod corev1.RestartPolicy, code int32) bool {
	for _, rule := range c.RestartPolicyRules {
		if on := rule.ExitCodes; on != nil && slices.Contains(on.Values, code) == (on.Operator == corev1.ContainerRestartRuleOnExitCodesOpIn) {
			return true
		}
	}
	switch ptr.Deref(c.RestartPolicy, corev1.ContainerRestartPolicy(ofPod)) {
	case corev1.ContainerRestartPolicyNever:
		return false
	case corev1.ContainerRestartPolicyOnFailure:
		return code != 0
	default:
		return true
	}
}

// IsReady reports whether the condition Ready of a pod is True.
func IsReady(pod *corev1.Pod) bool { return readiness(pod).Status == corev1.ConditionTrue }

// UnreadySince returns since when the condition Ready of a pod is False.
func UnreadySince(pod *corev1.Pod) (_ time.Time, unready bool) {
	c := readiness(pod)
	return c.LastTransitionTime.Time, c.Status == corev1.ConditionFalse
}

func readiness(pod *corev1.Pod) corev1.PodCondition {
	if at := slices.IndexFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady }); at >= 0 {
		return pod.Status.Conditions[at]
	}
	return corev1.PodCondition{}
}
