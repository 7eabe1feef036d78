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

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
)

// Selector is the selector of the webhook's Service.
var Selector = labels.SelectorFromSet(labels.Set{"app.kubernetes.io/name": "controller"})

// MaxWait is how long a drain waits for a pod to withdraw, or for its substitute to start.
const MaxWait = 30 * time.Second

// Substitutes returns the pods that can serve in place of those on a node, now or once they have started. getNode returns nil for
// an unknown node.
func Substitutes(node string, pods []corev1.Pod, getNode func(string) *corev1.Node) (found []*corev1.Pod) {
	for i := range pods {
		pod := &pods[i]
		if pod.Spec.NodeName == "" || pod.Spec.NodeName == node || pod.DeletionTimestamp != nil {
			continue
		}
		if other := getNode(pod.Spec.NodeName); other != nil && faults.IsReady(other) && !nodemeta.IsGoingDown(other) {
			found = append(found, pod)
		}
	}
	return found
}

// Withdraws reports whether the controller's pods on a node must stop being ready. pods are all pods of the node. They keep
// serving while the drain has other pods to evict, because a protected job can take days. The last pod that can serve stays ready.
func Withdraws(node *corev1.Node, pods []corev1.Pod, substitutes []*corev1.Pod) bool {
	if !nodemeta.IsGoingDown(node) || !slices.ContainsFunc(substitutes, IsReady) {
		return false
	}
	others := slices.DeleteFunc(slices.Clone(pods), func(pod corev1.Pod) bool {
		return pod.DeletionTimestamp != nil || IsEndpoint(&pod) || eviction.BypassesCordon(&pod) // that may be a replacement, which stays
	})
	left := eviction.DefaultConfig().Plan(others)
	return nodemeta.IsDrained(node) || len(left.Evict) == 0 && len(left.Remaining) == 0
}

// DelaysDrain reports whether the drain of an empty node still waits for its ready pods to withdraw. The wait is limited, because
// a pod that hangs does not withdraw.
func DelaysDrain(node *corev1.Node, substitutes []*corev1.Pod, waited time.Duration) bool {
	return len(substitutes) > 0 && faults.IsReady(node) && waited < MaxWait // only a kubelet reports the result of a probe
}

// IsEndpoint reports whether the webhook's Service selects a pod.
func IsEndpoint(pod *corev1.Pod) bool {
	return pod.Namespace == fettlev1alpha1.InstallNamespace && Selector.Matches(labels.Set(pod.Labels))
}

// IsReady reports whether a pod receives the requests to its Services.
func IsReady(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && podstate.IsReady(pod)
}
