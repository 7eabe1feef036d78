package fleet

import (
	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/newnodes"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/status"
)

// ReasonStartupFailed is the reason of a new node that has not become usable.
const ReasonStartupFailed = "StartupFailed"

// HasFailedToStart reports whether Karpenter waits for a node that has failed for too long, or is quarantined.
func (o *Objects) HasFailedToStart(node *corev1.Node) bool {
	if !nodemeta.IsUninitialized(node) || node.DeletionTimestamp != nil {
		return false
	}
	since := newnodes.ReadFailure(node).Since
	overdue := !since.IsZero() && o.Now.Sub(since) >= newnodes.FailureTime
	return overdue || newnodes.IsTainted(node) || Condition(node, fettlev1alpha1.ConditionQuarantined) != nil
}

// MultipliesNodes reports whether a rollout waits because its work would make an autoscaler launch further nodes.
func MultipliesNodes(w Wait) bool { return w.Reason == status.StartupTaintMissing }
