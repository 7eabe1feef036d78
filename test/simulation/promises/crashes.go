package promises

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// OnFaultyGPU is an annotation that is "true" on a pod whose GPU gets the GPUFaults of its node.
const OnFaultyGPU = "example.com/on-faulty-gpu"

// GPUFaults are the built-in faults that name a GPU.
var GPUFaults = []string{XidFatal, GPULost, RowRemapPending}

// detectionTime is how long before the report of a fault a pod can fail because of it.
const detectionTime = 2 * time.Minute

// crashFaults returns the faults of a pod's GPU that began before its container failed, or at most a margin later. pod may be nil.
func (s *state) crashFaults(pod *corev1.Pod, margin time.Duration) []string {
	if pod == nil || pod.Annotations[OnFaultyGPU] != "true" || len(pod.Status.ContainerStatuses) == 0 {
		return nil
	}
	crashed := pod.Status.ContainerStatuses[0].LastTerminationState.Terminated.FinishedAt
	machine := s.machines[pod.Spec.NodeName]
	return slices.DeleteFunc(slices.Clone(GPUFaults), func(fault string) bool {
		return !machine.Has(fault) || machine.Faults[fault].After(crashed.Add(margin))
	})
}

// mayEvictCrashed reports whether a pod may leave its faulty GPU without a drain, because it has crashed there.
func (h *history) mayEvictCrashed(pod *corev1.Pod) bool {
	hasCrashed := func(s *state) bool { return slices.ContainsFunc(s.crashFaults(pod, detectionTime+lag), h.isRare) }
	return h.possibly(hasCrashed) && h.mayEvictWithoutDrain(pod.Spec.NodeName)
}

// mayEvictFromBrokenGPU reports whether a pod may leave without a drain, because its GPU is broken.
func (h *history) mayEvictFromBrokenGPU(pod *corev1.Pod) bool {
	node := pod.Spec.NodeName
	return pod.Annotations[OnFaultyGPU] == "true" && slices.ContainsFunc(h.brokenFaults(node), h.isRare) && h.mayEvictWithoutDrain(node)
}

func (h *history) mayEvictWithoutDrain(node string) bool {
	permitted := func(s *state) bool { return s.policyActsOn(node) && !s.fleetPaused() }
	return h.possibly(isClosed(node)) && h.possibly(permitted) && !h.isMostlyClosed()
}

// policyActsOn reports whether a RepairPolicy selects a node, and is neither paused nor in a dry run.
func (s *state) policyActsOn(node string) bool {
	return s.selected(node) && anyOf(s.repairPolicies, func(p *fettlev1alpha1.RepairPolicy) bool {
		return p.Spec.Mode == fettlev1alpha1.RepairAutomatic && !p.Spec.Paused
	})
}

// crashes checks that a pod does not keep crashing on a faulty GPU, which is part of promise 6.
type crashes struct{ progress *progress }

func (c crashes) observe(h *history, e event, fail failFunc) {
	if _, is := e.(Tick); !is {
		return
	}
	for name, pod := range h.now().pods {
		node := pod.Spec.NodeName
		stays := func(s *state) bool {
			crashing := len(s.crashFaults(s.pods[name], 0)) > 0 && s.pods[name].DeletionTimestamp == nil
			return crashing && s.mustEvictCrashed(node)
		}
		if time.Since(c.progress.openUntil[node]) > patience && h.lasted(patience, stays) {
			fail(node, "pod %s keeps crashing on the faulty GPU", name)
		}
	}
}

// mustEvictCrashed reports whether a node is closed, and neither a guard nor a mostly closed pool keeps its crashed pods.
func (s *state) mustEvictCrashed(node string) bool {
	closed := 0
	for name, n := range s.nodes {
		if s.hasGPUs(name) && !TakesPods(n) {
			closed++
		}
	}
	stopped := s.mayBeStopped() || s.fleetPaused() || s.foreignWork(node) != "" || !IsReady(s.node(node))
	return isClosed(node)(s) && s.policyActsOn(node) && !stopped && closed < expected[s.countGPUNodes()].mostlyClosed
}

// evictsCrashedPod matches an eviction that no drain would have made.
func evictsCrashedPod(h *history, e event) bool {
	pod := evictedBy(e)
	return pod != nil && h.mayEvictCrashed(pod) && len(h.brokenFaults(pod.Spec.NodeName)) == 0
}

// keepsCrashedPod reports whether the storm of an episode has kept a crashed pod on a closed node.
func keepsCrashedPod(h *history, p *episode) bool {
	return !h.isRare(p.fault) && h.lasted(closeTime, func(s *state) bool {
		hasCrashed := func(pod *corev1.Pod) bool {
			return pod.Spec.NodeName == p.node && slices.Contains(s.crashFaults(pod, 0), p.fault)
		}
		return anyOf(s.pods, hasCrashed) && s.mustEvictCrashed(p.node)
	})
}
