package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/decide/eviction"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestNotReadyNodes covers a node whose pods still run, one that has lost power, and one that a package has switched off.
func TestNotReadyNodes(t *testing.T) {
	tier.Full(t)
	c := newCluster(t, realnodes.Options{CPUNodes: 3})
	c.install()
	c.startWeb()
	c.part("a hold waits for the pods that outlive the runtime", holdWithoutRuntime)
	c.part("a dead node is one problem, and its hold names the pods that may remain", holdOfDeadNode)
	c.part("a node that a package has killed is one problem that names the package", killedByAPackage)
}

func holdWithoutRuntime(c cluster) {
	ctx := c.t.Context()
	pod, n := c.someWebPod()
	c.on(n, "systemctl stop containerd")
	c.logAndAwait("the node to become NotReady", c.notReady(n, corev1.ConditionFalse))
	hold := "kubectl fettle hold " + n.Name + " --reason=test --yes"
	c.run(hold)
	c.logAndAwait("the drain to name the pod", func(ctx context.Context) error {
		m, err := c.maintenanceOf(ctx, n)
		if err != nil {
			return err
		}
		if m.Status.Phase == fettlev1alpha1.MaintenanceOnHold {
			c.t.Fatalf("the node is on hold while its pods run: %+v", m.Status)
		}
		wait := m.Status.WaitingFor
		if wait == nil || wait.Reason != string(eviction.StuckTerminating) || !strings.Contains(wait.Message, pod.Name) {
			return fmt.Errorf("the Maintenance waits for %+v", wait)
		}
		return nil
	})
	must.NoError(c.t, responds(pod)(ctx))
	c.logAndAwait("status to report the drain", c.hasOneProblem(pod.Name))
	node, err := c.GetNode(ctx, n.Name)
	must.NoError(c.t, err)
	if drained := stack.FindCondition(node, nodemeta.Drained); drained != nil && drained.Status == corev1.ConditionTrue {
		c.t.Errorf("the node has the condition %+v while its pods run", drained)
	}

	c.on(n, "systemctl start containerd")
	c.run(hold + " --wait --timeout=" + waitLimit.String())
	c.on(n, "! pgrep --exact web")
	c.run("kubectl fettle release " + n.Name + " --yes")
	c.logAndAwait("the node to return", c.inService)
	c.run("kubectl delete maintenances --all")
}

func holdOfDeadNode(c cluster) {
	pod, n := c.someWebPod()
	n.Machine.Kill()
	c.logAndAwait("the node to become NotReady", c.notReady(n, corev1.ConditionUnknown))
	c.logAndAwait("one entry in status", c.hasOneProblem(n.Name, "NotReady since"))
	out := c.run("kubectl fettle hold " + n.Name + " --reason=test --yes --wait --timeout=" + waitLimit.String() + " 2>&1")
	if !strings.Contains(out, string(eviction.Unconfirmed)) || !strings.Contains(out, pod.Name) {
		c.t.Errorf("hold does not name the pod %s as unconfirmed:\n%s", pod.Name, out)
	}
	must.NoError(c.t, n.Machine.PowerOn(c.t.Context()))
	c.run("kubectl fettle release " + n.Name + " --yes")
	c.logAndAwait("the node to return", c.inService)
}

func killedByAPackage(c cluster) {
	for _, n := range c.Nodes { // the example package calls cp
		must.NoError(c.t, n.Machine.WriteFile(c.t.Context(), "/usr/local/sbin/cp", "#!/bin/sh\nexec systemctl poweroff --force\n", 0o755))
	}
	c.run("kubectl apply --filename=" + c.hello("null"))
	c.logAndAwait("one entry in status", c.hasOneProblem("NotReady since", "NodeWright hello, package hello"))
}

// hasOneProblem checks that status reports exactly one problem, which contains the texts.
func (c cluster) hasOneProblem(texts ...string) check {
	return func(ctx context.Context) error {
		status, err := c.status(ctx)
		if err != nil {
			return err
		}
		isMissing := func(text string) bool { return !strings.Contains(fmt.Sprint(status.Problems), text) }
		if len(status.Problems) != 1 || slices.ContainsFunc(texts, isMissing) {
			return fmt.Errorf("status reports the problems %+v, want one with %q", status.Problems, texts)
		}
		return nil
	}
}
