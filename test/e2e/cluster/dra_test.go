package cluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
	"github.com/fettle-dev/fettle/test/tier"
)

const draDriver = "gpu.nvidia.com"

// TestDRA follows the GPU guide with the shipped times and limits, on nodes with containerd 2 and NVIDIA's DRA driver. The driver
// has its default tolerations until the last part. Each part also runs alone.
func TestDRA(t *testing.T) {
	tier.Full(t)
	c := newCluster(t, realnodes.Options{GPUNodes: 2, DRA: true})
	installFromGuide(c)
	reviewAndTurnOn(c)
	c.run("kubectl apply --filename=" + c.manifest(claimTemplate))
	c.logAndAwait("the agents to find the driver", c.reportsDRADriver(c.Nodes[0], draDriver), c.reportsDRADriver(c.Nodes[1], draDriver))

	c.part("a lost GPU is traced to the Job that has claimed it", lostGPUWithClaim)
	c.part("a package that crashes the plugin stops at one node", packageCrashesDRAPlugin)
	c.part("a package that turns CDI off stops at one node", packageTurnsCDIOff)
	c.only(c.Nodes[1], c.Nodes[0]).part("an upgrade of the driver does not block a repair", upgradeRemovesDRAPlugin)
	c.part("the tolerations of the guide end the warning", guideEndsWarning)
}

func lostGPUWithClaim(c cluster) {
	const reason = "XidRebootRequired"
	faulty, spare := c.Nodes[0], c.Nodes[1]
	boots := c.boots(faulty)
	sound := c.startJobs("bystander", 1, corev1.RestartPolicyNever)
	pod := c.startJobs("train", 1, corev1.RestartPolicyNever)[0]
	gpu := c.gpuOf(pod)

	must.NoError(c.t, faulty.GPUs.Lose(c.t.Context(), gpu))
	c.logAndAwait("the taint", c.Tainted(faulty.Name, gpuTaint, true))
	c.finishJobs(c.awaitPods("train", spare, 1))
	c.logAndAwait("the repair to wait for the sound Job", c.describesEvent("job/"+jobOf(sound[0]), "PodAwaited", faulty.Name))
	c.expect(c.undisturbed(sound))
	c.assertBoots(faulty, boots)
	c.finishJobs(sound)
	c.logAndAwait("the repair", c.maintenanceIs(faulty, fettlev1alpha1.MaintenanceSucceeded), c.inService, c.offersAllGPUs)
	c.assertBoots(faulty, boots+1)

	c.expect(c.describesEvent("job/"+jobOf(pod), "PodHitByFault", pod.Name, faulty.Name))
	c.expect(c.recordsPod(reason, gpu, pod))
	c.expect(c.recordsJob(reason, gpu, pod))
}

// recordsJob checks that the Host names the Job of a pod for a fault, and that the agent did not have to infer it.
func (c cluster) recordsJob(reason string, gpu realnodes.GPU, pod corev1.Pod) check {
	return func(ctx context.Context) error {
		host, err := c.GetHost(ctx, pod.Spec.NodeName)
		if err != nil {
			return err
		}
		for _, entry := range host.Status.Workloads {
			if entry.Reason == reason && entry.Part == gpu.Address && entry.Workload.Name == jobOf(pod) && !entry.Inferred {
				return nil
			}
		}
		return fmt.Errorf("got the workloads %+v, want the Job %s for %s on %s", host.Status.Workloads, jobOf(pod), reason, gpu.Address)
	}
}

func packageCrashesDRAPlugin(c cluster) {
	boots := map[*realnodes.Node]int{}
	for _, n := range c.Nodes {
		boots[n] = c.boots(n)
	}
	failed, spared := c.rollOutBadDriver()
	// The health gate has waited for longer than the threshold of the check.
	c.expect(c.reportsCheck(failed, "gpu-device-plugin", "DevicePluginDown"))
	c.expect(c.reportsDRADriver(failed, ""))

	c.rollBackDriver()
	c.expect(c.reportsDRADriver(failed, draDriver))
	c.assertBoots(failed, boots[failed]+3)
	c.assertBoots(spared, boots[spared]+1)
}

// packageTurnsCDIOff leaves the plugin ready, but containers get no GPU. It corrects the package before the health gate times out.
func packageTurnsCDIOff(c cluster) {
	const restart = "{type: service, services: [containerd]}"
	c.applyPackage("cdi", "1.0.0", `{name: ENABLE_CDI, value: "false"}`, restart)
	failed, spared := c.awaitOneOfTwo("a node to stop reporting the driver", func(n *realnodes.Node) check { return c.reportsDRADriver(n, "") })
	c.logAndAwait("the health gate to hold the node", c.prints("kubectl fettle why "+failed.Name, "cdi", "offers pods no GPUs"))
	// A sound node passes the gate within seconds.
	stopped := await.All(c.Offers(failed, realnodes.GPUsPerNode), c.TakesPods(failed.Name, false), c.only(spared).inService)
	must.NoError(c.t, stack.Holds(c.t.Context(), 30*time.Second, stopped))
	c.on(spared, "! grep enable_cdi /etc/containerd/config.toml")

	c.applyPackage("cdi", "1.0.1", `{name: ENABLE_CDI, value: "true"}`, restart)
	c.logAndAwait("the corrected package", c.reportsDRADriver(failed, draDriver), c.rolloutIs("cdi", nodewrightv1alpha1.StatusComplete), c.inService)
	c.finishJobs(c.only(failed).startJobs("cdi", 1, corev1.RestartPolicyNever))
}

func (c cluster) reportsDRADriver(n *realnodes.Node, want string) check {
	return func(ctx context.Context) error {
		host, err := c.GetHost(ctx, n.Name)
		if err == nil && host.Status.DRADriver != want {
			err = fmt.Errorf("host %s has the DRA driver %q, want %q", n.Name, host.Status.DRADriver, want)
		}
		return err
	}
}

func (c cluster) reportsCheck(n *realnodes.Node, name, reason string) check {
	matches := func(got fettlev1alpha1.HostCheck) bool { return got.Check == name && got.Reason == reason }
	return func(ctx context.Context) error {
		host, err := c.GetHost(ctx, n.Name)
		if err == nil && (host.Status.Health == nil || !slices.ContainsFunc(host.Status.Health.Checks, matches)) {
			err = fmt.Errorf("host %s has the health %+v, want %s with %s", n.Name, host.Status.Health, name, reason)
		}
		return err
	}
}
