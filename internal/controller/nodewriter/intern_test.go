package nodewriter

import (
	"maps"
	"reflect"
	"strings"
	"testing"
	"unsafe"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestTrimInternsStrings(t *testing.T) {
	// decoded returns a node with newly allocated strings, as a decoder would.
	decoded := func() *corev1.Node {
		return &corev1.Node{
			Labels: map[string]string{strings.Clone("pool"): "a"},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeConditionType(strings.Clone("example.com/A")), Status: "True"}}},
		}
	}
	a, b := trimmed(decoded()), trimmed(decoded())
	if x, y := a.Status.Conditions[0].Type, b.Status.Conditions[0].Type; unsafe.StringData(string(x)) != unsafe.StringData(string(y)) {
		t.Error("two nodes do not share a condition type string")
	}
	key := func(n *corev1.Node) *byte {
		for key := range n.Labels {
			return unsafe.StringData(key)
		}
		return nil
	}
	if key(a) != key(b) {
		t.Error("two nodes do not share a label key string")
	}
	if !maps.Equal(a.Labels, map[string]string{"pool": "a"}) || a.Status.Conditions[0].Type != "example.com/A" {
		t.Errorf("unexpected labels %v or conditions %v", a.Labels, a.Status.Conditions)
	}
	if without := trimmed(&corev1.Node{}); without.Labels != nil || without.Status.Conditions != nil {
		t.Errorf("unexpected labels %v or conditions %v", without.Labels, without.Status.Conditions)
	}
}

func TestTrimSharesEqualTaints(t *testing.T) {
	tainted := func(key, record string) *corev1.Node {
		n := trimmed(&corev1.Node{
			Annotations: map[string]string{"fettle.dev/taints": record},
			Spec:        corev1.NodeSpec{Taints: append(make([]corev1.Taint, 0, 4), corev1.Taint{Key: key})},
		})
		if n.Spec.Taints[0].Key != key || n.Annotations["fettle.dev/taints"] != record {
			t.Errorf("taint %s with record %s was trimmed to %v, %v", key, record, n.Spec.Taints, n.Annotations)
		}
		return n
	}
	a, b := tainted("a", "1"), tainted("a", "1")
	if &a.Spec.Taints[0] != &b.Spec.Taints[0] {
		t.Error("two nodes do not share equal taints")
	}
	if cap(a.Spec.Taints) != 1 {
		t.Error("the shared slice has spare capacity, so an append could affect another node")
	}
	tainted("a", "2")
	tainted("b", "2")
}

// The health gate measures time from a condition's last transition.
func TestTrimKeepsLastTransitionTime(t *testing.T) {
	at := metav1.Unix(1_800_000_000, 0)
	node := trimmed(&corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: "Ready", Status: "True", LastTransitionTime: at}}}})
	if got := node.Status.Conditions[0].LastTransitionTime; !got.Equal(&at) {
		t.Errorf("LastTransitionTime = %s, want %s", got, at)
	}
}

func TestTrimSharesValuesOfInterleavedPools(t *testing.T) {
	inPool := func(cpus string) *corev1.Node {
		n := trimmed(&corev1.Node{
			Labels: map[string]string{"cpus": strings.Clone(cpus)},
			Status: corev1.NodeStatus{Allocatable: corev1.ResourceList{"cpu": resource.MustParse(cpus), "pods": resource.MustParse("110")}},
		})
		if got := n.Status.Allocatable.Cpu().String(); got != cpus {
			t.Errorf("got %s CPUs, want %s", got, cpus)
		}
		return n
	}
	a := inPool("96")
	inPool("128")
	b := inPool("96")
	if unsafe.StringData(a.Labels["cpus"]) != unsafe.StringData(b.Labels["cpus"]) {
		t.Error("two nodes do not share a label value")
	}
	if reflect.ValueOf(a.Status.Allocatable).Pointer() != reflect.ValueOf(b.Status.Allocatable).Pointer() {
		t.Error("two nodes do not share their resources")
	}
}
