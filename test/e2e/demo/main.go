// Command demo runs the product on real components: an API server, three systemd machines with an agent each, the
// controller and one rule. It breaks and repairs the CNI configuration of one node. It then rolls out a package with a
// reboot, node by node, and breaks one node during the rollout. The kubectl plugin explains each state and resumes the
// rollout. Last, it stops the container runtime of a node, and a RepairPolicy repairs that.
//
// It needs root and the binaries in bin/. It cleans up when it exits, also after Ctrl-C.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
)

func main() {
	hold := flag.Bool("hold", false, "keep the cluster and its registry running after the demo until Ctrl-C, to explore it with kubectl")
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := demo(ctx, *hold)
	stopped := ctx.Err() != nil
	stop()
	switch {
	case stopped:
		fmt.Println("stopped; everything is cleaned up")
		os.Exit(130)
	case err != nil:
		fmt.Fprintln(os.Stderr, "demo:", err)
		os.Exit(1)
	}
}

func demo(ctx context.Context, hold bool) (err error) {
	if os.Geteuid() != 0 {
		return errors.New("the test machines need root; run the demo with sudo")
	}
	fmt.Println("starting an API server, three nodes and the controller ...")
	s, err := stack.Start(ctx, stack.Options{Nodes: []string{"rack1-a", "rack1-b", "rack2-a"}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Stop()) }()
	if err := s.ControlPlane.Apply(ctx, s.Path("deploy/examples/network-ready.yaml")); err != nil {
		return err
	}

	registry, err := stack.StartRegistry(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, registry.Stop()) }()

	if err := runSteps(ctx, s, registry); err != nil {
		return err
	}
	if hold {
		fmt.Printf("\nTo explore the cluster, run this as root in another terminal. Press Ctrl-C here to exit.\n\n"+
			"    export KUBECONFIG=%s PATH=%s:$PATH\n    kubectl fettle status\n", s.ControlPlane.Kubeconfig(), searchPath(s))
		fmt.Printf("\nThe nodes can pull from the demo's registry. To push a package of your own:\n\n"+
			"    nodeagent package init tuning\n    nodeagent package push tuning %s\n", registry.Repository("tuning"))
		<-ctx.Done()
	}
	return nil
}

// step is one action of the demo and the result that it waits for.
type step struct {
	action string
	do     func(context.Context) error
	result string
	done   func(context.Context) error
	// commands are the commands of the plugin that follow the result.
	commands []string
	// noPause starts the next step immediately.
	noPause bool
}

// runSteps runs the steps in order and waits for the result of each.
func runSteps(ctx context.Context, s *stack.Stack, registry *stack.Registry) error {
	work, err := rollOut(ctx, s, registry)
	if err != nil {
		return err
	}
	for _, step := range slices.Concat(breakAndRepair(s), work, repairRuntime(s)) {
		fmt.Printf("\n%s  %s ...\n", time.Now().Format(time.TimeOnly), step.action)
		start := time.Now()
		if step.do != nil {
			if err := step.do(ctx); err != nil {
				return err
			}
		}
		if err := await.Poll(ctx, step.action, step.done); err != nil {
			return err
		}
		fmt.Printf("%s  %s (%.1f s)\n", time.Now().Format(time.TimeOnly), step.result, time.Since(start).Seconds())
		for _, command := range step.commands {
			if err := runPlugin(ctx, s, command); err != nil {
				return err
			}
		}
		if step.noPause {
			continue
		}
		if err := pause(ctx, 3*time.Second); err != nil { // gives the user time to read
			return err
		}
	}
	return nil
}

// breakAndRepair returns the steps that show a node being tainted while its network is broken.
func breakAndRepair(s *stack.Stack) []step {
	const network = "readiness.k8s.io/network"
	victim := s.Node("rack1-b")
	ready := func(status corev1.ConditionStatus, tainted bool) func(context.Context) error {
		return await.All(s.Says(victim.Name, fettlev1alpha1.ConditionNetworkReady, status, ""), s.Tainted(victim.Name, network, tainted))
	}
	return []step{
		{action: "waiting for all nodes to report", result: "all nodes are healthy and schedulable", commands: []string{"status --wait", "hosts"}, done: func(ctx context.Context) error {
			for _, n := range s.Nodes {
				if err := await.All(s.Says(n.Name, fettlev1alpha1.ConditionHealthy, corev1.ConditionTrue, ""), s.Tainted(n.Name, network, false))(ctx); err != nil {
					return err
				}
			}
			return nil
		}},
		{action: "breaking " + stack.CNIConfigPath + " on " + victim.Name, do: victim.BreakCNI, result: "its agent reported the fault and the rule tainted the node: no new pods", done: ready(corev1.ConditionFalse, true),
			commands: []string{"hosts --by reason", "why " + victim.Name}},
		{action: "repairing it", do: victim.RepairCNI, result: "the node is healthy and the taint is removed", done: ready(corev1.ConditionTrue, false),
			commands: []string{"wait " + victim.Name}},
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
