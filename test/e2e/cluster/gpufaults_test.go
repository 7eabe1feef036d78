package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/realnodes"
)

const (
	gpuTaint     = "readiness.k8s.io/gpu-hardware"
	serviceTaint = "readiness.k8s.io/hardware-service"
)

func rebootCuresLostGPU(c cluster) {
	faulty, spare := c.Nodes[0], c.Nodes[1]
	boots := c.boots(faulty)
	c.startDeployment("serve")
	pod := c.startJobs("train", 1, corev1.RestartPolicyNever)[0]

	must.NoError(c.t, faulty.GPUs.Lose(c.t.Context(), c.gpuOf(pod)))
	c.logAndAwait("the taint", c.Tainted(faulty.Name, gpuTaint, true))
	c.awaitPods("serve", spare, 1)
	c.finishJobs(c.awaitPods("train", spare, 1))

	c.logAndAwait("the repair", c.maintenanceIs(faulty, fettlev1alpha1.MaintenanceSucceeded))
	must.NoError(c.t, c.Offers(faulty, realnodes.GPUsPerNode)(c.t.Context()))
	c.logAndAwait("the node to return", c.inService)
	c.assertBoots(faulty, boots+1)
	c.expect(c.describesEvent("job/"+jobOf(pod), "PodHitByFault", pod.Name, faulty.Name))
	c.expect(c.describesEvent("replicaset --selector=app=serve", "PodEvicted", faulty.Name))
	c.run("kubectl delete deployment/serve --cascade=foreground")
}

// onlyCrashingPodLeaves ends with seven Jobs on the first node, whose repair waits for them.
func onlyCrashingPodLeaves(c cluster) {
	const reason = "GPUNeedsDrainAndReset"
	faulty, spare := c.Nodes[0], c.Nodes[1]
	pods := c.startJobs("sweep", realnodes.GPUsPerNode, corev1.RestartPolicyOnFailure)
	crashing, sound := pods[0], pods[1:]
	gpu := c.gpuOf(crashing)

	must.NoError(c.t, faulty.GPUs.RequestDrainAndReset(c.t.Context(), gpu))
	c.awaitPods("sweep", spare, 1)
	c.awaitPods("sweep", faulty, len(sound))
	c.logAndAwait("the Job to show the cause",
		c.describesEvent("job/"+jobOf(crashing), "PodEvicted", crashing.Name, faulty.Name, reason),
		c.describesEvent("job/"+jobOf(sound[0]), "PodAwaited", faulty.Name))
	c.expect(c.recordsPod(reason, gpu, crashing))
	c.expect(c.prints("kubectl fettle ticket "+faulty.Name, reason, gpu.Serial, "Job default/"+jobOf(crashing)))
	// Fettle evicts a pod of a faulty GPU within a minute.
	must.NoError(c.t, stack.Holds(c.t.Context(), 75*time.Second, c.undisturbed(sound)))
	c.expect(c.Tainted(faulty.Name, serviceTaint, true))
	c.assertBoots(faulty, 1)
}

// recordsPod checks that the record of a fault names this pod and no other.
func (c cluster) recordsPod(reason string, gpu realnodes.GPU, pod corev1.Pod) check {
	return func(ctx context.Context) error {
		host, err := c.GetHost(ctx, pod.Spec.NodeName)
		if err != nil {
			return err
		}
		for _, fault := range host.Status.Faults {
			if fault.Reason == reason && fault.Part == gpu.Address && slices.Equal(fault.Pods, []string{pod.Namespace + "/" + pod.Name}) {
				return nil
			}
		}
		return fmt.Errorf("got the faults %+v, want %s on %s with the pod %s", host.Status.Faults, reason, gpu.Address, pod.Name)
	}
}

// technicianReplacesGPU continues onlyCrashingPodLeaves. A second GPU breaks, which costs only its own Job.
func technicianReplacesGPU(c cluster) {
	ctx := c.t.Context()
	faulty, spare := c.Nodes[0], c.Nodes[1]
	pod := c.awaitPods("sweep", faulty, realnodes.GPUsPerNode-1)[0]
	broken := c.gpuOf(pod)

	must.NoError(c.t, faulty.GPUs.Destroy(ctx, broken))
	c.finishJobs(c.awaitPods("sweep", spare, 2))
	c.finishJobs(c.awaitPods("sweep", faulty, realnodes.GPUsPerNode-2))
	c.logAndAwait("the quarantine", c.Says(faulty.Name, fettlev1alpha1.ConditionQuarantined, corev1.ConditionTrue, ""), c.TakesPods(faulty.Name, false))
	c.assertBoots(faulty, 2)
	c.run("kubectl label node " + faulty.Name + " rack=r12")
	ticket := c.follow(technicianGuide, "2. Write the ticket")
	c.t.Log(ticket)
	for _, text := range []string{broken.Address, broken.Serial, "GPU has fallen off the bus", "Job default/" + jobOf(pod)} {
		if !strings.Contains(ticket, text) {
			c.t.Errorf("the ticket lacks %q", text)
		}
	}

	quarantine := c.run(`kubectl get maintenances --output=jsonpath='{.items[?(@.status.phase=="Quarantined")].metadata.name}'`)
	c.follow(technicianGuide, "3. Switch the node off", "48h", waitLimit.String())
	must.NoError(c.t, faulty.Machine.PowerOff(ctx))
	c.logAndAwait("the node to become NotReady", c.notReady(faulty, corev1.ConditionUnknown))
	c.expect(c.prints("kubectl fettle ticket "+faulty.Name, broken.Serial))
	part := faulty.GPUs.Install(broken.Address)
	must.NoError(c.t, faulty.Machine.PowerOn(ctx))

	c.logAndAwait("the node to return", c.inService)
	c.expect(c.prints("kubectl get maintenance "+quarantine+" --output=jsonpath='{..releaseReason} {..changedParts[?(@.faulty)].new}'", "PartReplaced "+part.Serial))
	c.assertBoots(faulty, 3)
	c.finishJobs(c.startJobs("all-gpus", realnodes.GPUsPerNode, corev1.RestartPolicyNever))
}

func podLeavesBeforeRepair(c cluster) {
	faulty, spare := c.Nodes[0], c.Nodes[1]
	sound := c.startJobs("bystander", 1, corev1.RestartPolicyNever)
	must.NoError(c.t, faulty.GPUs.Lose(c.t.Context(), c.gpuOf(c.startDeployment("infer"))))
	c.awaitPods("infer", spare, 1)
	c.expect(c.maintenanceIs(faulty, fettlev1alpha1.MaintenanceWaiting))
	c.expect(c.undisturbed(sound))
}

// podFailsBeforeDetection uses a fault that the agent polls for once a minute. The kubelet stops naming a failed pod within seconds.
func podFailsBeforeDetection(c cluster) {
	faulty := c.Nodes[0]
	pod := c.startJobs("brief", 1, corev1.RestartPolicyNever)[0]
	must.NoError(c.t, faulty.GPUs.RequestDrainAndReset(c.t.Context(), c.gpuOf(pod)))
	c.logAndAwait("the Job to show the cause", c.describesEvent("job/"+jobOf(pod), "PodHitByFault", pod.Name, faulty.Name, "GPUNeedsDrainAndReset"))
}
