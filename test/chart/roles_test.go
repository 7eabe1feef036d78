package chart

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/must"
)

var (
	hosts    = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("hosts"), name: "Host"}
	silences = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("silences"), name: "Silence"}
)

const (
	ownName     = "must have your own name"
	fanSilence  = "silence/fan"
	silencedFan = `reason: FanFailed, expires: "2099-01-01T00:00:00Z"`
	silenceSpec = silencedFan + ", nodeName: a, author: ann, comment: the slot is empty"
)

// createSilence creates fanSilence.
func (c *cluster) createSilence(t *testing.T) {
	t.Helper()
	must.NoError(t, c.AwaitCRD(t.Context(), "silences.fettle.dev"))
	must.NoError(t, c.as(t, silences, "ann").create("fan", silenceSpec, nil))
}

// testTechnicianPermissions checks the role together with the policy release-only.fettle.dev. testStepPermissions must have bound
// the other roles.
func testTechnicianPermissions(t *testing.T, c *cluster) {
	const onlyVerified, tooEarly, wrongCount, onlyNote = "with verification", "OnHold or Quarantined", "plus one", "no metadata but"
	c.kubectl(t, "create", "clusterrolebinding", "technician", "--clusterrole=fettle-technician", "--user=technician", "--group=technicians")
	admin := c.as(t, maintenances, "admin")
	for name, m := range map[string]struct{ spec, status string }{
		"quarantined": {"whenIdle: true", "phase: Quarantined"},
		"cancelled":   {"cancelled: true", "phase: Quarantined"},
		"failed":      {"released: true, releaseRequests: 2", "phase: Quarantined, failedReleases: 2"},
		"held":        {"", "phase: OnHold"},
		"verifying":   {"released: true", "phase: Verifying"},
		"waiting":     {"", "phase: Waiting"},
	} {
		must.NoError(t, admin.create(name, maintenanceSpec("{hold: {}}")+", "+m.spec, nil))
		c.kubectl(t, "patch", "maintenance", name, "--subresource=status", "--type=merge", "--patch=status: {"+m.status+"}")
	}
	must.NoError(t, admin.patch("quarantined", "metadata: {finalizers: [fettle.dev/maintenance], annotations: {fettle.dev/shared-cause: x}}", nil))
	technician := c.impersonate(t, maintenances, "technician")
	await.That(t, "the role and the policy are active", func() bool {
		return strings.Contains(fmt.Sprint(technician.patch("waiting", "spec: {approved: true}", dryRun)), "release-only.fettle.dev")
	})

	withBothRoles := c.impersonate(t, maintenances, "on-call", "technicians")
	for _, tc := range []struct{ name, patch, want string }{
		{"quarantined", "{spec: {released: true, releaseRequests: 1}, metadata: {annotations: {fettle.dev/note: new fan}}}", ""},
		{"held", "{spec: {released: true}, metadata: {annotations: {fettle.dev/note: new fan}}}", ""},
		{"verifying", "spec: {released: true}", ""},
		{"cancelled", "spec: {releaseRequests: 1}", ""},
		{"failed", "spec: {releaseRequests: 3}", ""},
		{"quarantined", "spec: {released: true, cancelled: true}", onlyVerified},
		{"cancelled", "spec: {released: true}", onlyVerified},
		{"failed", "spec: {cancelled: true}", onlyVerified},
		{"quarantined", "spec: {whenIdle: null}", onlyVerified},
		{"waiting", "spec: {approved: true}", onlyVerified},
		{"waiting", "spec: {urgency: Urgent}", onlyVerified},
		{"waiting", `spec: {expires: "2020-01-01T00:00:00Z"}`, onlyVerified},
		{"waiting", "spec: {released: true}", tooEarly},
		{"authored", "spec: {releaseRequests: 1}", tooEarly},
		{"failed", "spec: {releaseRequests: 10000}", wrongCount},
		{"failed", "spec: {releaseRequests: null}", wrongCount},
		{"quarantined", "metadata: {ownerReferences: [{apiVersion: v1, kind: Node, name: a, uid: b}]}", onlyNote},
		{"quarantined", "metadata: {finalizers: null}", onlyNote},
		{"quarantined", "metadata: {annotations: null}", onlyNote},
		{"quarantined", "metadata: {labels: {a: b}}", onlyNote},
		{"quarantined", "metadata: {generateName: a}", onlyNote},
		{"held", `metadata: {annotations: {fettle.dev/resumed: "true"}}`, onlyNote},
	} {
		what := fmt.Sprintf("%s to %s", tc.patch, tc.name)
		expectForbidden(t, "a technician sends "+what, technician.patch(tc.name, tc.patch, dryRun), tc.want)
		expectForbidden(t, "a technician on call sends "+what, withBothRoles.patch(tc.name, tc.patch, dryRun), "")
	}

	const named = "{spec: {releaseRequests: 3}, metadata: {annotations: {released-by.fettle.dev/%d: %s}}}"
	must.NoError(t, c.impersonate(t, maintenances, "on-call").patch("failed", "metadata: {annotations: {released-by.fettle.dev/2: on-call}}", nil))
	for patch, want := range map[string]string{
		fmt.Sprintf(named, 3, "technician"):                               "",
		fmt.Sprintf(named, 3, "on-call"):                                  ownName,
		fmt.Sprintf(named, 2, "technician"):                               onlyNote,
		fmt.Sprintf(named, 2, "null"):                                     onlyNote,
		"metadata: {annotations: {released-by.fettle.dev/3: technician}}": onlyNote,
	} {
		expectForbidden(t, "a technician sends "+patch, technician.patch("failed", patch, dryRun), want)
	}

	type rule struct{ Resources, Verbs []string }
	var writes []string
	for _, r := range decode[[]rule](t, c.get(t, "clusterrole/fettle-technician", "{.rules}")) {
		for _, verb := range r.Verbs {
			if verb != "get" && verb != "list" && verb != "watch" {
				writes = append(writes, verb+" "+strings.Join(r.Resources, " "))
			}
		}
	}
	if got := strings.Join(writes, ", "); got != "patch maintenances, release maintenances" {
		t.Errorf("the role has writes that the policy does not limit: %s", got)
	}
}

// testRecordPermissions checks what only the controller and a restore may write. testStepPermissions must have created its objects.
func testRecordPermissions(t *testing.T, c *cluster) {
	const reserved = "requires permission to update noderecords"
	c.create(t, `{apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: restore}, rules: [
  {apiGroups: [fettle.dev], resources: [maintenances, hosts], verbs: [create, patch]},
  {apiGroups: [fettle.dev], resources: [noderecords], verbs: [update]}]}`)
	c.kubectl(t, "create", "clusterrolebinding", "restore", "--clusterrole=restore", "--user=restore")
	await.That(t, "a Host can be restored", func() bool {
		return c.impersonate(t, hosts, "restore").create("a", "nodeUID: a, silences: [{"+silencedFan+"}]", nil) == nil
	})

	repair := maintenanceSpec(rebootStep) + ", repair: {policy: authored, rule: second, when: [{check: b}]}"
	for user, want := range map[string]string{"on-call": reserved, "repair-author": reserved, controllerUser: "", "restore": ""} {
		r := c.impersonate(t, maintenances, user)
		expectForbidden(t, user+" creates a repair", r.create("new", repair, dryRun), want)
		for _, key := range []string{
			fettlev1alpha1.RecordAnnotation, fettlev1alpha1.HaltRecordAnnotation, fettlev1alpha1.LateFaultAnnotation,
			fettlev1alpha1.SharedCauseAnnotation, fettlev1alpha1.DuringWorkAnnotation, fettlev1alpha1.RepairSettingsAnnotation,
		} {
			expectForbidden(t, user+" sets "+key, r.patch("authored", "metadata: {annotations: {"+key+": x}}", dryRun), want)
		}
	}
	must.NoError(t, c.impersonate(t, maintenances, controllerUser).create("repair", repair, nil))
	expectForbidden(t, "on-call approves a repair", c.impersonate(t, maintenances, "on-call").patch("repair", "spec: {approved: true}", dryRun), "")

	for user, want := range map[string]string{"on-call": reserved, "operator": reserved, controllerUser: "", "restore": ""} {
		r := c.impersonate(t, hosts, user)
		for _, patch := range []string{"spec: {silences: null}", "spec: {silences: [{part: FAN3, " + silencedFan + "}]}"} {
			expectForbidden(t, user+" sends "+patch, r.patch("a", patch, dryRun), want)
		}
		expectForbidden(t, user+" releases a fault", r.patch("a", "metadata: {annotations: {fettle.dev/released-faults: x}}", dryRun), "")
		for object, r := range map[string]*requester{"a": r, "authored": c.impersonate(t, maintenances, user)} {
			const named = `metadata: {annotations: {released-by.fettle.dev/1: "%s"}}`
			expectForbidden(t, user+" signs a release", r.patch(object, fmt.Sprintf(named, user), dryRun), "")
			expectForbidden(t, user+" names another user", r.patch(object, fmt.Sprintf(named, "ann"), dryRun), ownName)
		}
	}
	restored := "metadata: {annotations: {released-by.fettle.dev/1: ann, fettle.dev/record: x}}"
	expectForbidden(t, "a restore returns a name", c.impersonate(t, maintenances, "restore").patch("authored", restored, dryRun), "")
}

// testSilencePermissions needs the bindings of the tests before it. The tests in deploy/daemonset cover the agent.
func testSilencePermissions(t *testing.T, c *cluster) {
	c.createSilence(t)
	for user, want := range map[string]string{"on-call": "", "operator": "", "technician": "cannot", "viewer": "cannot"} {
		r := c.impersonate(t, silences, user)
		expectForbidden(t, user+" creates", r.create("new", silenceSpec, dryRun), want)
		expectForbidden(t, user+" extends", r.patch("fan", `spec: {expires: "2100-01-01T00:00:00Z"}`, dryRun), want)
		expectForbidden(t, user+" deletes", r.api.Delete(t.Context(), "fan", metav1.DeleteOptions{DryRun: dryRun}), want)
		_, err := r.api.List(t.Context(), metav1.ListOptions{})
		expectForbidden(t, user+" lists", err, "")
	}
}
