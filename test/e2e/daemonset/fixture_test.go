package daemonset

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/e2e/stack"
	"github.com/fettle-dev/fettle/test/must"
	"github.com/fettle-dev/fettle/test/programs"
	"github.com/fettle-dev/fettle/test/vm"
)

const (
	nodeName  = "vm1"
	namespace = "fettle-system"

	// Taints of the example rules.
	networkTaint = "readiness.k8s.io/network"
	storageTaint = "readiness.k8s.io/storage"

	// waitTimeout only stops a test that hangs. The VM is emulated, and after a fault the kubelet's backoff delays a
	// container restart by up to five minutes.
	waitTimeout = 10 * time.Minute
)

// conditionTypes are the conditions that the shipped configuration publishes.
var conditionTypes = []string{
	fettlev1alpha1.ConditionNetworkReady, fettlev1alpha1.ConditionStorageReady, fettlev1alpha1.ConditionHealthy,
	"fettle.dev/KernelReady", "fettle.dev/RuntimeReady", "fettle.dev/AgentReady",
}

// healthyReasons lists the conditions that are True with a reason other than OK, because the VM's clock is not
// synchronized.
var healthyReasons = map[string]string{"fettle.dev/KernelReady": "ClockUnsynchronised", fettlev1alpha1.ConditionHealthy: "ClockUnsynchronised"}

type assertion = func(context.Context) error

// fixture is a control plane with the chart installed and one node in a VM.
type fixture struct {
	*stack.Stack
	vm *vm.VM
}

// startFixture installs the chart and starts a node that registers with the taints of the example rules.
func startFixture(t *testing.T) *fixture {
	s := stack.ForTest(t, stack.Options{
		Scheduler: true, HostAliases: map[string]string{nodeName: "127.0.0.1"}, NoController: true, HelmFlags: []string{"--set=exampleRules.enabled=true"},
	})
	must.NoError(t, programs.Make("image"))
	images := []string{s.Path("bin/nodeagent-image.tar"), s.Path("bin/controller-image.tar")}
	taint := func(key string) corev1.Taint {
		return corev1.Taint{Key: key, Value: "pending", Effect: corev1.TaintEffectNoSchedule}
	}
	w := &fixture{Stack: s}
	w.vm = vm.ForTest(t, vm.Options{
		Name: nodeName, ControlPlane: s.ControlPlane, Images: images,
		Forward: s.WebhookAddress + "-:9443", // the standby's port
		// On one emulated CPU, an agent that restarts during a fault can miss the timeouts of its checks.
		CPUs: 2,
		Kubelet: map[string]any{
			"registerWithTaints":   []corev1.Taint{taint(networkTaint), taint(storageTaint)},
			"singleProcessOOMKill": true, // see memoryHog; false is the kubelet's default
		},
	})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(w.diagnostics(context.WithoutCancel(t.Context())))
		}
	})
	return w
}

func (w *fixture) kubectl(t *testing.T, args ...string) string {
	t.Helper()
	out, err := w.ControlPlane.Kubectl(t.Context(), args...)
	must.NoError(t, err)
	return out
}

// healthy checks the conditions, the taints and the Host of a node without faults.
func (w *fixture) healthy() assertion {
	assertions := []assertion{
		w.HostReady(nodeName, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
		w.Tainted(nodeName, networkTaint, false), w.Tainted(nodeName, storageTaint, false),
	}
	for _, name := range conditionTypes {
		assertions = append(assertions, w.Says(nodeName, name, corev1.ConditionTrue, cmp.Or(healthyReasons[name], "OK")))
	}
	return await.All(assertions...)
}

// networkBroken checks the conditions, the taints and the Host of a node whose network is broken with the given reason.
func (w *fixture) networkBroken(reason string) assertion {
	return await.All(
		w.Says(nodeName, fettlev1alpha1.ConditionNetworkReady, corev1.ConditionFalse, reason),
		w.Says(nodeName, fettlev1alpha1.ConditionHealthy, corev1.ConditionFalse, reason),
		w.Says(nodeName, fettlev1alpha1.ConditionStorageReady, corev1.ConditionTrue, "OK"),
		w.Tainted(nodeName, networkTaint, true), w.Tainted(nodeName, storageTaint, false),
		w.HostReady(nodeName, metav1.ConditionTrue, fettlev1alpha1.ReasonHeartbeatReceived),
	)
}

// newAgentReported checks that an agent with an ID other than before holds the Lease and has reported on the Node with
// this UID.
func (w *fixture) newAgentReported(before string, node *corev1.Node) assertion {
	return func(ctx context.Context) error {
		host, err := w.GetHost(ctx, nodeName)
		if err != nil {
			return err
		}
		lease, err := w.lease(ctx)
		if err != nil {
			return err
		}
		switch {
		case host.Spec.NodeUID != node.UID:
			return fmt.Errorf("the Host belongs to node UID %s, want %s", host.Spec.NodeUID, node.UID)
		case host.Status.Agent == nil || host.Status.Agent.ID == before:
			return fmt.Errorf("the Host reports agent %+v, want one other than %s", host.Status.Agent, before)
		case *lease.Spec.HolderIdentity != host.Status.Agent.ID:
			return fmt.Errorf("the Lease is held by %s, but the Host reports agent %s", *lease.Spec.HolderIdentity, host.Status.Agent.ID)
		case !slices.ContainsFunc(lease.OwnerReferences, func(r metav1.OwnerReference) bool { return r.UID == node.UID }):
			return fmt.Errorf("the lease is owned by %v, want node %s", lease.OwnerReferences, node.UID)
		}
		return nil
	}
}

func (w *fixture) node(t *testing.T) *corev1.Node {
	t.Helper()
	node, err := w.GetNode(t.Context(), nodeName)
	must.NoError(t, err)
	return node
}

// agent returns the Host's record of the agent that reported last.
func (w *fixture) agent(t *testing.T) fettlev1alpha1.HostAgent {
	t.Helper()
	host, err := w.GetHost(t.Context(), nodeName)
	must.NoError(t, err)
	if host.Status.Agent == nil {
		t.Fatal("no agent has reported")
	}
	return *host.Status.Agent
}

func (w *fixture) lease(ctx context.Context) (*coordinationv1.Lease, error) {
	var lease coordinationv1.Lease
	err := w.Client.Get(ctx, client.ObjectKey{Namespace: fettlev1alpha1.LeaseNamespace, Name: nodeName}, &lease)
	return &lease, err
}

// pods returns the pods of the agent or of the controller.
func (w *fixture) pods(ctx context.Context, program string) ([]corev1.Pod, error) {
	var list corev1.PodList
	err := w.Client.List(ctx, &list, client.InNamespace(namespace), client.MatchingLabels{"app.kubernetes.io/name": program})
	return list.Items, err
}

// agentPod returns the DaemonSet's only pod.
func (w *fixture) agentPod(t *testing.T) corev1.Pod {
	t.Helper()
	pods, err := w.pods(t.Context(), "nodeagent")
	must.NoError(t, err)
	if len(pods) != 1 {
		t.Fatalf("got %d agent pods, want 1", len(pods))
	}
	return pods[0]
}

// controllerRuns checks that both replicas of the Deployment are available.
func (w *fixture) controllerRuns(ctx context.Context) error {
	var d appsv1.Deployment
	if err := w.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "controller"}, &d); err != nil {
		return err
	}
	if d.Status.AvailableReplicas != 2 || d.Status.ObservedGeneration != d.Generation {
		return fmt.Errorf("%d controller replicas are available, want 2", d.Status.AvailableReplicas)
	}
	return nil
}

// ledBy checks that the identity of the leader has a prefix.
func (w *fixture) ledBy(prefix string) assertion {
	return func(ctx context.Context) error {
		var lease coordinationv1.Lease
		if err := w.Client.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "fettle-controller"}, &lease); err != nil {
			return err
		}
		if holder := ptr.Deref(lease.Spec.HolderIdentity, ""); !strings.HasPrefix(holder, prefix) {
			return fmt.Errorf("the leader is %q, want one that starts with %s", holder, prefix)
		}
		return nil
	}
}

// agentLog returns the log of the agent's container, one record per line.
func (w *fixture) agentLog(t *testing.T) []logRecord {
	t.Helper()
	var all []logRecord
	for line := range strings.Lines(w.kubectl(t, "logs", "--namespace="+namespace, "daemonset/nodeagent")) {
		var r logRecord
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("parse the agent's log line %q as JSON: %v", line, err)
		}
		all = append(all, r)
	}
	return all
}

type logRecord struct {
	Time      time.Time
	Msg       string
	Check     string
	Condition string
}

// diagnostics returns objects and logs that help to debug a failure. Package vm logs QEMU's output, the console and the
// journal.
func (w *fixture) diagnostics(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	var text strings.Builder
	for _, args := range [][]string{
		{"describe", "node", nodeName},
		{"get", "host", nodeName, "--output=yaml"},
		{"get", "lease", nodeName, "--namespace=" + fettlev1alpha1.LeaseNamespace, "--output=yaml"},
		{"get", "pods", "--namespace=" + namespace, "--output=wide"},
		{"get", "events", "--namespace=" + namespace, "--sort-by=.lastTimestamp"},
		{"logs", "--namespace=" + namespace, "--selector=app.kubernetes.io/name=nodeagent", "--tail=100"},
		{"logs", "--namespace=" + namespace, "--selector=app.kubernetes.io/name=controller", "--tail=50", "--prefix"},
	} {
		out, err := w.ControlPlane.Kubectl(ctx, args...)
		fmt.Fprintf(&text, "kubectl %s (error %v):\n%s\n", strings.Join(args, " "), err, out)
	}
	return text.String()
}
