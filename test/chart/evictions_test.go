package chart

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/manual"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/tier"
)

// TestOwnerOfAnEvictedJobSeesTheCause runs the controller with the chart's permissions, and reads with the role edit of one namespace.
func TestOwnerOfAnEvictedJobSeesTheCause(t *testing.T) {
	t.Parallel()
	c := newCluster(t, "")
	must.NoError(t, c.helm.Install(t.Context(), "--set=webhook.enabled=false,repairPolicy.spec.mode=Automatic"))
	c.runController(t, "0")
	nodes := fleet.ForTest(t, c.ControlPlane, fleet.Options{Nodes: 1, GPUs: 2, Labels: map[string]string{"kubernetes.io/os": "linux"}, Work: &fleet.Work{}})
	node := nodes.Name(0)
	plugin := programs.Path(t, "kubectl-fettle")
	c.kubectl(t, "create", "namespace", "team")
	c.kubectl(t, "create", "rolebinding", "owner", "--namespace=team", "--clusterrole=edit", "--user=owner")
	c.create(t, `apiVersion: batch/v1
kind: Job
metadata: {name: train, namespace: team}
spec:
  backoffLimit: 0
  template:
    spec:
      nodeName: `+node+`
      restartPolicy: Never
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers: [{name: main, image: example.com/main, securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}]`)
	var pod string
	await.That(t, "the Job has a pod", func() bool {
		pod = c.kubectl(t, "get", "pods", "--namespace=team", "--output=jsonpath={.items[*].metadata.name}")
		return pod != ""
	})

	must.NoError(t, nodes.SetCheck(t.Context(), 0, fleet.Failure("gpu-pci", "GPUFellOffTheBus", fleet.GPUAddress(1))))
	await.That(t, "the history names the pod", func() bool {
		out, err := exec.CommandContext(t.Context(), plugin, "history", node, "--kubeconfig="+c.Kubeconfig()).Output()
		must.NoError(t, err)
		return strings.Contains(string(out), "team/"+pod)
	})
	var described string
	await.That(t, "the Job has the event", func() bool {
		described = c.kubectl(t, "describe", "job/train", "--namespace=team", "--as=owner")
		return strings.Contains(described, "PodEvicted")
	})
	if strings.Count(described, pod+" from node "+node) != 1 || !strings.Contains(described, "GPUFellOffTheBus on "+fleet.GPUAddress(1)) {
		t.Errorf("want one event with the pod, the node and the fault:\n%s", described)
	}
}

// TestCrashedPodLeavesWithTheSettingsOfTheGuide runs the real controllers of Jobs and budgets. The test writes the pod's status.
func TestCrashedPodLeavesWithTheSettingsOfTheGuide(t *testing.T) {
	const guide = "docs/guides/gpu-fleet.md"
	t.Parallel()
	tier.BeyondCI(t)
	c := newCluster(t, "")
	must.NoError(t, c.helm.Install(t.Context(), "--set=webhook.enabled=false", "--values=../../deploy/chart/values-gpu-fleet.yaml"))
	c.runController(t, "0")
	nodes := fleet.ForTest(t, c.ControlPlane, fleet.Options{Nodes: 1, GPUs: 2, Labels: map[string]string{"kubernetes.io/os": "linux"}, Work: &fleet.Work{}})
	c.create(t, "apiVersion: batch/v1\nkind: Job\nmetadata: {name: train}\n"+manual.YAML(t, guide, "For the owners of jobs")+`
      nodeName: `+nodes.Name(0)+`
      securityContext: {runAsNonRoot: true, seccompProfile: {type: RuntimeDefault}}
      containers:
      - {name: main, image: example.com/main, securityContext: &limits {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}}
      - {name: logs, image: example.com/logs, securityContext: *limits}
  backoffLimit: 0`)
	c.kubectl(t, "create", "poddisruptionbudget", "train", "--selector=job-name=train", "--min-available=1")
	pods := func() string { return c.kubectl(t, "get", "pods", "--output=jsonpath={.items[*].metadata.name}") }
	await.That(t, "the Job has a pod", func() bool { return pods() != "" })
	pod := pods()
	setStatus := func(status string) {
		c.kubectl(t, "patch", "pod", pod, "--subresource=status", "--patch=status: "+status)
	}
	shows := func(text string) func() bool {
		return func() bool { return strings.Contains(c.kubectl(t, "describe", "job/train"), text) }
	}

	setStatus(`{phase: Running, containerStatuses: [{name: logs, state: {running: {}}}, {name: main, state: {terminated: {exitCode: 1, finishedAt: "` + time.Now().Format(time.RFC3339) + `"}}}]}`)
	must.NoError(t, nodes.AssignGPU(t.Context(), 0, fleet.GPUAddress(1), "default/"+pod))
	must.NoError(t, nodes.SetCheck(t.Context(), 0, fleet.Failure("gpu-memory", "RowRemapPending", fleet.GPUAddress(1))))
	await.That(t, "the Job names the budget", shows("cannot evict this one: PodDisruptionBudget train"))
	if got := c.kubectl(t, "get", "host", nodes.Name(0), "--output=jsonpath={.status.workloads[*].workload.name}"); got != "train" {
		t.Errorf("the Host names the workloads %q", got)
	}
	c.kubectl(t, "patch", "poddisruptionbudget/train", "--patch="+manual.YAML(t, guide, "For the owners of services"))
	await.That(t, "the Job shows the eviction", shows("PodEvicted"))
	setStatus("{phase: Failed}")
	await.That(t, "the Job has a new pod without a retry", func() bool { return strings.ReplaceAll(pods(), pod, "") != "" })
}
