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

var fleetPolicies = policyKind{GroupVersionResource: fettlev1alpha1.GroupVersion.WithResource("fleetpolicies"), name: "FleetPolicy"}

// testPausePermissions checks the policy pause-only.fettle.dev. testStepPermissions must have created its objects.
func testPausePermissions(t *testing.T, c *cluster) {
	const pause, onlyPause = "pause: {reason: incident}", "you may change only spec.pause"
	onCall := c.impersonate(t, fleetPolicies, "on-call")
	await.That(t, "the policy is active", func() bool {
		return strings.Contains(fmt.Sprint(onCall.create("default", pause+", disruption: {maxUnavailable: 9}", dryRun)), onlyPause)
	})
	must.NoError(t, onCall.create("default", pause, nil))
	must.NoError(t, c.as(t, fleetPolicies, "admin").patch("default", "{metadata: {labels: {a: b}}, spec: {disruption: {maxUnavailable: 1}}}", nil))
	for patch, want := range map[string]string{
		"spec: {pause: null}":                                  "",
		"spec: {pause: {reason: other}}":                       "",
		"spec: {pause: null, disruption: {maxUnavailable: 9}}": onlyPause,
		"spec: {disruption: null}":                             onlyPause,
		"spec: {healthGate: {soak: 1s}}":                       onlyPause,
		"spec: null":                                           onlyPause,
		"metadata: {labels: null}":                             onlyPause,
		"metadata: {annotations: {a: b}}":                      onlyPause,
		"metadata: {finalizers: [example.com/a]}":              onlyPause,
		"metadata: {ownerReferences: [{apiVersion: v1, kind: Node, name: a, uid: b}]}": onlyPause,
	} {
		for user, want := range map[string]string{"on-call": want, "operator": want, "viewer": "cannot"} {
			expectForbidden(t, user+" sends "+patch, c.impersonate(t, fleetPolicies, user).patch("default", patch, dryRun), want)
		}
	}
	expectForbidden(t, "on-call deletes", onCall.api.Delete(t.Context(), "default", metav1.DeleteOptions{DryRun: dryRun}), "cannot")
	for patch, want := range map[string]string{"spec: {paused: true}": "", "spec: {mode: DryRun}": onlyPause, "metadata: {annotations: {a: b}}": onlyPause} {
		expectForbidden(t, "on-call sends "+patch, c.impersonate(t, repairPolicies, "on-call").patch("authored", patch, dryRun), want)
	}
}
