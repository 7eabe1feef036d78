package controller

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/port"
)

// requireObjects makes a rule require these objects and no conditions.
func requireObjects(objects ...readinessv1alpha1.ObjectRequirement) func(*rule) {
	return func(r *rule) { r.Spec.Conditions, r.Spec.Objects = nil, objects }
}

// waitForHeldByObject waits until the rule's status has the given object result and the node has the rule's taint.
func (f *fixture) waitForHeldByObject(t *testing.T, node, rule string, ready corev1.ConditionStatus, message string) {
	t.Helper()
	f.waitForObjectResult(t, rule, node, ready, message)
	await.That(t, fmt.Sprintf("rule %s holds node %s", rule, node), func() bool {
		return taintedWith("r.example.com/" + rule)(f.getNode(t, node))
	})
}

// waitForObjectResult waits until the rule's status has the given object result for the node.
func (f *fixture) waitForObjectResult(t *testing.T, rule, node string, ready corev1.ConditionStatus, message string) {
	t.Helper()
	var seen []readinessv1alpha1.NodeEvaluation
	defer func() {
		if t.Failed() {
			t.Logf("last observed: %+v", seen)
		}
	}()
	await.That(t, fmt.Sprintf("rule %s has an object result for node %s: %s, %q", rule, node, ready, message), func() bool {
		seen = f.getRule(t, rule).Status.NodeEvaluations
		return slices.ContainsFunc(seen, func(e readinessv1alpha1.NodeEvaluation) bool {
			return e.NodeName == node && slices.ContainsFunc(e.ObjectResults, func(o readinessv1alpha1.ObjectResult) bool {
				return o.Ready == ready && strings.Contains(o.Message, message)
			})
		})
	})
}

// waitForRelease waits until the node does not have the rule's taint.
func (f *fixture) waitForRelease(t *testing.T, node, rule string) {
	t.Helper()
	await.That(t, fmt.Sprintf("rule %s releases node %s", rule, node), func() bool {
		return !taintedWith("r.example.com/" + rule)(f.getNode(t, node))
	})
}

// TestObjectsHoldAndReleaseNodes runs rules with each kind of object against a real API server, with the RBAC
// permissions of deploy/controller.
func TestObjectsHoldAndReleaseNodes(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	outer := t
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/controller/15-objects.yaml"); err != nil {
		t.Fatal(err)
	}
	clients, err := kubernetes.NewForConfig(w.Config())
	if err != nil {
		t.Fatal(err)
	}
	stop := w.runController(t, testOptions(t))
	w.addNode(t, "a", "gates")
	w.addNode(t, "b", "gates")

	part := func(name string, run func(*testing.T)) { // each subtest depends on the state that the previous one left
		t.Helper()
		if !t.Failed() {
			t.Run(name, run)
		}
	}
	part("an object is Unknown until RBAC permits reading it", func(t *testing.T) {
		w.createRule(outer, "license", "gates", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "license", Object: &readinessv1alpha1.ReadyObject{APIVersion: "v1", Kind: "ConfigMap", Namespace: "default", Name: "license"},
		}))
		w.waitForHeldByObject(t, "a", "license", "Unknown", "forbidden")
		w.waitForHeldByObject(t, "b", "license", "Unknown", "forbidden")
		w.applyManifest(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-licenses, labels: {fettle.dev/aggregate-to-controller: "true"}}
rules: [{apiGroups: [""], resources: [configmaps], verbs: [list, watch]}]
`)
		w.waitForHeldByObject(t, "a", "license", "Unknown", "ConfigMap default/license does not exist")
		w.kubectl(t, "create", "configmap", "license", "--namespace=default")
		w.waitForRelease(t, "a", "license")
		w.waitForRelease(t, "b", "license")
		w.kubectl(t, "delete", "configmap", "license", "--namespace=default")
		w.waitForHeldByObject(t, "b", "license", "Unknown", "does not exist")
		w.kubectl(t, "create", "configmap", "license", "--namespace=default")
		w.waitForRelease(t, "a", "license")
		w.waitForRelease(t, "b", "license")
	})

	part("a per-node object affects only its node, and its CRD may be installed later", func(t *testing.T) {
		w.createRule(outer, "driver", "gates", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "driver", Object: &readinessv1alpha1.ReadyObject{APIVersion: "example.com/v1", Kind: "Driver", Name: "gpu-$(NODE_NAME)", StatusHint: "has-ready-condition"},
		}))
		w.waitForHeldByObject(t, "a", "driver", "Unknown", "kind Driver in example.com/v1 is not installed")
		w.applyManifest(t, driverCRD)
		w.applyManifest(t, `
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-drivers, labels: {fettle.dev/aggregate-to-controller: "true"}}
rules: [{apiGroups: [example.com], resources: [drivers], verbs: [list, watch]}]
`)
		w.waitForHeldByObject(t, "a", "driver", "Unknown", "Driver gpu-a does not exist")
		for _, node := range []string{"a", "b"} {
			w.applyManifest(t, "{apiVersion: example.com/v1, kind: Driver, metadata: {name: gpu-"+node+"}, spec: {version: '1'}}")
		}
		w.waitForHeldByObject(t, "a", "driver", "Unknown", "Driver gpu-a: condition Ready is not set yet")
		status := func(node, status string) {
			t.Helper()
			w.kubectl(t, "patch", "driver", "gpu-"+node, "--subresource=status", "--type=merge", "--patch="+status)
		}
		status("a", `{"status":{"observedGeneration":1,"conditions":[{"type":"Ready","status":"False","message":"the module does not load"}]}}`)
		w.waitForHeldByObject(t, "a", "driver", "False", "the module does not load")
		status("a", `{"status":{"conditions":[{"type":"Ready","status":"True"}]}}`)
		w.waitForRelease(t, "a", "driver")
		w.waitForHeldByObject(t, "b", "driver", "Unknown", "condition Ready is not set yet")
		w.kubectl(t, "patch", "driver", "gpu-a", "--type=merge", `--patch={"spec":{"version":"2"}}`)
		w.waitForHeldByObject(t, "a", "driver", "False", "generation is 2, but latest observed generation is 1")
		for _, node := range []string{"a", "b"} {
			status(node, `{"status":{"observedGeneration":2,"conditions":[{"type":"Ready","status":"True"}]}}`)
		}
		w.waitForHeldByObject(t, "b", "driver", "False", "generation is 1, but latest observed generation is 2")
		status("b", `{"status":{"observedGeneration":1}}`)
		w.waitForRelease(t, "a", "driver")
		w.waitForRelease(t, "b", "driver")
	})

	part("a DaemonSet pod of the newest revision on the node", func(t *testing.T) {
		w.createRule(outer, "plugin", "gates", requireObjects(readinessv1alpha1.ObjectRequirement{
			Name: "plugin", DaemonSet: &readinessv1alpha1.DaemonSetOnNode{Namespace: "default", Name: "plugin"},
		}))
		w.waitForHeldByObject(t, "a", "plugin", "Unknown", "DaemonSet default/plugin does not exist")
		w.applyManifest(t, pluginDaemonSet)
		w.waitForHeldByObject(t, "a", "plugin", "False", "no pod on the node: the pod has not been created or scheduled yet")
		pod := w.bindDaemonSetPod(t, clients, "default", "a", "registry.example.com/plugin:1")
		w.waitForHeldByObject(t, "a", "plugin", "False", "pod "+pod.Name+" is not ready")
		w.setPodReady(t, clients, pod, "True")
		w.waitForRelease(t, "a", "plugin")
		w.waitForHeldByObject(t, "b", "plugin", "False", "no pod on the node")
		w.setPodReady(t, clients, pod, "False")
		w.waitForHeldByObject(t, "a", "plugin", "False", "pod "+pod.Name+" is not ready")
		w.setPodReady(t, clients, pod, "True")
		w.waitForRelease(t, "a", "plugin")

		// Change the template. The pod keeps its older revision, because the DaemonSet does not replace it.
		w.kubectl(t, "patch", "daemonset", "plugin", "--namespace=default", "--type=json", `--patch=[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"registry.example.com/plugin:2"}]`)
		w.waitForIdle(t)
		if taintedWith("r.example.com/plugin")(w.getNode(t, "a")) {
			t.Error("the node is tainted although its old pod is ready")
		}
		// The old pod is not enough to release a node that was tainted.
		w.setPodReady(t, clients, pod, "False")
		w.waitForHeldByObject(t, "a", "plugin", "False", "older revision")
		w.setPodReady(t, clients, pod, "True")
		w.waitForIdle(t)
		w.waitForHeldByObject(t, "a", "plugin", "False", "pod "+pod.Name+" has an older revision; with updateStrategy OnDelete, delete the pod to update it")
		// Revert the template, which makes the old revision the newest again.
		w.kubectl(t, "patch", "daemonset", "plugin", "--namespace=default", "--type=json", `--patch=[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"registry.example.com/plugin:1"}]`)
		w.waitForRelease(t, "a", "plugin")
		w.kubectl(t, "patch", "daemonset", "plugin", "--namespace=default", "--type=json", `--patch=[{"op":"replace","path":"/spec/template/spec/containers/0/image","value":"registry.example.com/plugin:2"}]`)
		w.kubectl(t, "delete", "pods", "--selector=app=plugin", "--namespace=default", "--force", "--grace-period=0")
		w.waitForHeldByObject(t, "a", "plugin", "False", "no pod on the node")
		for _, node := range []string{"a", "b"} {
			w.setPodReady(t, clients, w.bindDaemonSetPod(t, clients, "default", node, "registry.example.com/plugin:2"), "True")
		}
		w.waitForRelease(t, "a", "plugin")
		w.waitForRelease(t, "b", "plugin")

		// A recreated DaemonSet with the same name counts only the pods that it owns.
		w.kubectl(t, "delete", "daemonset", "plugin", "--namespace=default", "--cascade=orphan", "--wait")
		w.waitForHeldByObject(t, "a", "plugin", "Unknown", "does not exist")
		w.applyManifest(t, strings.Replace(pluginDaemonSet, "plugin:1", "plugin:2", 1)) // it adopts the orphaned pods
		w.waitForRelease(t, "a", "plugin")
		w.waitForRelease(t, "b", "plugin")
	})

	part("a restart does not briefly taint a ready node", func(t *testing.T) {
		versions := w.watchNode(t, "a")
		stop()
		stop = w.runController(outer, testOptions(outer))
		// A taint on a new node proves that the controller is running and has reconciled every node.
		w.addNode(t, "c", "gates")
		w.waitForHeldByObject(t, "c", "plugin", "False", "no pod on the node")
		w.waitForIdle(t)
		for len(versions) > 0 {
			if tainted := taintsOf(<-versions); tainted != "" {
				t.Errorf("the restart tainted a ready node: %s", tainted)
			}
		}
	})
	part("only the objects that rules name are read", func(t *testing.T) {
		requests, err := w.Requests()
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range requests.By(controllerUser).Where(func(r controlplane.Request) bool { return r.Verb == "list" || r.Verb == "watch" }) {
			selected := map[string]string{"pods": "labelSelector=app%3Dplugin", "controllerrevisions": "labelSelector=app%3Dplugin", "configmaps": "fieldSelector=metadata.name"}[r.Resource]
			if selected != "" && !strings.Contains(r.Path, "name%3Dcluster-autoscaler-status") && (r.Namespace != "default" || !strings.Contains(r.Path, selected)) {
				t.Errorf("unexpected read: %s", r.Path)
			}
		}
	})
	part("the documented examples", func(t *testing.T) { testDocumentedObjects(t, w, clients) })
	part("cached objects of a broken API stop counting as ready", func(t *testing.T) { testBrokenObjectAPI(t, w) })
}

// testBrokenObjectAPI breaks a conversion webhook, after which the API server only responds with TooManyRequests.
func testBrokenObjectAPI(t *testing.T, w *fixture) {
	closed, err := port.Reserve(port.ReuseAddress)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(closed.Release)
	w.applyManifest(t, `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: licenses.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: License, plural: licenses, singular: license, listKind: LicenseList}
  versions:
  - {name: v1, served: true, storage: true, schema: &schema {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
  - {name: v2, served: true, storage: false, schema: *schema}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-license-objects, labels: {fettle.dev/aggregate-to-controller: "true"}}
rules: [{apiGroups: [example.com], resources: [licenses], verbs: [list, watch]}]
`)
	w.applyManifest(t, "{apiVersion: example.com/v1, kind: License, metadata: {name: a}}")
	w.addNode(t, "breaks", "breaks")
	w.createRule(t, "breaks", "breaks", requireObjects(readinessv1alpha1.ObjectRequirement{
		Name: "license", Object: &readinessv1alpha1.ReadyObject{APIVersion: "example.com/v2", Kind: "License", Name: "a"},
	}))
	w.waitForRuleStatus(t, "breaks", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
	conversion := `{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":{"url":"https://127.0.0.1:` + closed.String() + `"}}}`
	w.kubectl(t, "patch", "crd", "licenses.example.com", "--type=merge", `--patch={"spec":{"conversion":`+conversion+`}}`)
	w.waitForTaints(t, "breaks", "r.example.com/breaks=pending:NoSchedule")
}

// bindPod waits for a matching pod and binds it to a node, as the scheduler would.
func (f *fixture) bindPod(t *testing.T, clients kubernetes.Interface, namespace, node string, match func(corev1.Pod) bool) *corev1.Pod {
	t.Helper()
	var pod *corev1.Pod
	await.That(t, "a pod is created for node "+node, func() bool {
		list, err := clients.CoreV1().Pods(namespace).List(t.Context(), metav1.ListOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if i := slices.IndexFunc(list.Items, match); i >= 0 {
			pod = &list.Items[i]
		}
		return pod != nil
	})
	if pod.Spec.NodeName == "" {
		binding := &corev1.Binding{Name: pod.Name, Target: corev1.ObjectReference{Kind: "Node", Name: node}}
		if err := clients.CoreV1().Pods(namespace).Bind(t.Context(), binding, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	return pod
}

// bindDaemonSetPod binds the pod with the given image that a DaemonSet created for the node.
func (f *fixture) bindDaemonSetPod(t *testing.T, clients kubernetes.Interface, namespace, node, image string) *corev1.Pod {
	t.Helper()
	return f.bindPod(t, clients, namespace, node, func(p corev1.Pod) bool {
		affinity, err := json.Marshal(p.Spec.Affinity)
		return err == nil && p.Spec.Containers[0].Image == image && strings.Contains(string(affinity), fmt.Sprintf(`"values":[%q]`, node))
	})
}

// setPodReady sets a pod's Ready condition, as a kubelet would.
func (f *fixture) setPodReady(t *testing.T, clients kubernetes.Interface, pod *corev1.Pod, ready corev1.ConditionStatus) {
	t.Helper()
	patch := fmt.Sprintf(`{"status":{"phase":"Running","conditions":[{"type":"Ready","status":%q}]}}`, ready)
	if _, err := clients.CoreV1().Pods(pod.Namespace).Patch(t.Context(), pod.Name, types.StrategicMergePatchType, []byte(patch), metav1.PatchOptions{}, "status"); err != nil {
		t.Fatal(err)
	}
}

const driverCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: drivers.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: Driver, plural: drivers, singular: driver, listKind: DriverList}
  versions:
  - name: v1
    served: true
    storage: true
    subresources: {status: {}}
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
`

const pluginDaemonSet = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: plugin, namespace: default}
spec:
  selector: {matchLabels: {app: plugin}}
  updateStrategy: {type: OnDelete}
  template:
    metadata: {labels: {app: plugin}}
    spec:
      tolerations: [{operator: Exists}]
      containers: [{name: plugin, image: "registry.example.com/plugin:1"}]
`
