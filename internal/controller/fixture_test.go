package controller

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/go-logr/logr/testr"
	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	eventsv1 "k8s.io/api/events/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	readinessv1alpha1 "github.com/fettle-dev/fettle/api/readiness/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
	"github.com/fettle-dev/fettle/test/process"
)

// defaultParallelism is the default for -parallel. Each test has its own control plane and spends most of its time
// waiting, either for the controller to act or to prove that it does not.
const defaultParallelism = "6"

func TestMain(m *testing.M) {
	ctrllog.SetLogger(logr.Discard())
	if err := flag.Set("test.parallel", defaultParallelism); err != nil {
		panic(err)
	}
	planes.Main(m)
}

// controllerUser is the controller's user name at the API server.
const controllerUser = "system:serviceaccount:fettle-system:controller"

// The tests of this package need a real API server: for RBAC, admission, validation, discovery or managed fields. Package scenarios
// has the others.

// fixture is a control plane with deploy/crds and deploy/controller applied, and an admin client.
type fixture struct {
	*controlplane.ControlPlane
	client.WithWatch
	// controllerKubeconfig authenticates as the controller's ServiceAccount, so the tests prove that its RBAC
	// permissions are sufficient.
	controllerKubeconfig string // file path
}

var planes = &controlplane.Pool{
	Options: controlplane.Options{
		ControllerManager: true, Audit: true,
		// There are no kubelets, so nodes would become NotReady in the middle of a slow test.
		ExtraControllerManagerArgs: []string{"--node-monitor-grace-period=24h", "--node-startup-grace-period=24h"},
	},
	Manifests: []string{
		"../../deploy/crds", "../../deploy/controller/00-namespaces.yaml", "../../deploy/controller/10-rights.yaml", "../../deploy/controller/16-policies.yaml",
	},
}

// planeWith returns a control plane from the pool, or a new one if the test changes its options.
func planeWith(t testing.TB, changes []func(*controlplane.Options)) *controlplane.ControlPlane {
	t.Helper()
	if len(changes) == 0 {
		return planes.ForTest(t)
	}
	options := planes.Options
	for _, change := range changes {
		change(&options)
	}
	c := controlplane.ForTest(t, options)
	if err := c.Apply(t.Context(), planes.Manifests...); err != nil {
		t.Fatal(err)
	}
	return c
}

func newFixture(t testing.TB, changes ...func(*controlplane.Options)) *fixture {
	t.Helper()
	c := planeWith(t, changes)
	scheme, err := newScheme()
	if err != nil {
		t.Fatal(err)
	}
	admin, err := client.NewWithWatch(c.Config(), client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	kubeconfig, err := c.ServiceAccountKubeconfig(t.Context(), "fettle-system", "controller", nil)
	if err != nil {
		t.Fatal(err)
	}
	return &fixture{ControlPlane: c, WithWatch: admin, controllerKubeconfig: kubeconfig}
}

// testOptions returns options for a controller that shares its host with other tests.
func testOptions(t testing.TB) Options {
	o := DefaultOptions()
	o.HealthProbeBindAddress = "0"
	o.HostStartupGracePeriod = time.Hour // most nodes have no agent, and a slow test would see their Hosts being marked
	o.Metrics = prometheus.NewRegistry() // several controllers may run in one test
	o.Log = testr.NewWithInterface(safeLogger{t}, testr.Options{})
	return o
}

// safeLogger drops log output after the test has finished, which would otherwise panic.
type safeLogger struct{ testing.TB }

func (q safeLogger) Log(args ...any) {
	defer func() { _ = recover() }()
	q.TB.Log(args...)
}

// runController runs a controller in this process until the test ends or stop is called.
func (f *fixture) runController(t testing.TB, o Options) (stop func()) {
	t.Helper()
	return runAs(t, f.controllerConfig(t), o)
}

func runAs(t testing.TB, cfg *rest.Config, o Options) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- Run(ctx, cfg, o) }()
	stopped := false
	stop = func() {
		if stopped {
			return
		}
		stopped = true
		cancel()
		if err := <-done; err != nil {
			t.Errorf("the controller failed: %v", err)
		}
	}
	t.Cleanup(stop)
	return stop
}

func (f *fixture) controllerConfig(t testing.TB) *rest.Config {
	t.Helper()
	cfg, err := clientcmd.BuildConfigFromFlags("", f.controllerKubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// addNode creates a Ready node with the given pool and taints.
func (f *fixture) addNode(t testing.TB, name, pool string, taints ...corev1.Taint) *corev1.Node {
	t.Helper()
	n := &corev1.Node{
		Name: name, Labels: map[string]string{"pool": pool, "kubernetes.io/hostname": name},
		Spec: corev1.NodeSpec{Taints: taints},
	}
	if err := f.Create(t.Context(), n); err != nil {
		t.Fatal(err)
	}
	f.patch(t, n, `{"status":{"conditions":[{"type":"Ready","status":"True","reason":"KubeletReady","message":"test"}]}}`, "status")
	return n
}

// patch applies a strategic merge patch to a node, or to its status.
func (f *fixture) patch(t testing.TB, n *corev1.Node, patch string, subresource ...string) {
	t.Helper()
	p := client.RawPatch(types.StrategicMergePatchType, []byte(patch))
	var err error
	if len(subresource) > 0 {
		err = f.Status().Patch(t.Context(), n.DeepCopy(), p)
	} else {
		err = f.Patch(t.Context(), n.DeepCopy(), p)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// setNodeCondition sets a condition of a node.
func (f *fixture) setNodeCondition(t testing.TB, node, conditionType string, status corev1.ConditionStatus) {
	t.Helper()
	n := &corev1.Node{Name: node}
	f.patch(t, n, fmt.Sprintf(`{"status":{"conditions":[{"type":%q,"status":%q,"reason":"Test","message":"test"}]}}`, conditionType, status), "status")
}

func (f *fixture) getNode(t testing.TB, name string) *corev1.Node {
	t.Helper()
	n := &corev1.Node{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, n); err != nil {
		t.Fatal(err)
	}
	return n
}

func (f *fixture) getRule(t testing.TB, name string) *readinessv1alpha1.NodeReadinessRule {
	t.Helper()
	r := &readinessv1alpha1.NodeReadinessRule{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: name}, r); err != nil {
		t.Fatal(err)
	}
	return r
}

// createRule creates a continuous rule for one pool that requires example.com/Network=True.
func (f *fixture) createRule(t testing.TB, name, pool string, changes ...func(*readinessv1alpha1.NodeReadinessRule)) *readinessv1alpha1.NodeReadinessRule {
	t.Helper()
	r := &readinessv1alpha1.NodeReadinessRule{
		Name: name,
		Spec: readinessv1alpha1.NodeReadinessRuleSpec{
			NodeSelector:    readinessv1alpha1.NodeSelector{MatchLabels: map[string]readinessv1alpha1.LabelValue{"pool": readinessv1alpha1.LabelValue(pool)}},
			Conditions:      []readinessv1alpha1.ConditionRequirement{{Type: "example.com/Network", RequiredStatus: "True"}},
			EnforcementMode: readinessv1alpha1.EnforcementModeContinuous,
			Taint:           readinessv1alpha1.TaintSpec{Key: "r.example.com/" + name, Value: "pending", Effect: "NoSchedule"},
		},
	}
	for _, change := range changes {
		change(r)
	}
	if err := f.Create(t.Context(), r); err != nil {
		t.Fatal(err)
	}
	return r
}

func (f *fixture) editRule(t testing.TB, name string, change func(*readinessv1alpha1.NodeReadinessRule)) {
	t.Helper()
	await.Observed(t, "rule "+name+" can be edited", func() (bool, string) {
		r := f.getRule(t, name)
		change(r)
		err := f.Update(t.Context(), r)
		return err == nil, fmt.Sprint(err) // may conflict with the controller's status write
	})
}

// waitTimeout only stops tests that would hang. It is long because test hosts can be very busy.
const waitTimeout = 4 * time.Minute

// waitForTaints waits until the node has exactly these taints, in any order.
func (f *fixture) waitForTaints(t testing.TB, node string, want ...string) {
	t.Helper()
	slices.Sort(want)
	await.Observed(t, fmt.Sprintf("node %s has taints %v", node, want), func() (bool, string) {
		got := taintsOf(f.getNode(t, node))
		return got == strings.Join(want, " "), got
	})
}

// taintsOf returns a node's taints, without those that kube-controller-manager adds to nodes that have no kubelet.
func taintsOf(n *corev1.Node) string {
	var out []string
	for _, taint := range n.Spec.Taints {
		if strings.HasPrefix(taint.Key, "node.kubernetes.io/") {
			continue
		}
		out = append(out, taint.Key+"="+taint.Value+":"+string(taint.Effect))
	}
	slices.Sort(out)
	return strings.Join(out, " ")
}

// watchNode delivers every version of a node, starting with the current one, until the test ends.
func (f *fixture) watchNode(t testing.TB, name string) <-chan *corev1.Node {
	t.Helper()
	watch, err := f.Watch(t.Context(), &corev1.NodeList{}, client.MatchingFields{"metadata.name": name})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(watch.Stop)
	out := make(chan *corev1.Node, 1000)
	go func() {
		defer close(out)
		for e := range watch.ResultChan() {
			if n, ok := e.Object.(*corev1.Node); ok {
				out <- n
			}
		}
	}()
	return out
}

// readUntil reads node versions up to the first that satisfies wanted, and returns all of them.
func readUntil(t testing.TB, versions <-chan *corev1.Node, what string, wanted func(*corev1.Node) bool) []*corev1.Node {
	t.Helper()
	var seen []*corev1.Node
	deadline := time.After(waitTimeout)
	for {
		select {
		case n, ok := <-versions:
			if !ok {
				t.Fatalf("the watch closed while waiting for: %s", what)
			}
			seen = append(seen, n)
			if wanted(n) {
				return seen
			}
		case <-deadline:
			t.Fatalf("timed out after %s waiting for: %s; observed: %s", waitTimeout, what, describe(seen))
		}
	}
}

func describe(nodes []*corev1.Node) string {
	var out []string
	for _, n := range nodes {
		out = append(out, fmt.Sprintf("taints [%s] annotations %v", taintsOf(n), n.Annotations))
	}
	encoded, err := json.MarshalIndent(out, "", " ")
	if err != nil {
		return err.Error()
	}
	return string(encoded)
}

// waitForIdle waits until the controller has written nothing for a while.
func (f *fixture) waitForIdle(t testing.TB) controlplane.Mark {
	t.Helper()
	mark, err := f.Mark()
	if err != nil {
		t.Fatal(err)
	}
	await.Observed(t, "the controller is idle", func() (bool, string) {
		time.Sleep(2500 * time.Millisecond) // longer than the minimum interval between writes of a rule's status
		since, err := f.RequestsSince(mark)
		if err != nil {
			t.Fatal(err)
		}
		if mark, err = f.Mark(); err != nil {
			t.Fatal(err)
		}
		writes := writesOf(since)
		return len(writes) == 0, writes.String()
	})
	return mark
}

// writesOf returns the controller's writes, except those to its leader Lease and watchdog Lease.
func writesOf(requests controlplane.Requests) controlplane.Requests {
	return requests.By(controllerUser).Writes().Where(func(r controlplane.Request) bool {
		return r.Resource != "leases" || r.Name != LeaderLease && r.Name != fettlev1alpha1.CanaryLease && r.Name != "" // the create of the watchdog Lease has no name
	})
}

func describeCounts(c readinessv1alpha1.NodeCounts) string {
	return fmt.Sprintf("selected %d, ready %d, held %d, failed %d", c.Selected, c.Ready, c.Held, c.Failed)
}

// startBinary runs the controller binary with the controller's ServiceAccount.
func (f *fixture) startBinary(t *testing.T, binary string, args ...string) *process.Process {
	t.Helper()
	p, err := process.Start(process.Spec{
		Command: append([]string{binary, "--kubeconfig=" + f.controllerKubeconfig, "--health-probe-bind-address=0"}, args...),
		Log:     filepath.Join(t.TempDir(), "controller.log"),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		p.Kill()
		if t.Failed() {
			t.Logf("controller:\n%s", p.LogTail())
		}
	})
	return p
}

func (f *fixture) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := f.Kubectl(t.Context(), args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// waitForKubectl waits until the output of kubectl contains every text. Consecutive white space counts as one space.
func (f *fixture) waitForKubectl(t *testing.T, command string, texts ...string) {
	t.Helper()
	await.Observed(t, fmt.Sprintf("kubectl %s shows %q", command, texts), func() (bool, string) {
		out, err := f.Kubectl(t.Context(), strings.Fields(command)...)
		out = strings.Join(strings.Fields(out), " ")
		for _, text := range texts {
			if err != nil || !strings.Contains(out, text) {
				return false, fmt.Sprint(out, err)
			}
		}
		return true, ""
	})
}

// applyManifest applies a YAML manifest.
func (f *fixture) applyManifest(t *testing.T, manifest string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "manifest.yaml")
	if err := os.WriteFile(path, []byte(manifest), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := f.ControlPlane.Apply(t.Context(), path); err != nil {
		t.Fatal(err)
	}
}

// waitForEvent waits for an event about the node or rule with the given name.
func (f *fixture) waitForEvent(t *testing.T, about, reason, action, note string) {
	t.Helper()
	await.Observed(t, fmt.Sprintf("event %s about %s containing %q", reason, about, note), func() (bool, string) {
		var list eventsv1.EventList
		if err := f.List(t.Context(), &list, client.InNamespace(metav1.NamespaceDefault)); err != nil {
			t.Fatal(err)
		}
		var seen []string
		for _, e := range list.Items {
			if e.Regarding.Name != about || e.Regarding.UID == "" {
				continue
			}
			if e.Reason == reason && e.Action == action && strings.Contains(e.Note, note) {
				return true, ""
			}
			seen = append(seen, fmt.Sprintf("%s of the %s: %s", e.Reason, e.Regarding.Kind, e.Note))
		}
		return false, strings.Join(seen, "; ")
	})
}
