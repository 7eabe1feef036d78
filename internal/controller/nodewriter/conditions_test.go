package nodewriter

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
)

func TestUnknownPatch(t *testing.T) {
	condition := func(conditionType string, status corev1.ConditionStatus, reason string) corev1.NodeCondition {
		return corev1.NodeCondition{Type: corev1.NodeConditionType(conditionType), Status: status, Reason: reason}
	}
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	for _, tc := range []struct {
		name string
		has  []corev1.NodeCondition
		want string
	}{
		{name: "True condition", has: []corev1.NodeCondition{condition("A", "True", "OK")},
			want: `{"metadata":{"resourceVersion":"7","uid":"u1"},"status":{"conditions":[{"type":"A","status":"Unknown","reason":"AgentSilent","message":"m","lastTransitionTime":"2026-05-01T12:00:00Z"}]}}`},
		{name: "Unknown for another reason keeps its transition time", has: []corev1.NodeCondition{condition("A", "Unknown", "Pending")},
			want: `{"metadata":{"resourceVersion":"7","uid":"u1"},"status":{"conditions":[{"type":"A","status":"Unknown","reason":"AgentSilent","message":"m"}]}}`},
		{name: "already Unknown with the same reason", has: []corev1.NodeCondition{condition("A", "Unknown", "AgentSilent")}},
		{name: "condition of another reporter", has: []corev1.NodeCondition{condition("Ready", "True", "KubeletReady")}},
		{name: "missing condition is not created"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			node := &corev1.Node{Name: "n1", UID: "u1", ResourceVersion: "7"}
			node.Status.Conditions = tc.has
			patch, err := unknownPatch(node, []string{"A", "B"}, "AgentSilent", "m", now)
			if err != nil || string(patch) != tc.want {
				t.Errorf("got  %s, %v\nwant %s", patch, err, tc.want)
			}
		})
	}
}

func TestConditionsPatch(t *testing.T) {
	now := time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)
	const notReady, erroring = "nodewright.nvidia.com/a/NotReady", "nodewright.nvidia.com/a/Erroring"
	has := []corev1.NodeCondition{{Type: corev1.NodeReady, Status: "True"}, {Type: notReady, Status: "True", Reason: "Incomplete"}}
	for _, tc := range []struct {
		name string
		set  []Condition
		want string
	}{
		{name: "no conditions"},
		{name: "status already matches", set: []Condition{{Type: notReady, Status: "True", Reason: "Incomplete"}}},
		{name: "removing a missing condition", set: []Condition{{Type: erroring}}},
		{name: "one changed and one new condition", set: []Condition{{Type: notReady, Status: "False", Reason: "Complete"}, {Type: erroring, Status: "False", Reason: "Not Erroring"}},
			want: `{"metadata":{"resourceVersion":"7","uid":"u1"},"status":{"conditions":[` +
				`{"type":"` + notReady + `","status":"False","reason":"Complete","message":"","lastTransitionTime":"2026-05-01T12:00:00Z"},` +
				`{"type":"` + erroring + `","status":"False","reason":"Not Erroring","message":"","lastTransitionTime":"2026-05-01T12:00:00Z"}]}}`},
		{name: "removing a condition", set: []Condition{{Type: notReady}, {Type: erroring}},
			want: `{"metadata":{"resourceVersion":"7","uid":"u1"},"status":{"conditions":[{"$patch":"delete","type":"` + notReady + `"}]}}`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			node := &corev1.Node{Name: "n1", UID: "u1", ResourceVersion: "7"}
			node.Status.Conditions = has
			patch, err := conditionsPatch(node, tc.set, now)
			if err != nil || string(patch) != tc.want {
				t.Errorf("got  %s, %v\nwant %s", patch, err, tc.want)
			}
		})
	}
}
