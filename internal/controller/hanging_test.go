package controller

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/readiness"
)

// installHangingCRD installs a CRD and creates an object "a". Requests for version v2 hang, because the conversion
// webhook never responds.
func (f *fixture) installHangingCRD(t *testing.T) {
	t.Helper()
	unblock := make(chan struct{})
	hook := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-unblock:
		case <-r.Context().Done():
		}
	}))
	t.Cleanup(hook.Close)
	t.Cleanup(func() { close(unblock) })
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: hook.Certificate().Raw})
	f.applyManifest(t, fmt.Sprintf(`
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: licenses.example.com}
spec:
  group: example.com
  scope: Cluster
  names: {kind: License, plural: licenses, singular: license, listKind: LicenseList}
  conversion:
    strategy: Webhook
    webhook: {conversionReviewVersions: [v1], clientConfig: {url: %q, caBundle: %s}}
  versions:
  - {name: v1, served: true, storage: true, schema: &schema {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
  - {name: v2, served: true, storage: false, schema: *schema}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: read-licenses, labels: {fettle.dev/aggregate-to-controller: "true"}}
rules: [{apiGroups: [example.com], resources: [licenses], verbs: [list, watch]}]
`, hook.URL, base64.StdEncoding.EncodeToString(authority)))
	f.applyManifest(t, "{apiVersion: example.com/v1, kind: License, metadata: {name: a}}")
}

// Only the rules that need the hanging API wait, and only for a limited time. A ready node is not tainted in the
// meantime.
func TestHangingObjectAPIDelaysOnlyItsRules(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/controller/15-objects.yaml"); err != nil {
		t.Fatal(err)
	}
	w.installHangingCRD(t)
	stop := w.runController(t, testOptions(t))
	const waits, other, late = "r.example.com/waits", "r.example.com/other", "r.example.com/late"
	w.addNode(t, "a", "hanging")
	versions := w.watchNode(t, "a")
	// before reads node versions until one has the taint key, and fails if any of them has the taint not.
	before := func(key, not string) {
		t.Helper()
		for _, n := range readUntil(t, versions, "node a has "+key, taintedWith(key)) {
			if taintedWith(not)(n) {
				t.Fatalf("taint %s was added before %s: %s", not, key, taintsOf(n))
			}
		}
	}

	// A slow start of the controller must not use up the time for which the rule waits.
	w.eventually(t, "the controller has created the Host", func() (bool, string) {
		err := w.Get(t.Context(), client.ObjectKey{Name: "a"}, &fettlev1alpha1.Host{})
		return err == nil, fmt.Sprint(err)
	})
	w.createRule(t, "waits", "hanging", requireObjects(readinessv1alpha1.ObjectRequirement{
		Name: "license", Object: &readinessv1alpha1.ReadyObject{APIVersion: "example.com/v2", Kind: "License", Name: "a"},
	}))
	w.createRule(t, "other", "hanging")
	before(other, waits)
	w.editRule(t, "other", func(r *rule) { r.Spec.Suspend = true })
	w.eventually(t, "the other rule is suspended", func() (bool, string) {
		r := w.getRule(t, "other")
		return r.Status.ObservedGeneration == r.Generation, fmt.Sprint(r.Status.Conditions)
	})
	if n := w.getNode(t, "a"); taintedWith(waits)(n) {
		t.Errorf("the suspension was delayed by the wait for the object: %s", taintsOf(n))
	}
	readUntil(t, versions, "the wait for the object times out and the node is tainted", taintedWith(waits))
	w.waitForObjectResult(t, "waits", "a", corev1.ConditionUnknown, "License a: ")
	w.waitForRuleStatus(t, "waits", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Held: 1})

	// After a restart, held nodes stay held and other rules do not wait.
	stop()
	w.addNode(t, "b", "hanging")
	versions = w.watchNode(t, "b")
	w.createRule(t, "late", "hanging")
	w.runController(t, testOptions(t))
	before(late, waits)
	if n := w.getNode(t, "a"); !taintedWith(waits)(n) {
		t.Errorf("the restart released a node: %s", taintsOf(n))
	}
	readUntil(t, versions, "the wait for the object times out and the node is tainted", taintedWith(waits))
}

// Cached objects must stop counting as ready, even though the API server only responds with TooManyRequests.
func TestBrokenObjectAPIInvalidatesCachedObjects(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	if err := w.ControlPlane.Apply(t.Context(), "../../deploy/controller/15-objects.yaml"); err != nil {
		t.Fatal(err)
	}
	convert := func(how string) {
		w.kubectl(t, "patch", "crd", "licenses.example.com", "--type=json", `--patch=[{"op":"replace","path":"/spec/conversion","value":`+how+`}]`)
	}
	w.installHangingCRD(t)
	convert(`{"strategy":"None"}`)
	w.runController(t, testOptions(t))
	w.addNode(t, "a", "breaks")
	w.createRule(t, "breaks", "breaks", requireObjects(readinessv1alpha1.ObjectRequirement{
		Name: "license", Object: &readinessv1alpha1.ReadyObject{APIVersion: "example.com/v2", Kind: "License", Name: "a"},
	}))
	w.waitForRuleStatus(t, "breaks", "True", readiness.ReasonEnforced, readinessv1alpha1.NodeCounts{Selected: 1, Ready: 1})
	versions := w.watchNode(t, "a")
	convert(`{"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],"clientConfig":{"url":"https://127.0.0.1:1"}}}`)
	readUntil(t, versions, "the node is held", taintedWith("r.example.com/breaks"))
}
