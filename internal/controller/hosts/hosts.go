// Package hosts maintains one Host for every Node, and marks the Host when its agent is silent.
//
// The rest of a Host's status belongs to the agent. The agent also handles recovery: when it sees Unknown on its Host,
// it applies its current status again.
package hosts

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
)

// Trim is a cache transform that keeps only what the controller reads from a Host: its node, its agent, its conditions,
// its failing checks and the condition types that the agent publishes. Other objects are returned unchanged.
func Trim(obj any) (any, error) {
	host, ok := obj.(*fettlev1alpha1.Host)
	if !ok {
		return obj, nil
	}
	host.ManagedFields = nil
	switch health := host.Status.Health; {
	case health == nil:
	case len(health.Checks) == 0:
		host.Status.Health = trimmedHealth
	default:
		host.Status.Health = &fettlev1alpha1.HostHealth{Checks: health.Checks}
	}
	return host, nil
}

// trimmedHealth is the shared placeholder for the health of cached Hosts. It must not be modified.
var trimmedHealth = &fettlev1alpha1.HostHealth{}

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

// SetUnknown sets Ready and the health summary to Unknown. It fails if the Host has changed since it was read.
func SetUnknown(ctx context.Context, c client.Client, host *fettlev1alpha1.Host, reason, message string, now time.Time) error {
	since := metav1.NewTime(now.Truncate(time.Second))
	conditions := slices.Clone(host.Status.Conditions)
	apimeta.SetStatusCondition(&conditions, metav1.Condition{
		Type: fettlev1alpha1.HostReady, Status: metav1.ConditionUnknown, Reason: reason, Message: message,
		ObservedGeneration: host.Generation, LastTransitionTime: since,
	})
	status := map[string]any{"conditions": conditions}
	if host.Status.Health != nil {
		// Remove the reason instead of setting one. A healthy agent applies no reason, so it could never clear this
		// field.
		status["health"] = map[string]any{"status": metav1.ConditionUnknown, "reason": nil, "since": since}
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": host.ResourceVersion}, "status": status})
	if err == nil {
		err = c.Status().Patch(ctx, host.DeepCopy(), client.RawPatch(types.MergePatchType, patch), client.FieldOwner("fettle-controller"))
	}
	if err != nil {
		return fmt.Errorf("set host %s to Unknown: %w", host.Name, err)
	}
	return nil
}
