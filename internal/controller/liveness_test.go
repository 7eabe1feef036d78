package controller

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/controller/liveness/publish"
	"github.com/fettle-dev/fettle/internal/decide/breaker"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/fleet"
	"github.com/fettle-dev/fettle/test/must"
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
	o.Fleet = breaker.Limits{Window: grace, MaxMarked: 100, MaxMarkedPercent: 100, SuspendAbovePercent: 100, Cooldown: time.Second}
	return o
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
	silent := w.addNode(t, "silent", "hosts")
	w.waitForHost(t, silent)
	agent := w.startAgent(t, silent.Name, fleet.Options{LeaseInterval: heartbeatInterval, IgnoresHosts: true})
	must.NoError(t, agent.Report(t.Context(), 0))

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
		agent.RestLeases(true)
		w.waitForSilent(t, silent)
		time.Sleep(time.Second) // within the same second, both would own the equal transition time
		must.NoError(t, agent.Report(t.Context(), 0))
		agent.RestLeases(false)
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
			if c := conditionOf(w.getNode(t, silent.Name), fettlev1alpha1.ConditionHealthy); c.Status != corev1.ConditionTrue {
				t.Errorf("the node of a live agent has %v", c)
			}
		}
		w.waitForFleetVerdict(t, breaker.Normal, breaker.ReasonAgentsHeard)
		if err := w.Delete(t.Context(), &corev1.Namespace{Name: fettlev1alpha1.LeaseNamespace}); err != nil {
			t.Fatal(err)
		}
		// The RBAC objects in the namespace may be deleted first. A busy host can also make the controller Blind, with another reason.
		await.Observed(t, "the controller is Blind without its Leases", func() (bool, string) {
			status := w.getPolicy(t).Status
			lost := status.Reason == breaker.ReasonLeasesMissing || status.Reason == breaker.ReasonLeasesForbidden
			return lost && status.Verdict == string(breaker.Blind), status.Message
		})
		time.Sleep(grace + 2*time.Second) // assert that nothing happens for longer than the grace period
		assertNotSilent()
		if status := w.getPolicy(t).Status; status.Verdict != string(breaker.Blind) {
			t.Errorf("got %s, want Blind: %s", status.Verdict, status.Message)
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
		if got, want := publish.PolicyOf(w.getPolicy(t), breaker.Limits{}).Limits, breaker.DefaultLimits(); got != want {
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
		Name: fettlev1alpha1.FleetPolicyName,
		Spec: fettlev1alpha1.FleetPolicySpec{Silence: &fettlev1alpha1.SilencePolicy{Cooldown: &metav1.Duration{Duration: 3 * time.Second}}},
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
