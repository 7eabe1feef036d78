package controller

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	nodewrightv1alpha1 "github.com/fettle-dev/fettle/api/nodewright/v1alpha1"
	"github.com/fettle-dev/fettle/internal/backoff"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/packages/stages"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
)

// operatorCRD stands in for the CRD of an early Skyhook operator, which has no status blocked.
const operatorCRD = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: skyhooks.skyhook.nvidia.com}
spec:
  group: skyhook.nvidia.com
  scope: Cluster
  names: {plural: skyhooks, kind: Skyhook}
  versions:
    - name: v1alpha1
      served: true
      storage: true
      subresources: {status: {}}
      schema:
        openAPIV3Schema:
          type: object
          properties:
            spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
              properties: {status: {type: string, enum: [unknown, complete, in_progress, erroring]}}
`

const (
	rebootingPackage = "packages: {tuning: {version: 1.0.0, image: example.com/a, interrupt: {type: reboot}}}"
	importCondition  = ` -o jsonpath={.status.conditions[?(@.type=="Imported")]}`
)

// applySkyhook applies a Skyhook for the pool of the same name. metadata and spec are further fields in YAML flow style.
func (f *fixture) applySkyhook(t *testing.T, name, metadata, spec string) {
	t.Helper()
	f.applyManifest(t, fmt.Sprintf("{apiVersion: skyhook.nvidia.com/v1alpha1, kind: Skyhook, metadata: {name: %s, %s}, spec: {nodeSelectors: {matchLabels: {pool: %[1]s}}, %[3]s}}", name, metadata, spec))
}

// runOperator renews the leader Lease of NVIDIA's operator until stop is called.
func (f *fixture) runOperator(t *testing.T) (stop func()) {
	t.Helper()
	lease := &coordinationv1.Lease{Namespace: "default", Name: takeover.LeaseName, Spec: coordinationv1.LeaseSpec{HolderIdentity: new("skyhook")}}
	if err := f.Create(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() {
		for i := 0; backoff.Sleep(t.Context(), time.Second); i++ {
			if f.Patch(t.Context(), lease, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"spec":{"leaseTransitions":%d}}`, i))) != nil {
				return // the Lease was deleted
			}
		}
	})
	t.Cleanup(running.Wait)
	return func() { f.kubectl(t, "delete", "lease", takeover.LeaseName, "--namespace=default") }
}

// testSkyhooks imports Skyhooks while their CRDs come and go, and while the API server rejects some of the writes.
func testSkyhooks(t *testing.T, w *fixture) {
	exists := func(t *testing.T, what string) bool {
		t.Helper()
		return w.kubectl(t, "get", what, "--ignore-not-found", "--output=name") != ""
	}

	outer := t // the agents outlive their subtests
	const state = `{"failing|1.0.0":{"name":"failing","version":"1.0.0","stage":"apply","state":"erroring"}}`
	t.Run("nothing is imported while the operator runs", func(t *testing.T) {
		stopOperator := w.runOperator(t)
		w.addNode(t, "old-00", "old", corev1.Taint{Key: "skyhook.nvidia.com", Value: "runtime-required", Effect: "NoSchedule"})
		var tries atomic.Int32
		w.startAgent(outer, "old-00", fleet.Options{Work: &fleet.Work{Fails: func(int, stages.Task) bool { return tries.Add(1) == 1 }}})
		w.kubectl(t, "annotate", "node", "old-00", "skyhook.nvidia.com/nodeState_old="+state, "skyhook.nvidia.com/cordon_old=true")
		w.kubectl(t, "cordon", "old-00")
		w.applyManifest(t, operatorCRD)
		const finalizer = "finalizers: [skyhook.nvidia.com/skyhook]"
		w.applySkyhook(t, "old", finalizer+", labels: {app.kubernetes.io/instance: git}",
			`runtimeRequired: true, interruptionBudget: {}, packages: {failing: {name: failing, version: 1.0.0, image: "example.com/a:1.0.0"}}`)
		w.applySkyhook(t, "leaving", finalizer, rebootingPackage)
		w.kubectl(t, "delete", "skyhook", "leaving", "--wait=false")
		w.waitForKubectl(t, "get events --field-selector=involvedObject.kind=Skyhook,involvedObject.name=old", takeover.ForeignController)
		if got := w.kubectl(t, "get", "skyhooks", "--output=jsonpath={.items[*].metadata.finalizers[0]}{.items[*].status}"); exists(t, "nodewright/old") ||
			got != nodewrightv1alpha1.LegacyFinalizer+" "+nodewrightv1alpha1.LegacyFinalizer {
			t.Errorf("a Skyhook was imported or changed; their finalizers and status: %s", got)
		}
		stopOperator()
	})

	t.Run("a failed node keeps its state and stays closed to pods until it is complete", func(t *testing.T) {
		w.waitForKubectl(t, "get skyhook old -o jsonpath={.status.status},{.status.nodesInProgress},[{.metadata.finalizers}]", "erroring,1,[]")
		w.waitForKubectl(t, "get hostwork old-00 -o jsonpath={.spec.work[0].adopted}", state)
		if n := w.getNode(t, "old-00"); !n.Spec.Unschedulable || taintsOf(n) == "" {
			t.Errorf("the failed node was released: %+v", n.Spec)
		}
		w.waitForKubectl(t, "get nodewright old -o jsonpath=[{.metadata.labels}]", "[]")
		w.applyManifest(t, "{apiVersion: fettle.dev/v1alpha1, kind: Operation, metadata: {name: old}, spec: {nodeWright: old, action: Retry, package: failing}}")
		w.kubectl(t, "wait", "--for=condition=Ready", "--timeout=4m", "skyhook/old")
		await.Observed(t, "the node is released", func() (bool, string) {
			n := w.getNode(t, "old-00")
			return !n.Spec.Unschedulable && taintsOf(n) == "" && n.Annotations["skyhook.nvidia.com/cordon_old"] == "", describe([]*corev1.Node{n})
		})
	})

	t.Run("a Skyhook that was being deleted is released and not imported", func(t *testing.T) {
		w.waitForKubectl(t, "get events --field-selector=involvedObject.name=leaving", "NotUninstalled")
		if exists(t, "skyhook/leaving") || exists(t, "nodewright/leaving") {
			t.Error("the Skyhook or a NodeWright exists")
		}
	})

	t.Run("an unknown field is rejected and delays only later priorities", func(t *testing.T) {
		w.applySkyhook(t, "typo", "", "priority: 10, nodeSelector: {}, "+rebootingPackage)
		w.applySkyhook(t, "equal", "", "priority: 10, "+rebootingPackage)
		w.applySkyhook(t, "later", "", "priority: 20, "+rebootingPackage)
		w.waitForKubectl(t, "get skyhook typo"+importCondition, "ImportRejected", "spec.nodeSelector")
		w.waitForKubectl(t, "get skyhook later"+importCondition, "ImportWaiting", "Skyhook typo")
		w.waitForKubectl(t, "get skyhook equal"+importCondition, `"status":"True"`)
		w.applySkyhook(t, "typo", "", "priority: 10, "+rebootingPackage)
		w.waitForKubectl(t, "get nodewright typo later", "later")
	})

	t.Run("deleting the CRD keeps the NodeWrights and Fettle's CRDs can follow", func(t *testing.T) {
		must.NoError(t, w.DeleteCRDs(t.Context(), "crd/skyhooks.skyhook.nvidia.com"))
		if err := w.ControlPlane.Apply(t.Context(), "../../deploy/skyhook"); err != nil {
			t.Fatal(err)
		}
		w.addNode(t, "new-00", "new")
		w.startAgent(outer, "new-00", fleet.Options{Work: &fleet.Work{}})
		w.applyManifest(t, "{apiVersion: skyhook.nvidia.com/v1alpha1, kind: DeploymentPolicy, metadata: {name: careful}, spec: {default: {budget: {count: 1}, strategy: {fixed: {}}}}}")
		w.applySkyhook(t, "new", "", `deploymentPolicy: careful, interruptionBudget: {}, pause: false, packages: {tuning: {name: tuning, version: 1.0.0, image: "example.com/a:1.0.0"}}`)
		w.waitForKubectl(t, "get skyhook new", "complete", "1/1", "careful Imported")
		w.waitForKubectl(t, "get nodewright old -o jsonpath=[{.metadata.deletionTimestamp}]", "[]")
		w.kubectl(t, "patch", "deploymentpolicy.skyhook.nvidia.com", "careful", "--type=merge", `--patch={"spec":{"default":{"budget":{"count":2}}}}`)
		w.waitForKubectl(t, "get deploymentpolicy.nodewright.nvidia.com careful -o jsonpath=[{.spec.default.budget.count}]", "[2]")
	})

	t.Run("a pause applies although the edit beside it is rejected", func(t *testing.T) {
		const paused = `annotations: {skyhook.nvidia.com/pause: "true"}`
		w.applySkyhook(t, "new", paused, `packages: {tuning: {version: 2.0.0, image: "example.com/a:latest"}}`)
		w.waitForKubectl(t, "get skyhook new", "blocked", "EditRejected")
		w.waitForKubectl(t, "get nodewright new", "paused", "tuning:1.0.0")
		w.applySkyhook(t, "new", "", "packages: {tuning: {version: 2.0.0, image: example.com/a}}")
		w.waitForKubectl(t, "get skyhook new", "complete", "tuning:2.0.0 Imported")
	})

}
