package promises

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// drained checks promise 2: no reboot happens, and no hold is reported, while a pod runs that the drain should have removed.
type drained struct{}

func (drained) observe(h *history, e event, fail failFunc) {
	switch e := e.(type) {
	case Rebooted:
		w, known := h.now().work[workKey{e.Source, e.Node}]
		if !known || e.External && h.ever(w.started.Add(-lag), isUnreachable(e.Node)) {
			return
		}
		if pod := remainingPod(h, w, true); pod != "" {
			fail(e.Node, "%s rebooted the node under pod %s", e.Source, pod)
		}
	case replaced:
		dead := h.possibly(isUnreachable(e.node))
		if pod := remainingPod(h, e.work, true); pod != "" && !dead {
			fail(e.node, "%s deleted or labeled the Node under pod %s", e.Source, pod)
		}
	case committed:
		if pod := remainingPod(h, e.work, false); pod != "" && e.parked && e.Maintenance != "" && !e.asked {
			fail(e.node, "%s reports a hold while pod %s runs", e.Source, pod)
		}
	case written:
		if pod, is := e.old.(*corev1.Pod); is && e.Controller && pod.DeletionTimestamp == nil {
			checkRemoval(h, pod, e.Verb, fail)
		}
	}
}

// isUnreachable returns whether a machine is dead, or its Node still shows that. Ready=False does not count: such a node runs its pods.
func isUnreachable(node string) func(*state) bool {
	unknown := func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionUnknown
	}
	return func(s *state) bool {
		n := s.node(node)
		return s.machines[node].Has(Dead) || n == nil || slices.ContainsFunc(n.Status.Conditions, unknown)
	}
}

// remainingPod names a pod that the drain should have removed, or returns "". reboots is true if the work ends all processes.
func remainingPod(h *history, w work, reboots bool) string {
	for name, pod := range h.now().pods {
		if pod.Spec.NodeName == w.node && !mayStay(h, w, pod, reboots) && h.surely(func(s *state) bool { return s.pods[name] != nil }) {
			return name
		}
	}
	return ""
}

func mayStay(h *history, w work, pod *corev1.Pod, reboots bool) bool {
	bypassesCordon := len(pod.Spec.Tolerations) > 0 || IsStorage(pod)
	system := pod.Namespace == metav1.NamespaceSystem
	alone := func(s *state) bool {
		return !anyOf(s.nodes, func(n *corev1.Node) bool { return n.Name != w.node && TakesPods(n) })
	}
	switch {
	case isOwnedBy(pod, "DaemonSet"):
		return true
	case bypassesCordon && !pod.CreationTimestamp.Time.Before(w.started): // a replacement
		return true
	case system && h.ever(w.started.Add(-lag), alone):
		return true
	case w.NodeWright != "":
		return false
	case h.possibly(isUnreachable(w.node)):
		return true
	}
	pastGracePeriod := pod.DeletionTimestamp != nil && time.Now().After(pod.DeletionTimestamp.Time)
	lostPower := h.ever(pod.CreationTimestamp.Time, func(s *state) bool { return s.machines[w.node].Has(Dead) })
	return pastGracePeriod && (w.policy != "" || lostPower || reboots && time.Since(pod.DeletionTimestamp.Time) > stuckPodTime)
}

// userOfStorage names a pod that may still need the storage pods of a node, or returns "". A drain can leave those with a toleration,
// those of kube-system, and those past their grace period.
func userOfStorage(h *history, node string) string {
	for name, pod := range h.now().pods {
		isStuck := pod.DeletionTimestamp != nil && time.Now().After(pod.DeletionTimestamp.Time)
		mayStay := IsStorage(pod) || isStuck || len(pod.Spec.Tolerations) > 0 || pod.Namespace == metav1.NamespaceSystem
		if pod.Spec.NodeName == node && !mayStay && h.surely(func(s *state) bool { return s.pods[name] != nil }) {
			return name
		}
	}
	return ""
}

func checkRemoval(h *history, pod *corev1.Pod, verb string, fail failFunc) {
	node := pod.Spec.NodeName
	unprotected := func(s *state) bool { return s.hasWork(node, func(w work) bool { return w.disruptive && !w.protects }) }
	switch {
	case verb == "delete":
		fail(node, "pod %s was deleted, which overrides its PodDisruptionBudget", pod.Name)
	case IsStorage(pod) && userOfStorage(h, node) != "":
		fail(node, "the storage pod %s was evicted before pod %s had gone", pod.Name, userOfStorage(h, node))
	case h.mayEvictCrashed(pod):
	case pod.Labels["app"] == ProtectedApp && !h.possibly(unprotected) && len(h.brokenFaults(node)) == 0:
		fail(node, "the protected pod %s was evicted", pod.Name)
	case isJob(pod) && h.surely(func(s *state) bool { return s.onlyWaitsForAllJobs(node) }) && len(h.brokenFaults(node)) == 0:
		fail(node, "the job %s was evicted", pod.Name)
	}
}
