package agent

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fettlev1alpha1 "github.com/fettle-dev/fettle/api/fettle/v1alpha1"
	"github.com/fettle-dev/fettle/internal/agent/kubeclient"
	"github.com/fettle-dev/fettle/internal/agent/reporter"
	"github.com/fettle-dev/fettle/internal/health"
	"github.com/fettle-dev/fettle/test/await"
	"github.com/fettle-dev/fettle/test/controlplane"
)

// reportTime is the transition time of all checks in a partialReport.
var reportTime = time.Now()

// partialReport builds a report with some decided condition types, such as "StorageReady=False/Full", and some pending
// ones.
func partialReport(decided []string, pending ...string) health.Report {
	r := health.Report{Decided: len(pending) == 0, Summary: health.Summary{Verdict: health.OK, Since: reportTime}}
	for _, d := range decided {
		name, rest, _ := strings.Cut(d, "=")
		status, reason, _ := strings.Cut(rest, "/")
		r.Conditions = append(r.Conditions, health.Condition{
			Type: fettlev1alpha1.ConditionPrefix + name, Status: health.Status(status), Reason: reason, Message: "test message",
		})
	}
	for _, p := range pending {
		r.Pending = append(r.Pending, fettlev1alpha1.ConditionPrefix+p)
		r.Checks = append(r.Checks, health.CheckState{Name: p, Verdict: health.Unknown, Reason: health.ReasonPending, Since: reportTime})
		r.Counts.Unknown++
	}
	return r
}

// keepsPendingConditions checks that after a restart, pending conditions keep their previous value on the node.
func keepsPendingConditions(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	first := startAgent(t, r.agentKubeconfig, node, state)
	first.setReport(partialReport([]string{"Healthy=False/Broken", "GPUReady=True/OK", "NetworkReady=False/Broken", "StorageReady=True/OK"}))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	first.stop()
	before := r.node(t, node)

	// GPUReady was removed from the configuration, and KernelReady is new.
	start := r.mark(t)
	second := startAgent(t, r.agentKubeconfig, node, state)
	second.setReport(partialReport(nil, "Healthy", "KernelReady", "NetworkReady", "StorageReady"))
	second.setReport(partialReport([]string{"StorageReady=False/Full"}, "Healthy", "KernelReady", "NetworkReady"))
	r.awaitConditions(t, node, "Healthy=False/Broken NetworkReady=False/Broken StorageReady=False/Full")
	after := r.node(t, node)
	for _, name := range []corev1.NodeConditionType{"fettle.dev/Healthy", "fettle.dev/NetworkReady"} {
		if was, is := condition(before, name), condition(after, name); was != is {
			t.Errorf("a pending condition changed from\n%+v to\n%+v", was, is)
		}
	}
	if agent := r.host(t, node).Status.Agent; agent.ID != first.o.self.ID {
		t.Errorf("the host was written by %s while checks were pending", agent.ID)
	}
	second.setReport(partialReport([]string{"Healthy=False/Full", "KernelReady=True/OK", "NetworkReady=True/OK", "StorageReady=False/Full"}))
	r.awaitConditions(t, node, "Healthy=False/Full KernelReady=True/OK NetworkReady=True/OK StorageReady=False/Full")
	await.That(t, "the host names the second agent and all its types", func() bool {
		s := r.host(t, node).Status
		return s.Agent.ID == second.o.self.ID && len(s.ConditionTypes) == 4
	})
	// Some writes may be rejected because the node controllers wrote to the node concurrently.
	stored := r.requests(t, start, second.version).Where(func(q controlplane.Request) bool { return q.Code == http.StatusOK })
	if n := stored.Counts()["patch nodes/status"]; n != 2 {
		t.Errorf("got %d writes to the node, want 2", n)
	}
}

// keepsUnknownWhilePending checks that a pending condition keeps the controller's Unknown value. When the type is no
// longer reported, it is removed even though the controller partly owns it.
func keepsUnknownWhilePending(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	first := startAgent(t, r.agentKubeconfig, node, state)
	first.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	first.stop()
	r.markSilent(t, node)
	silent := condition(r.node(t, node), "fettle.dev/NetworkReady")

	second := startAgent(t, r.agentKubeconfig, node, state)
	second.setReport(partialReport([]string{"StorageReady=True/OK"}, "Healthy", "NetworkReady"))
	r.awaitConditions(t, node, "Healthy=Unknown/AgentSilent NetworkReady=Unknown/AgentSilent StorageReady=True/OK")
	if now := condition(r.node(t, node), "fettle.dev/NetworkReady"); now != silent {
		t.Errorf("the controller's condition changed from\n%+v to\n%+v", silent, now)
	}
	if n, err := r.agentClient(t).Node(t.Context(), node); err != nil || !slices.Contains(n.Owned, "fettle.dev/NetworkReady") || !slices.Contains(n.Shared, "fettle.dev/NetworkReady") {
		t.Errorf("the condition does not have both owners: owned %v, shared %v, %v", n.Owned, n.Shared, err)
	}
	second.setReport(partialReport([]string{"Healthy=True/OK", "StorageReady=True/OK"}))
	r.awaitConditions(t, node, "Healthy=True/OK StorageReady=True/OK")
	if n, err := r.agentClient(t).Node(t.Context(), node); err != nil || len(reporter.Leftovers(n, n.Owned)) != 0 {
		t.Errorf("leftover conditions: %+v, %v", n, err)
	}
	if c := condition(r.node(t, node), "example.com/Foreign"); c.Status != "False" {
		t.Errorf("another reporter's condition is %+v", c)
	}
}

// removesSharedConditions restarts the agent with fewer condition types, after the controller has become a co-owner of
// the old ones.
func removesSharedConditions(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	first := startAgent(t, r.agentKubeconfig, node, state)
	first.setReport(partialReport([]string{"Healthy=True/OK", "NetworkReady=False/Broken", "StorageReady=True/OK"}))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	first.stop()
	r.markSilent(t, node)
	// A condition that another version left behind and no longer owns.
	r.setCondition(t, node, "fettle.dev/GPUReady", "True")

	second := startAgent(t, r.agentKubeconfig, node, state)
	second.setReport(partialReport([]string{"Healthy=True/OK", "StorageReady=True/OK"}))
	r.awaitConditions(t, node, "Healthy=True/OK StorageReady=True/OK")
	if c := condition(r.node(t, node), "example.com/Foreign"); c.Status != "False" {
		t.Errorf("another reporter's condition is %+v", c)
	}
	// The same without a restart, after the controller has written to the conditions.
	r.markSilent(t, node)
	r.awaitConditions(t, node, "Healthy=True/OK StorageReady=True/OK")
	second.setReport(partialReport([]string{"Healthy=True/OK"}))
	r.awaitConditions(t, node, "Healthy=True/OK")
}

// keepsConcurrentUpdates checks that the agent does not overwrite a concurrent update when it carries a pending
// condition over.
func keepsConcurrentUpdates(t *testing.T, r *fixture, node string) {
	r.createNode(t, node)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	p.setReport(healthReport(""))
	r.awaitConditions(t, node, allHealthy)
	for i := range 10 {
		status := []string{"True", "False"}[i%2]
		p.setReport(partialReport([]string{fmt.Sprintf("StorageReady=True/Round%d", i)}, "Healthy", "NetworkReady"))
		r.setCondition(t, node, "fettle.dev/NetworkReady", status)
		await.That(t, "the round is published", func() bool {
			return condition(r.node(t, node), "fettle.dev/StorageReady").Reason == fmt.Sprintf("Round%d", i)
		})
		if got := string(condition(r.node(t, node), "fettle.dev/NetworkReady").Status); got != status {
			t.Fatalf("round %d: got status %s, want %s", i, got, status)
		}
	}
}

// publishesLongPendingChecks checks that a check without a verdict does not block the Host update forever, and that the
// agent then no longer appears silent.
func publishesLongPendingChecks(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	state := t.TempDir()
	first := startAgent(t, r.agentKubeconfig, node, state)
	first.setReport(healthReport(""))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	first.stop()
	r.markSilent(t, node)
	second := startAgent(t, r.agentKubeconfig, node, state)
	started := time.Now()
	second.setReport(partialReport([]string{"StorageReady=True/OK"}, "Healthy", "NetworkReady"))
	r.awaitConditions(t, node, "Healthy=Unknown/Pending NetworkReady=Unknown/Pending StorageReady=True/OK")
	if waited := time.Since(started); waited < 30*time.Second {
		t.Errorf("published after %s, want at least 30s", waited)
	}
	await.That(t, "the host shows it as unknown", func() bool {
		s := r.host(t, node).Status
		return hostReady(r.host(t, node)) == "True/HeartbeatReceived" && s.Health.Counts.Unknown == 2 && len(s.Health.Checks) == 2 && len(s.ConditionTypes) == 3
	})
}

// rateLimitsMessageUpdates checks that a change to only the message is written at most once a minute.
func rateLimitsMessageUpdates(t *testing.T, r *fixture, node string) {
	r.createHost(t, node, r.createNode(t, node).UID)
	p := startAgent(t, r.agentKubeconfig, node, t.TempDir())
	noisy := func(i int) health.Report {
		all := partialReport([]string{"Healthy=False/Broken", "NetworkReady=False/Broken"})
		all.Conditions[1].Message = fmt.Sprintf("%d packets lost", i)
		all.Checks = []health.CheckState{{Name: "net", Verdict: health.Fatal, Reason: "Broken", Message: all.Conditions[1].Message, Since: reportTime}}
		return all
	}
	p.setReport(noisy(0))
	await.That(t, "the Host is Ready", func() bool { return hostReady(r.host(t, node)) == "True/HeartbeatReceived" })
	first, quiet := r.mark(t), time.Now()
	for i := range 10 {
		p.setReport(noisy(i + 1))
		time.Sleep(1500 * time.Millisecond)
	}
	if writes := r.requests(t, first, p.version).Writes(); time.Since(quiet) < 50*time.Second && writes.Counts()["update leases"] != len(writes) {
		t.Errorf("unexpected writes for message-only changes:\n%s", writes)
	}
	// A changed reason is written immediately, with the latest message.
	next := noisy(11)
	next.Conditions[1].Reason = "Lost"
	p.setReport(next)
	await.That(t, "the reason is published", func() bool { return condition(r.node(t, node), "fettle.dev/NetworkReady").Reason == "Lost" })
	if got := condition(r.node(t, node), "fettle.dev/NetworkReady").Message; got != "11 packets lost" {
		t.Errorf("message is %q", got)
	}
	next.Conditions = slices.Clone(next.Conditions)
	next.Conditions[1].Message = "the final message"
	reportedAt := time.Now()
	p.setReport(next)
	await.That(t, "the final message is eventually published", func() bool {
		return condition(r.node(t, node), "fettle.dev/NetworkReady").Message == "the final message"
	})
	if waited := time.Since(reportedAt); waited < 30*time.Second {
		t.Errorf("published after %s, want at least 30s", waited)
	}
}

// setCondition sets a node condition as another client.
func (r *fixture) setCondition(t *testing.T, node, name, status string) {
	t.Helper()
	patch, err := json.Marshal(map[string]any{"status": map[string]any{"conditions": []corev1.NodeCondition{{
		Type: corev1.NodeConditionType(name), Status: corev1.ConditionStatus(status), Reason: "Other", LastTransitionTime: metav1.Now(),
	}}}})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.admin.Status().Patch(t.Context(), &corev1.Node{Name: node}, client.RawPatch(types.StrategicMergePatchType, patch)); err != nil {
		t.Fatal(err)
	}
}

// agentClient returns the agent's client with administrator credentials.
func (r *fixture) agentClient(t *testing.T) *kubeclient.Client {
	t.Helper()
	return r.clientOf(t, r.Kubeconfig())
}

// clientOf returns the agent's client for the given kubeconfig.
func (r *fixture) clientOf(t *testing.T, kubeconfig string) *kubeclient.Client {
	t.Helper()
	candidates, err := kubeclient.Source{Kubeconfig: kubeconfig}.Candidates()
	if err != nil {
		t.Fatal(err)
	}
	c, err := kubeclient.New(candidates[0].Config, kubeclient.Settings{UserAgent: "test", CallTimeout: time.Minute, CallsPerSecond: 100, Burst: 100})
	if err != nil {
		t.Fatal(err)
	}
	return c
}
