package nodewriter

import (
	"reflect"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/calendar"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/repair"
	"github.com/fettle-dev/fettle/internal/decide/silences"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/internal/decide/view"
	"github.com/fettle-dev/fettle/test/must"
)

// Each case is a place in which a user can name any label.
func TestDecisionsReadPackedLabels(t *testing.T) {
	const key = "feature.node.kubernetes.io/pci-10de.present"
	now := time.Unix(1_800_000_000, 0)
	selector := metav1.LabelSelector{MatchLabels: map[string]string{key: "true"}}
	rule := must.Value(taints.Compile(&readinessv1alpha1.NodeReadinessRule{Spec: readinessv1alpha1.NodeReadinessRuleSpec{
		NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{key: "true"}},
		Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: "Ready", RequiredStatus: corev1.ConditionTrue}},
		EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
		Taint:           readinessv1alpha1.TaintSpec{Key: ours.Key, Effect: ours.Effect},
	}}))
	freezes := calendar.New(nil, []fettlev1alpha1.Freeze{{NodeSelector: &selector, Until: metav1.NewTime(now.Add(time.Hour))}})
	layout := must.Value(planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{}, &nodewrightv1alpha1.DeploymentPolicySpec{
		Compartments: []nodewrightv1alpha1.Compartment{{Name: "gpus", Selector: selector}},
	}))
	request := nodemeta.ProviderRequest{Label: key, Value: "false"}
	for name, decide := range map[string]func(*corev1.Node) any{
		"a rule": func(n *corev1.Node) any { return len(taints.NewRules(rule).Selecting(n)) },
		"a RepairPolicy": func(n *corev1.Node) any {
			return repair.Selector(&fettlev1alpha1.RepairPolicySpec{NodeSelector: selector})(n)
		},
		"a Silence": func(n *corev1.Node) any {
			return silences.Compile(&fettlev1alpha1.Silence{Spec: fettlev1alpha1.SilenceSpec{NodeSelector: &selector}}).Selects(n)
		},
		"a NodeWright": func(n *corev1.Node) any {
			return (&view.NodeWright{NodeSelector: labels.SelectorFromSet(selector.MatchLabels)}).Selects(n)
		},
		"a compartment": func(n *corev1.Node) any { return layout.Assign([]nodelabels.Set{n.Labels}) },
		"a freeze":      func(n *corev1.Node) any { return freezes.At(now)(n.Labels) },
		"a rack":        func(n *corev1.Node) any { return racks.ByKey(n, key) },
		"a domain": func(n *corev1.Node) any {
			c := view.Cluster{
				Snapshot: &view.Snapshot{Disruption: &fettlev1alpha1.DisruptionPolicy{TopologyKey: key}}, Nodes: []*corev1.Node{n},
				ForeignLease: func(string, time.Time) (string, time.Time) { return "", time.Time{} },
			}
			return c.Fleet(func(*corev1.Node) bool { return false }).Nodes[0].Domain
		},
		"an opt-out label": func(n *corev1.Node) any {
			return nodemeta.Decide(n, nodemeta.Desired{Disruption: &nodemeta.Disruption{Active: true, Labels: selector.MatchLabels}}, nodemeta.Settings{})
		},
		"a provider step": func(n *corev1.Node) any { return request.Make(n, "") },
		"a patch": func(n *corev1.Node) any {
			return string(must.Value(buildPatch(n, Change{Labels: map[string]*string{key: nil}})))
		},
	} {
		t.Run(name, func(t *testing.T) {
			node := labelled(nodeWith(nil), map[string]string{"pool": "a", "zone": "b", key: "true"})
			want := decide(node)
			if without := decide(labelled(nodeWith(nil), map[string]string{"pool": "a"})); reflect.DeepEqual(without, want) {
				t.Fatalf("the label does not affect the result %v", want)
			}
			if got := decide(trimmed(node)); !reflect.DeepEqual(got, want) {
				t.Errorf("got %v for the cached node, want %v", got, want)
			}
		})
	}
}
