package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"golang.org/x/term"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
)

// step is one action of the demo.
type step func(context.Context) error

const (
	// stepLimit only ends a demo that would otherwise hang.
	stepLimit   = 5 * time.Minute
	readingTime = 2 * time.Second
)

var isTerminal = term.IsTerminal(int(os.Stdout.Fd()))

func bold(text string) string {
	if !isTerminal || os.Getenv("NO_COLOR") != "" || os.Getenv("TERM") == "dumb" {
		return text
	}
	return "\x1b[1m" + text + "\x1b[0m"
}

// say prints a comment. On a terminal, it first leaves time to read the output above.
func say(lines ...string) step {
	return func(ctx context.Context) error {
		if isTerminal {
			if err := sleep(ctx, readingTime); err != nil {
				return err
			}
		}
		_, err := fmt.Printf("\n%s\n", bold("# "+strings.Join(lines, "\n# ")))
		return err
	}
}

func do(action func()) step {
	return func(context.Context) error {
		action()
		return nil
	}
}

// show prints a command and runs it.
func (c *cluster) show(command string) step {
	return func(ctx context.Context) error {
		fmt.Printf("\n%s\n", bold("$ "+command))
		ctx, cancel := context.WithTimeout(ctx, stepLimit)
		defer cancel()
		cmd := exec.CommandContext(ctx, "env", strings.Fields(command)...) // env searches the demo's PATH
		cmd.Env = c.environment()
		cmd.Stdout = os.Stdout
		cmd.Stderr = os.Stderr
		if err := cmd.Run(); err != nil {
			return fmt.Errorf("%s: %w", command, err)
		}
		return nil
	}
}

// waitStep waits until a condition holds. It fails if the controller exits.
func (c *cluster) waitStep(what string, holds wait.ConditionWithContextFunc) step {
	return func(ctx context.Context) error {
		err := wait.PollUntilContextTimeout(ctx, 250*time.Millisecond, stepLimit, true, func(ctx context.Context) (bool, error) {
			if err := c.controller.Failure(); err != nil {
				return false, err
			}
			return holds(ctx)
		})
		if err != nil {
			return fmt.Errorf("wait for %s: %w", what, err)
		}
		return nil
	}
}

func (c *cluster) allAgentsReport(ctx context.Context) (bool, error) {
	var hosts fettlev1alpha1.HostList
	err := c.client.List(ctx, &hosts)
	reporting := slices.DeleteFunc(hosts.Items, func(h fettlev1alpha1.Host) bool { return h.Status.Health == nil })
	return len(reporting) == nodeCount, err
}

func (c *cluster) repairsCoverAllNodes(ctx context.Context) (bool, error) {
	var policies fettlev1alpha1.RepairPolicyList
	err := c.client.List(ctx, &policies)
	return slices.ContainsFunc(policies.Items, func(p fettlev1alpha1.RepairPolicy) bool { return p.Status.Nodes == nodeCount }), err
}

func (c *cluster) nodeIs(name string, holds func(*corev1.Node) bool) wait.ConditionWithContextFunc {
	return func(ctx context.Context) (bool, error) {
		var node corev1.Node
		err := c.client.Get(ctx, client.ObjectKey{Name: name}, &node)
		return holds(&node), err
	}
}

func (c *cluster) jobRunsOn(node string) wait.ConditionWithContextFunc {
	return func(ctx context.Context) (bool, error) {
		var pod corev1.Pod
		err := c.client.Get(ctx, client.ObjectKeyFromObject(jobPod(node)), &pod)
		return pod.Status.Phase == corev1.PodRunning, client.IgnoreNotFound(err)
	}
}

func (c *cluster) repairIs(node string, holds func(fettlev1alpha1.MaintenanceStatus) bool) wait.ConditionWithContextFunc {
	return func(ctx context.Context) (bool, error) {
		var all fettlev1alpha1.MaintenanceList
		err := c.client.List(ctx, &all)
		return slices.ContainsFunc(all.Items, func(m fettlev1alpha1.Maintenance) bool { return m.Spec.NodeName == node && holds(m.Status) }), err
	}
}

func (c *cluster) rolloutIs(condition string) wait.ConditionWithContextFunc {
	return func(ctx context.Context) (bool, error) {
		var rollout nodewrightv1alpha1.NodeWright
		err := c.client.Get(ctx, client.ObjectKey{Name: driverName}, &rollout)
		return meta.IsStatusConditionTrue(rollout.Status.Conditions, condition), err
	}
}

func (c *cluster) budgetIsFree(ctx context.Context) (bool, error) {
	var policy fettlev1alpha1.FleetPolicy
	err := c.client.Get(ctx, client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, &policy)
	budget := policy.Status.Disruption
	return budget == nil || budget.Away == 0, err
}

func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
