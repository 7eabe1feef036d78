package view

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// CrashEviction reports whether a pod must leave its faulty GPU now, and returns the settings of a drain of that pod alone. The
// kubelet would restart its container on the same GPU.
func CrashEviction(hit gpupods.Hit, node *corev1.Node, permits repair.CrashPermits, now time.Time) (_ eviction.Config, evicts bool) {
	policy := permits.For(hit.Fault)
	if policy == nil || !hit.Crashed() || !isClosedTo(hit.Pod, node) {
		return eviction.Config{}, false
	}
	config := evictionConfig(policy.Spec.DrainConfig)
	config.DisableEviction = false
	config.State = eviction.State{Now: now, Started: hit.Fault.Start.Time} // a replacement that ignores the cordon stays
	return config, true
}

// isClosedTo reports whether a node has a cordon, or a rule's taint that a pod does not tolerate. Otherwise the replacement of the
// pod could get the same GPU.
func isClosedTo(pod *corev1.Pod, node *corev1.Node) bool {
	repelling := *node
	repelling.Spec.Taints = slices.DeleteFunc(slices.Clone(node.Spec.Taints), func(t corev1.Taint) bool {
		return tolerations.Any(pod.Spec.Tolerations, t, tolerations.WithoutComparison)
	})
	return nodemeta.IsClosed(node) || planner.Tainted(&repelling)
}
