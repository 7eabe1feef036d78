package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/tarball"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

// work is the name of the demo's NodeWright. statusLabel is the node label that has its status.
const (
	work        = "hello"
	statusLabel = nodewrightv1alpha1.Prefix + "status_" + work
	version     = "1.0.0"
)

// rollOut returns the steps that roll out the example package with a reboot of each node. The second node breaks during
// its reboot, which halts the rollout until the plugin resumes it.
func rollOut(ctx context.Context, s *stack.Stack, registry *stack.Registry) ([]step, error) {
	nodes, err := s.ByAge(ctx)
	if err != nil {
		return nil, err
	}
	image, err := tarball.ImageFromPath(s.Path("bin/hello-package.tar"), nil)
	if err != nil {
		return nil, fmt.Errorf("read the example package; run 'make example' first: %w", err)
	}
	if err := registry.Push(ctx, work, version, image); err != nil {
		return nil, err
	}
	first, second, third := nodes[0], nodes[1], nodes[2]
	start := func(ctx context.Context) error {
		if err := second.BreakCNIAtShutdown(ctx); err != nil {
			return err
		}
		for _, object := range manifests(registry) {
			if err := s.Client.Create(ctx, object); err != nil {
				return fmt.Errorf("start the rollout: %w", err)
			}
		}
		return nil
	}
	resume := func(ctx context.Context) error {
		if err := runPlugin(ctx, s, "retry "+work+" --yes"); err != nil {
			return err
		}
		defer fmt.Println()
		return runPlugin(ctx, s, "rollout status "+work+" --watch")
	}
	return []step{
		{action: "rolling out package hello, which needs a reboot, one node at a time", do: start,
			result: first.Name + " was cordoned and rebooted, and passed the health gate", done: await.All(isComplete(s, first), s.TakesPods(first.Name, true)), noPause: true},
		{action: "breaking " + stack.CNIConfigPath + " on " + second.Name + " during its reboot",
			result: second.Name + " failed the health gate and stays cordoned; the rollout is halted before " + third.Name, done: isHalted(s),
			commands: []string{"why nodewright/" + work}},
		{action: "repairing it", do: second.RepairCNI, result: second.Name + " is schedulable again", done: s.TakesPods(second.Name, true)},
		{action: "resuming the rollout", do: resume,
			result: "all nodes are complete", done: await.All(isComplete(s, first), isComplete(s, second), isComplete(s, third), s.TakesPods(third.Name, true))},
	}, nil
}

// manifests returns the objects of the rollout: the health gate, the batch policy and the NodeWright.
func manifests(registry *stack.Registry) []client.Object {
	return []client.Object{
		&fettlev1alpha1.FleetPolicy{
			Name: fettlev1alpha1.FleetPolicyName,
			Spec: fettlev1alpha1.FleetPolicySpec{HealthGate: &fettlev1alpha1.HealthGate{
				Soak: &metav1.Duration{Duration: 5 * time.Second}, Timeout: &metav1.Duration{Duration: 30 * time.Second},
			}},
		},
		&nodewrightv1alpha1.DeploymentPolicy{
			Name: "one-by-one",
			Spec: nodewrightv1alpha1.DeploymentPolicySpec{Default: nodewrightv1alpha1.PolicyDefault{
				Budget: nodewrightv1alpha1.DeploymentBudget{Count: new(int32(1))},
				Strategy: nodewrightv1alpha1.DeploymentStrategy{Fixed: &nodewrightv1alpha1.FixedStrategy{
					InitialBatch: 1, BatchThreshold: 100, SafetyLimit: 50, FailureThreshold: new(int32(1))}},
			}},
		},
		&nodewrightv1alpha1.NodeWright{
			Name: work,
			Spec: nodewrightv1alpha1.NodeWrightSpec{
				NodeSelectors:    metav1.LabelSelector{MatchLabels: map[string]string{stack.WorkerLabel: ""}},
				DeploymentPolicy: "one-by-one",
				Packages: map[string]nodewrightv1alpha1.Package{work: {
					Version: version, Image: registry.Repository(work),
					ConfigMap: map[string]string{"message": "This machine is kept in fettle.\n"},
					Interrupt: &nodewrightv1alpha1.Interrupt{Type: nodewrightv1alpha1.InterruptReboot},
				}},
			},
		},
	}
}

// isComplete checks that the node's status label is complete.
func isComplete(s *stack.Stack, n *stack.Node) func(context.Context) error {
	return func(ctx context.Context) error {
		node, err := s.GetNode(ctx, n.Name)
		if err == nil && node.Labels[statusLabel] != string(nodewrightv1alpha1.StatusComplete) {
			err = fmt.Errorf("the status of node %s is %q", n.Name, node.Labels[statusLabel])
		}
		return err
	}
}

// isHalted checks that the NodeWright's Halted condition is True.
func isHalted(s *stack.Stack) func(context.Context) error {
	return func(ctx context.Context) error {
		var nw nodewrightv1alpha1.NodeWright
		if err := s.Client.Get(ctx, client.ObjectKey{Name: work}, &nw); err != nil {
			return err
		}
		for _, c := range nw.Status.Conditions {
			if c.Type == "Halted" && c.Status == metav1.ConditionTrue {
				return nil
			}
		}
		return errors.New("the rollout is not halted")
	}
}
