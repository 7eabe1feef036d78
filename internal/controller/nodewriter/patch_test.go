package nodewriter

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const marker = "readiness.k8s.io/bootstrap-completed-11111111-0000-4000-8000-000000000000"

var (
	ours    = corev1.Taint{Key: "r.example.com/network", Value: "pending", Effect: corev1.TaintEffectNoSchedule}
	foreign = corev1.Taint{Key: "node.kubernetes.io/not-ready", Effect: corev1.TaintEffectNoSchedule}
	evicts  = corev1.Taint{Key: "r.example.com/network", Effect: corev1.TaintEffectNoExecute, TimeAdded: &metav1.Time{Time: time.Date(2026, 5, 1, 12, 0, 0, 0, time.UTC)}}
)

func nodeWith(annotations map[string]string, taints ...corev1.Taint) *corev1.Node {
	return &corev1.Node{
		Name: "n1", UID: "u1", Annotations: annotations,
		Spec: corev1.NodeSpec{Taints: taints},
	}
}

func labelled(node *corev1.Node, labels map[string]string) *corev1.Node {
	node.Labels = labels
	return node
}

func cordoned(node *corev1.Node) *corev1.Node {
	node.Spec.Unschedulable = true
	return node
}

// The test applies patches with the same library as the API server, and to the same JSON encoding, in which empty lists
// and maps are omitted.
func TestBuildPatch(t *testing.T) {
	for _, tc := range []struct {
		name string
		read *corev1.Node // input of the decision
		is   *corev1.Node // node on the API server; nil means the same as read
		do   Change
		want *corev1.Node // nil means that the patch is rejected
	}{
		{
			name: "first taint and first annotation of a bare node",
			read: nodeWith(nil),
			do:   Change{Taints: []corev1.Taint{ours}, TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
			want: nodeWith(map[string]string{"fettle.dev/taints": "x"}, ours),
		},
		{
			name: "adding a taint next to a foreign one",
			read: nodeWith(map[string]string{"a": "b"}, foreign),
			do:   Change{Taints: []corev1.Taint{foreign, ours}, TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
			want: nodeWith(map[string]string{"a": "b", "fettle.dev/taints": "x"}, foreign, ours),
		},
		{
			name: "removing the last taint and its record",
			read: nodeWith(map[string]string{"fettle.dev/taints": "x"}, ours),
			do:   Change{TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": nil}},
			want: nodeWith(map[string]string{}),
		},
		{
			name: "a key with a slash and a tilde",
			read: nodeWith(map[string]string{"a": "b"}),
			do:   Change{Annotations: map[string]*string{marker: new("1"), "a~b": new("2")}},
			want: nodeWith(map[string]string{"a": "b", marker: "1", "a~b": "2"}),
		},
		{
			name: "an annotation is overwritten",
			read: nodeWith(map[string]string{"fettle.dev/taints": "x"}),
			do:   Change{Annotations: map[string]*string{"fettle.dev/taints": new("y")}},
			want: nodeWith(map[string]string{"fettle.dev/taints": "y"}),
		},
		{
			name: "removing a missing annotation succeeds",
			read: nodeWith(nil),
			do:   Change{Taints: []corev1.Taint{ours}, TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": nil}},
			want: nodeWith(nil, ours),
		},
		{
			name: "a taint with TimeAdded passes the test",
			read: nodeWith(map[string]string{"a": "b"}, evicts),
			do:   Change{TaintsChanged: true},
			want: nodeWith(map[string]string{"a": "b"}),
		},
		{
			name: "a taint was added concurrently",
			read: nodeWith(nil),
			is:   nodeWith(nil, foreign),
			do:   Change{Taints: []corev1.Taint{ours}, TaintsChanged: true},
		},
		{
			name: "the only taint was removed concurrently",
			read: nodeWith(nil, foreign),
			is:   nodeWith(nil),
			do:   Change{Taints: []corev1.Taint{foreign, ours}, TaintsChanged: true},
		},
		{
			name: "taints were reordered concurrently",
			read: nodeWith(nil, foreign, ours),
			is:   nodeWith(nil, ours, foreign),
			do:   Change{Taints: []corev1.Taint{foreign}, TaintsChanged: true},
		},
		{
			name: "a concurrent first annotation is not overwritten",
			read: nodeWith(nil),
			is:   nodeWith(map[string]string{"a": "b"}),
			do:   Change{Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
		},
		{
			name: "all annotations were removed concurrently",
			read: nodeWith(map[string]string{"a": "b"}),
			is:   nodeWith(nil),
			do:   Change{Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
		},
		{
			name: "the record was changed concurrently",
			read: nodeWith(map[string]string{"fettle.dev/taints": "x"}, ours),
			is:   nodeWith(map[string]string{"fettle.dev/taints": "z"}, ours),
			do:   Change{TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": nil}},
		},
		{
			name: "a concurrent change of a foreign annotation is ignored",
			read: nodeWith(map[string]string{"a": "b"}),
			is:   nodeWith(map[string]string{"a": "c"}),
			do:   Change{Taints: []corev1.Taint{ours}, TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
			want: nodeWith(map[string]string{"a": "c", "fettle.dev/taints": "x"}, ours),
		},
		{
			name: "the node was recreated concurrently",
			read: nodeWith(nil),
			is:   &corev1.Node{Name: "n1", UID: "u2"},
			do:   Change{Taints: []corev1.Taint{ours}, TaintsChanged: true},
		},
		{
			name: "foreign annotations trimmed from the cache are preserved",
			read: trimmed(nodeWith(map[string]string{"a": "b"})),
			is:   nodeWith(map[string]string{"a": "b"}),
			do:   Change{Annotations: map[string]*string{"fettle.dev/taints": new("x")}},
			want: nodeWith(map[string]string{"a": "b", "fettle.dev/taints": "x"}),
		},
		{
			name: "cordon, record, label and taint in one patch",
			read: labelled(nodeWith(nil), map[string]string{"pool": "a"}),
			do: Change{Taints: []corev1.Taint{ours}, TaintsChanged: true, Annotations: map[string]*string{"fettle.dev/cordoned": new("true")},
				Labels: map[string]*string{"nodewright.nvidia.com/status_a": new("in_progress")}, Unschedulable: new(true)},
			want: cordoned(labelled(nodeWith(map[string]string{"fettle.dev/cordoned": "true"}, ours),
				map[string]string{"pool": "a", "nodewright.nvidia.com/status_a": "in_progress"})),
		},
		{
			name: "uncordon with removal of the record and a label",
			read: cordoned(labelled(nodeWith(map[string]string{"a": "b", "fettle.dev/cordoned": "true"}), map[string]string{"pool": "a", "x": "y"})),
			do:   Change{Annotations: map[string]*string{"fettle.dev/cordoned": nil}, Labels: map[string]*string{"x": nil}, Unschedulable: new(false)},
			want: labelled(nodeWith(map[string]string{"a": "b"}), map[string]string{"pool": "a"}),
		},
		{
			name: "the first label of a bare node",
			read: nodeWith(nil),
			do:   Change{Labels: map[string]*string{"x": new("y"), "z": nil}},
			want: labelled(nodeWith(nil), map[string]string{"x": "y"}),
		},
		{
			name: "cordoning a cordoned node succeeds",
			read: cordoned(nodeWith(nil)),
			do:   Change{Unschedulable: new(true)},
			want: cordoned(nodeWith(nil)),
		},
		{
			name: "uncordoning a schedulable node succeeds",
			read: nodeWith(nil),
			do:   Change{Unschedulable: new(false)},
			want: nodeWith(nil),
		},
		{
			name: "a concurrent cordon is not adopted",
			read: nodeWith(nil),
			is:   cordoned(nodeWith(nil)),
			do:   Change{Annotations: map[string]*string{"fettle.dev/cordoned": new("true")}, Unschedulable: new(true)},
		},
		{
			name: "the node was uncordoned concurrently",
			read: cordoned(nodeWith(nil)),
			is:   nodeWith(nil),
			do:   Change{Unschedulable: new(false)},
		},
		{
			name: "the label was changed concurrently",
			read: labelled(nodeWith(nil), map[string]string{"x": "y"}),
			is:   labelled(nodeWith(nil), map[string]string{"x": "z"}),
			do:   Change{Labels: map[string]*string{"x": nil}},
		},
		{
			name: "a concurrent cordon does not affect a label change",
			read: labelled(nodeWith(nil), map[string]string{"x": "y"}),
			is:   cordoned(labelled(nodeWith(nil), map[string]string{"x": "y", "z": "z"})),
			do:   Change{Labels: map[string]*string{"x": new("w")}},
			want: cordoned(labelled(nodeWith(nil), map[string]string{"x": "w", "z": "z"})),
		},
		{
			name: "NodeWright annotations survive trimming",
			read: trimmed(nodeWith(map[string]string{"nodewright.nvidia.com/cordon_a": "true", "a": "b"})),
			is:   nodeWith(map[string]string{"nodewright.nvidia.com/cordon_a": "true", "a": "b"}),
			do:   Change{Annotations: map[string]*string{"nodewright.nvidia.com/cordon_a": nil}},
			want: nodeWith(map[string]string{"a": "b"}),
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			patch, err := buildPatch(tc.read, tc.do)
			if err != nil {
				t.Fatal(err)
			}
			if tc.is == nil {
				tc.is = tc.read
			}
			decoded, err := jsonpatch.DecodePatch(patch)
			if err != nil {
				t.Fatalf("%s: %v", patch, err)
			}
			got, err := decoded.Apply(encode(t, tc.is))
			if (err == nil) != (tc.want != nil) {
				t.Fatalf("apply %s: %v, want rejected: %v", patch, err, tc.want == nil)
			}
			if tc.want != nil && !jsonpatch.Equal(dropEmptyAnnotations(got), encode(t, tc.want)) {
				t.Errorf("got  %s\nwant %s\npatch %s", got, encode(t, tc.want), patch)
			}
		})
	}
}

func encode(t *testing.T, node *corev1.Node) []byte {
	encoded, err := json.Marshal(node)
	if err != nil {
		t.Fatal(err)
	}
	return encoded
}

// dropEmptyAnnotations removes the empty map that remains after the last annotation is deleted, as the API server does
// when it stores the node.
func dropEmptyAnnotations(node []byte) []byte {
	return []byte(strings.ReplaceAll(string(node), `"annotations":{},`, ""))
}
