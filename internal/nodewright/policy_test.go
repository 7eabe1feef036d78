package nodewright_test

import (
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"pgregory.net/rapid"

	"github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/nodewright"
	"github.com/fettle-dev/fettle/test/property"
)

type policy = v1alpha1.DeploymentPolicy

func validPolicy() *policy {
	fixed := v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{}}
	return &policy{Spec: v1alpha1.DeploymentPolicySpec{
		Default: v1alpha1.PolicyDefault{Budget: v1alpha1.DeploymentBudget{Percent: new(int32(10))}, Strategy: fixed},
		Compartments: []v1alpha1.Compartment{
			{Name: "canary", Selector: labelled("canary", "true"), Budget: v1alpha1.DeploymentBudget{Count: new(int32(2))}, Strategy: &fixed},
			{Name: "rest", Selector: labelled("canary", "false"), Budget: v1alpha1.DeploymentBudget{Count: new(int32(3))}},
		},
	}}
}

func labelled(key, value string) metav1.LabelSelector {
	return metav1.LabelSelector{MatchLabels: map[string]string{key: value}}
}

// withDefaultStrategy sets the strategy of the nodes that no compartment selects.
func withDefaultStrategy(s v1alpha1.DeploymentStrategy) func(*policy) {
	return func(p *policy) { p.Spec.Default.Strategy = s }
}

// editSecond changes the second compartment.
func editSecond(change func(*v1alpha1.Compartment)) func(*policy) {
	return func(p *policy) { change(&p.Spec.Compartments[1]) }
}

func TestValidatePolicy(t *testing.T) {
	for _, tc := range []struct {
		name     string
		change   func(*policy)
		wantText []string // empty if valid
	}{
		{name: "valid", change: func(*policy) {}},
		{name: "no budget", change: func(p *policy) { p.Spec.Default.Budget = v1alpha1.DeploymentBudget{} }, wantText: []string{"spec.default.budget: Invalid value", "either percent or count"}},
		{name: "two budgets", change: editSecond(func(c *v1alpha1.Compartment) { c.Budget.Percent = new(int32(1)) }), wantText: []string{"spec.compartments[1].budget: Invalid value"}},
		{name: "budgets out of range", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Budget = v1alpha1.DeploymentBudget{Percent: new(int32(101)), Count: new(int32(0))}
		}), wantText: []string{"budget.percent: Invalid value: 101", "budget.count: Invalid value: 0"}},
		{name: "no default strategy", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{}), wantText: []string{"spec.default.strategy: Invalid value", "exactly one of"}},
		{name: "two strategies", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{}, Linear: &v1alpha1.LinearStrategy{}}), wantText: []string{"exactly one of"}},
		{name: "linear", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: 3, InitialBatch: 2, BatchThreshold: 90, SafetyLimit: 100, FailureThreshold: new(int32(1))}})},
		{name: "linear with a negative delta", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: -1}}), wantText: []string{"linear.delta"}},
		{name: "exponential", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 2}})},
		{name: "exponential without growth", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 1}}), wantText: []string{"exponential.growthFactor"}},
		{name: "limits out of range", change: withDefaultStrategy(v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{InitialBatch: -1, BatchThreshold: 101, SafetyLimit: -1, FailureThreshold: new(int32(0))}}),
			wantText: []string{"fixed.initialBatch", "fixed.batchThreshold", "fixed.safetyLimit", "fixed.failureThreshold"}},
		{name: "no name", change: editSecond(func(c *v1alpha1.Compartment) { c.Name = "" }), wantText: []string{"spec.compartments[1].name: Required"}},
		{name: "duplicate name", change: editSecond(func(c *v1alpha1.Compartment) { c.Name = "canary" }), wantText: []string{"spec.compartments[1].name: Duplicate value"}},
		{name: "reserved name", change: editSecond(func(c *v1alpha1.Compartment) { c.Name = v1alpha1.DefaultCompartment }), wantText: []string{"that no compartment selects"}},
		{name: "name too long", change: editSecond(func(c *v1alpha1.Compartment) { c.Name = strings.Repeat("a", 64) }), wantText: []string{"Too long"}},
		{name: "invalid selector", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Near"}}}
		}), wantText: []string{"spec.compartments[1].selector"}},
		{name: "duplicate selector", change: editSecond(func(c *v1alpha1.Compartment) { c.Selector = labelled("canary", "true") }), wantText: []string{"duplicates the selector of compartment canary"}},
		{name: "equivalent selector", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "canary", Operator: "In", Values: []string{"true"}}}}
		}), wantText: []string{"duplicates the selector of compartment canary"}},
		{name: "overlapping selectors", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "canary", Operator: "In", Values: []string{"true", "false"}}}}
		})},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := validPolicy()
			tc.change(p)
			expect(t, nodewright.ValidatePolicy(p).ToAggregate(), tc.wantText...)
		})
	}
}

// expect checks that err contains all the given texts, or is nil if there are none.
func expect(t *testing.T, err error, wantText ...string) {
	t.Helper()
	if (err == nil) != (len(wantText) == 0) {
		t.Errorf("got %v, want %q", err, wantText)
		return
	}
	for _, want := range wantText {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error does not contain %q: %v", want, err)
		}
	}
}

// A duplicate selector is detected regardless of its form and order.
func TestSelectorsInAnyOrder(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		labels := rapid.MapOfN(rapid.SampledFrom([]string{"a", "b", "c"}), rapid.SampledFrom([]string{"x", "y"}), 0, 3).Draw(t, "labels")
		asExpressions := metav1.LabelSelector{}
		for _, key := range rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "order") {
			if value, is := labels[key]; is {
				asExpressions.MatchExpressions = append(asExpressions.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: "In", Values: []string{value}})
			}
		}
		p := validPolicy()
		p.Spec.Compartments[0].Selector = metav1.LabelSelector{MatchLabels: labels}
		p.Spec.Compartments[1].Selector = asExpressions
		if err := nodewright.ValidatePolicy(p).ToAggregate(); err == nil || !strings.Contains(err.Error(), "duplicates the selector of compartment canary") {
			t.Fatal(err)
		}
		other := *asExpressions.DeepCopy()
		other.MatchExpressions = append(other.MatchExpressions, metav1.LabelSelectorRequirement{Key: "d", Operator: "Exists"})
		p.Spec.Compartments[1].Selector = other
		if errs := nodewright.ValidatePolicy(p); len(errs) > 0 {
			t.Fatal(errs)
		}
	})
}

func TestPolicyWarnings(t *testing.T) {
	large := v1alpha1.BatchLimits{InitialBatch: 4}
	for _, tc := range []struct {
		name     string
		change   func(*policy)
		wantText string
	}{
		{name: "valid", change: func(*policy) {}},
		{name: "compartment selects every node", change: editSecond(func(c *v1alpha1.Compartment) { c.Selector = metav1.LabelSelector{} }), wantText: "spec.compartments[1].selector is empty: every node is selected"},
		{name: "batch larger than its budget", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Strategy = &v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{BatchLimits: large}}
		}), wantText: "spec.compartments[1].strategy.linear.initialBatch is 4, but the budget is 3: no batch will have more than 3 nodes"},
		{name: "default batch larger than its budget", change: func(p *policy) {
			p.Spec.Default.Budget = v1alpha1.DeploymentBudget{Count: new(int32(3))}
			withDefaultStrategy(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{BatchLimits: large}})(p)
		}, wantText: "spec.default.strategy.exponential.initialBatch is 4"},
		{name: "batch equal to its budget", change: editSecond(func(c *v1alpha1.Compartment) {
			c.Strategy = &v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{InitialBatch: 3}}
		})},
	} {
		p := validPolicy()
		tc.change(p)
		got := strings.Join(nodewright.PolicyWarnings(p), "; ")
		if (got == "") != (tc.wantText == "") || !strings.Contains(got, tc.wantText) {
			t.Errorf("%s: %q", tc.name, got)
		}
	}
}
