package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/realnodes"
)

const (
	helloImage = realnodes.Registry + "/hello"
	// messagePath is the file that the example package writes.
	messagePath = "/etc/motd.d/fettle-hello"
)

// hello returns the path of a NodeWright that installs the example package with an interrupt.
func (c cluster) hello(interrupt string) string {
	c.t.Helper()
	must.NoError(c.t, programs.Make("example"))
	must.NoError(c.t, c.Push(c.t.Context(), c.Path("bin/hello-package.tar"), helloImage+":1.0.0"))
	return c.manifest(`apiVersion: nodewright.nvidia.com/v1alpha1
kind: NodeWright
metadata: {name: hello}
spec:
  packages:
    hello:
      image: ` + helloImage + `
      version: 1.0.0
      configMap: {message: hello}
      interrupt: ` + interrupt + "\n")
}

func rebootRollout(c cluster) {
	ctx := c.t.Context()
	c.startWeb()
	c.setMinAvailable(webReplicas)
	slow := c.standbyNode()
	slow.Machine.StayOffAtReboot()
	manifest := c.hello("{type: reboot}")
	c.run("kubectl apply --filename=" + manifest)

	c.logAndAwait("the drain to wait for the PodDisruptionBudget", c.prints("kubectl fettle rollout status hello", "default/web"))
	must.NoError(c.t, c.webServes(webReplicas)(ctx))
	for _, n := range c.Nodes {
		if got := c.boots(n); got != 1 {
			c.t.Fatalf("node %s rebooted although its drain was blocked", n.Name)
		}
	}
	c.setMinAvailable(webReplicas - 1)
	budget := c.meanwhile(c.webServes(webReplicas - 1))

	c.logAndAwait(slow.Name+" to go down", func(context.Context) error {
		if slow.Machine.IsOn() {
			return errors.New("it is still on")
		}
		return nil
	})
	// The node is still Ready, and the API server picks an endpoint of the webhook at random.
	for range 10 {
		c.run("kubectl apply --dry-run=server --filename=<(sed 's/{name: hello}/{name: other}/' " + manifest + ")")
	}
	c.logAndAwait(slow.Name+" to become NotReady", c.notReady(slow, corev1.ConditionUnknown), c.Tainted(slow.Name, corev1.TaintNodeUnreachable, true))
	c.logAndAwait("status to show only the reboot", c.needsNoPerson, c.expectsBack(slow))
	must.NoError(c.t, slow.Machine.PowerOn(ctx))

	c.logAndAwait("the rollout", c.rolloutIs("hello", nodewrightv1alpha1.StatusComplete), c.inService)
	must.NoError(c.t, budget())
	for _, n := range c.Nodes {
		if got := c.boots(n); got != 2 {
			c.t.Errorf("node %s rebooted %d times, want once", n.Name, got-1)
		}
		c.on(n, "grep hello "+messagePath)
	}
	c.logAndAwait("the controller to settle", c.replicaLeads, c.needsNoPerson)
}

// expectsBack checks that status shows the reboot of a node with its deadline.
func (c cluster) expectsBack(n *realnodes.Node) check {
	return func(ctx context.Context) error {
		status, err := c.status(ctx)
		if err != nil {
			return err
		}
		for _, entry := range status.Expected {
			if entry.Reason == "Rebooting" && slices.Equal(entry.Nodes, []string{n.Name}) && entry.Deadline.After(time.Now()) {
				return nil
			}
		}
		return fmt.Errorf("status expects %+v", status.Expected)
	}
}

func (c cluster) rolloutIs(name string, want nodewrightv1alpha1.Status) check {
	return func(ctx context.Context) error {
		var nw nodewrightv1alpha1.NodeWright
		err := c.Client.Get(ctx, client.ObjectKey{Name: name}, &nw)
		if err == nil && nw.Status.Status != want {
			err = fmt.Errorf("the NodeWright is not %s: %+v", want, nw.Status)
		}
		return err
	}
}

// meanwhile repeats a check in the background. The returned function stops that, and returns the check's first error.
func (c cluster) meanwhile(invariant check) (stop func() error) {
	ctx, cancel := context.WithCancel(c.t.Context())
	result := make(chan error, 1)
	go func() {
		err := stack.Holds(ctx, time.Hour, invariant)
		if ctx.Err() != nil {
			err = nil
		}
		result <- err
	}()
	return func() error {
		cancel()
		return <-result
	}
}
