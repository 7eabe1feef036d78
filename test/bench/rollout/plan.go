package main

import (
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/planner"
	"github.com/fettle-dev/fettle/internal/packages/stages"
)

const (
	// nodeWright is the name of the NodeWright, its policy and its package.
	nodeWright = "tuning"
	poolLabel  = "bench.example.com/pool"
	pool       = "rollout"
)

// plan describes the rollout to measure.
type plan struct {
	nodes                           int
	work, rebootTime, leaseInterval time.Duration
	batches, reboot                 bool
	pprofAddress                    string
	// policy, if set, overrides the policy that batches selects.
	policy *nodewrightv1alpha1.DeploymentPolicySpec
	// fails reports whether a task fails on node i. If it is nil, no task fails.
	fails func(i int, task stages.Task) bool
}

func (p plan) validate() error {
	if p.nodes < 1 || p.work < 0 || p.rebootTime < 0 || p.leaseInterval <= 0 {
		return errors.New("there must be at least one node, and durations must not be negative")
	}
	return nil
}

// shares is each stage's fraction of the work. The fractions add up to 1.
var shares = map[stages.Stage]float64{stages.Apply: 0.4, stages.Config: 0.2, stages.Interrupt: 0.2, stages.PostInterrupt: 0.2}

// taskDuration returns how long a task takes.
func (p plan) taskDuration(_ int, task stages.Task) time.Duration {
	if task.Stage == stages.Interrupt && p.reboot {
		return p.rebootTime
	}
	return time.Duration(shares[task.Stage] * float64(p.work))
}

// perNode returns how long the work of one node takes without any delays.
func (p plan) perNode() (all time.Duration) {
	for stage := range shares {
		all += p.taskDuration(0, stages.Task{Stage: stage})
	}
	return all
}

// newNodeWright returns the NodeWright to roll out.
func (p plan) newNodeWright() *nodewrightv1alpha1.NodeWright {
	interrupt := nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptService, Services: []string{"tuned.service"}}
	if p.reboot {
		interrupt = nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot}
	}
	nw := &nodewrightv1alpha1.NodeWright{
		Name: nodeWright,
		Spec: nodewrightv1alpha1.NodeWrightSpec{
			NodeSelectors: metav1.LabelSelector{MatchLabels: map[string]string{poolLabel: pool}},
			Packages: map[string]nodewrightv1alpha1.Package{nodeWright: {
				Version: "1.0.0", Image: "registry.example.com/packages/tuning", Interrupt: &interrupt,
				ConfigMap: map[string]string{"tuning.conf": "vm.swappiness=10\n"},
			}},
		},
	}
	if p.policySpec() != nil {
		nw.Spec.DeploymentPolicy = nodeWright
	}
	return nw
}

// policySpec returns the spec of the DeploymentPolicy, or nil if there is none.
func (p plan) policySpec() *nodewrightv1alpha1.DeploymentPolicySpec {
	switch {
	case p.policy != nil:
		return p.policy
	case !p.batches:
		return nil
	}
	return &nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
		Budget:   nodewrightv1alpha1.DeploymentBudget{Percent: ptr.To[int32](100)},
		Strategy: nodewrightv1alpha1.DeploymentStrategy{Exponential: &nodewrightv1alpha1.ExponentialStrategy{}},
	}}
}

// layout returns the compartment that contains all nodes.
func (p plan) layout() (planner.Compartment, error) {
	l, err := planner.NewLayout(&p.newNodeWright().Spec, p.policySpec())
	if err != nil {
		return planner.Compartment{}, err
	}
	return l.Compartments[len(l.Compartments)-1], nil
}

// ceiling returns the maximum number of nodes in progress at once.
func (p plan) ceiling() (int, error) {
	c, err := p.layout()
	return planner.Ceiling(p.nodes, c.Count, c.Percent), err
}

// rounds returns the number of batches if no node fails.
func (p plan) rounds() (int, error) {
	c, err := p.layout()
	if err != nil {
		return 0, err
	}
	ceiling := planner.Ceiling(p.nodes, c.Count, c.Percent)
	if c.Strategy == nil {
		return (p.nodes + ceiling - 1) / ceiling, nil
	}
	rounds, progress, batches := 0, planner.NodeCounts{Nodes: p.nodes, Ceiling: ceiling}, planner.Batches{}
	for {
		size := c.Strategy.Next(batches, progress)
		if size == 0 {
			return rounds, nil
		}
		batches = c.Strategy.Evaluate(batches, size, 0)
		progress.Complete += size
		rounds++
	}
}
