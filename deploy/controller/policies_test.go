package controller

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/nodewrights/takeover"
	"github.com/fettle-dev/fettle/internal/decide/capacity"
	"github.com/fettle-dev/fettle/internal/decide/nodemeta"
	"github.com/fettle-dev/fettle/internal/decide/racks"
	"github.com/fettle-dev/fettle/internal/decide/taints"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	ruleUID = "aaaaaaaa-0000-4000-8000-000000000001"
	marker  = readinessv1alpha1.BootstrapMarkerPrefix + ruleUID
	claim   = `[{"key":"quarantine.example.com/breach","effect":"NoSchedule","rules":["` + ruleUID + `"]}]`
)

// The users that write in these tests. Besides kubelet and master, all of them have RBAC permission to patch and update
// nodes.
const (
	kubelet      = "system:node:n1"
	master       = "administrator in system:masters"
	controller   = "system:serviceaccount:fettle-system:controller"
	editor       = "editor of nodes"
	recorder     = "editor of nodes and noderecords"
	clusterAdmin = "user with the role cluster-admin"
)

// cluster is a control plane with the manifests applied and a node that has the controller's annotations.
type cluster struct {
	*controlplane.ControlPlane
	node    *corev1.Node
	clients map[string]*kubernetes.Clientset
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{
		ControlPlane: controlplane.ForTest(t, controlplane.Options{
			ControllerManager:          true, // type-checks the expressions; its node controllers would interfere
			ExtraControllerManagerArgs: []string{"--controllers=*,-node-lifecycle-controller,-taint-eviction-controller,-node-ipam-controller"},
		}),
		clients: map[string]*kubernetes.Clientset{},
	}
	must.NoError(t, c.Apply(t.Context(), "../crds", "00-namespaces.yaml", "10-rights.yaml", "16-policies.yaml"))
	for user, groups := range map[string][]string{
		kubelet: {controlplane.NodesGroup, "system:authenticated"}, master: nil, controller: nil, editor: nil, recorder: nil, clusterAdmin: nil,
	} {
		config := rest.CopyConfig(c.Config())
		if user != master {
			config.Impersonate = rest.ImpersonationConfig{UserName: user, Groups: groups}
		}
		clients, err := kubernetes.NewForConfig(config)
		must.NoError(t, err)
		c.clients[user] = clients
	}
	for _, args := range [][]string{
		{"clusterrole", "nodes", "--verb=create,get,update,patch", "--resource=nodes,nodes/status"},
		{"clusterrolebinding", "nodes", "--clusterrole=nodes", "--user=" + editor, "--user=" + recorder},
		{"clusterrole", "noderecords", "--verb=update", "--resource=hosts.fettle.dev"},
		{"clusterrolebinding", "noderecords", "--clusterrole=noderecords", "--user=" + recorder},
		{"clusterrolebinding", "all", "--clusterrole=cluster-admin", "--user=" + clusterAdmin},
	} {
		_, err := c.Kubectl(t.Context(), append([]string{"create"}, args...)...)
		must.NoError(t, err)
	}
	// kubectl create rejects a resource that exists only in RBAC.
	_, err := c.Kubectl(t.Context(), "patch", "clusterrole", "noderecords", "--type=json", `--patch=[{"op":"replace","path":"/rules/0/resources","value":["noderecords"]}]`)
	must.NoError(t, err)
	c.node, err = c.clients[master].CoreV1().Nodes().Create(t.Context(), &corev1.Node{Name: "n1", Annotations: map[string]string{
		"example.com/note": "n", taints.RecordAnnotation: `[{"key":"r.example.com/x","effect":"NoSchedule","rules":["` + ruleUID + `"]}]`,
		taints.EvaluatedByAnnotation: `["` + ruleUID + `"]`, marker: "{}",
	}}, metav1.CreateOptions{})
	must.NoError(t, err)
	await.That(t, "the policy is enforced", func() bool { return c.patch(t, kubelet, annotate(taints.RecordAnnotation, claim)) != nil })
	await.That(t, "the RBAC permissions are active", func() bool { return c.patch(t, recorder, annotate(taints.RecordAnnotation, claim)) == nil })
	return c
}

// patch sends a merge patch to node n1 or one of its subresources. All writes here are dry runs, so they do not affect
// each other.
func (c *cluster) patch(t *testing.T, by string, body any, subresources ...string) error {
	t.Helper()
	encoded, err := json.Marshal(body)
	must.NoError(t, err)
	_, err = c.clients[by].CoreV1().Nodes().Patch(t.Context(), c.node.Name, types.MergePatchType, encoded, metav1.PatchOptions{DryRun: []string{metav1.DryRunAll}}, subresources...)
	return err
}

func (c *cluster) create(t *testing.T, by string, node *corev1.Node) (*corev1.Node, error) {
	t.Helper()
	return c.clients[by].CoreV1().Nodes().Create(t.Context(), node, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
}

type object = map[string]any

// annotate returns a patch that sets an annotation, or removes it if value is nil.
func annotate(key string, value any) object {
	return object{"metadata": object{"annotations": object{key: value}}}
}

// assertRejected checks that the policy rejected a write and named the annotations.
func assertRejected(t *testing.T, err error, names ...string) {
	t.Helper()
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "ValidatingAdmissionPolicy 'noderecords.fettle.dev'") {
		t.Errorf("got %v, want the policy to reject the write", err)
		return
	}
	for _, name := range names {
		if !strings.Contains(err.Error(), name) {
			t.Errorf("%v does not name %s", err, name)
		}
	}
}

func TestNodeRecords(t *testing.T) {
	c := newCluster(t)
	t.Run("only authorized users can change the annotations", func(t *testing.T) { testChanges(t, c) })
	t.Run("other changes are allowed", func(t *testing.T) { testOtherChanges(t, c) })
	t.Run("node creation", func(t *testing.T) { testNodeCreation(t, c) })
	t.Run("new nodes are tainted at admission", func(t *testing.T) { testNewNodes(t, c) })
	t.Run("the expressions pass type checking", func(t *testing.T) { testTypes(t, c) })
}

// TestForeignLeases checks that permission to write Leases in a namespace is not enough to impersonate a controller
// that Fettle yields to.
func TestForeignLeases(t *testing.T) {
	const tenant, readinessLease = "tenant", "ba65f13e.readiness.node.x-k8s.io"
	c := newCluster(t)
	for _, args := range [][]string{
		{"role", "leases", "--verb=create,update", "--resource=leases"},
		{"rolebinding", "leases", "--role=leases", "--user=" + tenant, "--user=" + editor},
	} {
		_, err := c.Kubectl(t.Context(), append([]string{"create"}, args...)...)
		must.NoError(t, err)
	}
	config := rest.CopyConfig(c.Config())
	config.Impersonate.UserName = tenant
	clients, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	tenants, editors := clients.CoordinationV1().Leases("default"), c.clients[editor].CoordinationV1().Leases("default")
	create := func(name string) error {
		_, err := tenants.Create(t.Context(), &coordinationv1.Lease{Name: name}, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
		return err
	}
	byPolicy := func(err error) bool {
		return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "ValidatingAdmissionPolicy 'foreign-leases.fettle.dev'")
	}
	await.That(t, "the tenant can create other Leases", func() bool { return create("own") == nil })
	for _, name := range []string{readinessLease, takeover.LeaseName} {
		await.That(t, "the tenant cannot create "+name, func() bool { return byPolicy(create(name)) })
		lease, err := editors.Create(t.Context(), &coordinationv1.Lease{Name: name}, metav1.CreateOptions{})
		must.NoError(t, err)
		lease.Spec.HolderIdentity = new("pod-1")
		if _, err := tenants.Update(t.Context(), lease, metav1.UpdateOptions{}); !byPolicy(err) {
			t.Errorf("the tenant's renewal of %s: got %v, want the policy to reject it", name, err)
		}
		_, err = editors.Update(t.Context(), lease, metav1.UpdateOptions{})
		must.NoError(t, err)
	}
}

func testChanges(t *testing.T, c *cluster) {
	for _, tc := range []struct {
		name  string
		patch object
		names []string
	}{
		{"claim a taint", annotate(taints.RecordAnnotation, claim), []string{taints.RecordAnnotation}},
		{"drop the record", annotate(taints.RecordAnnotation, nil), []string{taints.RecordAnnotation}},
		{"empty the record", annotate(taints.RecordAnnotation, ""), []string{taints.RecordAnnotation}},
		{"change the list of evaluated rules", annotate(taints.EvaluatedByAnnotation, "[]"), []string{taints.EvaluatedByAnnotation}},
		{"write the outages", annotate(capacity.LogAnnotation, "{}"), []string{capacity.LogAnnotation}},
		{"claim the slot of a fault", annotate(taints.TaintedForAnnotation, "{}"), []string{taints.TaintedForAnnotation}},
		{"remove the list of evaluated rules", annotate(taints.EvaluatedByAnnotation, nil), []string{taints.EvaluatedByAnnotation}},
		{"claim a cordon", annotate(nodemeta.CordonRecord, "true"), []string{nodemeta.CordonRecord}},
		{"name a Maintenance", annotate(fettlev1alpha1.MaintenanceAnnotation, "m"), []string{fettlev1alpha1.MaintenanceAnnotation}},
		{"have an annotation restored", annotate(nodemeta.OptOutAnnotationRecord, `{"a":{"set":"","was":"b"}}`), []string{nodemeta.OptOutAnnotationRecord}},
		{"lower the health gate", annotate(nodemeta.BaselineAnnotation, "{}"), []string{nodemeta.BaselineAnnotation}},
		{"forge a request to the provider", annotate(nodemeta.ProviderRecord, `{"label":"a","was":"b","open":true}`), []string{nodemeta.ProviderRecord}},
		{"join a rack", annotate(racks.Annotation, "rack=a"), []string{racks.Annotation}},
		{"claim a cordon for a rack", annotate(racks.CordonAnnotation, racks.InProgress), []string{racks.CordonAnnotation}},
		{"have a label restored", annotate(nodemeta.OptOutRecord, `{"a":{"set":"","was":"b"}}`), []string{nodemeta.OptOutRecord}},
		{"set the mirror record", annotate(nodemeta.MirrorRecord, "{}"), []string{nodemeta.MirrorRecord}},
		{"mark the node as seen", annotate(nodemeta.SeenAnnotation, "true"), []string{nodemeta.SeenAnnotation}},
		{"pass a rule", annotate(readinessv1alpha1.BootstrapMarkerPrefix+"bbbbbbbb-0000-4000-8000-000000000002", "{}"), []string{"bbbbbbbb-0000-4000-8000-000000000002"}},
		{"pass a rule by its name", annotate(readinessv1alpha1.BootstrapMarkerPrefix+"network", "true"), []string{readinessv1alpha1.BootstrapMarkerPrefix + "network"}},
		{"pass a rule in another boot", annotate(marker, `{"boot-id":"2"}`), []string{marker}},
		{"remove the marker of a passed rule", annotate(marker, nil), []string{marker}},
		{"drop all annotations", object{"metadata": object{"annotations": nil}}, []string{taints.RecordAnnotation, taints.EvaluatedByAnnotation, marker}},
	} {
		for _, subresources := range [][]string{nil, {"status"}} {
			t.Run(tc.name+" "+strings.Join(subresources, ""), func(t *testing.T) {
				for _, user := range []string{kubelet, editor} {
					assertRejected(t, c.patch(t, user, tc.patch, subresources...), tc.names...)
				}
				for _, user := range []string{master, controller, recorder, clusterAdmin} {
					if err := c.patch(t, user, tc.patch, subresources...); err != nil {
						t.Errorf("by %s: %v", user, err)
					}
				}
			})
		}
	}
	t.Run("by an update", func(t *testing.T) {
		update := func(value string) error {
			node := c.node.DeepCopy()
			node.ResourceVersion = ""
			node.Annotations[taints.RecordAnnotation] = value
			_, err := c.clients[kubelet].CoreV1().Nodes().Update(t.Context(), node, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
			return err
		}
		assertRejected(t, update(claim), taints.RecordAnnotation)
		if err := update(c.node.Annotations[taints.RecordAnnotation]); err != nil {
			t.Errorf("an update that changes no annotation: %v", err)
		}
	})
}

func testOtherChanges(t *testing.T, c *cluster) {
	for name, patch := range map[string]object{
		"another annotation":                annotate("volumes.kubernetes.io/controller-managed-attach-detach", "true"),
		"remove another annotation":         annotate("example.com/note", nil),
		"an annotation with a similar name": annotate("fettle.dev/taints-of-mine", claim),
		"an upstream annotation":            annotate("readiness.k8s.io/other", "x"),
		"a label":                           {"metadata": object{"labels": object{"example.com/a": "b"}}},
		"the same record":                   annotate(taints.RecordAnnotation, c.node.Annotations[taints.RecordAnnotation]),
	} {
		for _, user := range []string{kubelet, editor, controller} {
			if err := c.patch(t, user, patch); err != nil {
				t.Errorf("%s by %s: %v", name, user, err)
			}
		}
	}
	if err := c.patch(t, kubelet, object{"status": object{"phase": "Running"}}, "status"); err != nil {
		t.Errorf("status by the kubelet: %v", err)
	}
	t.Run("a large node", func(t *testing.T) { // expressions have a cost limit
		large := object{"example.com/long": strings.Repeat("x", 100<<10), taints.RecordAnnotation: strings.Repeat("y", 100<<10)}
		for i := range 500 {
			large[fmt.Sprintf("example.com/a-%d", i)] = strings.Repeat("v", 60)
		}
		if err := c.patch(t, controller, object{"metadata": object{"annotations": large}}); err != nil {
			t.Error(err)
		}
		assertRejected(t, c.patch(t, kubelet, object{"metadata": object{"annotations": large}}), taints.RecordAnnotation)
	})
}

// testNodeCreation checks that a kubelet can create its node with a record of the node's initial taints. The policy
// cannot distinguish that from a record that was added at admission.
func testNodeCreation(t *testing.T, c *cluster) {
	const first, second = `{"key":"r.example.com/x","effect":"NoSchedule","rules":["` + ruleUID + `"]}`, `{"key":"r.example.com/y","effect":"NoExecute","rules":["` + ruleUID + `","bbbbbbbb-0000-4000-8000-000000000002"]}`
	initialTaints := []corev1.Taint{{Key: "r.example.com/x", Value: "v", Effect: "NoSchedule"}, {Key: "r.example.com/y", Effect: "NoExecute"}}
	record := func(value string) map[string]string { return map[string]string{taints.RecordAnnotation: value} }
	for _, tc := range []struct {
		name        string
		annotations map[string]string
		allowed     bool
	}{
		{"no record", map[string]string{"example.com/a": "b"}, true},
		{"one of the node's taints", record("[" + first + "]"), true},
		{"all of the node's taints", record("[" + first + "," + second + "]"), true},
		{"a taint that the node lacks", record(claim), false},
		{"one of the node's taints and one that it lacks", record("[" + first + "," + claim[1:]), false},
		{"the key of a taint with a different effect", record(strings.Replace("["+first+"]", "NoSchedule", "NoExecute", 1)), false},
		{"the same key twice in an entry", record(strings.Replace("["+first+"]", `"rules"`, `"key":"quarantine.example.com/breach","rules"`, 1)), false},
		{"an extra field in an entry", record(strings.Replace("["+first+"]", `"]}`, `"],"key":"quarantine.example.com/breach"}`, 1)), false},
		{"an invalid rule UID", record(strings.Replace("["+first+"]", ruleUID, "x", 1)), false},
		{"a record that is not a list", record("{}"), false},
		{"an empty record", record("[]"), false},
		{"a list of evaluated rules", map[string]string{taints.EvaluatedByAnnotation: `["` + ruleUID + `"]`}, false},
		{"passed", map[string]string{marker: "{}"}, false},
		{"a passed rule and one of the node's taints", map[string]string{marker: "{}", taints.RecordAnnotation: "[" + first + "]"}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			node := &corev1.Node{Name: "n1", Annotations: tc.annotations, Spec: corev1.NodeSpec{Taints: initialTaints}}
			_, err := c.create(t, kubelet, node)
			if tc.allowed && !apierrors.IsAlreadyExists(err) {
				t.Errorf("got %v, want AlreadyExists", err)
			}
			if !tc.allowed {
				assertRejected(t, err)
			}
			node.Name = "n2"
			if _, err := c.create(t, master, node); err != nil {
				t.Errorf("by an administrator: %v", err)
			}
		})
	}
}

// testNewNodes checks that the policy accepts the records that deploy/new-nodes and the webhook add to nodes that
// kubelets create.
func testNewNodes(t *testing.T, c *cluster) {
	controlplane.NeedsNewest(t)
	must.NoError(t, c.Apply(t.Context(), "../new-nodes/policy.yaml"))
	for _, name := range []string{"one", "two"} {
		_, err := c.Kubectl(t.Context(), "create", "--filename="+writeObject(t, object{
			"apiVersion": "readiness.node.x-k8s.io/v1alpha1", "kind": "NodeReadinessRule", "metadata": object{"name": name},
			"spec": object{
				"taintNewNodes": true, "enforcementMode": "continuous", "nodeSelector": object{"matchLabels": object{"pool": "workers"}},
				"conditions": []any{object{"type": "X", "requiredStatus": "True"}}, "taint": object{"key": "r.example.com/" + name, "effect": "NoSchedule"},
			},
		}))
		must.NoError(t, err)
	}
	config := rest.CopyConfig(c.Config())
	config.Impersonate = rest.ImpersonationConfig{UserName: "system:node:n3", Groups: []string{controlplane.NodesGroup, "system:authenticated"}}
	clients, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	c.clients["system:node:n3"] = clients
	requested := &corev1.Node{Name: "n3", Labels: map[string]string{"pool": "workers"}}
	var created *corev1.Node
	await.That(t, "a new node gets the taints of both rules", func() bool {
		var err error
		created, err = c.create(t, "system:node:n3", requested)
		must.NoError(t, err)
		return len(taints.ReadRecord(created)) == 2
	})
	var rules []*taints.Rule
	for _, taint := range created.Spec.Taints {
		if strings.HasPrefix(taint.Key, "r.example.com/") {
			rule, err := taints.Compile(&readinessv1alpha1.NodeReadinessRule{
				Name: taint.Key, UID: taints.ReadRecord(created)[taints.ID{Key: taint.Key, Effect: taint.Effect}][0],
				Spec: readinessv1alpha1.NodeReadinessRuleSpec{TaintNewNodes: true, Taint: readinessv1alpha1.TaintSpec{Key: taint.Key, Effect: taint.Effect}},
			})
			must.NoError(t, err)
			rules = append(rules, rule)
		}
	}
	decision := taints.ForNewNode(requested, taints.NewRules(rules...))
	mutated := requested.DeepCopy()
	mutated.Name, mutated.Labels = "n1", nil // so that the mutating policy adds nothing
	mutated.Spec.Taints, mutated.Annotations = decision.Taints, map[string]string{taints.RecordAnnotation: *decision.Annotations[taints.RecordAnnotation]}
	if _, err := c.create(t, kubelet, mutated); !apierrors.IsAlreadyExists(err) {
		t.Errorf("with the webhook's changes: got %v, want AlreadyExists", err)
	}
	requested.Annotations = map[string]string{taints.RecordAnnotation: claim}
	_, err = c.create(t, "system:node:n3", requested)
	assertRejected(t, err, taints.RecordAnnotation)
}

// testTypes checks the result of kube-controller-manager's type check of the policy.
func testTypes(t *testing.T, c *cluster) {
	var policy *admissionregistrationv1.ValidatingAdmissionPolicy
	await.That(t, "the policy is type-checked", func() bool {
		var err error
		policy, err = c.clients[master].AdmissionregistrationV1().ValidatingAdmissionPolicies().Get(t.Context(), "noderecords.fettle.dev", metav1.GetOptions{})
		must.NoError(t, err)
		return policy.Status.ObservedGeneration == policy.Generation && policy.Status.TypeChecking != nil
	})
	for _, w := range policy.Status.TypeChecking.ExpressionWarnings {
		t.Errorf("%s: %s", w.FieldRef, w.Warning)
	}
	if *policy.Spec.FailurePolicy != admissionregistrationv1.Fail {
		t.Error("the policy fails open")
	}
}
