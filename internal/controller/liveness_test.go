package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness/silence"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/await"
)

const (
	// grace is the grace period in these tests. Leases last one second and are renewed twice in that time.
	grace             = 5 * time.Second
	startupGrace      = 6 * time.Second
	heartbeatInterval = 400 * time.Millisecond
)

func livenessOptions(t testing.TB) Options {
	o := testOptions(t)
	o.HostLifecycleGracePeriod, o.HostStartupGracePeriod = grace, startupGrace
	// The fleet is small, and a busy test host makes the controller Blind at times, so relax the limits.
	o.Fleet = breaker.Limits{Window: grace, MaxSilences: 100, MaxSilencesPercent: 100, SuspendAbovePercent: 100, Cooldown: time.Second}
	return o
}

// fakeAgent simulates the API requests of an agent: it reports once at startup and renews its Lease. It does not report
// again when its Host becomes Unknown, because the tests check that the controller does not cause that needlessly.
type fakeAgent struct {
	w    *fixture
	node *corev1.Node

	serial int
	stop   context.CancelFunc
	done   chan struct{}
}

func (a *fakeAgent) start(t *testing.T) {
	t.Helper()
	a.w.waitForHost(t, a.node)
	a.report(t)
	ctx, stop := context.WithCancel(context.Background())
	a.stop, a.done = stop, make(chan struct{})
	go func() {
		defer close(a.done)
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			_ = a.renewLease(ctx) // it fails while the namespace is gone
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
		}
	}()
	t.Cleanup(a.kill)
}

// kill stops the agent without a final report.
func (a *fakeAgent) kill() {
	a.stop()
	<-a.done
}

func (a *fakeAgent) renewLease(ctx context.Context) error {
	a.serial++
	// The renewal time runs backwards, to show that the agent's clock does not matter.
	renewed := metav1.NewMicroTime(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC).Add(-time.Duration(a.serial) * time.Second))
	lease := &coordinationv1.Lease{
		TypeMeta:   metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: metav1.ObjectMeta{Namespace: fettlev1alpha1.LeaseNamespace, Name: a.node.Name},
		Spec:       coordinationv1.LeaseSpec{HolderIdentity: new("test"), LeaseDurationSeconds: new(int32(1)), RenewTime: &renewed},
	}
	return a.w.apply(ctx, lease, "")
}

// report applies the agent's status to the Node and then to the Host.
func (a *fakeAgent) report(t *testing.T) {
	t.Helper()
	now := metav1.Now().Rfc3339Copy()
	node := map[string]any{"apiVersion": "v1", "kind": "Node", "metadata": map[string]any{"name": a.node.Name},
		"status": map[string]any{"conditions": []corev1.NodeCondition{{Type: fettlev1alpha1.ConditionHealthy, Status: "True", Reason: "OK", Message: "test", LastHeartbeatTime: now, LastTransitionTime: now}}}}
	host := map[string]any{"apiVersion": "fettle.dev/v1alpha1", "kind": "Host", "metadata": map[string]any{"name": a.node.Name},
		"status": fettlev1alpha1.HostStatus{
			Conditions:     []metav1.Condition{{Type: fettlev1alpha1.HostReady, Status: "True", Reason: fettlev1alpha1.ReasonHeartbeatReceived, Message: "test", LastTransitionTime: now}},
			Agent:          &fettlev1alpha1.HostAgent{Version: "test", ID: "test", Mode: "Service", BootID: "test", StartedAt: now},
			ConditionTypes: []string{fettlev1alpha1.ConditionHealthy},
		}}
	for _, err := range []error{
		a.w.applyAny(t.Context(), &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: a.node.Name}}, node, "status"),
		a.w.applyAny(t.Context(), &fettlev1alpha1.Host{ObjectMeta: metav1.ObjectMeta{Name: a.node.Name}}, host, "status"),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (f *fixture) apply(ctx context.Context, obj client.Object, subresource string) error {
	return f.applyAny(ctx, obj.DeepCopyObject().(client.Object), obj, subresource)
}

// applyAny applies content to the object with server-side apply, as an agent does.
func (f *fixture) applyAny(ctx context.Context, obj client.Object, content any, subresource string) error {
	encoded, err := json.Marshal(content)
	if err != nil {
		return err
	}
	patch := client.RawPatch(types.ApplyPatchType, encoded)
	if subresource != "" {
		return f.SubResource(subresource).Patch(ctx, obj, patch, client.FieldOwner("fettle-nodeagent"), client.ForceOwnership)
	}
	return f.Patch(ctx, obj, patch, client.FieldOwner("fettle-nodeagent"), client.ForceOwnership)
}

// waitForHost waits for the Host of a node and returns it.
func (f *fixture) waitForHost(t *testing.T, node *corev1.Node) *fettlev1alpha1.Host {
	t.Helper()
	host := &fettlev1alpha1.Host{}
	await.Observed(t, "host of node "+node.Name, func() (bool, string) {
		err := f.Get(t.Context(), client.ObjectKeyFromObject(node), host)
		return err == nil && host.Spec.NodeUID == node.UID, fmt.Sprint(err, host.Spec.NodeUID)
	})
	return host
}

// waitForSilent waits until both Node and Host show that the agent is silent.
func (f *fixture) waitForSilent(t *testing.T, node *corev1.Node) {
	t.Helper()
	f.waitForHostReady(t, node, "Unknown", fettlev1alpha1.ReasonHostStatusUnknown)
	if c := conditionOf(f.getNode(t, node.Name), fettlev1alpha1.ConditionHealthy); c == nil || c.Status != "Unknown" || c.Reason != fettlev1alpha1.ReasonAgentSilent {
		t.Fatalf("the Host became Unknown before the Node: %v", c)
	}
}

func (f *fixture) waitForHostReady(t *testing.T, node *corev1.Node, status metav1.ConditionStatus, reason string) {
	t.Helper()
	await.Observed(t, fmt.Sprintf("host %s has Ready=%s %s", node.Name, status, reason), func() (bool, string) {
		c := apimeta.FindStatusCondition(f.waitForHost(t, node).Status.Conditions, fettlev1alpha1.HostReady)
		return c != nil && c.Status == status && c.Reason == reason, fmt.Sprint(c)
	})
}

func conditionOf(n *corev1.Node, conditionType corev1.NodeConditionType) *corev1.NodeCondition {
	i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == conditionType })
	if i < 0 {
		return nil
	}
	return &n.Status.Conditions[i]
}

// TestLiveness runs one controller with the RBAC permissions of its ServiceAccount.
func TestLiveness(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	w.runController(t, livenessOptions(t))
	agent := &fakeAgent{w: w, node: w.addNode(t, "silent", "hosts")}
	agent.start(t)
	outer := t

	t.Run("a Host belongs to its Node and is replaced with it", func(t *testing.T) {
		node := w.addNode(t, "a", "hosts")
		host := w.waitForHost(t, node)
		if len(host.OwnerReferences) != 1 || host.OwnerReferences[0].UID != node.UID || host.OwnerReferences[0].Kind != "Node" {
			t.Errorf("got owners %+v, want only the Node", host.OwnerReferences)
		}
		if err := w.Delete(t.Context(), node); err != nil {
			t.Fatal(err)
		}
		node = w.addNode(t, "a", "hosts")
		if again := w.waitForHost(t, node); again.UID == host.UID {
			t.Error("the Host was not recreated")
		}
	})

	t.Run("a recovered agent owns its conditions again", func(t *testing.T) {
		agent.kill()
		w.waitForSilent(t, agent.node)
		time.Sleep(time.Second) // within the same second, both would own the equal transition time
		agent.start(outer)
		w.waitForEvent(t, "silent", "AgentBack", "HearAgent", "renews its lease again")
		managed := w.getNode(t, "silent").ManagedFields
		for _, m := range managed {
			if m.Manager == "fettle-controller" && m.Subresource == "status" {
				t.Errorf("the controller still owns conditions: %s", m.FieldsV1)
			}
		}
	})

	t.Run("the Lease namespace is deleted", func(t *testing.T) {
		w.createPolicy(t)
		defer w.kubectl(t, "delete", "fleetpolicy", fettlev1alpha1.FleetPolicyName)
		assertNotSilent := func() {
			t.Helper()
			if c := conditionOf(w.getNode(t, agent.node.Name), fettlev1alpha1.ConditionHealthy); c.Status != corev1.ConditionTrue {
				t.Errorf("the node of a live agent has %v", c)
			}
		}
		w.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		if err := w.Delete(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: fettlev1alpha1.LeaseNamespace}}); err != nil {
			t.Fatal(err)
		}
		await.That(t, "the verdict is Blind", func() bool { return w.getPolicy(t).Status.Verdict == string(breaker.Blind) })
		time.Sleep(grace + 2*time.Second) // assert that nothing happens for longer than the grace period
		assertNotSilent()
		status := w.getPolicy(t).Status
		if status.Reason != breaker.ReasonLeasesMissing && status.Reason != breaker.ReasonLeasesForbidden { // the RBAC objects in the namespace may be deleted first
			t.Errorf("Blind with unexpected reason %s: %s", status.Reason, status.Message)
		}
		await.That(t, "the namespace is recreated", func() bool {
			return w.ControlPlane.Apply(t.Context(), "../../deploy/controller/00-namespaces.yaml", "../../deploy/controller/10-rights.yaml") == nil
		})
		w.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		assertNotSilent()
	})

	t.Run("the documented examples", func(t *testing.T) { testLivenessExamples(t, w) })
}

func testLivenessExamples(t *testing.T, w *fixture) {
	page, examples := readPage(t, "operations/agent-liveness.md")
	if len(examples) != 2 {
		t.Fatalf("got %d examples, want 2: the defaults and the override", len(examples))
	}
	commands := regexp.MustCompile(`(?m)^    \$ kubectl (.*)$`).FindAllStringSubmatch(page, -1)
	if len(commands) != 2 {
		t.Fatalf("got %d commands, want 2: show the policy and end the override", len(commands))
	}
	kubectl := func(t *testing.T, i int) string {
		out, err := w.Kubectl(t.Context(), strings.Fields(strings.ReplaceAll(commands[i][1], "'", ""))...)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	t.Run("the first example matches the defaults", func(t *testing.T) {
		w.applyManifest(t, examples[0])
		if got, want := silence.PolicyOf(w.getPolicy(t), breaker.Limits{}).Limits, breaker.DefaultLimits(); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
		w.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		out := kubectl(t, 0)
		for _, column := range []string{"STATE", "REASON", "SINCE", "HEARD", "STALE", "SILENT"} {
			if !strings.Contains(out, column) || !strings.Contains(page, column) {
				t.Errorf("no column %s:\n%s", column, out)
			}
		}
	})
	t.Run("the override can be set and ended", func(t *testing.T) {
		w.applyManifest(t, examples[1])
		w.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetVerdictOverridden", "OverrideVerdict", "power is off in hall 2")
		kubectl(t, 1)
		w.waitForEvent(t, fettlev1alpha1.FleetPolicyName, "FleetOverrideEnded", "EndOverride", "the fleet state is Normal")
		if w.getPolicy(t).Spec.Silence.Override != nil {
			t.Error("the override was not removed")
		}
	})
}

// getPolicy returns the FleetPolicy, or an empty one if there is none.
func (f *fixture) getPolicy(t testing.TB) *fettlev1alpha1.FleetPolicy {
	t.Helper()
	policy := &fettlev1alpha1.FleetPolicy{}
	if err := f.Get(t.Context(), client.ObjectKey{Name: fettlev1alpha1.FleetPolicyName}, policy); client.IgnoreNotFound(err) != nil {
		t.Fatal(err)
	}
	return policy
}

// createPolicy creates a FleetPolicy with a short cooldown.
func (f *fixture) createPolicy(t testing.TB) {
	t.Helper()
	if err := f.Create(t.Context(), &fettlev1alpha1.FleetPolicy{
		ObjectMeta: metav1.ObjectMeta{Name: fettlev1alpha1.FleetPolicyName},
		Spec:       fettlev1alpha1.FleetPolicySpec{Silence: &fettlev1alpha1.SilencePolicy{Cooldown: &metav1.Duration{Duration: 3 * time.Second}}},
	}); err != nil {
		t.Fatal(err)
	}
}

// waitForFleetVerdict waits for a verdict and reason in the policy's status.
func (f *fixture) waitForFleetVerdict(t testing.TB, verdict breaker.Verdict, reason string) {
	t.Helper()
	var last fettlev1alpha1.FleetPolicyStatus
	defer func() {
		if t.Failed() {
			t.Logf("last status: %+v, %+v", last, last.Agents)
		}
	}()
	await.That(t, fmt.Sprintf("the fleet verdict is %s with reason %s", verdict, reason), func() bool {
		last = f.getPolicy(t).Status
		return last.Verdict == string(verdict) && last.Reason == reason
	})
}
