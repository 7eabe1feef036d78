package kueue

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/client-go/util/cert"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/port"
	"github.com/fettle-dev/fettle/test/process"
	"github.com/fettle-dev/fettle/test/programs"
)

var pinned = programs.Pinned{Name: "kueue", Dir: "test/neighbours/kueue/pinned", Module: "sigs.k8s.io/kueue"}

const gpusPerNode = 2

const kueueConfig = `
apiVersion: config.kueue.x-k8s.io/v1beta2
kind: Configuration
namespace: kube-system
health: {healthProbeBindAddress: "0"}
metrics: {bindAddress: "0"}
webhook: {host: 127.0.0.1, port: %d, certDir: %q}
leaderElection: {leaderElect: false}
integrations: {frameworks: [batch/job]}
featureGates: {VisibilityOnDemand: false}
`

// conversionPatch adds the webhook without which Kueue does not start. It also removes the old API version, so nothing calls it.
const conversionPatch = `[{"op": "remove", "path": "/spec/versions/0"}, {"op": "add", "path": "/spec/conversion", "value":
  {"strategy": "Webhook", "webhook": {"conversionReviewVersions": ["v1"], "clientConfig": {"url": "https://127.0.0.1:%d/convert"}}}}]`

const kueueObjects = `
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Secret, metadata: {namespace: kube-system, name: kueue-webhook-server-cert}}
- apiVersion: kueue.x-k8s.io/v1beta2
  kind: Topology
  metadata: {name: hosts}
  spec: {levels: [{nodeLabel: kubernetes.io/hostname}]}
- apiVersion: kueue.x-k8s.io/v1beta2
  kind: ResourceFlavor
  metadata: {name: gpus}
  spec: {nodeLabels: {pool: gpus}, topologyName: hosts}
- apiVersion: kueue.x-k8s.io/v1beta2
  kind: ClusterQueue
  metadata: {name: gpus}
  spec:
    namespaceSelector: {}
    resourceGroups: [{coveredResources: [nvidia.com/gpu], flavors: [{name: gpus, resources: [{name: nvidia.com/gpu, nominalQuota: 100}]}]}]
- apiVersion: kueue.x-k8s.io/v1beta2
  kind: LocalQueue
  metadata: {namespace: default, name: gpus}
  spec: {clusterQueue: gpus}
`

// jobManifest is suspended from the start, because the test registers none of Kueue's webhooks. The Job fails if it loses its pod.
const jobManifest = `
apiVersion: batch/v1
kind: Job
metadata: {namespace: default, name: job-%d, labels: {kueue.x-k8s.io/queue-name: gpus}}
spec:
  suspend: true
  backoffLimit: 0
  template:
    metadata: {annotations: {kueue.x-k8s.io/podset-required-topology: kubernetes.io/hostname}}
    spec:
      restartPolicy: Never
      containers: [{name: train, image: example.com/train, resources: {limits: {nvidia.com/gpu: 1}}}]
`

type fixture struct {
	*stack.Stack
	t     *testing.T
	nodes *fleet.Fleet
	// submitted counts the Jobs.
	submitted int
}

func start(t *testing.T, nodes int) *fixture {
	f := &fixture{t: t}
	binaries, err := pinned.Compile(t.Context(), t.Output(), pinned.Module+"/cmd/kueue")
	must.NoError(f.t, err)
	root, err := programs.RepoRoot()
	must.NoError(f.t, err)
	f.Stack = stack.ForTest(t, stack.Options{
		Scheduler: true, SimulatedNodes: true, HelmFlags: []string{"--values", filepath.Join(root, "examples/jobs/values.yaml")},
		APIServerArgs: []string{"--version=v0.0.0"}, // Kueue cannot parse the placeholder of a server that was compiled without a version
	})
	f.nodes = fleet.ForTest(t, f.ControlPlane, fleet.Options{
		Nodes: nodes, Work: &fleet.Work{},
		Customize: func(_ int, n *corev1.Node) {
			n.Labels = map[string]string{"pool": "gpus", corev1.LabelOSStable: "linux", corev1.LabelHostname: n.Name}
			n.Status.Capacity = corev1.ResourceList{corev1.ResourcePods: resource.MustParse("110"), "nvidia.com/gpu": *resource.NewQuantity(gpusPerNode, resource.DecimalSI)}
		},
	})
	f.startKueue(filepath.Join(binaries, "kueue"))
	return f
}

func (f *fixture) startKueue(binary string) {
	source, err := pinned.Source(f.t.Context())
	must.NoError(f.t, err)
	must.NoError(f.t, f.ControlPlane.Apply(f.t.Context(), filepath.Join(source, "config/components/crd/bases")))
	f.apply(kueueObjects)
	webhook, err := port.Reserve(port.ReuseAddress)
	must.NoError(f.t, err)
	f.t.Cleanup(webhook.Release)
	for _, name := range []string{"localqueues", "clusterqueues", "workloads", "cohorts", "multikueueclusters"} {
		f.kubectl("patch", "crd", name+".kueue.x-k8s.io", "--type=json", "--patch", fmt.Sprintf(conversionPatch, webhook.Number()))
	}
	certificate, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	must.NoError(f.t, err)
	dir := f.t.TempDir()
	for name, content := range map[string][]byte{"tls.crt": certificate, "tls.key": key, "config.yaml": fmt.Appendf(nil, kueueConfig, webhook.Number(), dir)} {
		must.NoError(f.t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	kueue, err := process.Start(process.Spec{
		Command: []string{binary, "--config=config.yaml", "--kubeconfig=" + f.ControlPlane.Kubeconfig()}, Env: []string{}, Dir: dir, Log: filepath.Join(dir, "log"),
	})
	must.NoError(f.t, err)
	f.t.Cleanup(func() {
		kueue.Kill()
		if f.t.Failed() {
			f.t.Log("Kueue's log:\n" + kueue.LogTail())
		}
	})
	await.For(f.t, "Kueue to start", func(ctx context.Context) error {
		must.NoError(f.t, kueue.Failure())
		_, err := f.ControlPlane.Kubectl(ctx, "wait", "clusterqueue/gpus", "--for=condition=Active", "--timeout=5s")
		return err
	})
}

func (f *fixture) kubectl(args ...string) string {
	f.t.Helper()
	out, err := f.ControlPlane.Kubectl(f.t.Context(), args...)
	must.NoError(f.t, err)
	return out
}

func (f *fixture) apply(manifest string) {
	f.t.Helper()
	file := filepath.Join(f.t.TempDir(), "manifest.yaml")
	must.NoError(f.t, os.WriteFile(file, []byte(manifest), 0o600))
	f.kubectl("apply", "--filename", file)
}

func (f *fixture) submit() {
	f.submitted++
	f.apply(fmt.Sprintf(jobManifest, f.submitted))
}

// runJobs waits until a node is full. It reports the pods as running, in place of a kubelet, and returns them.
func (f *fixture) runJobs(node string) []corev1.Pod {
	f.t.Helper()
	var pods corev1.PodList
	await.For(f.t, "Kueue to fill "+node, func(ctx context.Context) error {
		err := f.Client.List(ctx, &pods, client.HasLabels{batchv1.JobNameLabel}, client.MatchingFields{"spec.nodeName": node})
		pods.Items = slices.DeleteFunc(pods.Items, func(p corev1.Pod) bool { return p.Status.Phase == corev1.PodSucceeded })
		if err == nil && len(pods.Items) != gpusPerNode {
			return fmt.Errorf("it has %d jobs", len(pods.Items))
		}
		return err
	})
	for i := range pods.Items {
		if pods.Items[i].Spec.NodeSelector[corev1.LabelHostname] != node {
			f.t.Fatalf("Kueue has not picked the node of pod %s", pods.Items[i].Name)
		}
		f.setPhase(&pods.Items[i], corev1.PodRunning)
	}
	return pods.Items
}

// finish ends a job, which must have run undisturbed, and submits another.
func (f *fixture) finish(pod *corev1.Pod) {
	f.t.Helper()
	if state := f.kubectl("get", "pod", pod.Name, "--output=jsonpath={.status.phase}{.metadata.deletionTimestamp}"); state != "Running" {
		f.t.Fatalf("pod %s was disturbed: %s", pod.Name, state)
	}
	f.setPhase(pod, corev1.PodSucceeded)
	f.kubectl("wait", "job/"+pod.Labels[batchv1.JobNameLabel], "--for=condition=Complete", "--timeout=2m")
	f.submit()
}

func (f *fixture) setPhase(pod *corev1.Pod, phase corev1.PodPhase) {
	f.kubectl("patch", "pod", pod.Name, "--subresource=status", "--type=merge", fmt.Sprintf("--patch=status: {phase: %s}", phase))
}
