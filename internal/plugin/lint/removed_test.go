package lint

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const removedFields = `apiVersion: fettle.dev/v1alpha1
kind: RepairPolicy
metadata: {name: mine}
spec:
  nodeSelector: {matchLabels: {pool: a}}
  rules: [{name: fan, when: [{reasons: [FanFailed]}], steps: [{quarantine: {}}]}]
  urgencyByClass: true
  limits:
    maxActive: 2
    storm:
      percent: 30
    haltAfterFailures: 3
    maxQuarantined: 5%
---
apiVersion: v1
kind: List
metadata: {resourceVersion: ""}
items:
- apiVersion: fettle.dev/v1alpha1
  kind: FleetPolicy
  metadata: {name: default}
  spec:
    disruption: {maxUnavailable: 10%, soundNodesOnly: false}
`

func TestRemovedFieldsNameTheirReplacement(t *testing.T) {
	want := []string{
		"a:7: spec.urgencyByClass: was removed; delete it. " + replacements["spec.urgencyByClass"],
		"a:10: spec.limits.storm: was removed; delete it. " + replacements["spec.limits.storm"],
		"a:12: spec.limits.haltAfterFailures: was removed; delete it. An urgent rule halts when it has harmed three nodes in a row",
		"a:13: spec.limits.maxQuarantined: was removed; delete it. " + replacements["spec.limits.maxQuarantined"],
		"a:23: items[0].spec.disruption.soundNodesOnly: was removed; delete it. " + replacements["spec.disruption.soundNodesOnly"],
	}
	if diff := cmp.Diff(want, check(t, removedFields).Errors); diff != "" {
		t.Error(diff)
	}
}

func TestRemovedStatusFieldsAreIgnored(t *testing.T) {
	const stored = `apiVersion: v1
kind: List
items:
- apiVersion: fettle.dev/v1alpha1
  kind: RepairPolicy
  metadata: {name: mine}
  spec:
    nodeSelector: {matchLabels: {pool: a}}
    rules: [{name: fan, when: [{reasons: [FanFailed]}], steps: [{quarantine: {}}]}]
  status: {rules: [{name: fan, storm: true, stormEnds: "2030-01-01T00:00:00Z"}]}
- apiVersion: fettle.dev/v1alpha1
  kind: Maintenance
  metadata: {name: gpu-1}
  spec: {nodeName: gpu-1, reason: fan, steps: [{reboot: {}}]}
  status: {overBudget: true}
`
	if r := check(t, stored); len(r.Errors) > 0 || r.Objects() != 2 {
		t.Errorf("got %d objects and the errors:\n%s", r.Objects(), strings.Join(r.Errors, "\n"))
	}
}
