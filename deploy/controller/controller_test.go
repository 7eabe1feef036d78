// Package controller holds the controller's manifests. The tests apply them to a real API server. The tests in
// internal/controller check that the RBAC permissions are sufficient.
package controller

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

func TestManifests(t *testing.T) {
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true})
	if err := c.Apply(t.Context(), "../crds"); err != nil { // kubectl auth can-i resolves resources by discovery
		t.Fatal(err)
	}
	kubectl := func(t *testing.T, args ...string) string {
		t.Helper()
		out, err := c.Kubectl(t.Context(), args...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, mode := range []struct {
		name string
		args []string
	}{
		{"client-side", nil},
		{"server-side", []string{"--server-side"}},
	} {
		t.Run("apply "+mode.name, func(t *testing.T) {
			kubectl(t, append([]string{"apply", "--filename=."}, mode.args...)...)
			kubectl(t, append([]string{"diff", "--filename=."}, mode.args...)...) // fails when anything would change
			if mode.args == nil {                                                 // the diff shows that both modes create the same roles
				t.Run("rights", func(t *testing.T) { testRBAC(t, c) })
			}
			t.Run("priority", func(t *testing.T) { testPriority(t, c) })
			kubectl(t, "delete", "--filename=.", "--wait")
		})
	}
	t.Run("the pod meets the restricted profile", func(t *testing.T) {
		kubectl(t, "apply", "--filename=.")
		kubectl(t, "label", "namespace", "fettle-system", "--overwrite", "pod-security.kubernetes.io/enforce=restricted")
		kubectl(t, "create", "--namespace=fettle-system", "--dry-run=server", "--filename="+podFile(t))
	})
}

// testRBAC checks what the controller must not be allowed to do, and some of what it must be allowed to do.
func testRBAC(t *testing.T, c *controlplane.ControlPlane) {
	await.That(t, "the aggregated ClusterRole has its rules", func() bool {
		out, err := c.Kubectl(t.Context(), "auth", "can-i", "--as=system:serviceaccount:fettle-system:controller", "list", "controllerrevisions.apps", "--all-namespaces")
		return err == nil && strings.TrimSpace(out) == "yes"
	})
	for _, tc := range []struct {
		what string // verb resource[.group][/subresource][/name] [namespace]
		want bool
	}{
		{"patch nodes", true},
		{"patch nodes --subresource=status", true},
		{"update nodes", false},
		{"create nodes", false},
		{"delete nodes", false},
		{"create hosts.fettle.dev", true},
		{"patch hosts.fettle.dev", true},
		{"update hosts.fettle.dev", false},
		{"update nodereadinessrules.readiness.node.x-k8s.io --subresource=status", true},
		{"create nodereadinessrules.readiness.node.x-k8s.io", false},
		{"delete nodereadinessrules.readiness.node.x-k8s.io", false},
		{"list leases.coordination.k8s.io --namespace=fettle-node-lease", true},
		{"create leases.coordination.k8s.io --namespace=fettle-node-lease", true},
		{"update leases.coordination.k8s.io/fettle-controller --namespace=fettle-system", true},
		{"update leases.coordination.k8s.io/fettle-controller-canary --namespace=fettle-node-lease", true},
		{"patch fleetpolicies.fettle.dev --subresource=status", true},
		{"patch fleetpolicies.fettle.dev", false},
		{"create events.events.k8s.io --namespace=default", true},
		{"create events.events.k8s.io --namespace=kube-system", true},
		{"list events.events.k8s.io --namespace=kube-system", false},
		{"get namespaces/fettle-system", true},
		{"create namespaces", false},
		{"get validatingadmissionpolicies.admissionregistration.k8s.io/noderecords.fettle.dev", true},
		{"get validatingadmissionpolicybindings.admissionregistration.k8s.io/noderecords.fettle.dev", true},
		{"get validatingadmissionpolicies.admissionregistration.k8s.io/other", false},
		{"patch validatingadmissionpolicies.admissionregistration.k8s.io/noderecords.fettle.dev", false},
		{"list daemonsets.apps --all-namespaces", true},
		{"patch daemonsets.apps --all-namespaces", false},
		{"watch daemonsets.apps --all-namespaces", true},
		{"list controllerrevisions.apps --all-namespaces", true},
		{"delete controllerrevisions.apps --namespace=fettle-system", true},
		{"delete controllerrevisions.apps --namespace=kube-system", false},
		{"list pods --all-namespaces", true},
		{"delete pods --all-namespaces", true},
		{"create pods --subresource=eviction --all-namespaces", true},
		{"create pods --all-namespaces", false},
		{"watch volumeattachments.storage.k8s.io", true},
		{"delete volumeattachments.storage.k8s.io", false},
		{"get csinodes.storage.k8s.io", true},
		{"get persistentvolumeclaims --all-namespaces", true},
		{"list persistentvolumeclaims --all-namespaces", false},
		{"create hostworks.fettle.dev", true},
		{"patch hostworks.fettle.dev", true},
		{"patch hostworks.fettle.dev --subresource=status", false},
		{"patch operations.fettle.dev --subresource=status", true},
		{"create operations.fettle.dev", false},
		{"delete nodewrights.nodewright.nvidia.com", false},
		{"update configmaps --namespace=fettle-system", true},
		{"get pods --all-namespaces", false},
		{"list configmaps --all-namespaces", false},
		{"get secrets --namespace=fettle-system", false},
		{"list secrets --namespace=fettle-system", false},
		{"watch secrets/fettle-controller-webhook --namespace=fettle-system", true},
		{"update secrets/fettle-controller-webhook --namespace=fettle-system", true},
		{"create secrets --namespace=fettle-system", true},
		{"create secrets --namespace=kube-system", false},
		{"create serviceaccounts/controller --subresource=token --namespace=fettle-system", false},
		{"patch clusterroles.rbac.authorization.k8s.io", false},
		{"patch deployments.apps --namespace=fettle-system", false},
		{"watch replicasets.apps --namespace=default", true},
		{"watch jobs.batch --namespace=default", true},
		{"get secrets/fettle-controller-webhook --namespace=kube-system", false},
		{"patch mutatingwebhookconfigurations.admissionregistration.k8s.io/new-nodes.fettle.dev", true},
		{"patch mutatingwebhookconfigurations.admissionregistration.k8s.io/other", false},
		{"create mutatingwebhookconfigurations.admissionregistration.k8s.io", false},
		{"patch validatingwebhookconfigurations.admissionregistration.k8s.io/nodewrights.fettle.dev", true},
		{"patch validatingwebhookconfigurations.admissionregistration.k8s.io/other", false},
		{"create validatingwebhookconfigurations.admissionregistration.k8s.io", false},
		{"get customresourcedefinitions.apiextensions.k8s.io/nodewrights.nodewright.nvidia.com", true},
		{"get customresourcedefinitions.apiextensions.k8s.io/hosts.fettle.dev", false},
		{"patch customresourcedefinitions.apiextensions.k8s.io/nodewrights.nodewright.nvidia.com", false},
		{"list leases.coordination.k8s.io/3c22c1ae.nvidia.com --all-namespaces", true},
		{"list leases.coordination.k8s.io/ba65f13e.readiness.node.x-k8s.io --all-namespaces", true},
		{"watch leases.coordination.k8s.io/ba65f13e.readiness.node.x-k8s.io --all-namespaces", true},
		{"delete leases.coordination.k8s.io --namespace=medik8s-leases", true}, // an admission policy limits the writes
		{"deletecollection leases.coordination.k8s.io --all-namespaces", false},
		{"watch namespaces/medik8s-leases", true},
		{"list namespaces", false},
		{"update maintenances.fettle.dev --subresource=status", true},
		{"update repairpolicies.fettle.dev --subresource=status", true},
		{"patch repairpolicies.fettle.dev", true}, // for the annotation that records a halt
		{"create repairpolicies.fettle.dev", false},
	} {
		args := append([]string{"auth", "can-i", "--as=system:serviceaccount:fettle-system:controller"}, strings.Fields(tc.what)...)
		out, err := c.Kubectl(t.Context(), args...)
		switch response := strings.TrimSpace(out); {
		case response != "yes" && response != "no": // "no" comes with exit status 1
			t.Errorf("%s: output %q, error %v", tc.what, out, err)
		case (response == "yes") != tc.want:
			t.Errorf("can-i %s = %s, want the opposite", tc.what, response)
		}
	}
}

// podFile writes a pod with the Deployment's pod spec to a file and returns its path.
func podFile(t *testing.T) string {
	manifest, err := os.ReadFile("20-deployment.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var deployment appsv1.Deployment
	if err := yaml.UnmarshalStrict(manifest, &deployment); err != nil {
		t.Fatal(err)
	}
	return writeObject(t, corev1.Pod{
		APIVersion: "v1", Kind: "Pod",
		Name: "controller",
		Spec: deployment.Spec.Template.Spec,
	})
}

// writeObject writes an object to a file for kubectl and returns its path.
func writeObject(t *testing.T, object any) string {
	t.Helper()
	encoded, err := json.Marshal(object)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "object.json")
	if err := os.WriteFile(path, encoded, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
