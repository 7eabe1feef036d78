// Package serving decides which pods of the controller serve its webhooks.
//
// Kubernetes keeps a pod ready for about 50 seconds after its node has gone down, and the API server does not retry a call with
// another pod. A pod that stays on a drained node therefore fails its readiness probe, and the drain waits for that.
package serving

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/view"
)

// Selector is the selector of the webhook's Service.
var Selector = labels.SelectorFromSet(labels.Set{"app.kubernetes.io/name": "controller"})

// maxWait is how long a drain waits for a pod to withdraw, or for its substitute to start.
const maxWait = 30 * time.Second

// Substitutes returns the pods that can serve in place of those on a node, now or once they have started. getNode returns nil for
// an unknown node.
func Substitutes(node string, pods []corev1.Pod, getNode func(string) *corev1.Node) (found []*corev1.Pod) {
	for i := range pods {
		pod := &pods[i]
		if pod.Spec.NodeName == "" || pod.Spec.NodeName == node || pod.DeletionTimestamp != nil {
			continue
		}
		if other := getNode(pod.Spec.NodeName); other != nil && view.IsReady(other) && !nodemeta.IsGoingDown(other) {
			found = append(found, pod)
		}
	}
	return found
}

// Withdraws reports whether the pods on a node must stop being ready. The last pod that can serve does not.
func Withdraws(node *corev1.Node, substitutes []*corev1.Pod) bool {
	return nodemeta.IsGoingDown(node) && slices.ContainsFunc(substitutes, IsReady)
}

// DelaysDrain reports whether the drain of a node still waits for its ready pods to withdraw. The wait is limited, because a pod
// of an earlier release does not withdraw.
func DelaysDrain(node *corev1.Node, substitutes []*corev1.Pod, now time.Time) bool {
	if len(substitutes) == 0 || !view.IsReady(node) { // only a kubelet reports the result of a probe
		return false
	}
	for _, c := range node.Status.Conditions {
		if c.Type == nodemeta.DrainInProgress && c.Status == corev1.ConditionTrue {
			changedRecently := func(pod *corev1.Pod) bool { return now.Sub(readiness(pod).LastTransitionTime.Time) < maxWait }
			return now.Sub(c.LastTransitionTime.Time) < maxWait || slices.ContainsFunc(substitutes, changedRecently)
		}
	}
	return true // the pods have not been told yet
}

// IsReady reports whether a pod is an endpoint of its Services.
func IsReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && readiness(pod).Status == corev1.ConditionTrue
}

func readiness(pod *corev1.Pod) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodReady {
			return c
		}
	}
	return corev1.PodCondition{LastTransitionTime: pod.CreationTimestamp}
}
