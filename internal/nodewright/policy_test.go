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

// byDefault changes the strategy of the nodes that no compartment selects.
func byDefault(s v1alpha1.DeploymentStrategy) func(*policy) {
	return func(p *policy) { p.Spec.Default.Strategy = s }
}

// second changes the second compartment.
func second(change func(*v1alpha1.Compartment)) func(*policy) {
	return func(p *policy) { change(&p.Spec.Compartments[1]) }
}

func TestValidatePolicy(t *testing.T) {
	for _, tc := range []struct {
		name   string
		change func(*policy)
		says   []string // none: it is valid
	}{
		{name: "as it is", change: func(*policy) {}},
		{name: "no budget", change: func(p *policy) { p.Spec.Default.Budget = v1alpha1.DeploymentBudget{} }, says: []string{"spec.default.budget: Invalid value", "either percent or count"}},
		{name: "two budgets", change: second(func(c *v1alpha1.Compartment) { c.Budget.Percent = new(int32(1)) }), says: []string{"spec.compartments[1].budget: Invalid value"}},
		{name: "budgets out of reach", change: second(func(c *v1alpha1.Compartment) {
			c.Budget = v1alpha1.DeploymentBudget{Percent: new(int32(101)), Count: new(int32(0))}
		}), says: []string{"budget.percent: Invalid value: 101", "budget.count: Invalid value: 0"}},
		{name: "no strategy by default", change: byDefault(v1alpha1.DeploymentStrategy{}), says: []string{"spec.default.strategy: Invalid value", "exactly one of"}},
		{name: "two strategies", change: byDefault(v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{}, Linear: &v1alpha1.LinearStrategy{}}), says: []string{"exactly one of"}},
		{name: "linear", change: byDefault(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: 3, BatchLimits: v1alpha1.BatchLimits{InitialBatch: 2, BatchThreshold: 90, SafetyLimit: 100, FailureThreshold: new(int32(1))}}})},
		{name: "linear, downwards", change: byDefault(v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{Delta: -1}}), says: []string{"linear.delta"}},
		{name: "exponential", change: byDefault(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 2}})},
		{name: "exponential without growth", change: byDefault(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{GrowthFactor: 1}}), says: []string{"exponential.growthFactor"}},
		{name: "limits out of reach", change: byDefault(v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{BatchLimits: v1alpha1.BatchLimits{InitialBatch: -1, BatchThreshold: 101, SafetyLimit: -1, FailureThreshold: new(int32(0))}}}),
			says: []string{"fixed.initialBatch", "fixed.batchThreshold", "fixed.safetyLimit", "fixed.failureThreshold"}},
		{name: "no name", change: second(func(c *v1alpha1.Compartment) { c.Name = "" }), says: []string{"spec.compartments[1].name: Required"}},
		{name: "a name twice", change: second(func(c *v1alpha1.Compartment) { c.Name = "canary" }), says: []string{"spec.compartments[1].name: Duplicate value"}},
		{name: "the name of the default", change: second(func(c *v1alpha1.Compartment) { c.Name = v1alpha1.DefaultCompartment }), says: []string{"that no compartment selects"}},
		{name: "a long name", change: second(func(c *v1alpha1.Compartment) { c.Name = strings.Repeat("a", 64) }), says: []string{"Too long"}},
		{name: "a selector that cannot be parsed", change: second(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "a", Operator: "Near"}}}
		}), says: []string{"spec.compartments[1].selector"}},
		{name: "a selector twice", change: second(func(c *v1alpha1.Compartment) { c.Selector = labelled("canary", "true") }), says: []string{"is that of compartment canary as well"}},
		{name: "a selector twice, in other words", change: second(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "canary", Operator: "In", Values: []string{"true"}}}}
		}), says: []string{"is that of compartment canary as well"}},
		{name: "two that overlap", change: second(func(c *v1alpha1.Compartment) {
			c.Selector = metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{{Key: "canary", Operator: "In", Values: []string{"true", "false"}}}}
		})},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p := validPolicy()
			tc.change(p)
			expect(t, nodewright.ValidatePolicy(p).ToAggregate(), tc.says...)
		})
	}
}

// expect holds an error against texts that it has to have; none: there is to be no error.
func expect(t *testing.T, err error, says ...string) {
	t.Helper()
	if (err == nil) != (len(says) == 0) {
		t.Errorf("%v, want %q", err, says)
		return
	}
	for _, want := range says {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("lacks %q: %v", want, err)
		}
	}
}

// However a selector is written, and in whatever order, a second compartment with it is found.
func TestSelectorsInAnyOrder(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		labels := rapid.MapOfN(rapid.SampledFrom([]string{"a", "b", "c"}), rapid.SampledFrom([]string{"x", "y"}), 0, 3).Draw(t, "labels")
		inWords := metav1.LabelSelector{}
		for _, key := range rapid.Permutation([]string{"a", "b", "c"}).Draw(t, "order") {
			if value, is := labels[key]; is {
				inWords.MatchExpressions = append(inWords.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: "In", Values: []string{value}})
			}
		}
		p := validPolicy()
		p.Spec.Compartments[0].Selector = metav1.LabelSelector{MatchLabels: labels}
		p.Spec.Compartments[1].Selector = inWords
		if err := nodewright.ValidatePolicy(p).ToAggregate(); err == nil || !strings.Contains(err.Error(), "is that of compartment canary as well") {
			t.Fatal(err)
		}
		other := *inWords.DeepCopy()
		other.MatchExpressions = append(other.MatchExpressions, metav1.LabelSelectorRequirement{Key: "d", Operator: "Exists"})
		p.Spec.Compartments[1].Selector = other
		if faults := nodewright.ValidatePolicy(p); len(faults) > 0 {
			t.Fatal(faults)
		}
	})
}

func TestPolicyWarnings(t *testing.T) {
	large := v1alpha1.BatchLimits{InitialBatch: 4}
	for _, tc := range []struct {
		name   string
		change func(*policy)
		says   string
	}{
		{name: "as it is", change: func(*policy) {}},
		{name: "a compartment of every node", change: second(func(c *v1alpha1.Compartment) { c.Selector = metav1.LabelSelector{} }), says: "spec.compartments[1].selector is empty: every node is selected"},
		{name: "a batch above its budget", change: second(func(c *v1alpha1.Compartment) {
			c.Strategy = &v1alpha1.DeploymentStrategy{Linear: &v1alpha1.LinearStrategy{BatchLimits: large}}
		}), says: "spec.compartments[1].strategy.linear.initialBatch is 4, and the budget 3: no batch will have more than 3 nodes"},
		{name: "the same by default", change: func(p *policy) {
			p.Spec.Default.Budget = v1alpha1.DeploymentBudget{Count: new(int32(3))}
			byDefault(v1alpha1.DeploymentStrategy{Exponential: &v1alpha1.ExponentialStrategy{BatchLimits: large}})(p)
		}, says: "spec.default.strategy.exponential.initialBatch is 4"},
		{name: "a batch as large as its budget", change: second(func(c *v1alpha1.Compartment) {
			c.Strategy = &v1alpha1.DeploymentStrategy{Fixed: &v1alpha1.FixedStrategy{BatchLimits: v1alpha1.BatchLimits{InitialBatch: 3}}}
		})},
	} {
		p := validPolicy()
		tc.change(p)
		got := strings.Join(nodewright.PolicyWarnings(p), "; ")
		if (got == "") != (tc.says == "") || !strings.Contains(got, tc.says) {
			t.Errorf("%s: %q", tc.name, got)
		}
	}
}
