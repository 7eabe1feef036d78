package daemonset

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

func TestPolicies(t *testing.T) {
	f := newFixture(t)
	t.Run("an agent can write the objects of its own node", func(t *testing.T) {
		for what, w := range f.ownWrites("a") {
			t.Run(what, func(t *testing.T) {
				assertAllowed(t, f.agents[boundToA], w)
				if what == "get a new token" {
					assertRejected(t, f.agents[podOnA], w, "the kubelet renews it")
				} else {
					assertAllowed(t, f.agents[podOnA], w)
				}
			})
		}
	})
	t.Run("an agent cannot write the objects of another node", func(t *testing.T) {
		for _, tc := range []struct{ user, node, wantMessage string }{
			{boundToA, "b", "the agent of node a may"},
			{podOnA, "b", ""},
			{boundToB, "a", "the agent of node b may"},
			{unbound, "a", "names no node"},
		} {
			for what, w := range f.ownWrites(tc.node) {
				t.Run(what+" of "+tc.node+" by "+tc.user, func(t *testing.T) { assertRejected(t, f.agents[tc.user], w, tc.wantMessage) })
			}
		}
	})
	t.Run("node status", func(t *testing.T) { testNodeStatus(t, f) })
	t.Run("conditions", func(t *testing.T) { testConditions(t, f) })
	t.Run("condition types of a host", func(t *testing.T) { testConditionTypes(t, f) })
	t.Run("workloads of a host", func(t *testing.T) { testWorkloads(t, f) })
	t.Run("HostWork spec", func(t *testing.T) { testHostWorkSpec(t, f) })
	t.Run("silences", func(t *testing.T) { testSilences(t, f) })
	t.Run("a large node", func(t *testing.T) { testLargeNode(t, f) })
	t.Run("leases", func(t *testing.T) { testLeases(t, f) })
	t.Run("events", func(t *testing.T) { testEvents(t, f) })
	t.Run("tokens", func(t *testing.T) { testTokens(t, f) })
	t.Run("other users are not affected", func(t *testing.T) { testOthers(t, f) })
	t.Run("the expressions pass type checking", func(t *testing.T) { testTypes(t, f) })
}

// testNodeStatus tries to change every field except the conditions. Each write is an allowed one with one more change.
func testNodeStatus(t *testing.T, f *fixture) {
	for _, tc := range []struct {
		name        string
		patch       object // a strategic merge patch, sent along with one of the agent's conditions
		wantMessage string
	}{
		{"add a label", object{"metadata": object{"labels": object{"more": "x"}}}, "in metadata: labels"},
		{"change a label", object{"metadata": object{"labels": object{"zone": "x"}}}, "in metadata: labels"},
		{"remove a label", object{"metadata": object{"labels": object{"zone": nil}}}, "in metadata: labels"},
		{"add an annotation", object{"metadata": object{"annotations": object{"more": "x"}}}, "in metadata: annotations"},
		{"remove all annotations", object{"metadata": object{"annotations": nil}}, "in metadata: annotations"},
		{"add a finalizer", object{"metadata": object{"finalizers": []any{"example.com/stay"}}}, "in metadata: finalizers"},
		{"remove a finalizer", object{"metadata": object{"$deleteFromPrimitiveList/finalizers": []any{"example.com/keep"}}}, "in metadata: finalizers"},
		{"add an owner", object{"metadata": object{"ownerReferences": []any{object{"apiVersion": "v1", "kind": "Node", "name": "b", "uid": "u"}}}}, "in metadata: ownerReferences"},
		{"change the addresses", object{"status": object{"addresses": []any{object{"type": "InternalIP", "address": "10.0.0.8"}}}}, "in status: addresses"},
		{"add an address", object{"status": object{"addresses": []any{object{"type": "ExternalIP", "address": "1.2.3.4"}}}}, "in status: addresses"},
		{"remove the addresses", object{"status": object{"addresses": nil}}, "in status: addresses"},
		{"add capacity", object{"status": object{"capacity": object{"example.com/more": "8"}}}, "in status: capacity"},
		{"reduce capacity", object{"status": object{"capacity": object{"example.com/gpu": "0"}}}, "in status: capacity"},
		{"change allocatable", object{"status": object{"allocatable": object{"cpu": "64"}}}, "in status: allocatable"},
		{"set the phase", object{"status": object{"phase": "Terminated"}}, "in status: phase"},
		{"change the boot ID", object{"status": object{"nodeInfo": object{"bootID": "boot-2"}}}, "in status: nodeInfo"},
		{"change the images", object{"status": object{"images": []any{object{"names": []any{"example.com/evil:1"}}}}}, "in status: images"},
		{"mark a volume as in use", object{"status": object{"volumesInUse": []any{"v"}}}, "in status: volumesInUse"},
		{"mark a volume as attached", object{"status": object{"volumesAttached": []any{object{"name": "v", "devicePath": "/dev/x"}}}}, "in status: volumesAttached"},
		{"move the kubelet's port", object{"status": object{"daemonEndpoints": object{"kubeletEndpoint": object{"Port": 666}}}}, "in status: daemonEndpoints"},
		{"add a runtime handler", object{"status": object{"runtimeHandlers": []any{object{"name": "runc"}}}}, "in status: runtimeHandlers"},
		{"claim a feature", object{"status": object{"features": object{"supplementalGroupsPolicy": true}}}, "in status: features"},
		{"declare a feature", object{"status": object{"declaredFeatures": []any{"GuaranteedQoSPodCPUResize"}}}, "in status: declaredFeatures"},
		{"two at once", object{"metadata": object{"labels": object{"more": "x"}}, "status": object{"phase": "Running"}}, "in metadata: labels"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			if strings.HasSuffix(tc.wantMessage, "declaredFeatures") {
				controlplane.NeedsNewest(t)
			}
			w := write{"PATCH", "/api/v1/nodes/a/status", strategicPatch, with(tc.patch, ownStatus)}
			assertAllowed(t, f.admin.CoreV1().RESTClient(), w) // the write is otherwise valid
			for _, user := range []string{boundToA, podOnA} {
				assertRejected(t, f.agents[user], w, "changed "+tc.wantMessage)
			}
			assertAllowed(t, f.agents[boundToA], write{"PATCH", w.path, w.contentType, ownStatus})
		})
	}
	t.Run("the spec cannot be changed", func(t *testing.T) {
		// The API server ignores the spec in a status update.
		w := write{"PATCH", "/api/v1/nodes/a/status", strategicPatch, object{"spec": object{"unschedulable": true, "taints": []any{object{"key": "k", "effect": "NoExecute"}}}}}
		response, err := f.agents[boundToA].Patch(strategicPatch).RequestURI(w.path).Body(encode(t, w.body)).Do(t.Context()).Raw()
		if err != nil {
			assertRejected(t, f.agents[boundToA], w, "changed: spec")
		} else if strings.Contains(string(response), "unschedulable") {
			t.Errorf("the spec was changed: %s", response)
		}
		node, err := f.admin.CoreV1().Nodes().Get(t.Context(), "a", metav1.GetOptions{})
		must.NoError(t, err)
		if node.Spec.Unschedulable {
			t.Error("the node is unschedulable")
		}
	})
}

func testConditions(t *testing.T, f *fixture) {
	const foreign = "example.com/Foreign"
	for _, tc := range []struct {
		name        string
		patch       any
		kind        string
		wantMessage string // empty if the write is allowed
	}{
		{"change an own condition", object{"status": object{"conditions": []any{object{"type": "fettle.dev/StorageReady", "status": "False", "reason": "ReadOnly"}}}}, strategicPatch, ""},
		{"add an own condition", object{"status": object{"conditions": []any{object{"type": "fettle.dev/ExtraReady", "status": "Unknown"}}}}, strategicPatch, ""},
		{"remove an own condition", object{"status": object{"conditions": []any{object{"type": "fettle.dev/StorageReady", "$patch": "delete"}}}}, strategicPatch, ""},
		{"add a foreign condition", object{"status": object{"conditions": []any{object{"type": "example.com/More", "status": "True"}}}}, strategicPatch, "changed: example.com/More"},
		{"add a condition with a similar prefix", object{"status": object{"conditions": []any{object{"type": "xfettle.dev/Healthy", "status": "True"}}}}, strategicPatch, "changed: xfettle.dev/Healthy"},
		{"set Ready to False", object{"status": object{"conditions": []any{object{"type": "Ready", "status": "False"}}}}, strategicPatch, "changed: Ready"},
		{"touch the kubelet's heartbeat", object{"status": object{"conditions": []any{object{"type": "Ready", "lastHeartbeatTime": "2030-01-01T00:00:00Z"}}}}, strategicPatch, "changed: Ready"},
		{"change the message of a foreign condition", object{"status": object{"conditions": []any{object{"type": foreign, "message": "hm"}}}}, strategicPatch, "changed: " + foreign},
		{"remove a foreign condition", object{"status": object{"conditions": []any{object{"type": foreign, "$patch": "delete"}}}}, strategicPatch, "changed: " + foreign},
		{"replace all with an own condition", object{"status": object{"conditions": []any{ownCondition}}}, mergePatch, "changed: Ready, " + foreign},
		{"remove all", object{"status": object{"conditions": nil}}, mergePatch, "changed: Ready, " + foreign},
		{"duplicate a foreign condition", []any{object{"op": "copy", "from": "/status/conditions/0", "path": "/status/conditions/-"}}, jsonPatch, "no other conditions"},
		{"rename a foreign condition to an own type", []any{object{"op": "replace", "path": "/status/conditions/1/type", "value": "fettle.dev/Mine"}}, jsonPatch, "changed: " + foreign},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := write{"PATCH", "/api/v1/nodes/a/status", tc.kind, tc.patch}
			assertAllowed(t, f.admin.CoreV1().RESTClient(), w)
			for _, user := range []string{boundToA, podOnA} {
				if tc.wantMessage == "" {
					assertAllowed(t, f.agents[user], w)
				} else {
					assertRejected(t, f.agents[user], w, tc.wantMessage)
				}
			}
		})
	}
}

// testWorkloads checks that an agent cannot change the workloads of its Host, and that another client's entries do not block it.
func testWorkloads(t *testing.T, f *fixture) {
	const path = "/apis/fettle.dev/v1alpha1/hosts/a/status"
	names := func(workloads ...string) write {
		list := []any{}
		for _, name := range workloads {
			list = append(list, object{
				"workload": object{"namespace": "team", "kind": "Job", "name": name}, "check": "gpu-xid", "reason": "XidFatal", "start": "2027-01-01T00:00:00Z",
			})
		}
		return write{"PATCH", path, mergePatch, object{"status": object{"workloads": list}}}
	}
	rejects := func(writes ...write) {
		t.Helper()
		for _, user := range []string{boundToA, podOnA} {
			for _, w := range writes {
				assertRejected(t, f.agents[user], w, "status.workloads")
			}
			assertAllowed(t, f.agents[user], f.ownWrites("a")["apply its host's status"])
		}
	}
	rejects(names("innocent"))

	_, err := f.Kubectl(t.Context(), "patch", "hosts.fettle.dev/a", "--subresource=status", "--type=merge",
		`--patch={"status":{"workloads":[{"workload":{"namespace":"team","kind":"Job","name":"train"},"check":"gpu-xid","reason":"XidFatal","start":"2027-01-01T00:00:00Z"}]}}`)
	must.NoError(t, err)
	rejects(names("innocent"), names("train", "innocent"), names(), write{"PATCH", path, mergePatch, object{"status": nil}})
	assertAllowed(t, f.agents[boundToA], names("train"))
}

// testConditionTypes checks which condition types an agent may list in its Host. The controller sets these to Unknown
// when the agent is silent.
func testConditionTypes(t *testing.T, f *fixture) {
	lists := func(types ...any) write {
		return write{"PATCH", "/apis/fettle.dev/v1alpha1/hosts/a/status", mergePatch, object{"status": object{"conditionTypes": types}}}
	}
	for _, tc := range []struct {
		name        string
		types       []any
		wantMessage string // empty if the write is allowed
	}{
		{"none", []any{}, ""},
		{"own", []any{"fettle.dev/Healthy", "fettle.dev/Mine"}, ""},
		{"foreign", []any{"npd.example.com/KernelOK"}, "listed: npd.example.com/KernelOK"},
		{"a foreign type among own types", []any{"fettle.dev/Healthy", "example.com/Foreign", "fettle.dev/Mine"}, "listed: example.com/Foreign"},
		{"a type with a similar prefix", []any{"xfettle.dev/Healthy"}, "listed: xfettle.dev/Healthy"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			assertAllowed(t, f.admin.CoreV1().RESTClient(), lists(tc.types...))
			for _, user := range []string{boundToA, podOnA} {
				if tc.wantMessage == "" {
					assertAllowed(t, f.agents[user], lists(tc.types...))
				} else {
					assertRejected(t, f.agents[user], lists(tc.types...), tc.wantMessage)
				}
			}
		})
	}
	t.Run("the two policies have the same prefixes", func(t *testing.T) {
		prefixes := func(policy string) string {
			p, err := f.admin.AdmissionregistrationV1().ValidatingAdmissionPolicies().Get(t.Context(), policy, metav1.GetOptions{})
			must.NoError(t, err)
			for _, v := range p.Spec.Variables {
				if v.Name == "prefixes" {
					return v.Expression
				}
			}
			return policy + " has no prefixes"
		}
		if nodes, hosts := prefixes("nodeagent-nodes.fettle.dev"), prefixes("nodeagent-hosts.fettle.dev"); nodes != hosts {
			t.Errorf("%s for nodes, %s for hosts", nodes, hosts)
		}
	})
}

// testHostWorkSpec checks that an agent can change neither the spec of its HostWork nor the status of another node's
// HostWork.
func testHostWorkSpec(t *testing.T, f *fixture) {
	spec := object{"work": []any{object{"nodeWright": "evil", "uid": "u", "generation": 1, "revision": "r", "admission": object{"id": "x", "drained": true, "notAfter": "2030-01-01T00:00:00Z"}}}}
	both := object{"spec": spec, "status": object{"bootID": "b"}}
	for _, user := range []string{boundToA, podOnA} {
		for name, path := range map[string]string{"through the status": "/status", "directly": ""} {
			t.Run(name+" by "+user, func(t *testing.T) {
				w := write{"PATCH", "/apis/fettle.dev/v1alpha1/hostworks/a" + path, mergePatch, both}
				assertAllowed(t, f.admin.CoreV1().RESTClient(), w)
				response, err := f.agents[user].Patch(mergePatch).RequestURI(w.path).Body(encode(t, both)).Do(t.Context()).Raw()
				if path == "" && !apierrors.IsForbidden(err) || path != "" && (err != nil || strings.Contains(string(response), "evil")) {
					t.Errorf("%v: %s", err, response)
				}
			})
		}
		t.Run("another node's spec and status by "+user, func(t *testing.T) {
			assertRejected(t, f.agents[user], write{"PATCH", "/apis/fettle.dev/v1alpha1/hostworks/b/status", mergePatch, both}, "the agent of node a may not write to hostwork b")
		})
	}
}

// testSilences checks that an agent cannot silence a fault of its own node, or write the rest of its Host's spec.
func testSilences(t *testing.T, f *fixture) {
	const api = "/apis/fettle.dev/v1alpha1/"
	fault := object{"reason": "FanFailed", "expires": "2099-01-01T00:00:00Z"}
	host := object{"spec": object{"silences": []any{fault}, "labelsVersion": "4711"}}
	signal := object{"spec": object{"labelsVersion": "4711"}}
	silence := object{
		"apiVersion": "fettle.dev/v1alpha1", "kind": "Silence", "metadata": object{"name": "fan"},
		"spec": with(object{"nodeName": "a", "author": "ann", "comment": "the slot is empty"}, fault),
	}
	for _, user := range []string{boundToA, podOnA} {
		for _, w := range []write{{"POST", api + "silences", "application/json", silence}, {"PATCH", api + "hosts/a", mergePatch, host}, {"PATCH", api + "hosts/a", mergePatch, signal}} {
			assertAllowed(t, f.admin.CoreV1().RESTClient(), w)
			if err := do(t.Context(), f.agents[user], w); !apierrors.IsForbidden(err) {
				t.Errorf("%s %s by %s: got %v, want Forbidden", w.verb, w.path, user, err)
			}
		}
		response, err := f.agents[user].Patch(mergePatch).RequestURI(api + "hosts/a/status").Body(encode(t, host)).Do(t.Context()).Raw()
		if err != nil || strings.Contains(string(response), "FanFailed") || strings.Contains(string(response), "labelsVersion") {
			t.Errorf("through the status by %s: %v: %s", user, err, response)
		}
	}
}

// testLargeNode checks that a Node as large as kubelets report stays within the cost limit of the expressions.
func testLargeNode(t *testing.T, f *fixture) {
	node, err := f.admin.CoreV1().Nodes().Get(t.Context(), "b", metav1.GetOptions{})
	must.NoError(t, err)
	large := object{"metadata": object{"labels": object{}, "annotations": object{"long": strings.Repeat("x", 200<<10)}}, "status": object{}}
	for i := range 200 {
		large["metadata"].(object)["labels"].(object)[fmt.Sprintf("example.com/label-%d", i)] = strings.Repeat("v", 60)
	}
	var images, conditions, attached []any
	for i := range 100 { // kubelets report 50
		name := fmt.Sprintf("registry.example.com/some/where/image-%d", i)
		images = append(images, object{"sizeBytes": i, "names": []any{name + "@sha256:" + strings.Repeat("a", 64), name + ":v1", name + ":v2", name + ":latest"}})
		attached = append(attached, object{"name": "kubernetes.io/csi/driver^" + name, "devicePath": "/dev/" + name})
	}
	for i := range 40 {
		conditions = append(conditions, object{"type": fmt.Sprintf("example.com/Condition%d", i), "status": "True", "message": strings.Repeat("m", 500)})
	}
	large["status"] = object{"images": images, "conditions": conditions, "volumesAttached": attached}
	_, err = f.admin.CoreV1().Nodes().Patch(t.Context(), node.Name, strategicPatch, encode(t, large), metav1.PatchOptions{}, "status")
	must.NoError(t, err)
	assertAllowed(t, f.agents[boundToB], f.ownWrites("b")["apply its conditions"])
	assertRejected(t, f.agents[boundToB], write{"PATCH", "/api/v1/nodes/b/status", strategicPatch, object{"status": object{"phase": "Running"}}}, "in status: phase")
}

func testLeases(t *testing.T, f *fixture) {
	leasesOf := f.admin.CoordinationV1().Leases("fettle-node-lease")
	versions := map[string]string{}
	for _, name := range []string{"a", "b"} {
		lease, err := leasesOf.Create(t.Context(), &coordinationv1.Lease{Name: name}, metav1.CreateOptions{})
		must.NoError(t, err)
		versions[name] = lease.ResourceVersion
	}
	body := object{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": object{}, "spec": object{"holderIdentity": "me"}}
	f.grantPatchOfLeases(t)
	for _, verb := range []struct{ name, verb, contentType string }{
		{"patch", "PATCH", mergePatch}, {"apply", "PATCH", applyPatch}, {"update", "PUT", "application/json"}, {"delete", "DELETE", ""},
	} {
		for _, name := range []string{"a", "b"} {
			t.Run(verb.name+" "+name, func(t *testing.T) {
				w := write{verb.verb, leases + "/" + name, verb.contentType, with(object{"metadata": object{"name": name}}, body)}
				if verb.verb == "PUT" {
					w.body = with(object{"metadata": object{"resourceVersion": versions[name]}}, w.body.(object))
				}
				if verb.contentType == applyPatch {
					w.path += "?fieldManager=x&force=true"
				}
				for _, user := range []string{boundToA, podOnA} {
					if name == "a" {
						assertAllowed(t, f.agents[user], w)
					} else {
						assertRejected(t, f.agents[user], w, "the agent of node a may not write lease fettle-node-lease/b")
					}
				}
			})
		}
	}
	for _, tc := range []struct {
		name        string
		more        object
		wantMessage string // empty if the write is allowed
	}{
		{"all fields that an agent sets", object{
			"metadata": object{"annotations": object{"fettle.dev/heartbeat-interval": "10s"}, "ownerReferences": []any{object{"apiVersion": "v1", "kind": "Node", "name": "a", "uid": "u"}}},
			"spec":     object{"holderIdentity": strings.Repeat("h", 512), "leaseDurationSeconds": 3600, "renewTime": "2026-01-02T03:04:05.000000Z", "leaseTransitions": 1},
		}, ""},
		{"a holder that is too long", object{"spec": object{"holderIdentity": strings.Repeat("h", 513)}}, "at most 512 characters"},
		{"a duration that is too long", object{"spec": object{"leaseDurationSeconds": 3601}}, "at most 3600"},
		{"an interval annotation that is too long", object{"metadata": object{"annotations": object{"fettle.dev/heartbeat-interval": strings.Repeat("0", 65)}}}, "can only set the annotation"},
		{"another annotation", object{"metadata": object{"annotations": object{"more": "x"}}}, "can only set the annotation"},
		{"a label", object{"metadata": object{"labels": object{"more": "x"}}}, "cannot set labels"},
		{"a finalizer", object{"metadata": object{"finalizers": []any{"example.com/stay"}}}, "its own Node as the owner"},
		{"another owner", object{"metadata": object{"ownerReferences": []any{object{"apiVersion": "v1", "kind": "Node", "name": "b", "uid": "u"}}}}, "its own Node as the owner"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := write{"PATCH", leases + "/a", mergePatch, with(tc.more, body)}
			if tc.wantMessage == "" {
				assertAllowed(t, f.agents[boundToA], w)
				return
			}
			assertAllowed(t, f.admin.CoreV1().RESTClient(), w) // the write is otherwise valid
			assertRejected(t, f.agents[boundToA], w, tc.wantMessage)
		})
	}
	t.Run("labels and annotations of other clients may remain", func(t *testing.T) {
		metadata := object{"metadata": object{"labels": object{"zone": "z"}, "annotations": object{"note": "n"}}}
		_, err := leasesOf.Patch(t.Context(), "a", types.MergePatchType, encode(t, metadata), metav1.PatchOptions{})
		must.NoError(t, err)
		assertAllowed(t, f.agents[boundToA], write{"PATCH", leases + "/a", mergePatch, with(metadata, body)})
	})
	t.Run("a generated name", func(t *testing.T) {
		w := write{"POST", leases, "application/json", with(object{"metadata": object{"generateName": "a"}}, body)}
		assertRejected(t, f.agents[boundToA], w, "may not write lease fettle-node-lease/a")
	})
}

// grantPatchOfLeases grants more than the manifests do. The policies must also work if another role grants wider
// permissions, and a request that RBAC denies never reaches them.
func (f *fixture) grantPatchOfLeases(t *testing.T) {
	t.Helper()
	const name, namespace = "wider", "fettle-node-lease"
	rbac := f.admin.RbacV1()
	_, err := rbac.Roles(namespace).Create(t.Context(), &rbacv1.Role{
		Name:  name,
		Rules: []rbacv1.PolicyRule{{APIGroups: []string{"coordination.k8s.io"}, Resources: []string{"leases"}, Verbs: []string{"patch"}}},
	}, metav1.CreateOptions{})
	must.NoError(t, err)
	_, err = rbac.RoleBindings(namespace).Create(t.Context(), &rbacv1.RoleBinding{
		Name:     name,
		RoleRef:  rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: name},
		Subjects: []rbacv1.Subject{{Kind: rbacv1.ServiceAccountKind, Namespace: "fettle-system", Name: "nodeagent"}},
	}, metav1.CreateOptions{})
	must.NoError(t, err)
	await.Within(2*time.Minute).For(t, "the expected response", func(context.Context) error { // the API server reads RBAC rules from a cache
		return do(t.Context(), f.agents[boundToA], write{"PATCH", leases + "/a", mergePatch, object{}})
	})
}

func testEvents(t *testing.T, f *fixture) {
	own := func(change object) write { return write{"POST", events, "application/json", with(change, event("a"))} }
	agent := f.agents[boundToA]
	assertAllowed(t, agent, own(object{"regarding": object{"kind": "Host", "apiVersion": "fettle.dev/v1alpha1"}}))
	assertRejected(t, agent, own(object{"regarding": object{"kind": "Pod"}}), "may not write events about Pod a")
	assertRejected(t, agent, own(object{"regarding": object{"name": "b"}}), "may not write events about Node b")
	assertRejected(t, agent, own(object{"regarding": object{"name": ""}}), "may not write events about Node")

	// An agent cannot update an event about another node.
	_, err := f.Kubectl(t.Context(), "create", "--filename="+file(t, string(encode(t, event("b")))))
	must.NoError(t, err)
	change := object{"series": object{"count": 2, "lastObservedTime": "2026-01-02T03:05:05.000000Z"}}
	assertRejected(t, agent, write{"PATCH", events + "/b.1", mergePatch, change}, "may not write events about Node b")
	assertAllowed(t, f.agents[boundToB], write{"PATCH", events + "/b.1", mergePatch, change})
}

func testTokens(t *testing.T, f *fixture) {
	pod := f.makePod(t, "b")
	for _, tc := range []struct {
		name, serviceAccount string
		spec                 object // overrides fields of a valid request
		wantMessage          string // empty if the write is allowed
	}{
		{"valid", "nodeagent", object{}, ""},
		{"for 30 days", "nodeagent", object{"expirationSeconds": 2592000}, ""},
		{"for longer", "nodeagent", object{"expirationSeconds": 2592001}, "lifetime of at most 2592000 seconds"},
		{"bound to nothing", "nodeagent", object{"boundObjectRef": nil}, "requested: none"},
		{"bound to another node", "nodeagent", object{"boundObjectRef": object{"name": "b", "uid": f.nodes["b"].UID}}, "requested: Node b"},
		{"bound to a pod", "nodeagent", object{"boundObjectRef": object{"kind": "Pod", "name": pod.Name, "uid": pod.UID}}, "requested: Pod nodeagent-b"},
		{"bound to the node without its UID", "nodeagent", object{"boundObjectRef": object{"uid": nil}}, "requested: Node a"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := write{"POST", "/api/v1/namespaces/fettle-system/serviceaccounts/" + tc.serviceAccount + "/token", "application/json", with(object{"spec": tc.spec}, f.tokenRequest("a"))}
			if tc.wantMessage == "" {
				assertAllowed(t, f.agents[boundToA], w)
			} else {
				assertRejected(t, f.agents[boundToA], w, tc.wantMessage)
			}
		})
	}
	t.Run("for another ServiceAccount, even if RBAC allows it", func(t *testing.T) {
		grant := `{"apiVersion":"rbac.authorization.k8s.io/v1","kind":"ClusterRoleBinding","metadata":{"name":"too-much"},` +
			`"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"ClusterRole","name":"cluster-admin"},` +
			`"subjects":[{"kind":"ServiceAccount","name":"nodeagent","namespace":"fettle-system"}]}`
		_, err := f.Kubectl(t.Context(), "create", "--filename="+file(t, grant))
		must.NoError(t, err)
		w := write{"POST", "/api/v1/namespaces/fettle-system/serviceaccounts/controller/token", "application/json", f.tokenRequest("a")}
		await.Within(2*time.Minute).For(t, "the expected response", func(context.Context) error {
			if err := do(t.Context(), f.agents[boundToA], w); err == nil || !strings.Contains(err.Error(), "may not get tokens of ServiceAccount fettle-system/controller") {
				return fmt.Errorf("got %w", err)
			}
			return nil
		})
		_, err = f.Kubectl(t.Context(), "delete", "clusterrolebinding", "too-much")
		must.NoError(t, err)
	})
}

// testOthers checks that the policies do not affect users other than agents.
func testOthers(t *testing.T, f *fixture) {
	conditions := object{"status": object{"conditions": []any{object{"type": "fettle.dev/Healthy", "status": "Unknown", "reason": "AgentSilent"}}}}
	status := func(patch object) write { return write{"PATCH", "/api/v1/nodes/a/status", strategicPatch, patch} }
	kubelet, controller := f.asKubelet(t, "a"), f.as(t, "controller", nil)
	assertAllowed(t, kubelet, status(object{"status": object{"addresses": []any{object{"type": "InternalIP", "address": "10.0.0.9"}}, "phase": "Running"}}))
	assertAllowed(t, controller, status(conditions))
	assertAllowed(t, controller, write{"PATCH", "/apis/fettle.dev/v1alpha1/hosts/a/status", mergePatch, object{"status": object{"conditionTypes": []any{"fettle.dev/X"}}}})
	for what, w := range f.ownWrites("a") {
		if what != "create its lease" { // it already exists
			assertAllowed(t, f.admin.CoreV1().RESTClient(), w)
		}
	}
}

// testTypes checks the result of kube-controller-manager's type check of every policy.
func testTypes(t *testing.T, f *fixture) {
	var policies *admissionregistrationv1.ValidatingAdmissionPolicyList
	await.Within(2*time.Minute).For(t, "the expected response", func(context.Context) (err error) {
		policies, err = f.admin.AdmissionregistrationV1().ValidatingAdmissionPolicies().List(t.Context(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/part-of=fettle"})
		if err != nil {
			return err
		}
		for _, p := range policies.Items {
			if p.Status.ObservedGeneration != p.Generation || p.Status.TypeChecking == nil {
				return fmt.Errorf("policy %s is not type-checked yet", p.Name)
			}
		}
		return nil
	})
	if len(policies.Items) != 6 {
		t.Errorf("%d policies, want 6", len(policies.Items))
	}
	for _, p := range policies.Items {
		for _, w := range p.Status.TypeChecking.ExpressionWarnings {
			t.Errorf("%s: %s: %s", p.Name, w.FieldRef, w.Warning)
		}
		if *p.Spec.FailurePolicy != admissionregistrationv1.Fail {
			t.Errorf("%s fails open", p.Name)
		}
	}
}
