package daemonset

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/must"
)

const (
	jsonPatch      = "application/json-patch+json"
	mergePatch     = "application/merge-patch+json"
	strategicPatch = "application/strategic-merge-patch+json"
	applyPatch     = "application/apply-patch+yaml"
)

// fixture is a control plane with the manifests applied, two nodes with a Host and a HostWork each, and clients for
// their agents.
type fixture struct {
	*controlplane.ControlPlane
	admin  *kubernetes.Clientset
	nodes  map[string]*corev1.Node
	agents map[string]rest.Interface // by user
}

// The users of a fixture.
const (
	boundToA = "agent a with a Node-bound token"
	podOnA   = "agent a with a pod-bound token"
	boundToB = "agent b with a Node-bound token"
	unbound  = "an agent with an unbound token"
)

// write is one request. It is always a dry run, so writes do not affect each other.
type write struct {
	verb, path, contentType string
	body                    any
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	c := controlplane.ForTest(t, controlplane.Options{
		ControllerManager:          true, // type-checks the expressions; its node controllers would interfere
		ExtraControllerManagerArgs: []string{"--controllers=*,-node-lifecycle-controller,-taint-eviction-controller,-node-ipam-controller"},
	})
	must.NoError(t, c.Apply(t.Context(), "../crds", ".", "../controller/10-rights.yaml"))
	admin, err := kubernetes.NewForConfig(c.Config())
	must.NoError(t, err)
	f := &fixture{ControlPlane: c, admin: admin, nodes: map[string]*corev1.Node{}, agents: map[string]rest.Interface{}}
	for _, name := range []string{"a", "b"} {
		f.nodes[name] = f.makeNode(t, name)
		_, err := c.Kubectl(t.Context(), "create", "--filename="+file(t, fmt.Sprintf(
			`{"apiVersion":"fettle.dev/v1alpha1","kind":"Host","metadata":{"name":%q},"spec":{"nodeUID":%q}}`, name, f.nodes[name].UID)))
		must.NoError(t, err)
		_, err = c.Kubectl(t.Context(), "create", "--filename="+file(t, fmt.Sprintf(
			`{"apiVersion":"fettle.dev/v1alpha1","kind":"HostWork","metadata":{"name":%q},"spec":{"nodeUID":%q,"formatVersion":1}}`, name, f.nodes[name].UID)))
		must.NoError(t, err)
	}
	for user, bound := range map[string]*authenticationv1.BoundObjectReference{
		boundToA: {APIVersion: "v1", Kind: "Node", Name: "a", UID: f.nodes["a"].UID},
		boundToB: {APIVersion: "v1", Kind: "Node", Name: "b", UID: f.nodes["b"].UID},
		podOnA:   f.makePod(t, "a"),
		unbound:  nil,
	} {
		f.agents[user] = f.as(t, "nodeagent", bound)
	}
	f.awaitPolicies(t)
	return f
}

// makeNode creates a Node with most fields set.
func (f *fixture) makeNode(t *testing.T, name string) *corev1.Node {
	t.Helper()
	_, err := f.admin.CoreV1().Nodes().Create(t.Context(), &corev1.Node{
		Name: name, Labels: map[string]string{"zone": "z"}, Annotations: map[string]string{"note": "n"}, Finalizers: []string{"example.com/keep"}}, metav1.CreateOptions{})
	must.NoError(t, err)
	at := metav1.Now()
	status := corev1.NodeStatus{
		Capacity:    corev1.ResourceList{"cpu": resource.MustParse("4"), "example.com/gpu": resource.MustParse("8")},
		Allocatable: corev1.ResourceList{"cpu": resource.MustParse("4"), "example.com/gpu": resource.MustParse("8")},
		Conditions: []corev1.NodeCondition{
			{Type: "Ready", Status: "True", Reason: "KubeletReady", LastHeartbeatTime: at, LastTransitionTime: at},
			{Type: "example.com/Foreign", Status: "False", Reason: "Foreign", LastHeartbeatTime: at, LastTransitionTime: at},
			{Type: "fettle.dev/StorageReady", Status: "True", Reason: "OK", LastHeartbeatTime: at, LastTransitionTime: at},
		},
		Addresses: []corev1.NodeAddress{{Type: corev1.NodeInternalIP, Address: "10.0.0.7"}},
		NodeInfo:  corev1.NodeSystemInfo{BootID: "boot-1", KubeletVersion: "v1.36.3"},
		Images:    []corev1.ContainerImage{{Names: []string{"example.com/image:1"}, SizeBytes: 1}},
	}
	node, err := f.admin.CoreV1().Nodes().Patch(t.Context(), name, types.StrategicMergePatchType, encode(t, object{"status": status}), metav1.PatchOptions{}, "status")
	must.NoError(t, err)
	return node
}

// makePod creates an agent pod on a node and returns the reference that binds a token to it.
func (f *fixture) makePod(t *testing.T, node string) *authenticationv1.BoundObjectReference {
	t.Helper()
	pod, err := f.admin.CoreV1().Pods("fettle-system").Create(t.Context(), &corev1.Pod{
		Name: "nodeagent-" + node,
		Spec: corev1.PodSpec{
			NodeName: node, ServiceAccountName: "nodeagent", Tolerations: []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
			Containers: []corev1.Container{{Name: "nodeagent", Image: "none"}},
		},
	}, metav1.CreateOptions{})
	must.NoError(t, err)
	return &authenticationv1.BoundObjectReference{APIVersion: "v1", Kind: "Pod", Name: pod.Name, UID: pod.UID}
}

// as returns a client with a new token of a ServiceAccount in fettle-system.
func (f *fixture) as(t *testing.T, serviceAccount string, bound *authenticationv1.BoundObjectReference) rest.Interface {
	t.Helper()
	token, err := f.ServiceAccountToken(t.Context(), "fettle-system", serviceAccount, bound)
	must.NoError(t, err)
	config := rest.AnonymousClientConfig(f.Config())
	config.BearerToken, config.QPS = token, -1
	client, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	return client.CoreV1().RESTClient()
}

func (f *fixture) asKubelet(t *testing.T, node string) rest.Interface {
	t.Helper()
	path, err := f.KubeconfigFor(controlplane.NodeUser(node), controlplane.NodesGroup)
	must.NoError(t, err)
	config, err := clientcmd.BuildConfigFromFlags("", path)
	must.NoError(t, err)
	client, err := kubernetes.NewForConfig(config)
	must.NoError(t, err)
	return client.CoreV1().RESTClient()
}

// awaitPolicies waits until the API server enforces every policy, which happens shortly after their creation.
func (f *fixture) awaitPolicies(t *testing.T) {
	t.Helper()
	for what, w := range f.ownWrites("a") {
		err := await.Within(2*time.Minute).Poll(t.Context(), "the policy to apply", func(context.Context) error {
			err := do(t.Context(), f.agents[unbound], w)
			if err == nil || !strings.Contains(err.Error(), "ValidatingAdmissionPolicy") {
				return fmt.Errorf("%s with an unbound token: %w", what, err)
			}
			return nil
		})
		must.NoError(t, err)
	}
}

// ownWrites returns the writes that the agent of a node may make, by description.
func (f *fixture) ownWrites(node string) map[string]write {
	uid := f.nodes[node].UID
	return map[string]write{
		"apply its conditions": {"PATCH", "/api/v1/nodes/" + node + "/status?fieldManager=fettle-nodeagent&force=true", applyPatch,
			object{"apiVersion": "v1", "kind": "Node", "metadata": object{"name": node, "uid": uid}, "status": ownStatus["status"]}},
		"apply its host's status": {"PATCH", "/apis/fettle.dev/v1alpha1/hosts/" + node + "/status?fieldManager=fettle-nodeagent&force=true", applyPatch,
			object{"apiVersion": "fettle.dev/v1alpha1", "kind": "Host", "metadata": object{"name": node}, "status": object{"conditionTypes": []any{"fettle.dev/Healthy"}}}},
		"write its work's status": {"PATCH", "/apis/fettle.dev/v1alpha1/hostworks/" + node + "/status", jsonPatch,
			[]any{object{"op": "add", "path": "/status", "value": object{"bootID": "b"}}}},
		"create its lease": {"POST", leases, "application/json",
			object{"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": object{"name": node}, "spec": object{"holderIdentity": "x"}}},
		"create an event": {"POST", events, "application/json", event(node)},
		"get a new token": {"POST", "/api/v1/namespaces/fettle-system/serviceaccounts/nodeagent/token", "application/json", f.tokenRequest(node)},
	}
}

const (
	leases = "/apis/coordination.k8s.io/v1/namespaces/fettle-node-lease/leases"
	events = "/apis/events.k8s.io/v1/namespaces/default/events"
)

type object = map[string]any

var (
	ownCondition = object{"type": "fettle.dev/Healthy", "status": "True", "reason": "OK"}
	ownStatus    = object{"status": object{"conditions": []any{ownCondition}}}
)

func event(node string) object {
	return object{
		"apiVersion": "events.k8s.io/v1", "kind": "Event", "metadata": object{"name": node + ".1"}, "eventTime": "2026-01-02T03:04:05.000000Z",
		"reportingController": "fettle.dev/nodeagent", "reportingInstance": node, "action": "Check", "reason": "Broken", "type": "Warning", "note": "n",
		"regarding": object{"apiVersion": "v1", "kind": "Node", "name": node},
	}
}

func (f *fixture) tokenRequest(node string) object {
	return object{"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": object{
		"expirationSeconds": 86400, "boundObjectRef": object{"apiVersion": "v1", "kind": "Node", "name": node, "uid": f.nodes[node].UID},
	}}
}

// do sends a write as a dry run.
func do(ctx context.Context, by rest.Interface, w write) error {
	body, err := json.Marshal(w.body)
	if err != nil {
		return err
	}
	request := by.Verb(w.verb).RequestURI(w.path).Param("dryRun", metav1.DryRunAll).MaxRetries(0)
	if w.verb != http.MethodDelete {
		request = request.SetHeader("Content-Type", w.contentType).Body(body)
	}
	return request.Do(ctx).Error()
}

// assertAllowed checks that a write succeeds.
func assertAllowed(t *testing.T, by rest.Interface, w write) {
	t.Helper()
	if err := do(t.Context(), by, w); err != nil {
		t.Errorf("rejected: %v", err)
	}
}

// assertRejected checks that one of the agent's policies rejects a write with a message that contains wantMessage.
func assertRejected(t *testing.T, by rest.Interface, w write, wantMessage string) {
	t.Helper()
	err := do(t.Context(), by, w)
	if !apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "ValidatingAdmissionPolicy 'nodeagent-") || !strings.Contains(err.Error(), wantMessage) {
		t.Errorf("got %v, want a policy rejection that contains %q", err, wantMessage)
	}
}
