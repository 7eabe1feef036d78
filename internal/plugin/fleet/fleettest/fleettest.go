// Package fleettest builds small clusters from YAML, for the tests of package fleet and of those that build on it.
package fleettest

import (
	"encoding/json"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/plugin/advice"
	"github.com/fettle-dev/fettle/internal/plugin/fleet"
)

// Hints are those of a user with all roles.
var Hints = advice.Hints{Program: "kubectl fettle"}

// healthy is a cluster with the node a, a rule that it meets, and a NodeWright that is complete.
const healthy = `
now: "2026-01-01T12:00:00Z"
namespace: fettle-system
leader: {spec: {holderIdentity: me, leaseDurationSeconds: 15, renewTime: "2026-01-01T11:59:59.000000Z"}}
nodes:
- metadata: {name: a, uid: a, labels: {pool: gpu}}
  status: {conditions: [{type: Ready, status: "True"}, {type: fettle.dev/NetworkReady, status: "True"}]}
hosts:
- metadata: {name: a}
  spec: {nodeUID: a}
  status: {conditions: [{type: Ready, status: "True"}], agent: {version: v1.0.0, mode: DaemonSet}, health: {status: Healthy}}
rules:
- metadata: {name: net, uid: net}
  spec:
    nodeSelector: {matchLabels: {pool: gpu}}
    conditions: [{type: fettle.dev/NetworkReady, requiredStatus: "True"}]
    taint: {key: example.com/net, effect: NoSchedule}
    enforcementMode: continuous
nodeWrights:
- metadata: {name: w, uid: w}
  spec: {packages: {p: {version: 1.0.0}}}
  status: {status: complete, completeNodes: 1/1, conditions: [{type: Ready, status: "True"}]}
`

// Changes of the healthy cluster.
const (
	Tainted = `nodes: [{metadata: {annotations: {fettle.dev/taints: '[{"key":"example.com/net","effect":"NoSchedule","rules":["net"]}]'}},
  spec: {taints: [{key: example.com/net, effect: NoSchedule}]}}]`
	NetworkDown = `nodes: [{status: {conditions: [{}, {status: "False", reason: CNIConfigMissing}]}}]`
	Cordoned    = `nodes: [{metadata: {annotations: {fettle.dev/cordoned: "true", nodewright.nvidia.com/cordon_w: "true"}}, spec: {unschedulable: true}}]`
	Silent      = `hosts: [{status: {conditions: [{status: Unknown, reason: HostStatusUnknown}], health: {status: Unknown, checks: [{check: old}]}}}]`
	Admitted    = `{nodeWrights: [{status: {status: in_progress, conditions: [{status: "False"}]}}],
  hostWorks: [{metadata: {name: a}, status: {work: [{uid: w, nodeWright: w, revision: r, admissionID: i, status: in_progress}]},
  spec: {nodeUID: a, work: [{uid: w, revision: r, admission: {id: i, compartment: c, batch: 2, picked: "2026-01-01T11:59:00Z"}}]}}]}`
	Draining = `{hostWorks: [{status: {work: [{needsDrain: true}]}}], drainPods: [{metadata: {namespace: ns, name: job, labels: {app: job}}, spec: {nodeName: a}}]}`
	Idle     = `nodeWrights: [{status: {status: waiting, nodeStatus: {a: waiting}, conditions: [{status: "False"}]}}]`
	Halted   = `nodeWrights: [{status: {conditions: [{type: Halted, status: "True", reason: BatchesFailed}]}}]`
	Erroring = `nodeWrights: [{status: {status: erroring, nodeStatus: {a: erroring}}}]`
)

// Cluster returns the healthy cluster with changes, which are merged into it. Lists are merged by position.
func Cluster(t *testing.T, changes ...string) *fleet.Objects {
	t.Helper()
	o := &fleet.Objects{}
	for _, change := range append([]string{healthy}, changes...) {
		if err := yaml.UnmarshalStrict([]byte(change), o); err != nil {
			t.Fatalf("%v in %s", err, change)
		}
	}
	return o
}

// InOrder requires the texts in order. A text after "!" must not appear at all.
func InOrder(t *testing.T, got string, texts ...string) {
	t.Helper()
	rest := got
	for _, text := range texts {
		var found bool
		if absent, negated := strings.CutPrefix(text, "!"); negated {
			found = !strings.Contains(got, absent)
		} else {
			_, rest, found = strings.Cut(rest, text)
		}
		if !found {
			t.Fatalf("%q does not hold in:\n%s", text, got)
		}
	}
}

// AsJSON returns a value as JSON.
func AsJSON(t *testing.T, value any) string {
	t.Helper()
	encoded, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(encoded), `"`, "")
}

// Maintenance returns a Maintenance of node a with the reason r, into which the parts are merged. It panics if one is invalid.
func Maintenance(name string, parts ...string) *fettlev1alpha1.Maintenance {
	m := &fettlev1alpha1.Maintenance{Name: name, UID: "uid", Spec: fettlev1alpha1.MaintenanceSpec{NodeName: "a", Reason: "r"}}
	for _, part := range parts {
		if err := yaml.UnmarshalStrict([]byte(part), m); err != nil {
			panic(err)
		}
	}
	return m
}
