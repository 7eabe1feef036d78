package chart

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

var (
	maintenances   = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("maintenances"), name: "Maintenance"}
	repairPolicies = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("repairpolicies"), name: "RepairPolicy"}
	operations     = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("operations"), name: "Operation"}
)

const (
	controllerUser = "system:serviceaccount:fettle-system:controller"

	rebootStep   = "{reboot: {}}"
	restartStep  = "{restartUnits: {units: [containerd]}}"
	externalStep = "{external: {template: {apiVersion: example.com/v1, kind: FenceTemplate, name: bmc}}}"
	somePackage  = "{image: example.com/reset, version: 1.0.0}"
	packageStep  = "{runPackage: " + somePackage + "}"
)

// maintenanceSpec and policySpec return a spec with the given steps. More fields may follow them.
func maintenanceSpec(steps string) string { return "nodeName: a, reason: test, steps: [" + steps + "]" }

func policySpec(steps, moreOfRule string) string {
	return "nodeSelector: {}, rules: [{name: first, when: [{check: a}], steps: [" + rebootStep + "]}, {name: second, when: [{check: b}], steps: [" + steps + "], " + moreOfRule + "}]"
}

// expectForbidden checks that a write was forbidden with a message that contains want, or allowed if want is empty.
func expectForbidden(t *testing.T, what string, err error, want string) {
	t.Helper()
	if (err == nil) != (want == "") || err != nil && (!apierrors.IsForbidden(err) || !strings.Contains(err.Error(), want)) {
		t.Errorf("%s: got %v, want %q", what, err, want)
	}
}

// testStepPermissions checks the shipped roles together with the policy maintenancesteps.fettle.dev.
func testStepPermissions(t *testing.T, c *cluster) {
	const onCall, operator, author, editor, viewer = "on-call", "operator", "repair-author", "editor", "viewer"
	const byRBAC, needsPackage = "cannot", "maintenancesteps.fettle.dev/runPackage"
	c.create(t, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: fettle-editor}, rules: [
  {apiGroups: [fettle.dev], resources: [repairpolicies], verbs: [create, patch]},
  {apiGroups: [fettle.dev], resources: [maintenancesteps], resourceNames: [restartUnits], verbs: [use]}]}`)
	for _, user := range []string{viewer, onCall, operator, editor, author} {
		c.kubectl(t, "create", "clusterrolebinding", user, "--clusterrole=fettle-"+user, "--user="+user)
	}
	await.That(t, "the roles and the policy are active", func() bool {
		_, listErr := c.impersonate(t, maintenances, author).api.List(t.Context(), metav1.ListOptions{})
		err := c.impersonate(t, maintenances, onCall).create("new", maintenanceSpec(packageStep), dryRun)
		return listErr == nil && strings.Contains(fmt.Sprint(err), "ValidatingAdmissionPolicy")
	})

	for spec, want := range map[string]string{
		maintenanceSpec(rebootStep+", {hold: {}}, {quarantine: {}}") + ", verify: {soak: 1m}": "",
		maintenanceSpec("{testGPUs: {duration: 10m}}"):                                        "",
		maintenanceSpec(rebootStep) + ", verify: {testGPUs: {}}":                              "",
		maintenanceSpec(rebootStep + "," + packageStep):                                       needsPackage,
		maintenanceSpec(rebootStep) + ", verify: {package: " + somePackage + "}":              needsPackage,
		maintenanceSpec(restartStep):                                                          "maintenancesteps.fettle.dev/restartUnits",
		maintenanceSpec("{provider: {label: a, value: b}}"):                                   "maintenancesteps.fettle.dev/provider",
		maintenanceSpec("{replace: {}}"):                                                      "maintenancesteps.fettle.dev/replace",
		maintenanceSpec(externalStep):                                                         "maintenancesteps.fettle.dev/external",
	} {
		for user, want := range map[string]string{onCall: want, operator: want, author: "", controllerUser: "", viewer: byRBAC} {
			expectForbidden(t, user+" creates "+spec, c.impersonate(t, maintenances, user).create("new", spec, dryRun), want)
		}
	}
	must.NoError(t, c.impersonate(t, maintenances, author).create("authored", maintenanceSpec(packageStep), nil))
	for _, user := range []string{onCall, operator} {
		r := c.impersonate(t, maintenances, user)
		expectForbidden(t, user+" approves, releases and cancels", r.patch("authored", "spec: {approved: true, released: true, cancelled: true}", dryRun), "")
		expectForbidden(t, user+" deletes", r.api.Delete(t.Context(), "authored", metav1.DeleteOptions{DryRun: dryRun}), "")
		expectForbidden(t, user+" resumes", c.impersonate(t, operations, user).create("new", "action: Resume, repairPolicy: a", dryRun), "")
		expectForbidden(t, user+" creates a policy", c.impersonate(t, repairPolicies, user).create("new", policySpec(rebootStep, ""), dryRun), byRBAC)
		for _, patch := range []string{"spec: {nodeName: b}", "spec: {steps: [{runPackage: {image: example.com/other, version: 1.0.0}}]}", "spec: {verify: {package: " + somePackage + "}}"} {
			if err := r.patch("authored", patch, dryRun); !apierrors.IsInvalid(err) {
				t.Errorf("%s sends %s: got %v, want a validation error", user, patch, err)
			}
		}
		_, err := r.api.Patch(t.Context(), "authored", types.MergePatchType, []byte(`{"status":{"phase":"Waiting"}}`), metav1.PatchOptions{DryRun: dryRun}, "status")
		expectForbidden(t, user+" writes the status", err, byRBAC)
	}
	expectForbidden(t, "on-call staff create a NodeWright", c.impersonate(t, nodeWrights, onCall).create("new", "", dryRun), byRBAC)

	r := c.impersonate(t, repairPolicies, editor)
	for spec, want := range map[string]string{
		policySpec(restartStep, ""):                                             "",
		policySpec(packageStep, ""):                                             needsPackage,
		policySpec("{provider: {label: a, value: b}}", ""):                      "maintenancesteps.fettle.dev/provider",
		policySpec("{replace: {}}", ""):                                         "maintenancesteps.fettle.dev/replace",
		policySpec(externalStep, ""):                                            "maintenancesteps.fettle.dev/external",
		policySpec(rebootStep, "verify: {package: "+somePackage+"}"):            needsPackage,
		policySpec(rebootStep, "") + ", verify: {package: " + somePackage + "}": needsPackage,
	} {
		expectForbidden(t, "a policy with "+spec, r.create("new", spec, dryRun), want)
	}
	must.NoError(t, c.impersonate(t, repairPolicies, author).create("authored", policySpec(packageStep, "")+", mode: Approve, limits: {maxActive: 1}", nil))
	for patch, want := range map[string]string{
		"metadata: {labels: {a: b}}":                  "",
		"spec: {paused: true}":                        "",
		"spec: {mode: DryRun}":                        "",
		"spec: {" + policySpec(rebootStep, "") + "}":  "",
		"spec: {mode: Automatic}":                     needsPackage,
		"spec: {limits: null}":                        needsPackage,
		"spec: {nodeSelector: {matchLabels: {a: b}}}": needsPackage,
	} {
		expectForbidden(t, "the change "+patch, r.patch("authored", patch, dryRun), want)
	}
}

// testRepairPackages checks that packagePolicy covers steps. The values of docs/operations/security.md must be applied, and
// testStepPermissions must have created its objects.
func testRepairPackages(t *testing.T, c *cluster) {
	const allowed = "{image: ghcr.io/nvidia/skyhook-packages/tuning, version: 1.0.0}"
	const allowedStep, notListed = "{runPackage: " + allowed + "}", "may not supply"
	admin := c.as(t, maintenances, "bo", "platform-admins")
	for spec, want := range map[string]string{
		maintenanceSpec(rebootStep): "",
		maintenanceSpec(allowedStep) + ", verify: {package: " + allowed + "}":                                 "",
		maintenanceSpec(allowedStep + "," + packageStep):                                                      "may not supply example.com/reset:1.0.0",
		maintenanceSpec(allowedStep) + ", verify: {package: " + somePackage + "}":                             notListed,
		maintenanceSpec("{runPackage: {image: ghcr.io/nvidia/skyhook-packages/shellscript, version: 1.0.0}}"): "packagePolicy.deny",
	} {
		expectRejection(t, "a Maintenance with "+spec, admin.create("new", spec, dryRun), want)
	}
	expectRejection(t, "a Maintenance by another user", c.as(t, maintenances, "ann").create("new", maintenanceSpec(allowedStep), dryRun), notListed)
	expectRejection(t, "a repair of an earlier policy", c.as(t, maintenances, controllerUser).create("new", maintenanceSpec(packageStep), dryRun), "")
	expectRejection(t, "a cancellation", c.as(t, maintenances, "ann").patch("authored", "spec: {cancelled: true}", dryRun), "")

	var rules []string
	for i := range 15 {
		rules = append(rules, fmt.Sprintf("{name: r%d, when: [{check: a}], steps: [%s]}", i, strings.Repeat(allowedStep+",", 8)))
	}
	largest := "nodeSelector: {}, rules: [" + strings.Join(rules, ",") + ", {name: last, when: [{check: a}], steps: [%s]}]"
	admin = c.as(t, repairPolicies, "bo", "platform-admins")
	for spec, want := range map[string]string{
		fmt.Sprintf(largest, allowedStep):                                       "",
		fmt.Sprintf(largest, packageStep):                                       "package of rule last",
		policySpec(rebootStep, "verify: {package: "+somePackage+"}"):            "package of rule second",
		policySpec(rebootStep, "") + ", verify: {package: " + somePackage + "}": "package of spec",
	} {
		expectRejection(t, fmt.Sprintf("a policy with %.300s", spec), admin.create("new", spec, dryRun), want)
	}
	expectRejection(t, "a pause", admin.patch("authored", "spec: {paused: true, mode: DryRun}", dryRun), "")
	expectRejection(t, "a higher mode", admin.patch("authored", "spec: {mode: Automatic}", dryRun), notListed)
}

// testControllerLeases checks the limits on the controller's cluster-wide permission for Leases.
func testControllerLeases(t *testing.T, c *cluster) {
	const byPolicy = "controller-leases.fettle.dev"
	in := func(namespace, user string) *requester {
		return c.impersonate(t, policyKind{schema.GroupVersionResource{Group: "coordination.k8s.io", Version: "v1", Resource: "leases"}, "Lease", namespace}, user)
	}
	c.kubectl(t, "create", "namespace", "medik8s-leases")
	await.That(t, "the policy is enforced", func() bool {
		return strings.Contains(fmt.Sprint(in("default", controllerUser).create("a", "", dryRun)), byPolicy)
	})
	for _, tc := range []struct{ namespace, name, holder, want string }{
		{"fettle-system", "fettle-controller", "pod-1", ""},
		{"fettle-node-lease", "fettle-controller-canary", "pod-1", ""},
		{"medik8s-leases", "node-a", "fettle", ""},
		{"medik8s-leases", "node-b", "node-maintenance", byPolicy},
		{"medik8s-leases", "other", "fettle", byPolicy},
		{"fettle-node-lease", "node-a", "fettle", byPolicy},
		{"kube-system", "some-leader", "fettle", byPolicy},
	} {
		what, spec, r := tc.namespace+"/"+tc.name, "holderIdentity: "+tc.holder, in(tc.namespace, controllerUser)
		expectForbidden(t, "create "+what, r.create(tc.name, spec, dryRun), tc.want)
		must.NoError(t, c.as(t, r.kind, "ann").create(tc.name, spec, nil))
		lease, err := c.as(t, r.kind, "ann").api.Get(t.Context(), tc.name, metav1.GetOptions{})
		must.NoError(t, err)
		_, err = r.api.Update(t.Context(), lease, metav1.UpdateOptions{DryRun: dryRun})
		expectForbidden(t, "update "+what, err, tc.want)
		expectForbidden(t, "delete "+what, r.api.Delete(t.Context(), tc.name, metav1.DeleteOptions{DryRun: dryRun}), tc.want)
	}
}

// leftByRepair is a node that is in an external step of the Maintenance fence, with the Leases of medik8s.
const leftByRepair = `
apiVersion: v1
kind: Node
metadata:
  name: fenced
  labels: {example.com/managed: "false"}
  annotations:
    fettle.dev/cordoned: "true"
    fettle.dev/maintenance: fence
    fettle.dev/opt-out-labels: '{"example.com/managed":{"set":"false","was":"true"}}'
spec: {unschedulable: true}
status:
  conditions: [{type: MaintenanceInProgress, status: "True", reason: RequestedByFettle}]
---
apiVersion: fettle.dev/v1alpha1
kind: Maintenance
metadata: {name: fence, finalizers: [fettle.dev/maintenance]}
spec: {nodeName: fenced, reason: test, steps: [` + rebootStep + `, ` + externalStep + `]}
---
{apiVersion: v1, kind: Namespace, metadata: {name: medik8s-leases}}
---
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {namespace: medik8s-leases, name: node-fenced}, spec: {holderIdentity: fettle}}
---
{apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {namespace: medik8s-leases, name: node-gpu}, spec: {holderIdentity: node-maintenance}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: fence, labels: {rbac.ext-remediation/aggregate-to-ext-remediation: "true"}}
rules: [{apiGroups: [example.com], resources: [fences], verbs: [list, create, delete]}]
`

// startRepair creates the objects that the controller has during an external step.
func (c *cluster) startRepair(t *testing.T) {
	t.Helper()
	must.NoError(t, c.Apply(t.Context(), write(t, strings.Replace(fmt.Sprintf(foreignCRD, "fences", "example.com", "Fence", "true"), "v1alpha1", "v1", 1))))
	c.create(t, leftByRepair)
	c.kubectl(t, "patch", "maintenance", "fence", "--subresource=status", "--type=merge", fmt.Sprintf(
		`--patch={"status":{"nodeUID":%q,"startTime":%[2]q,"attempts":[{"step":1,"action":"external","startTime":%[2]q,"actionTime":%[2]q}]}}`,
		c.get(t, "node/fenced", "{.metadata.uid}"), "2026-01-01T00:00:00Z"))
	request := write(t, fmt.Sprintf(`{apiVersion: example.com/v1, kind: Fence, metadata: {name: fenced, labels: {fettle.dev/maintenance-uid: %q, fettle.dev/maintenance-step: "1"}}}`,
		c.get(t, "maintenance/fence", "{.metadata.uid}")))
	await.That(t, "the controller has the remediator's role", func() bool {
		_, err := c.Kubectl(t.Context(), "create", "--as="+controllerUser, "--filename="+request)
		return err == nil
	})
}

// expectRepairCleanedUp checks what the cleanup Job, whose output is given, has made of startRepair.
func (c *cluster) expectRepairCleanedUp(t *testing.T, output string) {
	t.Helper()
	if want := "kubectl uncordon fenced  # cordoned: Maintenance fence is unfinished"; !strings.Contains(output, want) {
		t.Errorf("the output lacks %q:\n%s", want, output)
	}
	c.expect(t, "node/fenced", `{.spec.unschedulable} {.metadata.labels.example\.com/managed}{.metadata.annotations.fettle\.dev/opt-out-labels}{.status.conditions}`, "true true")
	c.expect(t, "maintenance/fence", "{.metadata.finalizers}", "")
	c.expect(t, "fences", "{.items[*].metadata.name}", "")
	if got := c.kubectl(t, "get", "leases", "--namespace=medik8s-leases", "--output=jsonpath={.items[*].metadata.name}"); got != "node-gpu" {
		t.Errorf("medik8s-leases has %q, want only the Lease of another holder", got)
	}
}
