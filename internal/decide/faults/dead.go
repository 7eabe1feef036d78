package faults

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// deadAfter is how long a node must be silent before it counts as dead. Kubernetes evicts its pods after the same time.
const deadAfter = 5 * time.Minute

// DeadAt returns when a silent node counts as dead.
func (h Health) DeadAt() (at time.Time, silent bool) {
	since, silent := h.SilentSince()
	if !silent {
		return time.Time{}, false
	}
	return h.Unobserved.Deadline(since, deadAfter), true
}

// SilentSince returns since when neither the node's kubelet nor its agent reports. Ready=False is a report of the kubelet.
func (h Health) SilentSince() (_ time.Time, silent bool) {
	status, since := h.kubeletStatus()
	if h.Reporting || status != corev1.ConditionUnknown {
		return time.Time{}, false
	}
	agent := h.agentCondition()
	if agent == nil || agent.Status != metav1.ConditionUnknown {
		return since, true
	}
	if agent.LastTransitionTime.After(since) {
		since = agent.LastTransitionTime.Time
	}
	return since, true
}

// IsSilent reports whether neither the kubelet nor the agent reports.
func (h Health) IsSilent() bool {
	_, silent := h.DeadAt()
	return silent
}

// IsDead reports whether the node has been silent for long enough to count as dead.
func (h Health) IsDead(now time.Time) bool {
	at, silent := h.DeadAt()
	return silent && !now.Before(at)
}

// IsUnreachable reports whether the node is not Ready, or has an agent that does not report.
func (h Health) IsUnreachable() bool { return !h.IsReady() || h.AgentIsSilent() }

// WasUnreachableSince reports whether the node is unreachable, or has returned after a time.
func (h Health) WasUnreachableSince(t time.Time) bool {
	if _, since := h.kubeletStatus(); h.IsUnreachable() || since.After(t) {
		return true
	}
	agent := h.agentCondition()
	return agent != nil && agent.LastTransitionTime.After(t)
}

// NotReadyBefore reports whether the node has not been Ready since before a time.
func (h Health) NotReadyBefore(t time.Time) bool {
	c := h.Condition(string(corev1.NodeReady))
	return c != nil && !h.IsReady() && c.LastTransitionTime.Time.Before(t)
}
