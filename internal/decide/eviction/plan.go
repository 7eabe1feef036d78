package eviction

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/decide/gpupods"
	"github.com/fettle-dev/fettle/internal/decide/podstate"
	"github.com/fettle-dev/fettle/internal/decide/tolerations"
)

// Config is the drainConfig of a NodeWright or Maintenance with defaults applied.
type Config struct {
	// DisableEviction deletes pods instead of evicting them, which bypasses PodDisruptionBudgets.
	DisableEviction bool
	// DeleteEmptyDirData allows evicting pods with emptyDir volumes, whose data is lost. Otherwise such pods block the
	// drain.
	DeleteEmptyDirData bool
	// Force allows evicting pods that have no controller. Otherwise such pods block the drain.
	Force bool
	// IgnoreDaemonSets skips DaemonSet pods.
	IgnoreDaemonSets bool
	// GracePeriod overrides the termination grace period of the pods, unless it is nil.
	GracePeriod *time.Duration
	// Namespace holds Fettle's own pods.
	Namespace string
	// NodeNotReady only explains why pods do not terminate. It ends no wait, because containers outlive the kubelet and the runtime.
	NodeNotReady bool
	State        State
}

// DefaultConfig returns the Config for a NodeWright without a drainConfig.
func DefaultConfig() Config {
	return Config{DeleteEmptyDirData: true, Force: true, IgnoreDaemonSets: true}
}

// Reason is why a pod is still on the node. Reasons are part of the API: they appear in a condition and in a metric.
type Reason string

// Reasons that block a drain until a user intervenes.
const (
	// UnmanagedPod means that the pod has no controller to recreate it, and force is off.
	UnmanagedPod Reason = "UnmanagedPod"
	// EmptyDirData means that the pod has data that would be lost, and deleteEmptyDirData is off.
	EmptyDirData Reason = "EmptyDirData"
	// PodDisruptionBudget means that a budget currently allows no eviction.
	PodDisruptionBudget Reason = "PodDisruptionBudget"
	// PodDisruptionBudgetDeadlock means that a budget allows no eviction until it or the replica count changes.
	PodDisruptionBudgetDeadlock Reason = "PodDisruptionBudgetDeadlock"
	// ManyPodDisruptionBudgets means that several budgets select the pod, so the API server cannot evict it.
	ManyPodDisruptionBudgets Reason = "ManyPodDisruptionBudgets"
	// EvictionRefused means that the API server or a webhook rejected the eviction.
	EvictionRefused Reason = "EvictionRefused"
)

// Reasons that normally resolve without intervention.
const (
	// Terminating means that the pod is being deleted.
	Terminating Reason = "Terminating"
	// AfterOthers means that the pods which may need this one go first.
	AfterOthers Reason = "AfterOthers"
	// BlockedByOthers means that no pod is evicted while other pods block the drain.
	BlockedByOthers Reason = "BlockedByOthers"
	// Held means that all evictions are currently suspended.
	Held Reason = "Held"
)

// unschedulableTaint is the taint of cordoned nodes.
var unschedulableTaint = corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}

// skips reports whether a drain leaves a pod on the node because it has ended or belongs to the node.
func (c Config) skips(pod *corev1.Pod) bool {
	_, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]
	owner := metav1.GetControllerOf(pod)
	daemon := c.IgnoreDaemonSets && owner != nil && owner.Kind == "DaemonSet"
	return podstate.HasEnded(pod) || mirror || daemon
}

// IsOwn reports whether a pod is part of Fettle.
func (c Config) IsOwn(pod *corev1.Pod) bool {
	name := pod.Labels["app.kubernetes.io/name"]
	return pod.Namespace == c.Namespace && (name == "controller" || name == "nodeagent")
}

func toleratesCordon(pod *corev1.Pod) bool {
	return tolerations.Any(pod.Spec.Tolerations, unschedulableTaint, tolerations.WithoutComparison)
}

func graceEndedBefore(pod *corev1.Pod, t time.Time) bool {
	return pod.DeletionTimestamp != nil && pod.DeletionTimestamp.Time.Before(t)
}

// blockReason returns why a pod must not be evicted, or "" if it may be.
func (c Config) blockReason(pod *corev1.Pod) Reason {
	switch {
	case pod.DeletionTimestamp != nil:
		return ""
	case !c.Force && metav1.GetControllerOf(pod) == nil:
		return UnmanagedPod
	case !c.DeleteEmptyDirData && slices.ContainsFunc(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }):
		return EmptyDirData
	}
	return ""
}

// Plan classifies the pods of a node for one drain step.
type Plan struct {
	// Evict holds the pods to evict in this step.
	Evict []*corev1.Pod
	// Remaining holds the other pods that must leave the node.
	Remaining []Remaining
	// Skipped holds the pods that keep running and keep their volumes.
	Skipped []*corev1.Pod
	// Left describes the skipped pods that a user would expect to be gone.
	Left []Remaining
	// Move holds Fettle's own pods that can run elsewhere, once all other pods are evicted. The drain tries to evict
	// them, but does not wait for them.
	Move []*corev1.Pod
}

// setAside adds a pod to the plan if the drain does not wait for it, and reports whether it did.
func (c Config) setAside(p *Plan, pod *corev1.Pod) bool {
	switch reason := c.State.exemption(pod); {
	case podstate.HasEnded(pod):
		return true
	case c.skips(pod):
	case c.IsOwn(pod):
		if c.State.canMove(pod) {
			p.Move = append(p.Move, pod)
		}
	case reason != "":
		p.Left = append(p.Left, RemainingPod(pod, reason, reasonMessages[reason]))
	default:
		return false
	}
	p.Skipped = append(p.Skipped, pod)
	return true
}

// addOverdue adds the pods that have outlasted their grace period. They count as stuck once the drain waits for nothing else.
func (c Config) addOverdue(p *Plan, pods []*corev1.Pod) {
	alone := len(p.Evict) == 0 && !slices.ContainsFunc(p.Remaining, func(r Remaining) bool { return r.Reason != AfterOthers })
	for _, pod := range pods {
		remaining := c.TerminatingPod(pod)
		if alone {
			remaining.Reason = StuckTerminating
		}
		p.Remaining = append(p.Remaining, remaining)
	}
}

// hasPodsToEvict reports whether a pod in the plan needs an eviction, now or later.
func (p *Plan) hasPodsToEvict() bool {
	return len(p.Evict) > 0 || slices.ContainsFunc(p.Remaining, func(r Remaining) bool { return r.Reason != Terminating })
}

// leaving returns the pods that the drain waits for, and adds the others to the plan. A reservation pod stays with a pod of its group.
func (c Config) leaving(p *Plan, pods []corev1.Pod) (all []*corev1.Pod) {
	for i := range pods {
		if !c.setAside(p, &pods[i]) {
			all = append(all, &pods[i])
		}
	}
	return slices.DeleteFunc(all, func(pod *corev1.Pod) bool {
		stays := slices.ContainsFunc(p.Skipped, func(other *corev1.Pod) bool { return gpupods.Reserves(pod, other) })
		if stays {
			p.Skipped = append(p.Skipped, pod)
		}
		return stays
	})
}

// onlyRebootEnds reports whether a pod has outlasted its grace period on a node that stops no pod, and is rebooted next. Later rounds
// need not wait for it, which would delay the reboot by five minutes for each.
func (c Config) onlyRebootEnds(pod *corev1.Pod) bool {
	return c.NodeNotReady && !c.State.StuckBefore.IsZero() && c.State.isOverdue(pod)
}

// Plan classifies the pods of a node. Nothing is evicted while any pod blocks the drain, because a partial drain is useless. Otherwise
// the pods go in rounds, so that none loses its volume or its GPU. Fettle's own pods are evicted last, because one of them may run
// the drain.
func (c Config) Plan(pods []corev1.Pod) Plan {
	var p Plan
	var waiting, overdue []*corev1.Pod
	current := lastRound
	blocked := false
	for _, pod := range c.leaving(&p, pods) {
		if !c.onlyRebootEnds(pod) {
			current = min(current, roundOf(pod))
		}
		switch reason := c.blockReason(pod); {
		case c.State.isOverdue(pod):
			overdue = append(overdue, pod)
		case pod.DeletionTimestamp != nil:
			p.Remaining = append(p.Remaining, c.TerminatingPod(pod))
		case reason != "":
			p.Remaining = append(p.Remaining, RemainingPod(pod, reason, reasonMessages[reason]))
			blocked = true
		default:
			waiting = append(waiting, pod)
		}
	}
	for _, pod := range waiting {
		switch {
		case blocked:
			p.Remaining = append(p.Remaining, RemainingPod(pod, BlockedByOthers, reasonMessages[BlockedByOthers]))
		case roundOf(pod) > current:
			remaining := RemainingPod(pod, AfterOthers, reasonMessages[AfterOthers])
			remaining.delayed = true
			p.Remaining = append(p.Remaining, remaining)
		default:
			p.Evict = append(p.Evict, pod)
		}
	}
	if p.hasPodsToEvict() {
		p.Move = nil
	}
	c.addOverdue(&p, overdue)
	return p
}

var reasonMessages = map[Reason]string{
	UnmanagedPod:     "no controller would recreate it: evict it, or set drainConfig.force",
	EmptyDirData:     "its emptyDir volumes would be lost: evict it, or set drainConfig.deleteEmptyDirData",
	AfterOthers:      "evicted after the other pods, which may need it",
	BlockedByOthers:  "not evicted while other pods block the drain",
	Replacement:      "came to the cordoned node during the drain",
	NoOtherNode:      "no other node is schedulable",
	StuckTerminating: "did not end within its grace period",
	Unconfirmed:      "may still run: neither the kubelet nor the agent reports",
}

// NotEvicted means that the pod is on a quarantined node whose drain does not run.
const NotEvicted Reason = "NotEvicted"

// VolumeAttached means that a volume is still attached although its pods have left. Interrupting the node now would
// keep the volume from attaching to the pods' new nodes. It resolves without intervention unless the CSI driver fails.
const VolumeAttached Reason = "VolumeAttached"
