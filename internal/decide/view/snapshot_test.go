package view

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// An invalid object that was created without the webhook admits no node and puts no pod at risk.
func TestInvalidSpecBlocksAdmission(t *testing.T) {
	unreadable := metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Near"}}}
	good := nodewrightv1alpha1.DeploymentPolicy{Name: "p", Spec: nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
		Budget: nodewrightv1alpha1.DeploymentBudget{Count: new(int32(1))}, Strategy: nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{}},
	}}}
	bad := good.DeepCopy()
	bad.Spec.Compartments = []nodewrightv1alpha1.Compartment{{Name: "c", Selector: unreadable, Budget: good.Spec.Default.Budget}}
	for _, tc := range []struct {
		name        string
		change      func(*nodewrightv1alpha1.NodeWright)
		policy      *nodewrightv1alpha1.DeploymentPolicy
		wantMessage string // empty if nodes may be admitted
		protects    bool   // whether every pod is protected
	}{
		{name: "valid spec", change: func(*nodewrightv1alpha1.NodeWright) {}},
		{name: "valid policy", change: func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.DeploymentPolicy = "p" }, policy: &good},
		{name: "policy with an invalid selector", change: func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.DeploymentPolicy = "p" }, policy: bad, wantMessage: "DeploymentPolicy p: spec.compartments[0].selector"},
		{name: "image with a tag", change: func(nw *nodewrightv1alpha1.NodeWright) {
			nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"tuning": {Version: "1.2.3", Image: "x:1"}}
		}, wantMessage: "spec.packages[tuning].image"},
		{name: "invalid node selector", change: func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.NodeSelectors = unreadable }, wantMessage: "spec.nodeSelectors"},
		{name: "invalid pod selector", change: func(nw *nodewrightv1alpha1.NodeWright) { nw.Spec.PodNonInterruptLabels = unreadable }, wantMessage: "spec.podNonInterruptLabels", protects: true},
	} {
		nw := &nodewrightv1alpha1.NodeWright{Name: "gpu"}
		tc.change(nw)
		w := Compile(Source{Object: nw, Policy: tc.policy}, nil)
		if got := w.StopMessage(); (got == "") != (tc.wantMessage == "") || !strings.Contains(got, tc.wantMessage) {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.wantMessage)
		}
		if got := w.Protects() && w.ProtectedPods[0].Matches(labels.Set{"a": "b"}); got != tc.protects {
			t.Errorf("%s: all pods protected = %v, want the opposite", tc.name, got)
		}
	}
}

// pausedNodeWright returns a paused NodeWright that selects every node.
func pausedNodeWright(name string) *NodeWright {
	return &NodeWright{Object: nodeWright(name), NodeSelector: labels.Everything(), Paused: true}
}

func TestPauseStopsLaterNodeWrightsOnSameNode(t *testing.T) {
	disabled, elsewhere := pausedNodeWright("early"), pausedNodeWright("early")
	disabled.Disabled, elsewhere.NodeSelector = true, labels.Nothing()
	for _, tc := range []struct {
		name  string
		other *NodeWright
		want  planner.Reason
	}{
		{"earlier NodeWright is paused", pausedNodeWright("early"), planner.Paused},
		{"earlier NodeWright is paused and disabled", disabled, ""},
		{"earlier NodeWright is paused but does not select the node", elsewhere, ""},
		{"later NodeWright is paused", pausedNodeWright("next"), ""},
	} {
		w := &NodeWright{Object: nodeWright("loud"), NodeSelector: labels.Everything()}
		s := NewSnapshot(&fettlev1alpha1.FleetPolicySpec{}, []*NodeWright{tc.other, w})
		if got := s.Input("loud", NodeState{Node: &corev1.Node{}}, time.Time{}).Stop; got != tc.want {
			t.Errorf("%s: got stop reason %q, want %q", tc.name, got, tc.want)
		}
	}
}

// nodeWright returns a NodeWright with one package.
func nodeWright(name string, changes ...func(*nodewrightv1alpha1.NodeWrightSpec)) *nodewrightv1alpha1.NodeWright {
	nw := &nodewrightv1alpha1.NodeWright{Name: name}
	nw.Spec.NodeSelectors = metav1.LabelSelector{MatchLabels: map[string]string{"pool": "a"}}
	nw.Spec.Packages = map[string]nodewrightv1alpha1.Package{"tuning": {Version: "1.0.0", Image: "example.com/tuning"}}
	for _, change := range changes {
		change(&nw.Spec)
	}
	return nw
}
