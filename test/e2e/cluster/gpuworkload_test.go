package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/realnodes"
)

// claimTemplate is what the pods of gpuTemplate need in a cluster with DRA.
const claimTemplate = `apiVersion: resource.k8s.io/v1
kind: ResourceClaimTemplate
metadata: {name: one-gpu}
spec:
  spec:
    devices:
      requests: [{name: gpu, exactly: {deviceClassName: gpu.nvidia.com}}]
`

// gpuTemplate returns the template of a pod with one GPU. It prefers the first node, and stays on the nodes of this view.
func (c cluster) gpuTemplate(app string, restart corev1.RestartPolicy) string {
	claims, resources := "[]", "{limits: {nvidia.com/gpu: 1}}"
	if c.DRA {
		claims, resources = "[{name: gpu, resourceClaimTemplateName: one-gpu}]", "{claims: [{name: gpu}]}"
	}
	return fmt.Sprintf(`
  template:
    metadata: {labels: {app: %s}}
    spec:
      restartPolicy: %s
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [%s]}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: %s}]
      resourceClaims: %s
      containers:
      - name: train
        image: %s
        resources: %s
        volumeMounts: [{name: driver, mountPath: /driver, readOnly: true}]
      volumes: [{name: driver, hostPath: {path: %s}}]
`, app, restart, selectorOf(c.Nodes...), selectorOf(c.Nodes[0]), claims, realnodes.TrainImage, resources, realnodes.DriverDir)
}

func selectorOf(nodes ...*realnodes.Node) string {
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
	}
	return "{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [" + strings.Join(names, ", ") + "]}]}"
}

// startJobs runs Jobs with one pod each on the first node, and returns the pods.
func (c cluster) startJobs(app string, jobs int, restart corev1.RestartPolicy) []corev1.Pod {
	c.t.Helper()
	job := "---\napiVersion: batch/v1\nkind: Job\nmetadata: {generateName: " + app + "-}\nspec:" + c.gpuTemplate(app, restart)
	c.run("kubectl create --filename=" + c.manifest(strings.Repeat(job, jobs)))
	return c.awaitPods(app, c.Nodes[0], jobs)
}

func jobOf(pod corev1.Pod) string { return pod.Labels[batchv1.JobNameLabel] }

// startDeployment runs a Deployment on the first node, and returns its only pod.
func (c cluster) startDeployment(name string) corev1.Pod {
	c.t.Helper()
	deployment := fmt.Sprintf("apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: %s}\nspec:\n  selector: {matchLabels: {app: %[1]s}}", name)
	c.run("kubectl apply --filename=" + c.manifest(deployment+c.gpuTemplate(name, corev1.RestartPolicyAlways)))
	return c.awaitPods(name, c.Nodes[0], 1)[0]
}

// awaitPods waits until a workload has this many running pods on a node, and returns them.
func (c cluster) awaitPods(app string, n *realnodes.Node, want int) (pods []corev1.Pod) {
	c.t.Helper()
	c.logAndAwait("the pods of "+app+" on "+n.Name, func(ctx context.Context) error {
		all, err := c.pods(ctx, corev1.NamespaceDefault, client.MatchingLabels{"app": app})
		pods = slices.DeleteFunc(all, func(pod corev1.Pod) bool { return pod.Spec.NodeName != n.Name || pod.Status.Phase != corev1.PodRunning })
		if err == nil && len(pods) != want {
			err = fmt.Errorf("%d pods run, want %d", len(pods), want)
		}
		return err
	})
	return pods
}

// finishJobs lets running pods succeed, and waits until their Jobs are complete.
func (c cluster) finishJobs(pods []corev1.Pod) {
	c.t.Helper()
	wait := "kubectl wait --for=condition=Complete --timeout=5m"
	for _, pod := range pods {
		c.logAndAwait("the end of "+pod.Name, responds(pod))
		wait += " job/" + jobOf(pod)
	}
	c.run(wait)
}

// gpuOf returns the GPU that a pod has found.
func (c cluster) gpuOf(pod corev1.Pod) realnodes.GPU {
	c.t.Helper()
	c.logAndAwait("the log of "+pod.Name, c.prints("kubectl logs "+pod.Name, "GPU-"))
	uuid := strings.TrimSpace(c.run("kubectl logs " + pod.Name))
	gpus := c.Node(pod.Spec.NodeName).GPUs.Installed()
	i := slices.IndexFunc(gpus, func(gpu realnodes.GPU) bool { return gpu.UUID == uuid })
	if i < 0 {
		c.t.Fatalf("pod %s has the GPU %q, want one of %v", pod.Name, uuid, gpus)
	}
	return gpus[i]
}

// undisturbed checks that the pods still run their first container.
func (c cluster) undisturbed(pods []corev1.Pod) check {
	return func(ctx context.Context) error {
		for i := range pods {
			var pod corev1.Pod
			if err := c.Client.Get(ctx, client.ObjectKeyFromObject(&pods[i]), &pod); err != nil {
				return err
			}
			container := pod.Status.ContainerStatuses[0]
			if pod.DeletionTimestamp != nil || container.State.Running == nil || container.RestartCount > 0 {
				return fmt.Errorf("pod %s has the deletion time %v and the container %+v", pod.Name, pod.DeletionTimestamp, container)
			}
		}
		return nil
	}
}

// describesEvent checks that kubectl describe shows an event of a workload whose message has the texts.
func (c cluster) describesEvent(workload, reason string, texts ...string) check {
	return c.prints("kubectl describe "+workload+" | grep "+reason, texts...)
}
