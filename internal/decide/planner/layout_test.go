package planner_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
	"github.com/fettle-dev/fettle/internal/decide/planner"
)

// labelCompartment returns a compartment that selects the nodes with a label of the same name.
func labelCompartment(name string, budget nodewrightv1alpha1.DeploymentBudget, s *nodewrightv1alpha1.DeploymentStrategy) nodewrightv1alpha1.Compartment {
	return nodewrightv1alpha1.Compartment{Name: name, Budget: budget, Strategy: s,
		Selector: metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: name, Operator: metav1.LabelSelectorOpExists}}}}
}

// If the policy is missing, nodes stay in the compartment of their admission and the batch state does not change.
func TestMissingPolicyFreezesBatches(t *testing.T) {
	l := planner.RecordedLayout([]string{"inference", nodewrightv1alpha1.DefaultCompartment, "batch"})
	var names []string
	for _, c := range l.Compartments {
		names = append(names, c.Name)
	}
	if got := strings.Join(names, " "); got != "batch inference "+nodewrightv1alpha1.DefaultCompartment {
		t.Errorf("got compartments %s", got)
	}
	at := l.Assign([]nodelabels.Set{{"a": "b"}})[0]
	if at != 2 || l.Resolve(at, "inference") != 1 || l.Resolve(at, "gone") != 2 || l.Resolve(at, "") != 2 {
		t.Errorf("node is assigned to %d and resolves to %d, want 2 and 1", at, l.Resolve(at, "inference"))
	}
	if other, err := planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{}, nil); err != nil || other.Resolve(0, "inference") != 0 {
		t.Errorf("with a policy the node resolves to %d (%v), want 0", other.Resolve(0, "inference"), err)
	}

	halted, working := planner.Batches{Number: 2, Size: 1, Failed: true, FailuresInARow: 1, Stopped: true}, planner.Batches{Number: 1, Size: 1}
	l.Compartments[0].Batches, l.Compartments[1].Batches = halted, working
	d := planner.Admit(planner.Fleet{
		Nodes: []planner.Node{{Name: "n0"}, {Name: "n1"}, {Name: "n2"}},
		Rollouts: []planner.Rollout{{Name: "calm", Stop: "there is no DeploymentPolicy careful", Compartments: l.Compartments, Members: []planner.Member{
			{Node: 0, Compartment: 0, State: planner.Working, OnHold: true, Batch: 1, Picked: time.Unix(1, 0)},
			{Node: 1, Compartment: 1, State: planner.Failed, Batch: 2, Picked: time.Unix(1, 0)},
			{Node: 2, Compartment: 2},
		}}},
	}).Outcomes[0]
	if d.Batches[0] != halted || d.Batches[1] != working || len(d.Admitted) > 0 {
		t.Errorf("got batches %+v, admitted %+v", d.Batches, d.Admitted)
	}
	if d.Waits[0].Reason != planner.Halted || d.Waits[2].Reason != planner.NotPossible {
		t.Errorf("got waits %v", d.Waits)
	}
}

func TestNodesBelongToTheSafestCompartment(t *testing.T) {
	fixed := &nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{}}
	linear := &nodewrightv1alpha1.DeploymentStrategy{Linear: &nodewrightv1alpha1.LinearStrategy{}}
	exponential := &nodewrightv1alpha1.DeploymentStrategy{Exponential: &nodewrightv1alpha1.ExponentialStrategy{}}
	count := func(n int32) nodewrightv1alpha1.DeploymentBudget {
		return nodewrightv1alpha1.DeploymentBudget{Count: &n}
	}
	l, err := planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{}, &nodewrightv1alpha1.DeploymentPolicySpec{
		Compartments: []nodewrightv1alpha1.Compartment{
			labelCompartment("doubles", count(1), exponential), labelCompartment("grows", count(1), linear),
			labelCompartment("half", nodewrightv1alpha1.DeploymentBudget{Percent: new(int32(50))}, fixed),
			labelCompartment("two", count(2), fixed), labelCompartment("also-two", count(2), fixed),
		},
		Default: nodewrightv1alpha1.PolicyDefault{Budget: count(7), Strategy: *fixed},
	})
	if err != nil {
		t.Fatal(err)
	}
	nodes := []nodelabels.Set{}
	for _, keys := range []string{"", "doubles", "doubles grows", "grows half", "half two", "two also-two", "half", "half", "half", "half"} {
		set := nodelabels.Set{}
		for key := range strings.FieldsSeq(keys) {
			set[key] = ""
		}
		nodes = append(nodes, set)
	}
	var names []string
	for _, c := range l.Assign(nodes) { // "half" selects six nodes, so its ceiling is three, which is more than two
		names = append(names, l.Compartments[c].Name)
	}
	if got := fmt.Sprint(names); got != "[__default__ doubles grows half two also-two half half half half]" {
		t.Error(got)
	}
}

func TestNewLayoutAppliesDefaults(t *testing.T) {
	l, err := planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{}, &nodewrightv1alpha1.DeploymentPolicySpec{
		Compartments: []nodewrightv1alpha1.Compartment{
			labelCompartment("a", nodewrightv1alpha1.DeploymentBudget{Count: new(int32(3))}, nil),
			labelCompartment("b", nodewrightv1alpha1.DeploymentBudget{}, &nodewrightv1alpha1.DeploymentStrategy{Linear: &nodewrightv1alpha1.LinearStrategy{}}),
		},
		Default: nodewrightv1alpha1.PolicyDefault{Strategy: nodewrightv1alpha1.DeploymentStrategy{Exponential: &nodewrightv1alpha1.ExponentialStrategy{
			InitialBatch: 4, BatchThreshold: 90, FailureThreshold: new(int32(2)), SafetyLimit: 20, GrowthFactor: 3}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if c := l.Compartments[0]; c.Strategy != nil || *c.Count != 3 {
		t.Errorf("%+v", c)
	}
	if s := *l.Compartments[1].Strategy; s != (planner.Strategy{Growth: planner.Linear, Initial: 1, Step: 1, Threshold: 100, SafetyLimit: 50}) {
		t.Errorf("%+v", s)
	}
	if s := *l.Compartments[2].Strategy; s != (planner.Strategy{Growth: planner.Exponential, Initial: 4, Step: 3, Threshold: 90, FailureThreshold: 2, SafetyLimit: 20}) {
		t.Errorf("%+v", s)
	}
}

func TestNewLayoutWithoutPolicy(t *testing.T) {
	l, err := planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{InterruptionBudget: &nodewrightv1alpha1.InterruptionBudget{Percent: new(int32(10))}}, nil)
	if err != nil || len(l.Compartments) != 1 || l.Compartments[0].Name != "__default__" || *l.Compartments[0].Percent != 10 || l.Compartments[0].Strategy != nil {
		t.Errorf("%+v (%v)", l, err)
	}
	if got := l.Assign([]nodelabels.Set{nil, {"a": "b"}}); fmt.Sprint(got) != "[0 0]" {
		t.Error(got)
	}
}

func TestNewLayoutReportsInvalidSelector(t *testing.T) {
	policy := &nodewrightv1alpha1.DeploymentPolicySpec{Compartments: []nodewrightv1alpha1.Compartment{{Name: "a", Selector: metav1.LabelSelector{MatchLabels: map[string]string{"a b": ""}}}}}
	if _, err := planner.NewLayout(&nodewrightv1alpha1.NodeWrightSpec{}, policy); err == nil || !strings.Contains(err.Error(), "compartment a: selector") {
		t.Error(err)
	}
}
