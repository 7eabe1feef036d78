package agent

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/config"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// fixture is a real control plane with Fettle's CRDs and RBAC rules, and an administrator's client.
type fixture struct {
	*controlplane.ControlPlane
	admin client.Client
	// agentKubeconfig authenticates as the agents' ServiceAccount.
	agentKubeconfig string
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	c := controlplane.ForTest(t, controlplane.Options{ControllerManager: true, Audit: true})
	manifests := "../../deploy/"
	if err := c.Apply(t.Context(), manifests+"crds", manifests+"daemonset/00-namespaces.yaml", manifests+"daemonset/10-rights.yaml"); err != nil {
		t.Fatal(err)
	}
	kinds := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, fettlev1alpha1.AddToScheme} {
		if err := add(kinds); err != nil {
			t.Fatal(err)
		}
	}
	admin, err := client.New(c.Config(), client.Options{Scheme: kinds})
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "nodeagent", nil)
	if err != nil {
		t.Fatal(err)
	}
	await.That(t, "hosts are served", func() bool { return admin.List(t.Context(), &fettlev1alpha1.HostList{}) == nil })
	return &fixture{ControlPlane: c, admin: admin, agentKubeconfig: kubeconfig}
}

// maxParallel is how many tests share a fixture at a time. They mostly wait, so the limit does not depend on the number
// of CPUs, as it would with t.Parallel.
const maxParallel = 8

// runParallel runs tests concurrently, each with a unique node name.
func (r *fixture) runParallel(t *testing.T, tests map[string]func(*testing.T, *fixture, string)) {
	t.Helper()
	var running sync.WaitGroup
	slots := make(chan struct{}, maxParallel)
	for name, test := range tests {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			t.Run(name, func(t *testing.T) { test(t, r, fmt.Sprintf("n-%d", versions.Add(1))) })
		})
	}
	running.Wait()
}

// createNode creates a Node that is Ready and has a condition from another reporter.
func (r *fixture) createNode(t *testing.T, name string) *corev1.Node {
	t.Helper()
	node := &corev1.Node{Name: name}
	if err := r.admin.Create(t.Context(), node); err != nil {
		t.Fatal(err)
	}
	before, at := node.DeepCopy(), metav1.Now()
	node.Status.Conditions = append(node.Status.Conditions,
		corev1.NodeCondition{Type: "Ready", Status: "True", Reason: "KubeletReady", LastHeartbeatTime: at, LastTransitionTime: at},
		corev1.NodeCondition{Type: "example.com/Foreign", Status: "False", Reason: "Foreign", LastHeartbeatTime: at, LastTransitionTime: at})
	if err := r.admin.Status().Patch(t.Context(), node, client.StrategicMergeFrom(before)); err != nil {
		t.Fatal(err)
	}
	return node
}

// createHost creates the Host for a Node, as the controller does.
func (r *fixture) createHost(t *testing.T, name string, nodeUID types.UID) *fettlev1alpha1.Host {
	t.Helper()
	host := &fettlev1alpha1.Host{
		Name: name, OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: name, UID: nodeUID}},
		Spec: fettlev1alpha1.HostSpec{NodeUID: nodeUID},
	}
	if err := r.admin.Create(t.Context(), host); err != nil {
		t.Fatal(err)
	}
	return host
}

func (r *fixture) node(t *testing.T, name string) *corev1.Node {
	t.Helper()
	node := &corev1.Node{}
	if err := r.admin.Get(t.Context(), client.ObjectKey{Name: name}, node); err != nil {
		t.Fatal(err)
	}
	return node
}

func (r *fixture) host(t *testing.T, name string) *fettlev1alpha1.Host {
	t.Helper()
	host := &fettlev1alpha1.Host{}
	if err := r.admin.Get(t.Context(), client.ObjectKey{Name: name}, host); err != nil {
		t.Fatal(err)
	}
	return host
}

// lease returns the node's Lease, or nil if it does not exist.
func (r *fixture) lease(t *testing.T, name string) *coordinationv1.Lease {
	t.Helper()
	lease := &coordinationv1.Lease{}
	err := r.admin.Get(t.Context(), client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: name}, lease)
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	return lease
}

func (r *fixture) holder(t *testing.T, name string) string {
	t.Helper()
	if lease := r.lease(t, name); lease != nil {
		return *lease.Spec.HolderIdentity
	}
	return ""
}

// markSilent makes the controller's writes for a silent agent: first the Node, then the Host.
func (r *fixture) markSilent(t *testing.T, name string) {
	t.Helper()
	// The agent writes the Host after the Node, and misses a mark that comes in between. The real controller then marks
	// the Host again. This function marks it once, so it waits for that write.
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, name)) == "True/HeartbeatReceived" })
	host := r.host(t, name)
	var conditions []corev1.NodeCondition
	for _, c := range host.Status.ConditionTypes {
		conditions = append(conditions, corev1.NodeCondition{
			Type: corev1.NodeConditionType(c), Status: "Unknown", Reason: fettlev1alpha1.ReasonAgentSilent,
			LastTransitionTime: metav1.Now(), LastHeartbeatTime: metav1.Now(),
		})
	}
	patch, err := json.Marshal(map[string]any{"status": map[string]any{"conditions": conditions}})
	if err != nil {
		t.Fatal(err)
	}
	node := &corev1.Node{Name: name}
	if err := r.admin.Status().Patch(t.Context(), node, client.RawPatch(types.StrategicMergePatchType, patch)); err != nil {
		t.Fatal(err)
	}
	before := host.DeepCopy()
	host.Status.Conditions[0].Status, host.Status.Conditions[0].Reason = "Unknown", fettlev1alpha1.ReasonHostStatusUnknown
	if err := r.admin.Status().Patch(t.Context(), host, client.MergeFrom(before)); err != nil {
		t.Fatal(err)
	}
}

// fettleConditions formats a Node's fettle.dev conditions, for example "NetworkReady=True/OK StorageReady=True/OK".
func fettleConditions(node *corev1.Node) string {
	var all []string
	for _, c := range node.Status.Conditions {
		if name, ours := strings.CutPrefix(string(c.Type), "fettle.dev/"); ours {
			all = append(all, fmt.Sprintf("%s=%s/%s", name, c.Status, c.Reason))
		}
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

// requests returns the API requests that the agent with the given version made since a mark.
func (r *fixture) requests(t *testing.T, since controlplane.Mark, version string) controlplane.Requests {
	t.Helper()
	all, err := r.RequestsSince(since)
	if err != nil {
		t.Fatal(err)
	}
	return all.Where(func(q controlplane.Request) bool {
		return strings.HasPrefix(q.UserAgent, "fettle-nodeagent/"+version+" ")
	})
}

func (r *fixture) mark(t *testing.T) controlplane.Mark {
	t.Helper()
	m, err := r.Mark()
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// testAgent is an agent's cluster connection without checks. The test supplies the health reports.
type testAgent struct {
	*cluster
	version     string
	lastNodeUID *atomic.Value // last UID passed to onNodeUID
	stop        func()
}

// testHeartbeat is fast, but slow enough that agents keep their Leases on a busy host.
var testHeartbeat = config.Heartbeat{Interval: 2 * time.Second, LeaseDuration: 12 * time.Second, StatusTimeout: 10 * time.Second}

var versions atomic.Int32

func startAgent(t *testing.T, kubeconfig, node, stateDir string, changes ...func(*clusterOptions)) *testAgent {
	t.Helper()
	version := fmt.Sprintf("v%d", versions.Add(1))
	var progress atomic.Uint64
	known := &atomic.Value{}
	o := clusterOptions{
		node:     node,
		self:     fettlev1alpha1.HostAgent{Version: version, ID: node + "_" + version, Mode: modeService, BootID: "boot", StartedAt: metav1.Now()},
		source:   kubeclient.Source{Kubeconfig: kubeconfig},
		stateDir: stateDir, heartbeat: testHeartbeat,
		progress:  func() uint64 { return progress.Add(1) },
		onNodeUID: func(node types.UID) { known.Store(node) },
		log:       slog.New(slog.NewTextHandler(t.Output(), nil)).With("agent", version),
	}
	for _, change := range changes {
		change(&o)
	}
	p := &testAgent{version: version, lastNodeUID: known, cluster: newCluster(o)}
	p.setRuntime(reporter.Runtime{Reachable: true, Detail: "systemd is reachable"})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { p.run(ctx); close(done) }()
	p.stop = func() { cancel(); <-done }
	t.Cleanup(p.stop)
	return p
}

// healthReport builds a report for NetworkReady and StorageReady. Both pass, unless networkReason is set.
func healthReport(networkReason string) health.Report {
	e := health.NewEngine([]health.Check{
		{Name: "net", Condition: fettlev1alpha1.ConditionNetworkReady, Thresholds: health.Thresholds{Failure: 1, Success: 1}},
		{Name: "disk", Condition: fettlev1alpha1.ConditionStorageReady, Thresholds: health.Thresholds{Failure: 1, Success: 1}},
	})
	result := health.Result{Verdict: health.OK, Reason: health.ReasonOK}
	if networkReason != "" {
		result = health.Result{Verdict: health.Fatal, Reason: networkReason, Message: "broken"}
	}
	e.Observe("net", result, time.Now())
	e.Observe("disk", health.Result{Verdict: health.OK, Reason: health.ReasonOK}, time.Now())
	return e.Report()
}

const (
	allHealthy    = "Healthy=True/OK NetworkReady=True/OK StorageReady=True/OK"
	networkBroken = "Healthy=False/Broken NetworkReady=False/Broken StorageReady=True/OK"
	allSilent     = "Healthy=Unknown/AgentSilent NetworkReady=Unknown/AgentSilent StorageReady=Unknown/AgentSilent"
)

// awaitTimeout is long enough for a very busy host.
const awaitTimeout = 3 * time.Minute

func (r *fixture) awaitConditions(t *testing.T, node, want string) {
	t.Helper()
	await.Observed(t, "node "+node+" to have "+want, func() (bool, string) {
		got := fettleConditions(r.node(t, node))
		return got == want, got
	})
}
