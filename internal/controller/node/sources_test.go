package node

import (
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/fettle-dev/fettle/internal/controller/nodewriter"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/must"
)

// Only changes to the cached fields that decisions read trigger a reconcile.
func TestNodeChanged(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*corev1.Node)
		want   bool
	}{
		{name: "nothing", change: func(*corev1.Node) {}},
		{name: "a heartbeat", change: func(n *corev1.Node) {
			n.Status.Conditions[0].LastHeartbeatTime = metav1.Time{Time: time.Unix(1, 0)}
		}},
		{name: "a message", change: func(n *corev1.Node) { n.Status.Conditions[0].Message = "other" }},
		{name: "images", change: func(n *corev1.Node) { n.Status.Images = []corev1.ContainerImage{{Names: []string{"a"}}} }},
		{name: "a foreign annotation", change: func(n *corev1.Node) { n.Annotations["example.com/a"] = "other" }},
		{name: "a status", change: func(n *corev1.Node) { n.Status.Conditions[0].Status = "False" }, want: true},
		{name: "another condition", change: func(n *corev1.Node) {
			n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: "B", Status: "True"})
		}, want: true},
		{name: "a label", change: func(n *corev1.Node) { n.Labels = map[string]string{"pool": "other"} }, want: true},
		{name: "a taint", change: func(n *corev1.Node) { n.Spec.Taints = []corev1.Taint{{Key: "a", Effect: "NoSchedule"}} }, want: true},
		{name: "the taint record", change: func(n *corev1.Node) { n.Annotations["fettle.dev/taints"] = "[]" }, want: true},
		{name: "the boot ID", change: func(n *corev1.Node) { n.Status.NodeInfo.BootID = "other" }, want: true},
		{name: "allocatable resources", change: func(n *corev1.Node) {
			n.Status.Allocatable = corev1.ResourceList{"nvidia.com/gpu": resource.MustParse("8")}
		}, want: true},
		{name: "a cordon", change: func(n *corev1.Node) { n.Spec.Unschedulable = true }, want: true},
		{name: "deletion", change: func(n *corev1.Node) { n.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)} }, want: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			before := &corev1.Node{
				Name: "n", UID: "u", Annotations: map[string]string{"example.com/a": "b"},
				Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "A", Status: "True"}}},
			}
			after := before.DeepCopy()
			tc.change(after)
			if got := nodeChanged(trim(t, before), trim(t, after)); got != tc.want {
				t.Errorf("got %v, want %v", got, tc.want)
			}
		})
	}
}

func trim(t *testing.T, n *corev1.Node) *corev1.Node {
	t.Helper()
	trimmed, err := nodewriter.Trim(n)
	if err != nil {
		t.Fatal(err)
	}
	return trimmed.(*corev1.Node)
}

func TestRuleThatIsDeletedBeforeItsWatchStartsIsGone(t *testing.T) {
	static := newStaticCache(1, 1, 1)
	n := &Reconciler{Cache: static, Rules: readiness.NewRules(static, &readiness.ObservationCache{})}
	n.Status = readiness.NewStatusWriter(static, nil, nil, nil, logr.Discard())
	_, err := n.Rules.Current(t.Context())
	must.NoError(t, err)
	static.rules = nil
	n.queue.Store(new(requestQueue(newTestQueue(t))))
	rules, err := n.currentRules(t.Context())
	must.NoError(t, err)
	if left := len(rules.All()); left > 0 {
		t.Errorf("got %d rules, want none", left)
	}
}
