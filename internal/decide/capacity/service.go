// Package capacity decides whether a node is out of service and why, and defines the stored record of those times. The controller's
// counters and the plugin's history both use it. It is pure.
package capacity

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/fettle-dev/fettle/internal/decide/faults"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/taints"
)

// kubernetesPrefix starts the taints that Kubernetes derives from a node's conditions.
const kubernetesPrefix = "node.kubernetes.io/"

// problemPrefixes start the keys of taints with which Kubernetes, readiness rules and autoscalers take a node out of service.
var problemPrefixes = []string{
	kubernetesPrefix, "node.cloudprovider.kubernetes.io/", "readiness.k8s.io/", "karpenter.sh/", "ToBeDeletedByClusterAutoscaler",
	nodemeta.FailedTaintKey,
}

// TakesPods reports whether a node is in service. problems is the result of ProblemTaints.
func TakesPods(node *corev1.Node, problems []corev1.Taint) bool {
	return faults.IsReady(node) && !node.Spec.Unschedulable && len(problems) == 0
}

// ProblemTaints returns the taints that keep pods off a node because of its state, other than that of the cordon. A taint that
// reserves the node for some pods is not among them. isLeftover reports whether IsLeftover is true for any rule.
func ProblemTaints(node *corev1.Node, isLeftover func(corev1.Taint) bool) (problems []corev1.Taint) {
	if len(node.Spec.Taints) == 0 {
		return nil
	}
	record := taints.ReadRecord(node)
	for _, t := range node.Spec.Taints {
		_, owned := record[idOf(t)]
		known := slices.ContainsFunc(problemPrefixes, func(prefix string) bool { return strings.HasPrefix(t.Key, prefix) })
		marksProblem := owned || known || IsRuntimeRequired(t)
		if Repels(t) && (marksProblem || isLeftover(t)) {
			problems = append(problems, t)
		}
	}
	return problems
}

// IsLeftover reports whether a bootstrap-only rule lists a taint but does not remove it, because the node has already passed the rule.
func IsLeftover(rule *taints.Rule, node *corev1.Node, t corev1.Taint) bool {
	return rule.Completed(node) && slices.Contains(rule.Leftovers(node), idOf(t))
}

// Repels reports whether a taint keeps pods off, and is not that of the cordon.
func Repels(t corev1.Taint) bool {
	return t.Effect != corev1.TaintEffectPreferNoSchedule && t.Key != corev1.TaintNodeUnschedulable
}

// IsRuntimeRequired recognizes the taint by its value, because a flag of the controller can change its key.
func IsRuntimeRequired(t corev1.Taint) bool { return t.Value == "runtime-required" }

func idOf(t corev1.Taint) taints.ID { return taints.ID{Key: t.Key, Effect: t.Effect} }

// KnownSince returns the earliest time since which the Node's own fields show that it has taken no pods, or else now.
func KnownSince(node *corev1.Node, problems []corev1.Taint, now time.Time) time.Time {
	times := []time.Time{nodemeta.ForeignCordonTime(node, now)}
	if ready := condition(node, string(corev1.NodeReady)); ready != nil && ready.Status != corev1.ConditionTrue {
		times = append(times, ready.LastTransitionTime.Time)
	}
	for _, t := range problems {
		if t.TimeAdded != nil {
			times = append(times, t.TimeAdded.Time)
		}
	}
	times = slices.DeleteFunc(times, func(t time.Time) bool { return t.IsZero() || t.Before(node.CreationTimestamp.Time) })
	return slices.MinFunc(append(times, now), time.Time.Compare)
}

func condition(node *corev1.Node, conditionType string) *corev1.NodeCondition {
	for i := range node.Status.Conditions {
		if c := &node.Status.Conditions[i]; string(c.Type) == conditionType {
			return c
		}
	}
	return nil
}
