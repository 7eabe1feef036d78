// Package hoststatus reads the state of a node's agent from its Host. It does no I/O.
package hoststatus

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// BelongsTo reports whether the Host belongs to this Node, and not to an earlier Node with the same name.
func BelongsTo(host *fettlev1alpha1.Host, node *corev1.Node) bool {
	return host != nil && host.Spec.NodeUID == node.UID
}

// Checks returns the checks that did not pass in the agent's last report.
func Checks(host *fettlev1alpha1.Host) []fettlev1alpha1.HostCheck {
	if host.Status.Health == nil {
		return nil
	}
	return host.Status.Health.Checks
}

// BootID returns the boot ID in the agent's last report, or "" if it has never reported.
func BootID(host *fettlev1alpha1.Host) string {
	if host.Status.Agent == nil {
		return ""
	}
	return host.Status.Agent.BootID
}

// unknownReason returns the reason of Ready=Unknown, or "" if Ready is not Unknown.
func unknownReason(host *fettlev1alpha1.Host) string {
	ready := apimeta.FindStatusCondition(host.Status.Conditions, fettlev1alpha1.HostReady)
	if ready == nil || ready.Status != metav1.ConditionUnknown {
		return ""
	}
	return cmp.Or(ready.Reason, fettlev1alpha1.ReasonHostStatusUnknown)
}

// IsUnknown reports whether the controller has acted on the agent's silence, on the Node and on the Host.
func IsUnknown(host *fettlev1alpha1.Host) bool { return unknownReason(host) != "" && !IsOverdue(host) }

// IsOverdue reports whether the Host shows a silence that the controller has not acted on.
func IsOverdue(host *fettlev1alpha1.Host) bool {
	return unknownReason(host) == fettlev1alpha1.ReasonHeartbeatOverdue
}

// IsReporting reports whether an agent has reported to the Host and is not known to have stopped.
func IsReporting(host *fettlev1alpha1.Host) bool {
	return host.Status.Agent != nil && unknownReason(host) == ""
}

// GPUCountKey is an annotation that exists only in the controller's cache, which does not keep the list of a Host's GPUs.
const GPUCountKey = "cache.fettle.dev/gpus"

// HasGPUs reports whether a Host, which may be nil, has or had GPUs.
func HasGPUs(host *fettlev1alpha1.Host) bool {
	if host == nil {
		return false
	}
	listed := host.Status.Hardware != nil && len(host.Status.Hardware.GPUs) > 0
	isOfGPUs := func(s fettlev1alpha1.DeviceShortage) bool { return s.Condition == fettlev1alpha1.ConditionGPUReady }
	lost := host.Status.Health != nil && slices.ContainsFunc(host.Status.Health.Shortages, isOfGPUs)
	return listed || lost || host.Annotations[GPUCountKey] != ""
}

// UsesDRA reports whether the node of a Host, which may be nil, offers or has offered its GPUs through dynamic resource allocation.
func UsesDRA(host *fettlev1alpha1.Host) bool {
	return host != nil && (host.Status.DRADriver != "" || host.Status.StoppedDRADriver != "")
}
