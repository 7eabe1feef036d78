package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestCUDAAndTheLoadTest runs the whole path with the shipped times: from the agent's pod, through the host's systemd, to a fake libcuda.
func TestCUDAAndTheLoadTest(t *testing.T) {
	tier.Full(t)
	c := newCluster(t, realnodes.Options{GPUNodes: 3})
	installFromGuide(c)
	reviewAndTurnOn(c)
	c.only(c.Nodes[2]).part("a node on hold is tested", heldNodeIsTested)

	var running sync.WaitGroup
	start := func(name string, test func(cluster), nodes ...*realnodes.Node) {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(cluster{c.Cluster, t}.only(nodes...)) }) })
	}
	start("a rollout that breaks CUDA stops at its first node", driverBreaksCUDA, c.Nodes[:2]...)
	start("a bad spare stays in quarantine", badSpareStays, c.Nodes[2])
	running.Wait()
}

// startsCUDA checks the verdict of the running agent.
func (c cluster) startsCUDA(n *realnodes.Node) check {
	pod := "$(kubectl get pods --namespace=" + namespace + " --selector=app.kubernetes.io/name=nodeagent-gpu --field-selector=spec.nodeName=" + n.Name + " --output=name)"
	return c.prints("kubectl exec --namespace="+namespace+" "+pod+" -- /usr/bin/nodeagent status --output=json", "CUDA starts, and sees 8 GPUs")
}

func heldNodeIsTested(c cluster) {
	name := c.Nodes[0].Name
	c.run("kubectl fettle hold " + name + " --reason='jobs fail' --yes --wait")
	c.t.Log(c.run("kubectl fettle test " + name + " --reason='jobs fail' --duration=10s --yes --wait"))
	c.expect(c.prints("kubectl fettle why "+name, "8 of 8 GPUs passed"))
	c.expect(c.TakesPods(name, false))
	c.run("kubectl fettle release " + name + " --yes --wait")
	c.logAndAwait("the node to return", c.inService)
}

func driverBreaksCUDA(c cluster) {
	c.applyDriver("1.0.0", "cuInit 0")
	c.logAndAwait("the good driver", c.rolloutIs("driver", nodewrightv1alpha1.StatusComplete), c.inService)

	c.applyDriver("2.0.0", "cuInit 3")
	failed, spared := c.awaitOneOfTwo("a node on which CUDA fails", func(n *realnodes.Node) check {
		return c.Says(n.Name, fettlev1alpha1.ConditionGPUReady, corev1.ConditionFalse, "CUDAFailed")
	})
	c.logAndAwait("the rollout to fail", c.rolloutIs("driver", nodewrightv1alpha1.StatusErroring))
	c.expect(c.prints("kubectl fettle why "+failed.Name, "CUDAFailed", "cuInit returned error 3"))
	c.expect(c.TakesPods(failed.Name, false))
	c.expect(c.Tainted(failed.Name, gpuTaint, false))
	c.expect(c.only(spared).inService)
	c.assertBoots(spared, 2)
	c.rollBackDriver()
}

func badSpareStays(c cluster) {
	ctx := c.t.Context()
	n := c.Nodes[0]
	broken := n.GPUs.Installed()[3]
	must.NoError(c.t, n.GPUs.Destroy(ctx, broken))
	c.logAndAwait("the quarantine", c.Says(n.Name, fettlev1alpha1.ConditionQuarantined, corev1.ConditionTrue, ""))
	swap := func(change func()) {
		c.run("kubectl fettle ticket " + n.Name + " --wait --timeout=" + waitLimit.String())
		must.NoError(c.t, n.Machine.PowerOff(ctx))
		c.logAndAwait("the node to become NotReady", c.notReady(n, corev1.ConditionUnknown))
		change()
		must.NoError(c.t, n.Machine.PowerOn(ctx))
	}

	var spare realnodes.GPU
	swap(func() { spare = n.GPUs.InstallWeak(broken.Address) })
	c.logAndAwait("the test to reject the spare", c.hasFailedTest(n))
	c.expect(c.prints("kubectl fettle ticket "+n.Name, "GPUTestFailed", spare.Address, spare.Serial, "32-bit arithmetic"))
	c.t.Log(c.run("kubectl fettle ticket " + n.Name))
	c.expect(c.TakesPods(n.Name, false))

	swap(func() {
		n.GPUs.Remove(spare)
		n.GPUs.Install(broken.Address)
	})
	c.logAndAwait("the node to return", c.inService)
	c.expect(c.prints("kubectl fettle why "+n.Name, "8 of 8 GPUs passed"))
}

// hasFailedTest checks that the load test has ended the verification of a quarantined node.
func (c cluster) hasFailedTest(n *realnodes.Node) check {
	return func(ctx context.Context) error {
		var list fettlev1alpha1.MaintenanceList
		if err := c.Client.List(ctx, &list); err != nil {
			return err
		}
		if !slices.ContainsFunc(list.Items, func(m fettlev1alpha1.Maintenance) bool {
			a := m.Status.Recheck
			return m.Spec.NodeName == n.Name && m.Quarantines() && a != nil && a.Action == fettlev1alpha1.StepVerifyGPUs && a.Result == fettlev1alpha1.AttemptFailed
		}) {
			return fmt.Errorf("no quarantine of %s has a failed load test", n.Name)
		}
		return nil
	}
}
