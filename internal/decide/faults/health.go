package faults

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/hoststatus"
	"github.com/fettle-dev/fettle/internal/decide/observed"
)

// Health is what is known about the faults of a node.
type Health struct {
	Node *corev1.Node
	// Host is the last report of the node's agent, or nil.
	Host *fettlev1alpha1.Host
	// Checks lists the checks that do not pass. It is valid only if Reporting is true.
	Checks []fettlev1alpha1.HostCheck
	// Reporting is true if the node's agent reports.
	Reporting bool
	// Agent is the agent that reported last, or nil if none has.
	Agent *fettlev1alpha1.HostAgent
	// Unobserved has the times that no timeout counts.
	Unobserved observed.Gaps
}

// Of returns what is known about the faults of a node. host may be nil, or belong to an earlier node.
func Of(node *corev1.Node, host *fettlev1alpha1.Host) Health {
	if !hoststatus.BelongsTo(host, node) {
		return Health{Node: node}
	}
	return Health{Node: node, Host: host, Checks: hoststatus.Checks(host), Agent: host.Status.Agent, Reporting: hoststatus.IsReporting(host)}
}

// Condition returns a condition of the Node, or nil.
func (h Health) Condition(conditionType string) *corev1.NodeCondition {
	for i := range h.Node.Status.Conditions {
		if c := &h.Node.Status.Conditions[i]; string(c.Type) == conditionType {
			return c
		}
	}
	return nil
}

// agentCondition returns the condition of the Host that shows whether its agent reports, or nil.
func (h Health) agentCondition() *metav1.Condition {
	if h.Agent == nil || h.Host == nil {
		return nil
	}
	return apimeta.FindStatusCondition(h.Host.Status.Conditions, fettlev1alpha1.HostReady)
}

// AgentIsSilent reports whether the node has an agent that does not report.
func (h Health) AgentIsSilent() bool { return h.Agent != nil && !h.Reporting }

// kubeletStatus returns the status of the node's Ready condition and when it was set. Both are zero if the node has none.
func (h Health) kubeletStatus() (_ corev1.ConditionStatus, since time.Time) {
	if c := h.Condition(string(corev1.NodeReady)); c != nil {
		return c.Status, c.LastTransitionTime.Time
	}
	return "", time.Time{}
}

// IsReady reports whether the node's kubelet is Ready.
func (h Health) IsReady() bool { return IsReady(h.Node) }

// MayBeFaulty spares a healthy node the read of its Host.
func MayBeFaulty(node *corev1.Node) bool {
	return slices.ContainsFunc(node.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Status != corev1.ConditionTrue && (c.Type == corev1.NodeReady || strings.HasPrefix(string(c.Type), fettlev1alpha1.ConditionPrefix))
	})
}

// Hardware returns the identity of the node's parts, or nil. The controller's cache has only those that a check names.
func (h Health) Hardware() *fettlev1alpha1.HostHardware {
	return cmp.Or(h.Host, &fettlev1alpha1.Host{}).Status.Hardware
}

// Verdicts of a HostCheck.
const (
	CheckFatal    = "fatal"
	CheckDegraded = "degraded"
	CheckUnknown  = "unknown"
)

// IsReady reports whether a node's Ready condition is True.
func IsReady(n *corev1.Node) bool {
	for _, c := range n.Status.Conditions {
		if c.Type == corev1.NodeReady {
			return c.Status == corev1.ConditionTrue
		}
	}
	return false
}

// IsUnavailable reports whether a node accepts no new pods. A node that is being deleted counts as unavailable until it
// is gone.
func IsUnavailable(n *corev1.Node) bool {
	return n.Spec.Unschedulable || n.DeletionTimestamp != nil || !IsReady(n)
}
