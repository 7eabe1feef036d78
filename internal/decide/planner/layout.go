package planner

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/nodelabels"
)

// Layout divides the nodes of a NodeWright into compartments. The last compartment holds the nodes that no other
// selects.
type Layout struct {
	Compartments []Compartment
	// selectors has one entry for each compartment except the last. It is empty in a recorded layout.
	selectors []labels.Selector
	recorded  bool
}

// NewLayout returns the compartments of the policy. If policy is nil, it returns one compartment with the NodeWright's
// budget. An error names the compartment with an invalid selector.
func NewLayout(spec *nodewrightv1alpha1.NodeWrightSpec, policy *nodewrightv1alpha1.DeploymentPolicySpec) (Layout, error) {
	rest := Compartment{Name: nodewrightv1alpha1.DefaultCompartment}
	if policy == nil {
		if b := spec.InterruptionBudget; b != nil {
			rest.Count, rest.Percent = b.Count, b.Percent
		}
		return Layout{Compartments: []Compartment{rest}}, nil
	}
	var l Layout
	for i := range policy.Compartments {
		c := &policy.Compartments[i]
		selector, err := metav1.LabelSelectorAsSelector(&c.Selector)
		if err != nil {
			return Layout{}, fmt.Errorf("compartment %s: selector: %w", c.Name, err)
		}
		l.selectors = append(l.selectors, selector)
		l.Compartments = append(l.Compartments, Compartment{Name: c.Name, Count: c.Budget.Count, Percent: c.Budget.Percent, Strategy: strategyOf(c.Strategy)})
	}
	rest.Count, rest.Percent, rest.Strategy = policy.Default.Budget.Count, policy.Default.Budget.Percent, strategyOf(&policy.Default.Strategy)
	l.Compartments = append(l.Compartments, rest)
	return l, nil
}

// RecordedLayout returns the layout of a NodeWright whose policy is missing, from the names of the compartments with a
// recorded batch state. That state, including a halt, is frozen until the policy exists again. Without selectors, only
// admitted nodes can be assigned to these compartments.
func RecordedLayout(names []string) Layout {
	l := Layout{recorded: true}
	rest := Compartment{Name: nodewrightv1alpha1.DefaultCompartment}
	for _, name := range slices.Sorted(slices.Values(names)) {
		c := Compartment{Name: name, Strategy: &Strategy{Growth: Fixed}, Frozen: true}
		if name == rest.Name {
			rest = c
			continue
		}
		l.Compartments = append(l.Compartments, c)
	}
	l.Compartments = append(l.Compartments, rest)
	return l
}

// Resolve returns the index of a node's compartment. compartment names the one in which the node was admitted, or is
// empty. If the policy is missing, the node stays there. Otherwise the result is assigned.
func (l Layout) Resolve(assigned int, compartment string) int {
	if i := slices.IndexFunc(l.Compartments, func(c Compartment) bool { return c.Name == compartment }); l.recorded && i >= 0 {
		return i
	}
	return assigned
}

// strategyOf converts a strategy and applies the defaults. It returns nil for an empty strategy.
func strategyOf(s *nodewrightv1alpha1.DeploymentStrategy) *Strategy {
	switch {
	case s == nil:
		return nil
	case s.Fixed != nil:
		return withLimits(Strategy{Growth: Fixed}, s.Fixed.BatchLimits)
	case s.Linear != nil:
		return withLimits(Strategy{Growth: Linear, Step: int(cmp.Or(s.Linear.Delta, 1))}, s.Linear.BatchLimits)
	case s.Exponential != nil:
		return withLimits(Strategy{Growth: Exponential, Step: int(cmp.Or(s.Exponential.GrowthFactor, 2))}, s.Exponential.BatchLimits)
	}
	return nil
}

func withLimits(s Strategy, l nodewrightv1alpha1.BatchLimits) *Strategy {
	s.Initial = int(cmp.Or(l.InitialBatch, 1))
	s.Threshold = int(cmp.Or(l.BatchThreshold, 100))
	s.SafetyLimit = int(cmp.Or(l.SafetyLimit, 50))
	if l.FailureThreshold != nil {
		s.FailureThreshold = int(*l.FailureThreshold)
	}
	return &s
}

// Assign returns the compartment index for each node, based on its labels.
func (l Layout) Assign(nodes []nodelabels.Set) []int {
	candidates := make([][]int, len(nodes))
	matched := make([]int, len(l.Compartments))
	for c, selector := range l.selectors {
		for n := range nodes {
			if selector.Matches(nodes[n]) {
				candidates[n] = append(candidates[n], c)
				matched[c]++
			}
		}
	}
	assigned := make([]int, len(nodes))
	for n := range nodes {
		assigned[n] = l.choose(candidates[n], matched)
	}
	return assigned
}

// choose picks one of the compartments that select a node: by safest strategy, then smallest ceiling, then name.
// matched holds the number of nodes that each compartment selects.
func (l Layout) choose(candidates, matched []int) int {
	if len(candidates) == 0 {
		return len(l.Compartments) - 1
	}
	return slices.MinFunc(candidates, func(a, b int) int {
		one, other := &l.Compartments[a], &l.Compartments[b]
		return cmp.Or(
			cmp.Compare(one.risk(), other.risk()),
			cmp.Compare(Ceiling(matched[a], one.Count, one.Percent), Ceiling(matched[b], other.Count, other.Percent)),
			cmp.Compare(one.Name, other.Name))
	})
}

// risk ranks the strategy of a compartment. Lower is safer.
func (c *Compartment) risk() int {
	if c.Strategy == nil {
		return 0
	}
	return map[Growth]int{Fixed: 0, Linear: 1, Exponential: 2}[c.Strategy.Growth]
}
