package controller

import (
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/yaml"
)

// documentedObjects returns the manifests in docs/guides/object-gates.md by kind and name.
func documentedObjects(t *testing.T) map[string]string {
	_, examples := readPage(t, "guides/object-gates.md")
	manifests := map[string]string{}
	for _, example := range examples {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
		}
		if err := yaml.Unmarshal([]byte(example), &object); err != nil {
			t.Fatalf("%v in:\n%s", err, example)
		}
		manifests[object.Kind+" "+object.Metadata.Name] = example
	}
	return manifests
}

// testDocumentedObjects applies every example in docs/guides/object-gates.md and checks the documented behaviour.
func testDocumentedObjects(t *testing.T, w *fixture, clients kubernetes.Interface) {
	examples := documentedObjects(t)
	want := []string{"ClusterRole fettle-controller-drivers", "NodeDriver gpu-rack1-a", "NodeReadinessRule driver-loaded", "NodeReadinessRule gpu-stack"}
	if got := slices.Sorted(maps.Keys(examples)); !slices.Equal(got, want) {
		t.Fatalf("got examples %v, want %v", got, want)
	}

	t.Run("the device plugin and the GPUs of the node", func(t *testing.T) {
		const taint = "readiness.k8s.io/gpu-stack=:NoSchedule"
		n := w.createLabelledNode(t, "gpu", map[string]string{"example.com/accelerator": "nvidia"})
		w.applyManifest(t, examples["NodeReadinessRule gpu-stack"])
		w.waitForTaints(t, "gpu", taint)
		w.kubectl(t, "create", "namespace", "gpu-system")
		w.applyManifest(t, strings.NewReplacer("name: plugin, namespace: default", "name: device-plugin, namespace: gpu-system").Replace(pluginDaemonSet))
		w.setPodReady(t, clients, w.bindDaemonSetPod(t, clients, "gpu-system", "gpu", "registry.example.com/plugin:1"), "True")
		w.patch(t, n, `{"status":{"capacity":{"nvidia.com/gpu":"8"},"allocatable":{"nvidia.com/gpu":"7"}}}`, "status")
		w.waitForObjectResult(t, "gpu-stack", "gpu", "False", "the node has 7 allocatable nvidia.com/gpu, but the rule requires 8")
		w.waitForTaints(t, "gpu", taint)
		w.patch(t, n, `{"status":{"allocatable":{"nvidia.com/gpu":"8"}}}`, "status")
		w.waitForTaints(t, "gpu")
	})
	t.Run("a per-node object and a shared object with RBAC permission to read them", func(t *testing.T) {
		const taint = "readiness.k8s.io/driver=:NoSchedule"
		w.createLabelledNode(t, "rack1-a", map[string]string{"example.com/driver": "managed"})
		w.applyManifest(t, examples["ClusterRole fettle-controller-drivers"])
		w.applyManifest(t, strings.NewReplacer("drivers.example.com", "nodedrivers.drivers.example.com", "group: example.com", "group: drivers.example.com",
			"kind: Driver, plural: drivers, singular: driver, listKind: DriverList", "kind: NodeDriver, plural: nodedrivers, singular: nodedriver, listKind: NodeDriverList").Replace(driverCRD))
		w.applyManifest(t, examples["NodeReadinessRule driver-loaded"])
		w.waitForObjectResult(t, "driver-loaded", "rack1-a", "Unknown", "NodeDriver gpu-rack1-a does not exist")
		w.waitForObjectResult(t, "driver-loaded", "rack1-a", "Unknown", "Deployment driver-system/driver-webhook does not exist")
		w.waitForTaints(t, "rack1-a", taint)
		w.applyManifest(t, examples["NodeDriver gpu-rack1-a"])
		w.kubectl(t, "create", "namespace", "driver-system")
		w.kubectl(t, "create", "deployment", "driver-webhook", "--namespace=driver-system", "--image=registry.example.com/webhook:1")
		w.waitForObjectResult(t, "driver-loaded", "rack1-a", "False", "Deployment driver-system/driver-webhook: ")
		webhook := w.bindPod(t, clients, "driver-system", "rack1-a", func(corev1.Pod) bool { return true })
		w.setPodReady(t, clients, webhook, "True")
		w.kubectl(t, "patch", "nodedriver", "gpu-rack1-a", "--subresource=status", "--type=merge", `--patch={"status":{"observedGeneration":1,"conditions":[{"type":"Ready","status":"True"}]}}`)
		w.waitForObjectResult(t, "driver-loaded", "rack1-a", "False", "condition Loaded is not set yet")
		w.kubectl(t, "patch", "nodedriver", "gpu-rack1-a", "--subresource=status", "--type=merge", `--patch={"status":{"conditions":[{"type":"Ready","status":"True"},{"type":"Loaded","status":"True"}]}}`)
		w.waitForTaints(t, "rack1-a")
	})
}

// createLabelledNode creates a node with the given labels.
func (f *fixture) createLabelledNode(t *testing.T, name string, labels map[string]string) *corev1.Node {
	t.Helper()
	n := &corev1.Node{Name: name, Labels: labels}
	if err := f.Create(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	return n
}
