package nodemeta

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// The mirror is disabled, so each case checks only the cordon and its annotations.
func TestCordon(t *testing.T) {
	begun := func(w NodeWright) Desired { return Desired{NodeWrights: []NodeWright{w}} }
	for _, tc := range []struct {
		name     string
		node     *corev1.Node
		want     Desired
		cordoned bool
		left     map[string]string
		notes    []string
	}{
		{
			name: "empty desired state changes nothing",
			node: cordoned(node(map[string]string{p + "cordon_x": "true", CordonRecord: "true"})), cordoned: true,
			left: map[string]string{p + "cordon_x": "true", CordonRecord: "true"},
		},
		{
			name: "a schedulable node is cordoned and recorded as ours",
			node: node(nil), want: begun(working("a", true)), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "true"},
		},
		{
			name: "work without a drain does not cordon",
			node: node(nil), want: begun(working("a", false)),
		},
		{
			name: "an existing cordon is recorded as foreign",
			node: cordoned(node(nil)), want: begun(working("a", true)), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "others"},
		},
		{
			name: "own cordon is removed on completion",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"})), want: begun(complete("a")),
		},
		{
			name: "foreign cordon stays on completion",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "others"})), want: begun(complete("a")), cordoned: true,
		},
		{
			name: "an unknown record value counts as foreign",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "yes"})), want: begun(complete("a")), cordoned: true,
		},
		{
			name: "a cordon without annotations stays",
			node: cordoned(node(nil)), want: begun(complete("a")), cordoned: true,
		},
		{
			name: "a failed node stays cordoned",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"})), want: begun(failed("a")), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "true"},
		},
		{
			name: "the cordon stays for a second NodeWright",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", p + "cordon_b": "true", CordonRecord: "true"})),
			want: Desired{NodeWrights: []NodeWright{complete("a"), working("b", true)}}, cordoned: true,
			left: map[string]string{p + "cordon_b": "true", CordonRecord: "true"},
		},
		{
			name: "the cordon stays for an unknown NodeWright",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", p + "cordon_x": "true", CordonRecord: "true"})),
			want: begun(complete("a")), cordoned: true,
			left: map[string]string{p + "cordon_x": "true", CordonRecord: "true"},
		},
		{
			name: "the cordon of a deleted NodeWright is removed",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"})), want: Desired{Gone: []string{"a"}},
		},
		{
			name: "an uncordon during the work is reverted",
			node: node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"}), want: begun(working("a", true)), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "true"}, notes: []string{"Uncordoned"},
		},
		{
			name: "a foreign cordon that is removed during the work becomes ours",
			node: node(map[string]string{p + "cordon_a": "true", CordonRecord: "others"}), want: begun(working("a", true)), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "true"}, notes: []string{"Uncordoned"},
		},
		{
			name: "an uncordon just before completion is accepted",
			node: node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"}), want: begun(complete("a")),
		},
		{
			name: "an inherited cordon stays while the node waits",
			node: cordoned(node(map[string]string{p + "cordon_a": "true"})), want: begun(waiting("a")), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "inherited"},
		},
		{
			name: "an inherited cordon stays during work without a drain",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "inherited"})), want: begun(working("a", false)), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "inherited"},
		},
		{
			name: "an inherited cordon is removed on completion",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "inherited"})), want: begun(complete("a")),
		},
		{
			name: "an inherited cordon is removed if the work was already complete",
			node: cordoned(node(map[string]string{p + "cordon_a": "true"})), want: begun(complete("a")),
		},
		{
			name: "an inherited annotation alone does not cordon",
			node: node(map[string]string{p + "cordon_a": "true"}), want: begun(waiting("a")),
		},
		{
			name: "the cordon of a NodeWright that does not select the node is unchanged",
			node: cordoned(node(map[string]string{p + "cordon_x": "true"})), want: begun(waiting("a")), cordoned: true,
			left: map[string]string{p + "cordon_x": "true"},
		},
		{
			name: "a Skyhook's cordon is inherited and renamed",
			node: cordoned(node(map[string]string{legacy + "cordon_a": "true"})), want: begun(waiting("a")), cordoned: true,
			left: map[string]string{p + "cordon_a": "true", CordonRecord: "inherited"},
		},
		{
			name: "a Skyhook's cordon is removed if the work is complete",
			node: cordoned(node(map[string]string{legacy + "cordon_a": "true"})), want: begun(complete("a")),
		},
		{
			name: "a Skyhook's cordon is removed with the NodeWright",
			node: cordoned(node(map[string]string{legacy + "cordon_a": "true"})), want: Desired{Gone: []string{"a"}},
		},
		{
			name: "the cordon stays for an unknown Skyhook",
			node: cordoned(node(map[string]string{legacy + "cordon_a": "true", legacy + "cordon_x": "true"})), want: begun(complete("a")), cordoned: true,
			left: map[string]string{legacy + "cordon_x": "true", CordonRecord: "inherited"},
		},
		{
			name: "a Skyhook's annotation does not own a cordon after a later controller has worked on the node",
			node: cordoned(node(map[string]string{legacy + "cordon_a": "true", p + "nodeState_a": "{}"})), want: begun(complete("a")), cordoned: true,
			left: map[string]string{p + "nodeState_a": "{}"},
		},
		{
			name: "cordonAfter cordons a node that becomes ready",
			node: node(nil, runtime), want: begun(cordoningAfter(complete("a"))), cordoned: true,
			left: map[string]string{RuntimeCordonAnnotation: "true"}, notes: []string{"CordonKept"},
		},
		{
			name: "cordonAfter leaves our cordon to the user",
			node: cordoned(node(map[string]string{p + "cordon_a": "true", CordonRecord: "true"}, runtime)), want: begun(cordoningAfter(complete("a"))), cordoned: true,
			left: map[string]string{RuntimeCordonAnnotation: "true"}, notes: []string{"CordonKept"},
		},
		{
			name: "cordonAfter applies while another NodeWright is working",
			node: cordoned(node(map[string]string{p + "cordon_b": "true", CordonRecord: "true"}, runtime)),
			want: Desired{NodeWrights: []NodeWright{cordoningAfter(complete("a")), working("b", true)}}, cordoned: true,
			left: map[string]string{p + "cordon_b": "true", CordonRecord: "others", RuntimeCordonAnnotation: "true"}, notes: []string{"CordonKept"},
		},
		{
			name: "later work keeps the cordon from cordonAfter",
			node: cordoned(node(map[string]string{RuntimeCordonAnnotation: "true", p + "cordon_a": "true", CordonRecord: "others"})), want: begun(cordoningAfter(complete("a"))), cordoned: true,
			left: map[string]string{RuntimeCordonAnnotation: "true"},
		},
		{
			name: "an uncordon removes the cordonAfter annotation",
			node: node(map[string]string{RuntimeCordonAnnotation: "true"}), want: begun(cordoningAfter(complete("a"))),
		},
		{
			name: "cordonAfter does not cordon a node that is already ready",
			node: node(nil), want: begun(cordoningAfter(complete("a"))),
		},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got, d := decideAndApply(t, tc.node, tc.want, noMirror)
			left := maps.Clone(got.Annotations)
			delete(left, SeenAnnotation)
			if got.Spec.Unschedulable != tc.cordoned || !maps.Equal(left, tc.left) {
				t.Errorf("got cordoned = %v, annotations %v", got.Spec.Unschedulable, left)
			}
			if !slices.Equal(notes(d), tc.notes) {
				t.Errorf("got events %v, want %v", notes(d), tc.notes)
			}
		})
	}
}

func TestCordoned(t *testing.T) {
	n := cordoned(node(map[string]string{p + "cordon_a": "true"}))
	if !Cordoned(n, "a") || Cordoned(n, "b") {
		t.Error("want the node cordoned for a and not for b")
	}
	n.Spec.Unschedulable = false
	if Cordoned(n, "a") {
		t.Error("Cordoned() = true for a schedulable node")
	}
}

func TestOnlyTheCordonOfFailedWorkOutlastsOtherWork(t *testing.T) {
	for cordonedBy, want := range map[string]bool{"failed": false, "other": true} {
		node := &corev1.Node{Spec: corev1.NodeSpec{Unschedulable: true}}
		node.Annotations = map[string]string{
			CordonRecord: "true", nodewrightv1alpha1.CordonAnnotation(cordonedBy): "true",
			BaselineAnnotation: `{"failed":{"unverified":[{"type":"Ready","status":"True"}]}}`,
		}
		if got := CordonedForWork(node); got != want {
			t.Errorf("with the cordon of %s: got %t", cordonedBy, got)
		}
	}
}
