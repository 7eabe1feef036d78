package nodewriter

import (
	"encoding/json"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Condition is the desired state of a node condition.
type Condition struct {
	Type string
	// Status is empty to remove the condition.
	Status          corev1.ConditionStatus
	Reason, Message string
}

// conditionPatch is one condition in a strategic merge patch.
type conditionPatch struct {
	Type               string                 `json:"type"`
	Status             corev1.ConditionStatus `json:"status,omitempty"`
	Reason             string                 `json:"reason"`
	Message            string                 `json:"message"`
	LastTransitionTime *metav1.Time           `json:"lastTransitionTime,omitempty"`
}

// statusPatch builds a strategic merge patch of conditions that applies only to the given version of the node.
func statusPatch(node *corev1.Node, conditions any) ([]byte, error) {
	return json.Marshal(map[string]any{
		"metadata": map[string]any{"uid": node.UID, "resourceVersion": node.ResourceVersion},
		"status":   map[string]any{"conditions": conditions},
	})
}

// conditionsPatch builds a patch that sets and removes conditions. It skips conditions that already have the desired
// state, and returns nil if nothing changes.
func conditionsPatch(node *corev1.Node, conditions []Condition, now time.Time) ([]byte, error) {
	var patches []any
	for _, c := range conditions {
		at := slices.IndexFunc(node.Status.Conditions, func(has corev1.NodeCondition) bool { return string(has.Type) == c.Type })
		switch {
		case c.Status == "" && at >= 0:
			patches = append(patches, map[string]string{"type": c.Type, "$patch": "delete"})
		case c.Status == "":
		case at >= 0 && node.Status.Conditions[at].Status == c.Status:
			if tracksMessage(c.Type) && node.Status.Conditions[at].Message != c.Message {
				patches = append(patches, conditionPatch{Type: c.Type, Reason: c.Reason, Message: c.Message})
			}
		default:
			patches = append(patches, conditionPatch{Type: c.Type, Status: c.Status, Reason: c.Reason, Message: c.Message, LastTransitionTime: &metav1.Time{Time: now}})
		}
	}
	if len(patches) == 0 {
		return nil, nil
	}
	return statusPatch(node, patches)
}

// unknownPatch builds a patch that sets conditions to Unknown, or returns nil if nothing changes. It never creates a
// condition: the controller would own it, and it would remain after its reporter removed it.
func unknownPatch(node *corev1.Node, types []string, reason, message string, now time.Time) ([]byte, error) {
	var conditions []conditionPatch
	for _, c := range node.Status.Conditions {
		if !slices.Contains(types, string(c.Type)) || isUnknown(c, reason) {
			continue
		}
		unknown := conditionPatch{Type: string(c.Type), Status: corev1.ConditionUnknown, Reason: reason, Message: message}
		if c.Status != corev1.ConditionUnknown {
			unknown.LastTransitionTime = &metav1.Time{Time: now}
		}
		conditions = append(conditions, unknown)
	}
	if len(conditions) == 0 {
		return nil, nil
	}
	return statusPatch(node, conditions)
}

func isUnknown(c corev1.NodeCondition, reason string) bool {
	return c.Status == corev1.ConditionUnknown && c.Reason == reason
}
